import RESP
import Testing

@testable import Forwarding

@Suite("The recovery policy")
struct RecoveryPolicyTests {
    private func encoded(_ line: String) -> [UInt8] { CommandWriter.encode(line.split(separator: " ").map { Array($0.utf8) }) }

    private func resumed(_ line: String, after replies: [String]) -> ReturnedRequest {
        let read = encoded(line)
        var ends = StreamEnds(read.span)
        for reply in replies {
            for (index, byte) in reply.utf8.enumerated() {
                let part = [byte]
                ends?.received(part.span, isEnd: index == reply.utf8.count - 1)
            }
        }
        return RecoveryPolicy.verdict(.rerun(read), from: ends)
    }

    @Test("A read goes on behind the entries that its streams had")
    func streamEnds() {
        let entry = "*1\r\n*2\r\n$3\r\n7-1\r\n*2\r\n$1\r\nf\r\n$300\r\n" + String(repeating: "x", count: 300) + "\r\n"
        #expect(resumed("XREAD BLOCK 0 STREAMS a b c $ 5 $", after: [entry, "*0\r\n"]) == .rerun(encoded("XREAD BLOCK 0 STREAMS a b c 7-1 5 0-0")))
    }

    @Test("A read that never began stays as it is; one that began at an unknown entry fails")
    func unknownEnds() {
        let line = "XREAD BLOCK 0 STREAMS a $"
        #expect(resumed(line, after: []) == .rerun(encoded(line)))
        #expect(resumed(line, after: ["-MOVED 1 a:1\r\n"]) == .rerun(encoded(line)))
        #expect(resumed(line, after: ["-NOPERM no\r\n"]) == .unknown)
    }

    @Test("Only the option BLOCK has a timeout")
    func namesLikeOptions() {
        let resumed = BlockingRequest.resumed(encoded("XREADGROUP GROUP block 700 BLOCK 900 STREAMS k >"), elapsedMilliseconds: 100)
        #expect(resumed == encoded("XREADGROUP GROUP block 700 BLOCK 800 STREAMS k >"))
    }

    @Test("The settings decide who is disconnected")
    func closing() {
        let closing = RecoveryPolicy(closesBlocked: true, holdMilliseconds: 1)
        #expect(closing.disconnection(after: [.unknown], wasBlocked: true) == .blockedCommandLost)
        #expect(closing.disconnection(after: [.unknown], wasBlocked: false) == nil)
        #expect(closing.disconnection(after: [.resend([])], wasBlocked: true) == nil)
        #expect(RecoveryPolicy(keepsClients: false, holdMilliseconds: 1).disconnection(after: [], wasBlocked: false) == .linkLost)
    }
}
