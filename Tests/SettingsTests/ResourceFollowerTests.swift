import Testing

@testable import Settings

@Suite("Following objects in Kubernetes") struct ResourceFollowerTests {
    private final class Server {
        var follower = ResourceFollower(.secret("pw", in: "shop"))
        private var now = 0

        var password: String? { follower.objects.values.first?.root["data"]?["password"]?.text }

        /// Answers the next request, in parts of a few bytes.
        @discardableResult
        func answer(_ status: Int = 200, _ body: String = "", lasting milliseconds: Int = 0) -> ResourceFollower.Next {
            follower.began(status: status, retryAfter: nil, now: now)
            now += milliseconds
            let bytes = Array(body.utf8)
            for start in stride(from: 0, to: bytes.count, by: 7) { _ = follower.received(Array(bytes[start...].prefix(7))) }
            return follower.isExpired ? follower.lost("expired", jitter: 0.5, now: now) : follower.ended(jitter: 0.5, now: now).next
        }

        @discardableResult
        func list() -> ResourceFollower.Next { answer(200, #"{"metadata": {"resourceVersion": "7"}, "items": [\#(Self.secret("old"))]}"#) }

        /// YAML allows none of these characters.
        static func secret(_ password: String) -> String {
            #"{"metadata": {"name": "pw", "annotations": {"by": "\#u{7F}\#u{92}\ud83d\udd11"}}, "data": {"password": "\#(password)"}}"#
        }
    }

    private let server = Server()

    @Test("lists and events are read as JSON") func json() {
        server.list()
        #expect(server.password == "old")
        server.answer(200, #"{"type": "MODIFIED", "object": \#(Server.secret("new"))}\#n"#)
        #expect(server.password == "new" && server.follower.isWatching)
    }

    @Test("an answer that is no list is not taken for an empty one", arguments: ["", "{}", "<html>", #"{"kind": "Status"}"#])
    func noList(body: String) {
        #expect(server.answer(200, body) == .askLater(milliseconds: 800))
        #expect(!server.follower.isKnown)
    }

    @Test(
        "watches that end at once are repeated ever more slowly, until one lasts",
        arguments: [(200, ""), (200, "{\"type\": \"ERROR\", \"object\": {}}\n"), (200, "?\n"), (410, "")])
    func briefWatches(status: Int, body: String) {
        let watch = { [server] (milliseconds: Int) in
            if !server.follower.isWatching { server.list() }
            return milliseconds == 0 ? server.answer(status, body) : server.answer(lasting: milliseconds)
        }
        let pauses = [800, 1600, 3200, 6400, 12_800, 25_600, 30_000, 30_000].map { ResourceFollower.Next.askLater(milliseconds: $0) }
        #expect((0..<9).map { _ in watch(0) } == [.askNow] + pauses)
        #expect([watch(1000), watch(0)] == [.askNow, .askNow])
        #expect(server.password == "old")
    }

    @Test("after 403 the objects are unknown, and after 404 there are none") func refusals() {
        server.answer(403)
        #expect(!server.follower.isKnown && server.follower.isForbidden)
        server.answer(404)
        #expect(server.follower.isKnown && !server.follower.isForbidden)
        server.list()
        server.answer(403)
        #expect(server.follower.isKnown, "one refusal may be that of a server that is starting")
        server.answer(403)
        #expect(!server.follower.isKnown && server.follower.isForbidden)
        server.list()
        #expect(server.follower.isKnown && !server.follower.isForbidden && server.follower.trouble == nil)
    }
}
