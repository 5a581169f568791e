import Forwarding
import RESP
import Testing

@Suite("Transactions on a shared link") struct SharedTransactionTests {
    private let one = RequestLedger.Owner(slot: 1, generation: 1)
    private let two = RequestLedger.Owner(slot: 2, generation: 1)
    private let transaction = requests("MULTI", "SET a 1", "GET a", "EXEC")
    private let readOnly = "-READONLY You can't write against a read only replica.\r\n"
    private let aborted = "-EXECABORT Transaction discarded because of previous errors.\r\n"

    /// A link on which `one` has sent the transaction, and `two` a write after it.
    private func linkInUse() -> SharedLinkSession {
        var session = SharedLinkSession()
        transaction.withUnsafeBytes { session.ledger.append(one, transaction: $0, replyCount: 4) }
        request("SET b 1").withUnsafeBytes { session.ledger.append(two, $0) }
        return session
    }

    /// Returns the bytes that the next owner gets, and the number of replies that count.
    private func passed(_ session: inout SharedLinkSession, _ reply: String) -> (count: Int, text: String)? {
        let new = bytes(reply)
        let all = new.withUnsafeBytes { session.joined(with: $0) } ?? new
        guard case .replies(let count, let end, _) = session.read(all.span, from: 0, .together, trust: .init(believesDenials: true))
        else { return nil }
        return (count, String(decoding: all[..<end], as: UTF8.self))
    }

    @Test("its replies arrive together, and count as one")
    func together() throws {
        var session = linkInUse()
        for part in ["+OK\r\n+QU", "EUED\r\n+QUEUED\r\n*2\r\n+OK\r\n"] { #expect(try #require(passed(&session, part)) == (0, "")) }
        #expect(try #require(passed(&session, "$1\r\n1\r\n+OK\r\n")) == (1, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n$1\r\n1\r\n"))
        let next = session.ledger.next
        #expect(next == two)
    }

    @Test("a message before its replies is discarded")
    func message() throws {
        var session = linkInUse()
        #expect(try #require(passed(&session, ">1\r\n+invalidate\r\n")) == (0, ""))
        #expect(try #require(passed(&session, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:1\r\n")).count == 1)
    }

    @Test("a large result is passed on as it comes")
    func large() throws {
        var session = linkInUse()
        let beginning = "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n$30000\r\n" + String(repeating: "x", count: 20_000)
        #expect(try #require(passed(&session, beginning)) == (0, beginning))
        let rest = String(repeating: "x", count: 10_000) + "\r\n"
        #expect(try #require(passed(&session, rest)) == (1, rest))
        #expect(try #require(passed(&session, "+OK\r\n")) == (1, "+OK\r\n"))
    }

    @Test("what its client sends while a large result arrives is a request of its own")
    func followed() throws {
        var session = SharedLinkSession()
        transaction.withUnsafeBytes { session.ledger.append(one, transaction: $0, replyCount: 4) }
        _ = passed(&session, "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n$20000\r\n" + String(repeating: "x", count: 20_000))
        request("SET next 1").withUnsafeBytes { session.ledger.append(one, $0) }
        for reply in ["\r\n", readOnly] { _ = passed(&session, reply) }
        let returned = session.ended(unsentBytes: 0)
        #expect(returned.first?.requests == [.resend(request("SET next 1"))])
    }

    @Test("one whose server becomes a replica just before EXEC runs elsewhere")
    func refusedAtExec() {
        var session = linkInUse()
        _ = passed(&session, "+OK\r\n+QUEUED\r\n+QUEUED\r\n-EXECABORT Transaction discarded because of: " + readOnly.dropFirst())
        let returned = session.ended(unsentBytes: 0)
        #expect(returned.first?.requests == [.resend(transaction)])
    }

    @Test("one that a server refuses runs elsewhere, whole")
    func refused() {
        for parts in [[readOnly], ["", readOnly]] {
            // The denial is an answer to it, or to a request before it.
            var session = SharedLinkSession()
            if parts.count > 1 { request("SET c 1").withUnsafeBytes { session.ledger.append(two, $0) } }
            transaction.withUnsafeBytes { session.ledger.append(one, transaction: $0, replyCount: 4) }
            let replies = bytes((parts.count > 1 ? readOnly : "") + "+OK\r\n" + readOnly + "+QUEUED\r\n" + aborted)
            var start = 0
            while start < replies.count {
                switch session.read(replies.span, from: start, .together, trust: .init(believesDenials: true)) {
                case .denied(isReadOnly: true, let next): start = next
                case .disownedRead: start = replies.count
                default: return #expect(Bool(false), "nothing is passed on")
                }
            }
            let returned = session.ended(unsentBytes: 0)
            #expect(returned.last?.requests == [.resend(transaction)])
        }
    }

    @Test("a lost link: one that was not sent whole runs again, any other is answered command by command")
    func lost() {
        for (unsent, verdicts) in [
            (1, [ReturnedRequest.resend(transaction)]),
            (0, [.reply(bytes("+OK\r\n")), .reply(bytes("+QUEUED\r\n")), .reply(bytes("+QUEUED\r\n")), .unknown]),
        ] {
            var session = linkInUse()
            let returned = session.ended(unsentBytes: unsent + request("SET b 1").count)
            #expect(returned.first?.requests == verdicts)
        }
    }

    @Test("if the server does not end it, the link is useless, because the next client's commands would be part of it")
    func endless() {
        for last in ["-NOPERM this user has no permissions to run the 'exec' command\r\n", "+QUEUED\r\n", "-ERR unknown command 'EXEC'\r\n"] {
            var session = linkInUse()
            let replies = bytes("+OK\r\n+QUEUED\r\n+QUEUED\r\n" + last + "+QUEUED\r\n")
            guard case .failed = session.read(replies.span, from: 0, .together, trust: .init(believesDenials: true))
            else { return #expect(Bool(false), "\(last)") }
        }
    }

    @Test(
        "only one that arrives whole, with plain commands, shares a link",
        arguments: [
            (["MULTI", "SET a 1", "GET a", "EXEC"], true), (["MULTI", "EXEC"], true), (["MULTI", "SET a 1"], false), (["MULTI x", "EXEC"], false),
            (["MULTI", "WATCH a", "EXEC"], false), (["MULTI", "DISCARD", "SET a 1", "EXEC"], false), (["MULTI", "MULTI", "EXEC"], false),
            (["MULTI", "SELECT 1", "EXEC"], false), (["MULTI", "EVAL x 0", "EXEC"], false), (["MULTI", "BLPOP a 0", "EXEC"], false),
            (["MULTI", "SUBSCRIBE a", "EXEC"], false), (["MULTI", "CLIENT SETNAME a", "EXEC"], false), (["MULTI", "unknown", "EXEC"], false),
            (["MULTI"] + Array(repeating: "GET a", count: 20) + ["EXEC"], false),
            (["MULTI", "SET a " + String(repeating: "x", count: 17_000), "EXEC"], false),
        ])
    func chosen(lines: [String], isShared: Bool) {
        let trust = TransactionTrust(isPossible: true)
        trust.transactionRan(as: 0)
        var session = ClientSession(SessionRules(limits: RESPLimits(), authentication: nil, transactions: trust))
        let all = lines.flatMap { request($0) }
        if case .shareTransaction(let end, let count, _) = session.next(all.span, from: 0) {
            #expect(isShared && end == all.count && count == lines.count)
        } else {
            #expect(!isShared)
        }
    }
}
