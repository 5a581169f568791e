import Leadership
import Testing

@testable import Proxy
@testable import Watch

@Suite("The real proxy moves the master when an operator asks", .simulated) struct PlannedFailoverTests {
    /// Asks for a failover. Returns the reason of its failure, or nil if the master has moved.
    private func failOver(_ scene: Scene) throws -> String? {
        var outcome: FailoverOutcome?
        scene.proxy.operate { $0.pools.all[0].watch.failOver(isForced: false) { outcome = $0 } }
        try #require(scene.world.timeline.run(atMost: 31_000) { outcome != nil }, "\(scene.world.lastEvents)")
        guard case .failed(let reason)? = outcome else { return nil }
        return reason
    }

    @Test("a failover right after another is refused, and possible later") func twoInARow() throws {
        try play { scene in
            #expect(try failOver(scene) == nil)
            let refusal = try failOver(scene)
            #expect(refusal?.hasSuffix("try again in a few seconds") == true, "\(refusal ?? "the master has moved again")")
            let second = try #require(scene.write(within: 1000))
            #expect(second !== scene.world.servers[0])

            scene.world.timeline.run(for: 30_000)
            #expect(try failOver(scene) == nil)
            let third = try #require(scene.write(within: 1000))
            #expect(third !== second)
        }
    }

    @Test("the master stays while a quorum of the sentinels reaches no replica", arguments: ["redis", "mastergate"])
    func replicasOutOfReach(leader: String) throws {
        try play {
            $0.flags["failover-leader"] = leader
        } _: { scene in
            let world = scene.world
            for sentinel in world.sentinels.prefix(2) { sentinel.unreachable = Set(world.servers.dropFirst().map(\.endpoint)) }
            world.timeline.run(for: 2000)
            let refusal = try failOver(scene)
            #expect(refusal?.contains("a quorum of the sentinels does not reach") == true, "\(refusal ?? "the master has moved")")
            #expect(scene.write(within: 1000) === world.servers[0])
        }
    }

    @Test("a forced failover that can make no replica eligible names the step that does") func forcedWithoutRights() throws {
        try World.run { world in
            let proxy = try world.startProxy()
            world.timeline.run(for: 1000)
            for server in world.servers { server.forbidden = ["REPLICAOF"] }
            for sentinel in world.sentinels { sentinel.crash() }
            world.servers[0].crash()
            world.timeline.run(for: 12 * World.downAfterMilliseconds)
            for sentinel in world.sentinels { sentinel.restart() }
            world.timeline.run(for: 6000)
            var outcome = ""
            proxy.operate { $0.pools.all[0].watch.failOver(isForced: true) { outcome = "\($0)" } }
            #expect(world.timeline.run(atMost: 3000) { outcome.contains("run `REPLICAOF NO ONE` at 10.0.1.") }, "\(outcome)\n\(world.lastEvents)")
        }
    }

    @Test("a forced failover works at an instance that has never reached the dead master", arguments: [false, true])
    func forcedWithoutAdoptedMaster(isReloaded: Bool) throws {
        try World.run(layout: World.Layout(servers: [0, 1, 2], sentinels: [3, 4, 5], quorum: 3)) { world in
            world.flags["failover-leader"] = "mastergate"
            let running = isReloaded ? try world.startProxy() : nil
            world.timeline.run(for: 1000)
            world.sentinels[2].crash()
            world.servers[0].crash()
            world.timeline.run(for: 5000)
            world.flags["sentinel"] = "\(world.sentinels[0].endpoint),\(world.sentinels[1].endpoint)"
            running?.operate { $0.reloads.demand() }
            let proxy = try running ?? world.startProxy()
            world.timeline.run(for: 4000)
            try #require(proxy.master == nil)

            var outcome: FailoverOutcome?
            proxy.operate { $0.pools.all[0].watch.failOver(isForced: true) { outcome = $0 } }
            #expect(world.timeline.run(atMost: 31_000) { outcome != nil }, "\(world.lastEvents)")
            #expect(world.servers.dropFirst().count(where: \.isMaster) == 1, "\(String(describing: outcome))\n\(world.lastEvents)")
        }
    }
}
