import Forwarding
import Testing

@Suite("Logging in again on a link in use") struct LoginExchangeTests {
    private func read(_ replies: String, topics: [ChannelTopic] = []) -> (LoginExchange.Outcome, String) {
        var exchange = LoginExchange([], suspending: topics)
        var passed: [UInt8] = []
        var outcome = LoginExchange.Outcome.waiting
        for byte in replies.utf8 where outcome != .failed { outcome = [byte].withUnsafeBytes { exchange.received($0, passing: &passed) } }
        return (outcome, String(decoding: passed, as: UTF8.self))
    }

    @Test("Messages and later replies pass, however they are divided")
    func messages() {
        let message = "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nx\r\n"
        let own = "*3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:0\r\n+OK\r\n+PONG\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n"
        let topic = ChannelTopic(kind: .channel, name: Array("c".utf8))
        #expect(read(message + own + message, topics: [topic]) == (.over(isAccepted: true), message + message))
    }

    @Test("A refusal keeps the link, and a missing reply does not shift the client's replies")
    func refusals() {
        #expect(read("-WRONGPASS no\r\n+PONG\r\n:1\r\n") == (.over(isAccepted: false), ":1\r\n"))
        #expect(read("+PONG\r\n+OK\r\n") == (.failed, ""))
    }
}
