import Bytes
import Forwarding
import RESP
import Sentinel
import Testing

@testable import EventLoop
@testable import Proxy
@testable import Watch

/// One situation each, with the real proxy on the virtual clock.
@Suite("The real proxy in single situations") struct FailoverTests {
    /// A proxy that serves, and a client whose first write has run.
    private struct Scene {
        let world: World
        let proxy: VirtualProxy
        let watchJudge: WatchJudge
        let client: ModelClient

        init(_ world: World) throws {
            self.world = world
            proxy = try world.startProxy()
            watchJudge = WatchJudge(world, proxy)
            client = world.client(of: proxy)
            try #require(write(within: 1000) === world.servers[0], "\(world.lastEvents)")
            // The watch learns the replicas.
            world.timeline.run(for: 1000)
        }

        /// Writes, and returns the master that has run the write in time.
        func write(within milliseconds: Int) -> ModelRedis? {
            let value = client.write()
            _ = world.timeline.run(atMost: milliseconds) { client.unansweredCount == 0 }
            return world.servers.first { $0.isMaster && $0.data.lists["list"]?.contains(value) == true }
        }
    }

    private func play(_ prepare: (World) -> Void = { _ in }, _ body: (Scene) throws -> Void) throws {
        try World.run { world in
            prepare(world)
            let scene = try Scene(world)
            try body(scene)
            #expect(scene.watchJudge.violations + world.judge.verdict(on: world.clients) == [], "\(world.lastEvents)")
        }
    }

    @Test("a write waits for the successor of a killed master, which is served before its leader says +switch-master") func killedMaster() throws {
        try play { scene in
            scene.world.servers[0].crash()
            scene.world.timeline.run(for: 10)
            let successor = try #require(scene.write(within: World.downAfterMilliseconds + 1000))
            #expect(successor === scene.world.rightMaster && successor !== scene.world.servers[0])
            #expect(scene.world.sentinels.contains { $0.failover != nil })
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

    enum Disturbance: CaseIterable { case stall, announcedPromotion, forgedHello, refusedFailover, pause }

    @Test("a hold ends when its reason does", arguments: Disturbance.allCases) func holdEnds(disturbance: Disturbance) throws {
        try play { scene in
            let (world, proxy) = (scene.world, scene.proxy)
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
            #expect(scene.watchJudge.occurrences == ["\(hold)"])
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

    enum Seed: CaseIterable { case nameOfAll, nameWithTwoAddresses, service }

    @Test("one configured address is enough to follow a master that moves to another machine", arguments: Seed.allCases)
    func oneSeed(seed: Seed) throws {
        try play { world in
            world.flags["sentinel"] = "seed:26379"
            switch seed {
            case .nameOfAll: for sentinel in world.sentinels { sentinel.host.names.append("seed") }
            case .nameWithTwoAddresses:
                world.sentinels[0].host.names.append("seed")
                world.sentinels[0].host.addresses += ModelHost("", addresses: ["fd00::1"]).addresses
            case .service:
                let service = ModelHost("service", addresses: ["10.96.0.1"], names: ["seed"])
                world.network.hosts.append(service)
                world.network.services[SocketAddress(service.addresses[0], port: 26379)] = world.sentinels
            }
        } _: { scene in
            scene.world.servers[0].host.addresses = ModelHost("", addresses: ["10.0.4.1"]).addresses
            scene.world.timeline.run(for: World.downAfterMilliseconds + 1000)
            let master = try #require(scene.write(within: 10))
            #expect(master === scene.world.rightMaster && master !== scene.world.servers[0])
        }
    }
}
