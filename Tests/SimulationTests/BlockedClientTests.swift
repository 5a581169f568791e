import RESP
import Testing

@testable import Proxy

@Suite("Blocked clients in a reload", .simulated) struct BlockedClientTests {
    private static let holdMilliseconds = 8000
    private static let confirming = ["writes-confirm": "replicas"]
    private static let unconfirming = ["writes-confirm": "none"]

    /// Routes whose pools keep no idle link, so that a reload must open one to end a blocking command.
    private static func routes(to pool: String) -> [String: String] {
        let pools = "{old: {servers: [redis0:6379]}, new: {servers: [10.9.9.9:6379]}}"
        return ["config": "pools: \(pools)\nroutes: [{pool: \(pool)}]\nredis: {warm_links: 0}\n"]
    }

    /// A proxy, and a client that waits for a job at the first server.
    private struct Worker {
        let world: World
        let proxy: VirtualProxy
        let client: PlainClient

        func reload(_ flags: [String: String]) {
            world.flags.merge(flags) { $1 }
            proxy.operate { $0.reloads.demand() }
            world.timeline.run(for: 100)
        }

        /// Freezes the first server without a failover.
        func stall(for milliseconds: Int) {
            for sentinel in world.sentinels {
                sentinel.downAfterMilliseconds = 60_000
            }
            world.servers[0].process.freeze(for: milliseconds)
        }

        /// Returns the milliseconds until the client has a reply or is disconnected.
        func awaitEnd() -> Int {
            let began = world.timeline.now
            _ = world.timeline.run(atMost: 30_000) { client.received.count > 1 || !client.isOpen }
            return world.timeline.now - began
        }
    }

    /// - Parameter jobAfter: the milliseconds until a job comes, from each time that the pop arrives at a server.
    private func withWorker(_ flags: [String: String], jobAfter: Int, _ body: (Worker) -> Void) throws {
        try World.run { world throws in
            if flags["upstream"] != nil || flags["config"] != nil { world.flags = [:] }
            world.flags.merge(flags) { $1 }
            world.flags["failover-hold"] = "\(Self.holdMilliseconds)ms"
            let proxy = try world.startProxy()
            world.timeline.run(for: 1000)
            let client = PlainClient(of: proxy, in: world)
            client.call("RPUSH", "other", "value")
            client.send("BLPOP", "jobs", "job", "\(jobAfter)", "0")
            world.timeline.run(for: 200)
            body(Worker(world: world, proxy: proxy, client: client))
        }
    }

    @Test(
        "a stall of the server disconnects nobody",
        arguments: [([:], [confirming]), (confirming, [unconfirming]), ([:], [confirming, unconfirming])], [500, 3000])
    func stall(flags: (first: [String: String], reloads: [[String: String]]), jobAfter: Int) throws {
        try withWorker(flags.first, jobAfter: jobAfter) { worker in
            worker.stall(for: 1500)
            for reload in flags.reloads {
                worker.reload(reload)
            }
            let waited = worker.awaitEnd()
            #expect(worker.client.received.dropFirst() == [.integer(1)], "\(worker.world.lastEvents)")
            #expect(worker.world.servers[0].data.lists["jobs"] == ["job"])
            #expect(waited < 2000 + jobAfter)
        }
    }

    @Test("a reload waits for a dead server until the hold ends, unless its silence is known", arguments: [(5000, 0...500), (0, 7500...8500)])
    func deadServer(silentMilliseconds: Int, waits: ClosedRange<Int>) throws {
        try withWorker(["upstream": "redis0"], jobAfter: 100_000) { worker in
            worker.world.servers[0].process.freeze(for: 100_000)
            worker.world.timeline.run(for: silentMilliseconds)
            #expect(worker.client.isOpen)
            worker.reload(["upstream": "redis1"])
            #expect(waits.contains(worker.awaitEnd()))
            #expect(!worker.client.isOpen)
        }
    }

    @Test("a reload of routes moves the client after a stall of its former server") func stallBehindRoutes() throws {
        try withWorker(Self.routes(to: "old"), jobAfter: 5000) { worker in
            worker.stall(for: 3000)
            worker.reload(Self.routes(to: "new"))
            _ = worker.awaitEnd()
            #expect(worker.client.received.dropFirst() == [.integer(1)], "\(worker.world.lastEvents)")
            #expect(worker.world.stranger.data.lists["jobs"] == ["job"])
            #expect(worker.world.servers[0].data.lists["jobs"] == nil)
        }
    }

    @Test(
        "a reload of routes waits for a dead server until the hold ends, and briefly for a full one",
        arguments: [(false, 7500...8500), (true, 1500...2500)])
    func noLinkBehindRoutes(isFull: Bool, waits: ClosedRange<Int>) throws {
        try withWorker(Self.routes(to: "old"), jobAfter: 100_000) { worker in
            if isFull {
                worker.world.servers[0].isFull = true
            } else {
                worker.world.servers[0].process.freeze(for: 100_000)
            }
            worker.reload(Self.routes(to: "new"))
            let waited = worker.awaitEnd()
            #expect(waits.contains(waited))
            #expect(!worker.client.isOpen)
        }
    }

    @Test("a failover ends the wait for the server") func failover() throws {
        try withWorker([:], jobAfter: 100_000) { worker in
            worker.world.servers[0].process.freeze(for: 100_000)
            worker.reload(Self.confirming)
            #expect(worker.world.timeline.run(atMost: 6000) { worker.world.rightMaster !== worker.world.servers[0] })
            #expect(worker.client.isOpen)
            #expect(worker.awaitEnd() < 1000)
        }
    }
}
