import Fanout
import Forwarding
import RESP
import Routing
import Testing

@Suite("Requests that the mirrors get unchanged") struct PlainCopiesTests {
    private let links = RecordedLinks()
    private let session: ClusterSession

    init() { session = ClusterSession(links, links, shardMap(route("", to: 1, mirror: 8), route("b:", to: 2, mirror: 8), route("c:", to: 1))) }

    private func set(_ key: String) -> [UInt8] { CommandWriter.encode("SET", key, "1") }
    private func sets(_ keys: String...) -> String { String(decoding: keys.flatMap(set), as: UTF8.self) }

    /// A request that is not plain gets a record.
    private func submit(_ keys: String..., isPlain: Bool = true) {
        var options = SubmitOptions()
        options.isPlain = isPlain
        for key in keys { session.submit(set(key), options, now: 1) }
        session.flush()
    }

    private func answer(_ replies: String..., from node: Int = 1, rest: String = "") {
        let ends = replies.indices.map { replies[...$0].joined().utf8.count }
        Array((replies.joined() + rest).utf8).withUnsafeBytes { session.received($0, ends: ends, from: node) }
    }

    @Test("a mirror gets what has run, in the client's order") func order() {
        submit("a1", "c:unmirrored", "refused", "a2")
        submit("recorded", isPlain: false)
        submit("a3", "unanswered")
        #expect(links.mirrored.isEmpty)
        answer("+OK\r\n", "+OK\r\n", "-OOM\r\n", "+OK\r\n", "+OK\r\n", "+OK\r\n")
        #expect(links.mirrored == [[8, 0]: sets("a1", "a2", "recorded", "a3")])
        #expect(links.mirroredCount == 4)
        #expect(session.hasCopies)
    }

    @Test("replies before their turn, and in pieces, keep that order") func earlyReplies() {
        submit("a1", "b:1", "a2", "b:refused")
        answer("+OK\r\n", "-OOM\r\n", from: 2)
        #expect(links.mirrored.isEmpty)
        answer("+OK\r\n", rest: "+O")
        answer("K\r\n")
        #expect(links.mirrored == [[8, 0]: sets("a1", "b:1", "a2")])
        #expect(!session.hasCopies)
    }

    @Test("after a lost link, a request is mirrored once if it runs again, and not if its outcome is unknown") func lostLink() {
        submit("unknown", "again")
        session.returned([.unknown, .resend(set("again"))], replyHasBegun: false, from: 1, now: 2)
        answer("+OK\r\n")
        #expect(links.mirrored == [[8, 0]: sets("again")])
    }

    @Test("a copy keeps the database and the routes under which its request was sent") func changes() {
        submit("first")
        session.select(3)
        submit("second")
        session.mapChanged(shardMap(route("", to: 1, mirror: 9)), now: 2)
        answer("+OK\r\n", "+OK\r\n")
        #expect(links.mirrored == [[8, 0]: sets("first"), [8, 3]: sets("second")])
    }
}
