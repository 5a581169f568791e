import Bytes
import Forwarding
import RESP
import Sentinel
import Testing

@testable import EventLoop
@testable import Proxy
@testable import Watch

/// One situation each, with the real proxy on the virtual clock.
@Suite("The real proxy in single situations", .simulated) struct FailoverTests {
    @Test("a write waits for the successor of a killed master, which is served before its leader says +switch-master") func killedMaster() throws {
        try play { scene in
            scene.world.servers[0].crash()
            scene.world.timeline.run(for: 10)
            let successor = try #require(scene.write(within: World.downAfterMilliseconds + 1000))
            #expect(successor === scene.world.rightMaster && successor !== scene.world.servers[0])
            #expect(scene.world.sentinels.contains { $0.failover != nil })
        }
    }

    @Test("the replicas' lag is unknown while the master is dead") func lagBehindDeadMaster() throws {
        try play { scene in
            scene.world.timeline.run(for: 2000)
            #expect(scene.proxy.pool.watch.topology.replicas.map { $0.lagBytes != nil } == [true, true])
            scene.world.servers[0].crash()
            scene.world.timeline.run(for: World.downAfterMilliseconds / 2)
            #expect(scene.proxy.pool.watch.topology.replicas.map(\.lagBytes) == [nil, nil])
        }
    }

    @Test("after a stall that hides a failover, nothing goes to the former master") func hiddenFailover() throws {
        try play { scene in
            scene.watchJudge.stall(scene.proxy.threads, for: 3000)
            scene.world.sentinels[0].forceFailover()
            let master = try #require(scene.write(within: 3100))
            #expect(master === scene.world.rightMaster && master !== scene.world.servers[0] && scene.world.servers[0].isMaster)
        }
    }

    @Test("the record of a cluster's dead master outlasts a stall, and ends when the master is back", arguments: ["10.0.1.1", "redis0"])
    func stallInAnOutage(seedHost: String) throws {
        try World.run { world in
            for sentinel in world.sentinels { sentinel.crash() }
            for _ in 0..<2 { world.addServer(following: nil) }
            ModelCluster(world.servers, world.timeline)
            world.flags = ["cluster": "\(seedHost):6379"]
            let proxy = try world.startProxy()
            world.timeline.run(for: 2000)
            world.servers[0].crash()
            world.timeline.run(for: 1000)
            for thread in proxy.threads { thread.process.freeze(for: 6000) }
            world.timeline.run(for: 7000)
            #expect(proxy.pool.failoversUnderWay == 1, "\(world.lastEvents)")
            world.servers[0].restart()
            world.timeline.run(for: 8000)
            #expect(proxy.pool.failoversUnderWay == 0)
        }
    }

    @Test("a stall before the first master begins no record of a failover") func stallAtTheStart() throws {
        try World.run { world in
            let proxy = try world.startProxy()
            for thread in proxy.threads { thread.process.freeze(for: 1000) }
            world.timeline.run(for: 2000)
            #expect(proxy.isServing && proxy.pool.failovers.isEmpty)
        }
    }

    enum Disturbance: CaseIterable { case stall, announcedPromotion, forgedHello, refusedFailover, pause }

    @Test("a hold ends when its reason does", arguments: Disturbance.allCases) func holdEnds(disturbance: Disturbance) throws {
        try play { scene in
            let (world, proxy) = (scene.world, scene.proxy)
            // The first master has been held until it had shown its data.
            let before = scene.watchJudge.occurrences
            let hold: Hold
            switch disturbance {
            case .stall:
                hold = .unconfirmed
                scene.watchJudge.stall(proxy.threads, for: 500)
            case .announcedPromotion:
                hold = .promotion
                world.sentinels[0].announce("+selected-slave", about: world.servers[1].endpoint)
                world.timeline.after(500) { world.sentinels[0].announce("-failover-abort-slave-timeout", about: world.servers[0].endpoint) }
            case .forgedHello:
                hold = .succession
                world.servers[0].publishHello(from: world.sentinels[0], MasterClaim(world.servers[1].endpoint, epoch: 1))
            case .refusedFailover:
                hold = .handover
                for replica in world.servers.dropFirst() { replica.restart(from: replica.data, loadingFor: 5000) }
                proxy.operate { $0.planFailover($0.pools.all[0], isForced: true) { _ in } }
            case .pause:
                hold = .pause
                proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
                world.timeline.after(500) { proxy.operate { $0.resume(nil) { _ in } } }
            }
            world.timeline.run(for: 3000)
            #expect(scene.watchJudge.occurrences.subtracting(before) == ["\(hold)"])
            #expect(proxy.holds == [] && scene.write(within: 10) === world.servers[0], "\(world.lastEvents)")
        }
    }

    @Test("of two masters in one epoch, the majority's is served") func sameEpoch() throws {
        try play { scene in
            let chosen = scene.world.servers[1]
            chosen.follow(nil)
            scene.world.sentinels[0].monitorAnew(chosen.endpoint)
            scene.world.timeline.run(for: 1000)
            #expect(scene.write(within: 10) === scene.world.servers[0])
            scene.world.sentinels[1].monitorAnew(chosen.endpoint)
            scene.world.timeline.run(for: 1000)
            #expect(scene.write(within: 10) === chosen && scene.watchJudge.occurrences.contains("same epoch"))
        }
    }

    @Test("without a majority of the sentinels, the master is served or refused as the setting says", arguments: ["serve", "refuse"])
    func quorumLoss(policy: String) throws {
        try play {
            $0.flags["sentinel-on-quorum-loss"] = policy
        } _: { scene in
            for sentinel in scene.world.sentinels.dropFirst() { sentinel.crash() }
            scene.world.timeline.run(for: 2100)
            #expect(scene.proxy.isServing == (policy == "serve"))
            scene.world.sentinels[1].restart()
            scene.world.timeline.run(for: 1500)
            #expect(scene.write(within: 10) === scene.world.servers[0])
            let changes = scene.world.timeline.trace.filter { $0.contains("majority of sentinels answers") }
            #expect(changes.map { $0.contains("no majority") } == [false, true, false])
        }
    }

    @Test("SCRIPT KILL reaches a busy master after a stall, and after a reload", arguments: [false, true]) func busyMaster(reloads: Bool) throws {
        try play { scene in
            scene.world.servers[0].busyUntil = .max
            scene.watchJudge.stall(scene.proxy.threads, for: 500)
            if reloads { scene.replaceWatch() }
            scene.world.timeline.run(for: 2500)
            scene.client.killScript()
            #expect(scene.write(within: 20) === scene.world.servers[0], "\(scene.world.lastEvents)")
        }
    }

    @Test("no hold outlasts the watch that had its reason") func holdOfFormerWatch() throws {
        try play { scene in
            scene.proxy.operate { $0.holdForFailover(ModelSentinel.masterName, isHeld: true) { _ in } }
            #expect(scene.proxy.holds == [.handover])
            scene.replaceWatch()
            #expect(scene.write(within: 100) === scene.world.servers[0])
        }
    }

    @Test("the lag of the replicas is known as soon as the master serves") func lagAtStart() throws {
        try World.run { world throws in
            let proxy = try world.startProxy()
            #expect(world.timeline.run(atMost: 100) { proxy.isServing })
            #expect(proxy.pool.watch.topology.replicas.map { $0.lagBytes != nil } == [true, true])
        }
    }

    @Test("a request that follows an answer gets its own reply, also while further questions are due") func repliesInOrder() throws {
        try play { scene in
            let (proxy, timeline) = (scene.proxy, scene.world.timeline)
            var outcome = ""
            proxy.operate { _ in
                let sentinel = proxy.pool.sentinels?.monitors(of: ModelSentinel.masterName).first
                sentinel?.checkFitness { _ in sentinel?.send([["PING"]]) { outcome = "\($0 ?? [])" } }
                sentinel?.ask()
            }
            timeline.run(for: 100)
            #expect(outcome.contains("PONG"), "\(outcome)")
        }
    }

    @Test("a master that tells no offset is moved only by force", arguments: [false, true]) func noOffset(isForced: Bool) throws {
        try play { scene in
            scene.world.servers[0].tellsOffset = false
            var refusal = ""
            scene.proxy.operate { $0.planFailover($0.pools.all[0], isForced: isForced) { if case .failed(let words) = $0 { refusal = words } } }
            scene.world.timeline.run(for: 2000)
            #expect(refusal.contains("tells no replication offset") != isForced, "\(refusal)")
            #expect(scene.write(within: 10) === scene.world.servers[isForced ? 1 : 0])
        }
    }

    @Test("a sentinel of another group does not keep confirmed writes waiting for a dead replica") func straySentinel() throws {
        try play { world in
            let lone = world.startSentinel(on: world.addHost("lone", "10.9.9.8"), of: world.stranger.endpoint, installation: 2)
            world.flags["sentinel"] = (world.sentinels + [lone]).map(\.endpoint.description).joined(separator: ",")
            world.flags["writes-confirm"] = "replicas"
        } _: { scene in
            scene.world.servers[2].host.side = 1
            #expect(scene.write(within: 2000) === scene.world.servers[0], "\(scene.world.lastEvents)")
        }
    }
}
