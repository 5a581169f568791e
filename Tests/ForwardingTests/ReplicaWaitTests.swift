import RESP
import Testing

@testable import Forwarding

@Suite("WAIT on a link") struct ReplicaWaitTests {
    private func wait(_ line: String = "WAIT 1 0", _ version: ServerVersion? = ServerVersion(7, 2), hasAllWrites: Bool = true) -> ReplicaWait {
        let sent = request(line)
        return ReplicaWait(sent.span, version: version, hasAllWrites: hasAllWrites)
    }

    /// Returns what the client gets, which must not depend on how the replies are cut.
    private func outcome(_ wait: ReplicaWait, _ replies: String) -> (text: String, isConfirmed: Bool?) {
        let results = [bytes(replies).map { [$0] }, [bytes(replies)]].map { pieces in
            var (wait, output, confirmed): (ReplicaWait, [UInt8], Bool?) = (wait, [], nil)
            for piece in pieces {
                guard confirmed == nil else {
                    output += piece
                    continue
                }
                switch wait.received(piece.span) {
                case .waiting(let messages): output += messages
                case .answered(let answer, let isConfirmed): (output, confirmed) = (output + answer, isConfirmed)
                case .failed(let reason): Issue.record("\(reason)")
                }
            }
            return (text: text(output), isConfirmed: confirmed)
        }
        #expect(results[0] == results[1])
        return results[0]
    }

    @Test(
        "the marker is a replicated command unless the server is known to need none",
        arguments: [
            (ServerVersion.beforeHello, "PinG"), (ServerVersion(6, 2), "HellO"), (ServerVersion(7, 0), "HellO"), (ServerVersion(7, 2), "FunctioN"),
            (ServerVersion(10, 0), "FunctioN"),
        ] as [(ServerVersion?, String)])
    func marker(version: ServerVersion?, name: String) {
        let all = wait("WAIT 1 0", version).requests
        let sent = KeptRequest.all(in: all.span)
        let first = sent[0]
        let words = RequestArguments.all(of: first.span)
        #expect(words.first == bytes(name))
        #expect(sent.dropFirst() == [request("WAIT 1 0")])
    }

    @Test("a server of unknown version is asked for it, and needs the marker only if it is new", arguments: [("6.2.6", true), ("7.2.0", false)])
    func unknownVersion(version: String, isConfirmed: Bool) {
        let wait = wait("WAIT 1 0", nil)
        let sent = KeptRequest.all(in: wait.requests.span)
        #expect(sent.map { text(RequestArguments.all(of: $0.span)[0]) } == ["HellO", "FunctioN", "WAIT"])
        let greeting = "*2\r\n$7\r\nversion\r\n$5\r\n\(version)\r\n"
        #expect(outcome(wait, greeting + "-ERR unknown command\r\n:1\r\n").isConfirmed == isConfirmed)
        #expect(outcome(wait, greeting + "+OK\r\n:1\r\n") == (":1\r\n", true))
    }

    @Test("the client gets the number and all messages, but not the marker's reply") func passes() {
        let message = ">3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n"
        #expect(outcome(wait(), message + "+OK\r\n" + message + ":1\r\n" + message) == (message + message + ":1\r\n" + message, true))
    }

    @Test(
        "writes are confirmed only by all that the client asked for",
        arguments: [
            ("WAIT 2 0", ":1\r\n", false), ("WAIT 2 0", ":2\r\n", true), ("WAIT 0 0", ":0\r\n", false), ("WAIT x 0", "-ERR no\r\n", false),
            ("WAITAOF 1 1 0", "*2\r\n:1\r\n:0\r\n", false), ("WAITAOF 1 0 0", "*2\r\n:1\r\n:0\r\n", true),
        ])
    func confirms(line: String, reply: String, isConfirmed: Bool) { #expect(outcome(wait(line), "+OK\r\n" + reply) == (reply, isConfirmed)) }

    @Test("without the marker there is no number") func refused() {
        let (text, isConfirmed) = outcome(wait(), "-NOPERM not that\r\n:1\r\n")
        #expect(text.hasPrefix("-ERR the client's writes cannot be confirmed") && text.hasSuffix(": NOPERM not that\r\n"))
        #expect(isConfirmed == false)
        #expect(outcome(wait(), "-NOAUTH one\r\n-NOAUTH two\r\n") == ("-NOAUTH two\r\n", false))
    }

    @Test("within a transaction it has a stand-in, unless the server will refuse it") func queued() {
        let sent = requests("MULTI", "WAIT 1", "WAITAOF 1 0 0", "EXEC")
        let replaced = ReplicaWait.replaced(in: sent.span, .standard)
        let kinds = KeptRequest.all(in: replaced.span).map { KeptRequest.kind(of: $0.span, .standard) }
        #expect(kinds == [.multi, .waitsForReplicas, .eval, .exec])
    }

    @Test("a master that lacks writes is not asked") func lost() {
        let wait = wait(hasAllWrites: false)
        #expect(wait.requests == request("PinG"))
        #expect(outcome(wait, "+PONG\r\n") == (text(ReplicaWait.lostReply), false))
    }

    @Test(
        "MONITOR hides the proxy's commands by their spelling, and nothing that could change data",
        arguments: [
            (#""ClienT" "SETNAME" """#, true), (#""FunctioN" "RESTORE" "\n\x00]" "APPEND""#, true), (#""SelecT" "1""#, true),
            (#""CommanD" "INFO" "x""#, true), (#""COMMAND" "INFO" "x""#, false), (#""ClienT" "NO-TOUCH" "ON""#, true),
            (#""CLIENT" "SETNAME" "a""#, false), (#""Select" "1""#, false), (#""FlushalL""#, false), (#""ClienT" "KILL" "ID" "1""#, false),
            (#""FunctioN" "RESTORE" "\xf5\xc3" "FLUSH""#, false), (#""InfO" "persistence""#, true), (#""INFO" "persistence""#, false),
        ])
    func monitor(command: String, isHidden: Bool) {
        let traffic = OwnTraffic()
        var filter = MonitorFilter(traffic)
        let line = bytes("+1.000001 [0 127.0.0.1:5] \(command)\r\n")
        let shown = filter.shown(line.span, traffic: traffic, now: 0)
        #expect(shown == (isHidden ? [] : line))
    }
}
