import Testing

@testable import EventLoop
@testable import Proxy
@testable import Watch

@Suite("What an idle instance costs", .simulated) struct IdleCostTests {
    /// Returns how often `servers` get each command while `body` runs.
    private func commands(at servers: some Sequence<ModelRedis>, during body: () -> Void) -> [String: Int] {
        for server in servers { server.commandCounts = [:] }
        body()
        return servers.reduce(into: [:]) { $0.merge($1.commandCounts, uniquingKeysWith: +) }
    }

    @Test("the maps that a cluster sends do not grow with its size, and only a shard with news is asked often", arguments: [6, 200])
    func cluster(nodeCount: Int) throws {
        try World.run { world in
            for sentinel in world.sentinels { sentinel.crash() }
            world.addServer(following: nil)
            while world.servers.count < nodeCount { world.addServer(following: world.servers.count % 2 == 0 ? nil : world.servers.last) }
            let cluster = ModelCluster(world.servers, world.timeline)
            world.flags = ["cluster": "redis3:6379"]
            let proxy = try world.startProxy()
            world.timeline.run(for: 1000)
            try #require(proxy.pool.finder?.cluster?.unservedSlotCount == 0)

            let idle = commands(at: world.servers) { world.timeline.run(for: 2000) }
            #expect((16...26).contains(idle["CLUSTER NODES", default: 0]), "\(idle)")
            #expect(idle.values.reduce(0, +) - idle["CLUSTER NODES", default: 0] <= 2 * 6 * nodeCount, "\(idle)")

            let others = world.servers.dropFirst(4)
            let resharding = commands(at: others) {
                for _ in 0..<4 {
                    cluster.moveSlot(to: world.servers[3])
                    world.timeline.run(for: 250)
                }
            }
            #expect(resharding["CLUSTER NODES", default: 0] <= min(13, 3 * others.count), "\(resharding)")
            #expect(proxy.pool.finder?.cluster?.shards.map { $0.slots.joined().count }.sorted().dropLast().last == 5)

            let failover = commands(at: others) {
                world.servers[0].crash()
                world.timeline.run(for: 500)
                _ = cluster.failOver(at: world.servers[1], isForced: true)
                world.timeline.run(for: 30)
            }
            #expect(failover["CLUSTER NODES", default: 0] <= 8, "\(failover)")
            #expect(proxy.pool.shards.contains { $0.master == world.servers[1].endpoint }, "\(world.lastEvents)")
        }
    }

    @Test("a node's former addresses are forgotten, and their pools are used again") func formerAddresses() throws {
        try World.run { world in
            for sentinel in world.sentinels { sentinel.crash() }
            ModelCluster(world.servers, world.timeline).nodeTimeoutMilliseconds = 1000
            world.flags = ["cluster": "redis0:6379", "redis-probe-interval": "1s", "failover-hold": "1s"]
            let proxy = try world.startProxy()
            var counts: [Int] = []
            for pause in [1000, 63_000] {
                world.timeline.run(for: pause)
                world.servers[2].port += 1
                world.servers[2].restart()
                world.timeline.run(for: 1000)
                counts.append(proxy.control.pools.all.count)
            }
            #expect(counts[0] == counts[1])
            #expect((proxy.pool.watch as? ClusterWatch)?.nodes.keys.filter { $0.host == "10.0.1.3" }.map(\.port).sorted() == [6380, 6381])
        }
    }

    @Test("only the threads with clients, and the next one, have links and timers") func unusedThreads() throws {
        try World.run { world in
            let master = world.servers[0]
            let proxy = try world.startProxy(["redis-idle-link-timeout": "3s"], workerCount: 16)
            world.timeline.run(for: 500)
            let first = master.openConnections.count
            #expect(first == 4)

            let clients = (0..<8).map { _ in world.client(of: proxy) }
            for client in clients { client.write() }
            world.timeline.run(for: 200)
            #expect(clients.allSatisfy { $0.acknowledged.count == 1 })
            #expect(proxy.control.awakeMailboxes.count == 9)

            for client in clients.dropFirst() { client.leave() }
            world.timeline.run(for: 4000)
            #expect(proxy.control.awakeMailboxes.count == 2)
            // Each of the two threads also keeps the link that checks Redis's default user.
            #expect(master.openConnections.count <= 12)
            var turnCount = 0
            proxy.threads[5].loop.turnEnded = { _ in turnCount += 1 }
            clients[0].write()
            world.timeline.run(for: 3000)
            #expect(turnCount == 0)
            var commandCount = 0
            proxy.operate { $0.collectCounters { commandCount = $0.commands } }
            world.timeline.run(for: 10)
            #expect(commandCount == 9)

            clients[0].leave()
            world.timeline.run(for: 4000)
            #expect(proxy.control.awakeMailboxes.count == 1)
            #expect(master.openConnections.count <= 10)
        }
    }

    @Test("the first client waits for no new connection") func firstClient() throws {
        try World.run { world in
            let (master, absent) = (world.servers[0], world.servers[2])
            let proxy = try world.startProxy()
            world.timeline.run(for: 2500)
            // New connections to the master get no answer.
            absent.host.side = 1
            world.network.services[.init(master.host.addresses[0], port: master.port)] = [absent]
            let client = world.client(of: proxy)
            client.write()
            #expect(world.timeline.run(atMost: 20) { client.acknowledged.count == 1 }, "\(world.lastEvents)")
        }
    }

    @Test("a dormant thread sends nothing to a master that was replaced while the process stood still") func stallWhileDormant() throws {
        try World.run { world in
            let proxy = try world.startProxy(workerCount: 3)
            for _ in 0..<2 { world.client(of: proxy).leave() }
            world.timeline.run(for: 12_000)
            for thread in proxy.threads.dropFirst(2) { #expect(thread.loop.sleepLimitMilliseconds == .max) }
            proxy.process.freeze(for: 2100)
            for thread in proxy.threads.dropFirst() { thread.process.freeze(for: 2000) }
            world.sentinels[0].forceFailover()
            let client = world.client(of: proxy)
            let value = client.write()
            world.timeline.run(for: 3000)
            #expect(world.rightMaster !== world.servers[0] && world.rightMaster?.count(of: value) == 1, "\(world.lastEvents)")
        }
    }

    @Test("the default protections ask an idle master nothing more", arguments: [false, true]) func protections(servesStaleData: Bool) throws {
        let counts = try [[:], ["failover-empty-master": "serve", "sentinel-on-quorum-loss": "serve"]].map { flags in
            try World.run { world in
                for server in world.servers { server.servesStaleData = servesStaleData }
                _ = try world.startProxy(flags)
                world.timeline.run(for: 12_000)
                return commands(at: world.servers.prefix(1)) { world.timeline.run(for: 25_000) }
            }
        }
        #expect(Set(counts[0].keys) == Set(counts[1].keys) && counts[0]["CONFIG"] == counts[1]["CONFIG"], "\(counts)")
        // The intervals are jittered.
        #expect(counts[0].values.reduce(0, +) <= counts[1].values.reduce(0, +) + 3, "\(counts)")
    }

    @Test("a start lists no clients, and the signs of a shutdown need two sections of INFO") func master() throws {
        try World.run { world in
            _ = try world.startProxy(["failover-leader": "mastergate"])
            let counts = commands(at: world.servers.prefix(1)) { world.timeline.run(for: 10_000) }
            #expect(counts["CLIENT LIST"] == nil)
            #expect(counts["INFO", default: 0] < 10, "\(counts)")
            #expect((180...200).contains(counts["INFO SERVER", default: 0]), "\(counts)")
        }
    }

    /// After a change, a leading instance awaits both the replica's role and its hellos.
    @Test(
        "a dead replica is dialled about once a second for each purpose",
        arguments: [
            (["redis-read-policy": "prefer_replica"], false, 1...3), (["failover-leader": "mastergate"], false, 0...0),
            (["failover-leader": "mastergate"], true, 1...7),
        ])
    func deadReplica(flags: [String: String], failsOver: Bool, dialCounts: ClosedRange<Int>) throws {
        try World.run { world in
            for sentinel in world.sentinels {
                sentinel.configEpoch = failsOver ? 0 : 1
                sentinel.failoverTimeoutMilliseconds = 180_000
            }
            world.servers[2].crash()
            world.timeline.run(for: 1500)
            _ = try world.startProxy(flags)
            world.timeline.run(for: 1000)
            if failsOver {
                world.sentinels[0].forceFailover()
                world.timeline.run(for: 4000)
            }
            let before = world.network.refusedCount
            world.timeline.run(for: 3000)
            #expect(dialCounts.contains(world.network.refusedCount - before))
        }
    }

    @Test("events of other masters cause no question") func otherMasters() throws {
        try World.run { world in
            _ = try world.startProxy()
            world.timeline.run(for: 1000)
            let before = world.sentinels[1].commandCount
            for epoch in 0..<20 {
                world.sentinels[0].announce("+sdown", "master other 10.9.9.9 6379")
                world.sentinels[0].announce("+new-epoch", "\(epoch)")
                world.timeline.run(for: 20)
            }
            #expect(world.sentinels[1].commandCount - before <= 5)
        }
    }
}
