import Forwarding
import TestSupport
import Testing

@testable import Upstream

@Suite("Extra links", .exclusive) struct ExtraLinksTests {
    private static let largeWrite = "SET k " + String(repeating: "x", count: 17 << 10)

    private let loop: MemoryLoop
    private var pool: UpstreamPool { loop.context.pools[0] }
    private var server: MemoryServer { loop.servers[0] }
    private var openCount: Int { server.connections.count { !$0.isClosed } }

    init() throws { loop = try MemoryLoop() }

    /// Sends a write of each of `count` new clients. None of them may have to wait.
    private func write(_ count: Int) {
        for _ in 0..<count {
            #expect(loop.client(of: pool).send(Self.largeWrite) == "pool0")
        }
        loop.settle()
    }

    private func answerAll() {
        while let connection = server.busy.first {
            connection.answer("+OK")
        }
        loop.settle()
    }

    @Test("a distant server gets at most 32, and they close when they are idle") func distant() {
        write(100)
        #expect(server.connections.count == 33 && server.busy.count == 33)
        answerAll()
        pool.sharedLinks.sweep(now: pool.loop.nowMilliseconds + 60_000)
        loop.settle()
        #expect(openCount == 1 && pool.census.extraLinkCount == 0)
    }

    @Test("a stalled server gets one, which does not make it count as late") func stalled() {
        server.newConnections = .ignored
        write(50)
        #expect(server.connections.count == 2)
        #expect(pool.links.oldestHandshakeAt == nil)
    }

    @Test(
        "a refusal is not repeated at once, and harms no client",
        arguments: ["-ERR max number of clients reached", "-NOAUTH Authentication required."])
    func refused(error: String) {
        server.newConnections = .refused(error)
        let began = pool.loop.nowMilliseconds
        write(20)
        #expect(server.connections.count <= 2 + (pool.loop.nowMilliseconds - began) / 750)
        #expect(pool.isServing && !pool.outage.isUnreachable && server.busy.map(\.requests.count) == [20])
    }

    @Test("they make room at a full server, once their replies are in") func yielding() {
        write(10)
        server.newConnections = .refused("-ERR max number of clients reached")
        #expect(loop.client(of: pool).send("BLPOP l 0", dedicated: DedicatedUse()) == "awaitsLink")
        loop.settle()
        pool.sharedLinks.sweep(now: pool.loop.nowMilliseconds)
        #expect(server.busy.reduce(0) { $0 + $1.requests.count } == 10)
        answerAll()
        #expect(openCount == 1)
    }

    @Test("a client stays on its link while it has requests in flight") func order() {
        write(4)
        answerAll()
        let client = loop.client(of: pool)
        for _ in 0..<3 {
            client.send(Self.largeWrite)
        }
        loop.settle()
        #expect(server.busy.map(\.requests.count) == [3])
    }

    @Test("one takes the place of a lost regular link that could not be opened again") func promoted() {
        write(4)
        answerAll()
        server.newConnections = .ignored
        server.connections[0].close()
        loop.settle()
        write(1)
    }
}
