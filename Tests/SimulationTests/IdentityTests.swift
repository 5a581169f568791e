import Bytes
import Sentinel
import Servers
import Testing

@testable import EventLoop
@testable import Proxy
@testable import Watch

@Suite("The real proxy knows servers, not addresses", .simulated) struct IdentityTests {
    /// Starts a further proxy, and returns the server that runs its first write in time.
    private func firstWrite(in world: World, within milliseconds: Int) throws -> (server: ModelRedis?, proxy: VirtualProxy) {
        let proxy = try world.startProxy()
        let value = world.client(of: proxy).write()
        world.timeline.run(for: milliseconds)
        return (world.network.servers.first { $0.isMaster && $0.data.lists["list"]?.contains(value) == true }, proxy)
    }

    @Test("each sentinel counts once and is heard, however the configuration leads to it", arguments: Seeding.allCases)
    func seeds(seeding: Seeding) throws {
        for leader in 0..<3 {
            try play(seed: UInt64(leader), seeding.apply) { scene in
                let topology = scene.proxy.pool.watch.topology
                let ours = topology.sentinels.filter { $0.claim?.endpoint != scene.world.stranger.endpoint }
                #expect(ours.map(\.id.text).sorted() == scene.world.sentinels.map(\.runID).sorted())
                #expect(ours.allSatisfy { $0.isSubscribed && topology.isAgreed(by: $0) })
                scene.world.sentinels[leader].forceFailover()
                #expect(scene.world.timeline.run(atMost: 150) { scene.proxy.holds == [.promotion] })
                #expect(scene.write(within: 500) === scene.world.servers[1])
            }
        }
    }

    @Test("every address of a server's name is tried", arguments: [(Seeding.refusingFirstAddress, 30), (.silentFirstAddress, 300)])
    func addressesOfServer(seeding: Seeding, milliseconds: Int) throws {
        try World.run { world throws in
            world.flags = ["upstream": "redis0:6379"]
            seeding.addSecondAddress(to: world.servers[0].host, in: world)
            #expect(try firstWrite(in: world, within: milliseconds).server === world.servers[0])
        }
    }

    @Test("a server has one record for all its addresses, and another one after a restart") func records() throws {
        try World.run { world throws in
            world.flags = ["upstream": "redis0:6379,10.0.1.1:6379,10.0.1.2:6379"]
            let pool = try firstWrite(in: world, within: 100).proxy.pool
            let record = { (host: String) in try #require(pool.context.observers[Endpoint(host: host, port: 6379)]?.record) }
            let first = try record("redis0")
            #expect(try first === record("10.0.1.1") && first.id == world.servers[0].runID)
            #expect(pool.shards.map(\.followers) == [[world.servers[1].endpoint]])
            world.servers[0].restart()
            world.timeline.run(for: 500)
            #expect(try record("redis0").id == world.servers[0].runID && record("redis0").machine.isSame(as: first.machine))
            #expect(try !record("10.0.1.2").machine.isSame(as: first.machine))
        }
    }

    @Test("a sentinel behind a Service is found on its own machine") func machineOfSentinel() throws {
        try play(Seeding.service.apply) { scene in
            let watcher = try #require(scene.proxy.pool.sentinels)
            for sentinel in scene.world.sentinels {
                var machine = Machine()
                machine.wasReached(at: sentinel.host.addresses[0])
                let there = watcher.monitors(of: ModelSentinel.masterName).filter { watcher.machine(of: $0).isSame(as: machine) }
                #expect(there.map(\.id.text) == [sentinel.runID])
            }
        }
    }

    @Test("the votes for a server add up, if one sentinel has its name and one its address") func spellings() throws {
        try World.run { world throws in
            world.sentinels[0].announcesNames = true
            world.sentinels[2].crash()
            #expect(try firstWrite(in: world, within: 1200).server === world.servers[0])
        }
    }

    @Test("a sentinel without peers is believed only if its quorum is 1", arguments: [1, 2]) func loneSentinel(quorum: Int) throws {
        try World.run { world throws in
            world.startSentinel(on: world.addHost("lone", "10.9.9.8"), of: world.stranger.endpoint, quorum: quorum, installation: 1)
            world.flags["sentinel"] = "lone"
            #expect(try firstWrite(in: world, within: quorum == 1 ? 50 : 5000).server === (quorum == 1 ? world.stranger : nil))
        }
    }

    @Test("behind a Service, the others are found before a lone sentinel with a quorum of 1 is believed") func loneSentinelBehindService() throws {
        for seed in 0..<12 as Range<UInt64> {
            try World.run(seed: seed) { world throws in
                let lone = world.startSentinel(on: world.addHost("lone", "10.9.9.8"), of: world.stranger.endpoint, quorum: 1, installation: 1)
                Seeding.addService(before: world.sentinels + [lone], in: world)
                #expect(try firstWrite(in: world, within: 400).server === world.servers[0], "seed \(seed)")
            }
        }
    }

    @Test("a lone sentinel is outvoted by a group that appears behind its Service later") func groupJoinsService() throws {
        for seed in 0..<3 as Range<UInt64> {
            try World.run(seed: seed) { world throws in
                let lone = world.startSentinel(on: world.addHost("lone", "10.9.9.8"), of: world.stranger.endpoint, quorum: 1, installation: 1)
                Seeding.addService(before: [lone], in: world)
                let proxy = try firstWrite(in: world, within: 1000).proxy
                #expect(proxy.master == world.stranger.endpoint)
                world.network.services = world.network.services.mapValues { $0 + world.sentinels }
                #expect(world.timeline.run(atMost: 45_000) { proxy.master == world.servers[0].endpoint }, "seed \(seed)")
            }
        }
    }

    @Test("a planned failover leaves the master of a stray sentinel alone", arguments: [0, 7]) func strayLeader(epoch: UInt64) throws {
        try play { world in
            let stray = world.startSentinel(on: world.addHost("stray", "10.9.9.8"), of: world.stranger.endpoint, installation: 1)
            // The lowest id is asked first.
            stray.runID = "0"
            stray.lie = MasterClaim(world.stranger.endpoint, epoch: epoch)
            world.flags["sentinel"] = "sentinel0,sentinel1,sentinel2,stray"
        } _: { scene in
            scene.proxy.operate { $0.planFailover($0.pools.all[0], isForced: false) { _ in } }
            scene.world.timeline.run(for: 2000)
            #expect(scene.write(within: 10) === scene.world.servers[1], "\(scene.world.lastEvents)")
        }
    }

    @Test("the epoch of a sentinel that the others do not know wins nothing") func outsider() throws {
        try play(Seeding.addresses.apply) { scene in
            let (outsider, server) = (scene.world.sentinels[2], scene.world.servers[2])
            outsider.installation = 1
            scene.world.timeline.run(for: 600)
            server.follow(nil)
            outsider.lie = MasterClaim(server.endpoint, epoch: 7)
            scene.world.timeline.run(for: 1000)
            #expect(scene.write(within: 10) === scene.world.servers[0])
        }
    }

    @Test("a sentinel that withholds its id or its peers counts once", arguments: [["MYID"], ["MYID", "INFO"], ["SENTINELS"]] as [Set<String>])
    func narrowRights(forbidden: Set<String>) throws {
        try World.run { world throws in
            Seeding.twoAddresses.apply(to: world)
            for sentinel in world.sentinels { sentinel.forbidden = forbidden }
            let (server, proxy) = try firstWrite(in: world, within: 600)
            #expect(server === world.servers[0] && proxy.pool.watch.topology.sentinels.count == 3 && proxy.pool.watch.topology.majority == 2)
            for sentinel in world.sentinels.dropFirst() { sentinel.crash() }
            #expect(try firstWrite(in: world, within: 600).server == nil)
            for sentinel in world.sentinels.dropFirst() { sentinel.restart() }
            world.flags["sentinel"] = "sentinel0"
            #expect(try firstWrite(in: world, within: 600).server === world.servers[0])
        }
    }

    @Test("sentinels from copies of one file are several") func copies() throws {
        try World.run { world throws in
            for sentinel in world.sentinels { sentinel.runID = "copied" }
            #expect(try firstWrite(in: world, within: 50).server === world.servers[0])
        }
    }

    @Test("after sentinels were replaced, a failover to a new machine is followed, and a restart finds it", arguments: [0, 3000])
    func replacedSentinels(pauseMilliseconds: Int) throws {
        try play(Seeding.addresses.apply) { scene throws in
            let world = scene.world
            world.replaceSentinel(1)
            world.timeline.run(for: pauseMilliseconds)
            world.replaceSentinel(2)
            let newest = world.addServer(following: world.servers[0])
            scene.watchJudge.listen(to: newest)
            world.timeline.run(for: 3000)
            for server in world.servers.dropLast() { server.crash() }
            world.timeline.run(for: 10)
            #expect(scene.write(within: World.downAfterMilliseconds + 1000) === newest, "\(world.lastEvents)")
            #expect(try firstWrite(in: world, within: 100).server === newest)
        }
    }

    @Test("after sentinels were replaced, confirmed writes outlast a lost machine") func confirmedWrites() throws {
        try play { world in
            Seeding.addresses.apply(to: world)
            world.flags["writes-confirm"] = "replicas"
        } _: { scene in
            for index in 1...2 { scene.world.replaceSentinel(index) }
            scene.world.timeline.run(for: 3000)
            scene.world.sentinels[0].crash()
            scene.world.servers[1].crash()
            _ = scene.write(within: 1000)
            #expect(scene.client.acknowledged.count == 2)
        }
    }

    @Test("another installation at the former addresses of a name is not served", arguments: [false, true]) func formerAddresses(isDNSLate: Bool)
        throws
    {
        try World.run { world throws in
            Seeding.nameOfAll.apply(to: world)
            let proxy = try firstWrite(in: world, within: 1000).proxy
            world.network.firstAddresses["seed"] = isDNSLate ? world.sentinels.flatMap(\.host.addresses) : []
            for index in 0..<3 { world.replaceSentinel(index, isAddressReused: true) }
            for sentinel in world.sentinels { sentinel.host.names = [] }
            world.timeline.run(for: 4000)
            // While the name itself leads to the others, any client takes them.
            #expect(isDNSLate || world.stranger.acceptedCount == 0)
            world.network.firstAddresses["seed"] = world.sentinels.flatMap(\.host.addresses)
            world.timeline.run(for: 5500)
            #expect(proxy.master == world.servers[0].endpoint && proxy.isServing)
            #expect(proxy.pool.watch.topology.sentinels.map(\.endpoint) == world.sentinels.map(\.endpoint))
        }
    }

    @Test("the proxy's own port is no server, and that of another instance is") func ownPort() throws {
        try play { scene in
            for sentinel in scene.world.sentinels { sentinel.monitorAnew(Endpoint(host: "10.0.3.1", port: 6379)) }
            scene.world.timeline.run(for: 900)
            #expect(scene.write(within: 10) === scene.world.servers[0])
        }
        try World.run { world throws in
            _ = try world.startProxy()
            world.flags = ["upstream": "proxy0:6379"]
            #expect(try firstWrite(in: world, within: 100).server === world.servers[0])
            world.flags = ["upstream": "proxy2:6379"]
            let problem = Readiness.problem(try firstWrite(in: world, within: 100).proxy.control)
            #expect(problem?.contains("Mastergate's own port") == true)
        }
    }
}
