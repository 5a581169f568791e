import Testing

@testable import Proxy
@testable import Watch

@Suite("The real proxy confirms writes in a cluster", .simulated) struct ClusterReplicaTests {
    @Test("a dead replica delays writes by half a second, by whichever name it is known", arguments: 0..<6 as Range<UInt64>)
    func deadReplica(seed: UInt64) throws {
        try World.run(seed: seed) { world in
            let timeline = world.timeline
            for sentinel in world.sentinels { sentinel.crash() }
            for _ in 0..<2 { world.addServer(following: nil) }
            ModelCluster(world.servers, timeline)
            world.flags = ["cluster": "redis\(seed % 3):6379", "writes-confirm": "replicas"]
            let proxy = try world.startProxy()
            let client = world.client(of: proxy)
            client.write()
            timeline.after(timeline.random.number(100...500)) { proxy.operate { $0.reloads.demand() } }
            timeline.after(timeline.random.number(100...500)) { proxy.operate { $0.pauseAllProcesses(nil) { _ in } } }
            timeline.after(timeline.random.number(100...400)) {
                let server = world.servers[timeline.random.number(1...4)]
                if timeline.random.chance(50) { return server.process.freeze(for: timeline.random.number(50...200)) }
                for connection in server.openConnections { connection.end.sever() }
            }
            timeline.after(600) { proxy.operate { $0.resume(nil) { _ in } } }
            timeline.run(for: timeline.random.number(700...1200))
            world.servers[timeline.random.number(1...2)].crash()
            client.write()
            timeline.run(for: 700)
            #expect(client.acknowledged.count == 2, "\(world.lastEvents)")
            #expect(proxy.control.pools.all.allSatisfy { $0.context.routes.holds.isEmpty })
        }
    }
}
