import Forwarding
import RESP
import Testing

@testable import Fanout
@testable import Routing

@Suite("Names of changed keys") struct TrackedNamesTests {
    /// Pool 1 has the keys that begin with `t:`, without that; pool 0 has all others.
    private static let routes = KeyRoutes([
        .init(prefix: Array("t:".utf8), pool: 1, removesPrefix: true), .init(prefix: [], pool: 0, removesPrefix: false),
    ])

    private static func request(_ text: String) -> [[UInt8]] { text.split(separator: " ").map { Array($0.utf8) } }

    private func names(_ request: String, _ keys: String, in pool: Int) throws -> String? {
        let names = try #require(TrackedNames(Self.routes, TrackingRequests(Self.request(request))))
        return names.names(of: Array(keys.utf8).span, in: pool).map { String(decoding: $0, as: UTF8.self) }
    }

    @Test("a client learns its own names of the keys, and only those that it can reach")
    func translated() throws {
        let plain = "CLIENT TRACKING ON"
        #expect(try names(plain, "*1\r\n$1\r\na\r\n", in: 1) == "*1\r\n$3\r\nt:a\r\n")
        #expect(try names(plain, "*1\r\n$1\r\na\r\n", in: 0) == "*1\r\n$1\r\na\r\n")
        #expect(try names(plain, "*1\r\n$3\r\nt:a\r\n", in: 0) == nil)
        #expect(try names(plain, "_\r\n", in: 1) == "_\r\n")
    }

    @Test("a prefix is about the client's names, so the servers report all changes")
    func prefixes() throws {
        let request = "CLIENT TRACKING ON BCAST PREFIX t:a PREFIX b"
        let names = try #require(TrackedNames(Self.routes, TrackingRequests(Self.request(request))))
        #expect(names.sent(Self.request(request)) == Self.request("CLIENT TRACKING ON BCAST"))
        #expect(try self.names(request, "*2\r\n$2\r\nab\r\n$2\r\nba\r\n", in: 1) == "*1\r\n$4\r\nt:ab\r\n")
        #expect(try self.names(request, "*2\r\n$2\r\nab\r\n$2\r\nba\r\n", in: 0) == "*1\r\n$2\r\nba\r\n")
        // Redis refuses this one, in its own words.
        #expect(names.sent(Self.request("CLIENT TRACKING ON PREFIX a")) == Self.request("CLIENT TRACKING ON PREFIX a"))
    }

    @Test("nothing is translated where no route removes a prefix")
    func untouched() {
        #expect(TrackedNames(nil, nil) == nil)
        #expect(TrackedNames(KeyRoutes([.init(prefix: [], pool: 0, removesPrefix: false)]), nil) == nil)
    }
}
