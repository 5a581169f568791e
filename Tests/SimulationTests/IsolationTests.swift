import RESP
import Testing

@testable import Proxy
@testable import Watch

@Suite("A master that is cut off gets no writes, and a replica no reads", .simulated) struct IsolationTests {
    private static let holdMilliseconds = 3000

    private func play(confirms: Bool = false, _ body: (Scene) throws -> Void) throws {
        try World.run { world in
            world.flags["failover-hold"] = "\(Self.holdMilliseconds)ms"
            world.flags["writes-confirm"] = confirms ? "replicas" : "none"
            for sentinel in world.sentinels { sentinel.downAfterMilliseconds = 3000 }
            try body(Scene(world))
        }
    }

    /// Leaves the master with the proxy, one sentinel, and so many replicas.
    private func cutOff(_ world: World, nearReplicaCount: Int = 0) {
        for host in world.servers.dropFirst(1 + nearReplicaCount).map(\.host) + world.sentinels.dropFirst().map(\.host) { host.side = 1 }
    }

    @Test("writes wait and are refused for the whole partition, and reads go on", arguments: [0, 1], [false, true])
    func partition(nearReplicaCount: Int, confirms: Bool) throws {
        try play(confirms: confirms) { scene in
            let (world, client) = (scene.world, PlainClient(of: scene.proxy, in: scene.world))
            cutOff(world, nearReplicaCount: nearReplicaCount)
            world.timeline.run(for: 2900)
            let first = client.call("RPUSH", "list", "lost")
            #expect(first.reply?.errorCode == "NOMASTER" && first.milliseconds > 2000, "\(world.lastEvents)")
            #expect(first.reply?.errorText?.contains("sentinel.on_quorum_loss: serve") == true)
            // The master no longer lists its replicas by then.
            world.timeline.run(for: 65_000)
            let later = client.call("RPUSH", "list", "lost")
            #expect(later.reply == first.reply && later.milliseconds < 100)
            #expect(client.call("LLEN", "list").reply == .integer(1))
            #expect(scene.proxy.control.health.findings.first?.id == "writes-stalled")

            let writer = ModelProcess(world.timeline)
            writer.every(5) { scene.client.write() }
            for host in world.network.hosts { host.side = 0 }
            world.timeline.run(for: 15_000)
            writer.end()
            world.timeline.run(for: 100)
            #expect(world.rightMaster?.data.lists["list"] == scene.client.acknowledged && scene.client.acknowledged.count > 10)
        }
    }

    @Test("writes stop if the proxy reaches both sides of the partition") func bothSides() throws {
        try play { scene in
            let (world, client) = (scene.world, PlainClient(of: scene.proxy, in: scene.world))
            for sentinel in world.sentinels { sentinel.downAfterMilliseconds = 30_000 }
            scene.proxy.host.reachesAllSides = true
            cutOff(world)
            world.timeline.run(for: 4500)
            #expect(client.call("RPUSH", "list", "lost").reply?.errorCode == "NOMASTER", "\(world.lastEvents)")
            for host in world.network.hosts { host.side = 0 }
            world.timeline.run(for: 1500)
            #expect(scene.write(within: 100) === world.servers[0], "\(world.lastEvents)")
        }
    }

    @Test("a transaction that was open before does not run, and a write that waits runs once the network is back") func shortPartition() throws {
        try play { scene in
            let (world, client) = (scene.world, PlainClient(of: scene.proxy, in: scene.world))
            for sentinel in world.sentinels { sentinel.downAfterMilliseconds = 30_000 }
            client.call("MULTI")
            client.call("RPUSH", "list", "queued")
            cutOff(world)
            world.timeline.run(for: 2900)
            #expect(client.call("EXEC").reply?.errorCode == "EXECABORT")
            world.timeline.after(500) { for host in world.network.hosts { host.side = 0 } }
            #expect(scene.write(within: 2500) === world.servers[0], "\(world.lastEvents)")
            #expect(world.servers[0].data.lists["list"] == scene.client.acknowledged)
        }
    }

    @Test("a reload applies serve without a majority", arguments: ["protect", "refuse"]) func reload(policy: String) throws {
        try play { scene in
            func reload(to policy: String) {
                scene.world.flags["sentinel-on-quorum-loss"] = policy
                scene.proxy.operate { $0.reloads.demand() }
                scene.world.timeline.run(for: 10)
            }
            reload(to: policy)
            cutOff(scene.world)
            scene.world.timeline.run(for: 7000)
            #expect(scene.write(within: 100) == nil)
            reload(to: "serve")
            #expect(scene.write(within: 100) === scene.world.servers[0], "\(scene.world.lastEvents)")
        }
    }

    @Test("a replica that is cut off answers for ten seconds, and again once the master is dead", arguments: ["prefer_replica", "replica"])
    func oldReads(policy: String) throws {
        try World.run { world in
            world.flags["redis-read-policy"] = policy
            world.flags["redis-read-own-writes"] = "false"
            for sentinel in world.sentinels { sentinel.downAfterMilliseconds = 3_600_000 }
            let scene = try Scene(world)
            let reader = PlainClient(of: scene.proxy, in: world)
            for replica in world.servers.dropFirst() { replica.lagMilliseconds = 600_000 }
            try #require(scene.write(within: 10) === world.servers[0])
            world.timeline.run(for: 9000)
            #expect(reader.call("LLEN", "list").reply == .integer(1))
            world.timeline.run(for: 1500)
            #expect(reader.call("LLEN", "list").reply == .integer(2))
            world.servers[0].crash()
            world.timeline.run(for: 1000)
            #expect(reader.call("LLEN", "list").reply == .integer(1))
        }
    }

    enum Harmless: CaseIterable { case noReplicaIsLost, replicasHaveEnded, replicaWasLostLongAgo, replicaMayNotBePromoted, majorityStays }

    @Test("writes go on while nobody could be promoted unseen", arguments: Harmless.allCases) func harmless(situation: Harmless) throws {
        try play { scene in
            let (world, replica) = (scene.world, scene.world.servers[2])
            switch situation {
            case .noReplicaIsLost: break
            case .replicasHaveEnded: for server in world.servers.dropFirst() { server.crash() }
            case .replicaWasLostLongAgo:
                replica.host.side = 1
                world.timeline.run(for: 5000)
            case .replicaMayNotBePromoted:
                replica.priority = 0
                world.timeline.run(for: 1000)
                replica.host.side = 1
            case .majorityStays: for server in world.servers.dropFirst() { server.host.side = 1 }
            }
            for sentinel in world.sentinels.prefix(situation == .majorityStays ? 1 : 3) { sentinel.crash() }
            for _ in 0..<20 {
                #expect(scene.write(within: 10) === world.servers[0])
                world.timeline.run(for: 500)
            }
        }
    }
}
