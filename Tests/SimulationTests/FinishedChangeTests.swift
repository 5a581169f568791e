import RESP
import Testing

@testable import Proxy
@testable import Watch

@Suite("The real proxy finishes a change of master", .simulated) struct FinishedChangeTests {
    @Test("a planned failover disconnects the direct clients of the former master", arguments: ["redis", "mastergate"])
    func directClient(leader: String) throws {
        let prepare = { (world: World) in world.flags["failover-leader"] = leader }
        try play(prepare) { scene in
            let (world, former) = (scene.world, scene.world.servers[0])
            guard case .connected(let end) = world.network.connect(from: former.host, to: .init(former.host.addresses[0], port: former.port)) else {
                throw CancellationError()
            }
            let direct = ModelConnection(end, in: ModelProcess(world.timeline))
            scene.proxy.operate { $0.pools.all[0].watch.failOver(isForced: false) { _ in } }
            #expect(world.timeline.run(atMost: 2000) { !direct.isOpen && !former.isMaster }, "\(world.lastEvents)")
        }
    }

    @Test(
        "replicas that answer no stale reads do not hide an allowed restoration", arguments: ["failover-leader", "failover-empty-master"],
        [false, true])
    func restoration(setting: String, isAllowed: Bool) throws {
        try World.run { world in
            world.flags[setting] = setting == "failover-leader" ? "mastergate" : nil
            for server in world.servers { server.servesStaleData = false }
            let master = world.servers[0]
            master.data.lists["kept"] = ["value"]
            master.propagate(10)
            let scene = try Scene(world)
            var isAnswered = !isAllowed
            if isAllowed { scene.proxy.operate { RestorePermit.set(true, at: $0.pools.all[0].context) { isAnswered = $0 == nil } } }
            try #require(world.timeline.run(atMost: 1000) { isAnswered })
            master.crash()
            world.timeline.run(for: 300)
            master.restart()
            world.timeline.run(for: 2000)
            #expect((world.rightMaster === master) == isAllowed, "\(world.lastEvents)")
        }
    }

    @Test("an instance that has restarted with its master does not serve that empty", arguments: ["none", "replicas"])
    func restartedTogether(confirmation: String) throws {
        try World.run { world in
            world.flags["failover-empty-master"] = "replace"
            world.flags["writes-confirm"] = confirmation
            for server in world.servers { server.fullSyncMilliseconds = 5000 }
            let first = try Scene(world)
            for thread in first.proxy.threads { thread.process.end() }
            world.servers[0].restart()
            world.timeline.run(for: 200)
            let client = PlainClient(of: try world.startProxy(), in: world)
            #expect(client.call("LLEN", "list").reply == .integer(1), "\(world.lastEvents)")
        }
    }

    @Test("an instance that starts among stale sentinels leaves the real master its role and its data") func staleSentinels() throws {
        try World.run { world in
            let (former, successor, informed) = (world.servers[0], world.servers[1], world.sentinels[2])
            for sentinel in world.sentinels {
                sentinel.configEpoch = 1
            }
            successor.follow(nil)
            successor.data.lists["new"] = ["value"]
            successor.propagate(10)
            informed.configEpoch = 2
            informed.switchMaster(to: successor.endpoint)
            informed.crash()
            former.restart(from: former.data)

            let proxy = try world.startProxy(["failover-leader": "mastergate"])
            world.timeline.run(for: 3000)
            try #require(proxy.master == former.endpoint)
            informed.restart()
            world.timeline.run(for: 3000)
            #expect(proxy.master == successor.endpoint, "\(world.lastEvents)")
            #expect(successor.data.lists["new"] == ["value"])
        }
    }

    @Test("a master that is back empty while its successor is announced is no loss") func noFalseLoss() throws {
        try play { world in
            world.flags["failover-leader"] = "mastergate"
            world.servers[0].data.lists["kept"] = ["value"]
            world.servers[0].propagate(10)
        } _: { scene in
            let (world, former) = (scene.world, scene.world.servers[0])
            former.crash()
            for _ in 0..<500 where !world.servers.dropFirst().contains(where: \.isMaster) { world.timeline.run(for: 1) }
            // The hello is late.
            for sentinel in world.sentinels { sentinel.process.freeze(for: 300) }
            former.restart()
            world.timeline.run(for: 1000)
            #expect(scene.proxy.master != former.endpoint)
            #expect(!world.timeline.trace.contains { $0.contains("writes were lost") }, "\(world.lastEvents)")
        }
    }
}
