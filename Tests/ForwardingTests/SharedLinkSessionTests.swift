import Bytes
import Forwarding
import RESP
import Testing

@Suite("Replies on a shared link") struct SharedLinkSessionTests {
    private let one = RequestLedger.Owner(slot: 1, generation: 1)
    private let two = RequestLedger.Owner(slot: 2, generation: 1)
    private let readOnly = "-READONLY You can't write against a read only replica.\r\n"

    /// What a link's replies cause, in words: each owner's bytes with the number of whole replies, and what else happens.
    private func read(
        _ session: inout SharedLinkSession, _ text: String, singly: Bool = false,
        trust: SharedLinkSession.Trust = SharedLinkSession.Trust(believesDenials: true)
    ) -> [String] {
        let new = bytes(text)
        let all = new.withUnsafeBytes { session.joined(with: $0) } ?? new
        var events: [String] = []
        var start = 0
        while start < all.count {
            let owner = session.ledger.next.map { "\($0.slot)" } ?? "nobody"
            switch session.read(all.span, from: start, singly ? .singly : .together, trust: trust) {
            case .replies(let count, let end, let next):
                if end > start { events.append("\(owner) x\(count): \(self.text(Array(all[start..<end])))") }
                start = next
            case .lacksReplicas(let owner, let request, let next):
                events.append("\(owner.slot) tries \(self.text(request).split(separator: "\r\n")[2]) again")
                start = next
            case .refused(let owner, let request, _, let next):
                events.append("\(owner.slot) is refused \(self.text(request).split(separator: "\r\n")[2])")
                start = next
            case .push(let message, let next):
                events.append("push: \(self.text(message))")
                start = next
            case .denied(let isReadOnly, let next):
                events.append(isReadOnly ? "read only" : "denied")
                start = next
            case .disownedRead: start = all.count
            case .surplus: return events + ["surplus"]
            case .failed(let reason): return events + ["failed: \(reason)"]
            }
        }
        return events
    }

    @Test("a message in several chunks reaches its listener whole, up to a bound") func largePush() {
        var session = SharedLinkSession()
        session.reportsPushes = true
        let part = String(repeating: "k", count: 20_000)
        #expect(read(&session, ">1\r\n$40000\r\n" + part) + read(&session, part) == [])
        #expect(read(&session, "\r\n>1\r\n_\r\n") == ["push: >1\r\n$40000\r\n\(part)\(part)\r\n", "push: >1\r\n_\r\n"])
        #expect(read(&session, ">1\r\n$99999999\r\n" + String(repeating: "k", count: 16 << 20)) == [])
        #expect(read(&session, part) == ["failed: a message of more than 16 MB"])
    }

    private func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

    private func send(_ session: inout SharedLinkSession, _ owner: RequestLedger.Owner, _ lines: String...) {
        for line in lines { request(line).withUnsafeBytes { session.ledger.append(owner, $0) } }
    }

    @Test("consecutive replies of one owner arrive together, and each alone if it wants them so")
    func runs() {
        for singly in [false, true] {
            var session = SharedLinkSession()
            send(&session, one, "GET a", "GET b")
            send(&session, two, "GET c")
            let events = read(&session, ":1\r\n:2\r\n:3\r\n", singly: singly)
            #expect(events == (singly ? ["1 x1: :1\r\n", "1 x1: :2\r\n", "2 x1: :3\r\n"] : ["1 x2: :1\r\n:2\r\n", "2 x1: :3\r\n"]))
            let isComplete = session.isBetweenReplies
            #expect(isComplete)
        }
    }

    @Test("an owner that wants it is told where each of its replies ends")
    func marks() {
        var session = SharedLinkSession()
        send(&session, one, "GET a", "GET b", "GET c")
        send(&session, two, "GET d")
        let (ends, replies) = (ReplyEnds(), bytes(":1\r\n$-1\r\n:34\r\n:5\r\n"))
        let trust = SharedLinkSession.Trust(believesDenials: true)
        guard case .replies(3, 14, let next) = session.read(replies.span, from: 0, .marked(ends), trust: trust)
        else { return #expect(Bool(false), "three replies are for the first owner") }
        #expect(ends.offsets == [4, 9, 14])
        guard case .replies(1, 18, _) = session.read(replies.span, from: next, .marked(ends), trust: trust)
        else { return #expect(Bool(false), "one reply is for the second owner") }
        #expect(ends.offsets == [4])
    }

    @Test("only the content of a string that its owner has begun to get may be skipped", arguments: ["", "*2\r\n:1\r\n", ">1\r\n"])
    func skipping(before: String) {
        var session = SharedLinkSession()
        send(&session, one, "GET a")
        send(&session, two, "GET b")
        _ = read(&session, before + "$50000\r\n" + String(repeating: "x", count: 2000))
        let skippable = session.skippableBytes
        #expect(skippable == (before.hasPrefix(">") ? 0 : 48_000))
        guard skippable > 0 else { return }
        session.skip(skippable)
        let left = session.skippableBytes
        #expect(left == 0)
        #expect(read(&session, "\r\n:2\r\n") == ["1 x1: \r\n", "2 x1: :2\r\n"])
    }

    @Test("the beginning of a short reply is held back, that of a long one is not")
    func beginning() {
        var session = SharedLinkSession()
        send(&session, one, "GET a", "GET b")
        #expect(read(&session, ":1\r\n$5\r\nab") == ["1 x1: :1\r\n"])
        let skippable = session.skippableBytes
        #expect(skippable == 0)
        #expect(read(&session, "cde\r\n") == ["1 x1: $5\r\nabcde\r\n"])
        send(&session, one, "GET b", "GET c")
        let half = String(repeating: "x", count: 8000)
        #expect(read(&session, "$16000\r\n" + half) == [])
        #expect(read(&session, half + "\r\n") == ["1 x1: $16000\r\n" + half + half + "\r\n"])
        let long = "$40000\r\n" + String(repeating: "x", count: 2000)
        #expect(read(&session, long) == ["1 x0: " + long])
        let partialBytes = session.partialBytes
        #expect(partialBytes == long.utf8.count)
    }

    @Test("pushes belong to nobody, and a reply that nobody asked for ends the link, even if a client has asked since")
    func unrequested() {
        var session = SharedLinkSession()
        #expect(read(&session, ">2\r\n$1\r\na\r\n$1\r\nb\r\n") == [])
        send(&session, one, "GET a")
        #expect(read(&session, ":1\r\n>1\r\n$1\r\na\r\n") == ["1 x1: :1\r\n"])
        #expect(read(&session, ":2\r\n") == ["surplus"])
        var other = SharedLinkSession()
        send(&other, one, "GET a")
        let surplus = bytes(":1\r\n:2\r\n")
        guard case .replies(1, _, let next) = other.read(surplus.span, from: 0, .together, trust: SharedLinkSession.Trust(believesDenials: true))
        else { return #expect(Bool(false), "the first reply is the client's") }
        send(&other, two, "GET secret")
        guard case .surplus = other.read(surplus.span, from: next, .together, trust: SharedLinkSession.Trust(believesDenials: true))
        else { return #expect(Bool(false), "the second one is nobody's") }
    }

    @Test("what precedes an unreadable reply reaches its owner")
    func unreadable() {
        var session = SharedLinkSession()
        send(&session, one, "GET a", "GET b")
        let events = read(&session, ":1\r\n!!\r\n")
        #expect(events.first == "1 x1: :1\r\n")
        #expect(events.last?.hasPrefix("failed: unreadable reply") == true)
    }

    @Test("after a denial, writes and reads of all owners run again elsewhere, and replies to writes that ran are kept")
    func denied() {
        var session = SharedLinkSession()
        send(&session, one, "SET a 1", "SET b 2")
        send(&session, two, "GET c", "SET d 3")
        #expect(read(&session, "+OK\r\n" + readOnly + ":7\r\n" + readOnly) == ["1 x1: +OK\r\n", "read only"])
        let isDisowned = session.isDisowned
        #expect(isDisowned)
        let owes = session.ledger.expectsReply(unsentBytes: 0)
        #expect(!owes)
        let returned = session.ended(unsentBytes: 0)
        #expect(returned.map(\.owner) == [one, two])
        #expect(returned.map(\.requests) == [[.resend(request("SET b 2"))], [.resend(request("GET c")), .resend(request("SET d 3"))]])
        let staysDisowned = session.isDisowned
        #expect(!staysDisowned)
    }

    @Test("what a server refused does not run after a later write that it accepted, once it was a master again")
    func promotedAgain() {
        var session = SharedLinkSession()
        send(&session, one, "SET a 1", "GET a", "SET b 2", "SET c 3")
        send(&session, two, "SET d 4")
        _ = read(&session, readOnly + ":0\r\n+OK\r\n" + readOnly + readOnly)
        let returned = session.ended(unsentBytes: 0)
        #expect(
            returned.map(\.requests) == [
                [.notExecuted, .notExecuted, .reply(bytes("+OK\r\n")), .resend(request("SET c 3"))], [.resend(request("SET d 4"))],
            ])
    }

    @Test("a script's error is no denial, and no error is one while denials are not believed")
    func scripts() {
        var session = SharedLinkSession()
        send(&session, one, "EVAL x 0", "SET a 1")
        #expect(read(&session, readOnly) == ["1 x1: " + readOnly])
        let events = read(&session, readOnly, trust: SharedLinkSession.Trust(believesDenials: false))
        #expect(events == ["1 x1: " + readOnly])
    }

    @Test("a write refused for lack of replicas is returned if its owner awaits nothing else")
    func replicas() {
        let lack = "-NOREPLICAS Not enough good replicas to write.\r\n"
        let trust = SharedLinkSession.Trust(believesDenials: true, awaitsReplicas: true)
        var session = SharedLinkSession()
        send(&session, one, "SET a 1")
        send(&session, two, "SET b 1", "SET c 1")
        #expect(read(&session, lack + lack, trust: trust) == ["1 tries SET again", "2 x1: " + lack])
    }

    @Test("a lost link returns what was in flight, and says whose reply had begun")
    func lost() {
        var session = SharedLinkSession()
        send(&session, one, "GET a", "SET b 1")
        send(&session, two, "SET c 1")
        _ = read(&session, "$40000\r\n" + String(repeating: "x", count: 2000))
        let unsent = request("SET c 1").count
        let returned = session.ended(unsentBytes: unsent)
        #expect(returned.map(\.replyHasBegun) == [true, false])
        #expect(returned.map(\.requests) == [[.rerun(request("GET a")), .unknown], [.resend(request("SET c 1"))]])
        let isComplete = session.isBetweenReplies
        #expect(isComplete)
    }
}
