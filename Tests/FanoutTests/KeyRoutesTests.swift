import RESP
import Testing

@testable import Fanout
@testable import Routing

/// Returns the bytes of a request.
private func request(_ line: String) -> [UInt8] {
    var output: [UInt8] = []
    CommandWriter.append(line.split(separator: " ").map { Array($0.utf8) }, to: &output)
    return output
}

@Suite("Keys of several pools") struct KeyRoutesTests {
    private static let routes = KeyRoutes([
        .init(prefix: Array("us".utf8), pool: 1, removesPrefix: false), .init(prefix: Array("user:".utf8), pool: 2, removesPrefix: true),
        .init(prefix: [], pool: 0, removesPrefix: false), .init(prefix: Array("z".utf8), pool: 2, removesPrefix: false),
    ])

    @Test("the longest prefix decides, and the pool without a prefix has the rest")
    func longest() {
        for (key, pool) in [("user:1", 2), ("user:", 2), ("user", 1), ("us", 1), ("u", 0), ("", 0), ("User:1", 0), ("\u{0}us", 0), ("z", 2)] {
            #expect(Self.routes.route(of: Array(key.utf8).span)?.pool == pool, "\(key)")
        }
        #expect(Self.routes.pools == [0, 1, 2])
        #expect(KeyRoutes([.init(prefix: [1], pool: 0, removesPrefix: false)]).route(of: [2].span) == nil)
    }

    @Test("a server's key has the names that lead there, and no other")
    func names() {
        let names = { (key: String, pool: Int) in Self.routes.names(of: Array(key.utf8), in: pool).map { String(decoding: $0, as: UTF8.self) } }
        #expect(names("1", 2) == ["user:1"])
        #expect(names("z1", 2) == ["z1", "user:z1"])
        #expect(names("us1", 0) == [])
        #expect(names("user:1", 1) == [])
    }

    @Test(
        "all keys of a command lose their prefix, and nothing else does",
        arguments: [
            ("GET user:1", "GET 1"), ("MSET user:1 user:2 z 3", "MSET 1 user:2 z 3"), ("EVAL user:x 2 user:1 z user:3", "EVAL user:x 2 1 z user:3"),
            ("XREAD COUNT 1 STREAMS user:1 z 0 0", "XREAD COUNT 1 STREAMS 1 z 0 0"), ("OBJECT ENCODING user:1", "OBJECT ENCODING 1"),
            ("DEBUG OBJECT user:1", "DEBUG OBJECT 1"),
        ])
    func shortened(line: String, expected: String) {
        #expect(RoutedKeys.forServers(request(line).span, Self.routes) == request(expected))
        #expect(RoutedKeys.forServers(request("GET us1").span, Self.routes) == nil)
    }

    @Test(
        "replies name keys as the client did",
        arguments: [
            ("BLPOP user:1 0", "*2\r\n$1\r\n1\r\n$1\r\n1\r\n", "*2\r\n$6\r\nuser:1\r\n$1\r\n1\r\n"),
            ("XREAD STREAMS user:1 0", "*1\r\n*2\r\n$1\r\n1\r\n*0\r\n", "*1\r\n*2\r\n$6\r\nuser:1\r\n*0\r\n"),
            ("XREAD STREAMS user:1 0", "%1\r\n$1\r\n1\r\n*0\r\n", "%1\r\n$6\r\nuser:1\r\n*0\r\n"), ("BLPOP user:1 0", "*-1\r\n", "*-1\r\n"),
            ("BLPOP user:1 0", "-ERR 1\r\n", "-ERR 1\r\n"),
        ])
    func lengthened(line: String, reply: String, expected: String) {
        let names = RoutedKeys.names(in: request(line).span, Self.routes)
        #expect(String(decoding: RoutedKeys.forClients(Array(reply.utf8), names), as: UTF8.self) == expected)
    }

    @Test("the reply to EXEC names keys as the client did, in each command's own reply")
    func lengthenedTransaction() {
        let names = [1: RoutedKeys.names(in: request("LMPOP 1 user:1 LEFT").span, Self.routes)]
        let exec = { (reply: String) in
            String(decoding: ReplyRewrite.results(names.mapValues(ReplyRewrite.names)).applied(to: Array(reply.utf8)), as: UTF8.self)
        }
        let popped = { (key: String) in "*2\r\n$\(key.utf8.count)\r\n\(key)\r\n*1\r\n$1\r\n1\r\n" }
        #expect(exec("*3\r\n\(popped("1"))\(popped("1"))$1\r\n1\r\n") == "*3\r\n\(popped("1"))\(popped("user:1"))$1\r\n1\r\n")
        for reply in ["*-1\r\n", "_\r\n", "*0\r\n"] { #expect(exec(reply) == reply) }
        #expect(exec("*2\r\n:1\r\n*-1\r\n") == "*2\r\n:1\r\n*-1\r\n")
    }

    @Test("the frequencies of faults add up, those for certain commands first, and logins are spared")
    func faults() throws {
        let plan = try #require(
            FaultPlan([
                .init(.delay, frequency: 200_000, delayMilliseconds: 5, commands: []),
                .init(.error, frequency: 300_000, delayMilliseconds: 0, commands: ["get", "client"]),
            ]))
        let kinds = { (name: String) in [0, 299_999, 300_000, 499_999, 500_000].map { plan.fault(for: name, draw: $0)?.kind } }
        #expect(kinds("get") == [.error, .error, .delay, .delay, nil])
        #expect(kinds("client|kill") == [.error, .error, .delay, .delay, nil])
        #expect(kinds("set") == [.delay, nil, nil, nil, nil])
        #expect(kinds("auth") == [nil, nil, nil, nil, nil])
        #expect(FaultPlan([.init(.error, frequency: 0, delayMilliseconds: 0, commands: [])]) == nil)
    }
}
