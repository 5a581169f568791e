import Bytes
import RESP
import TestSupport
import Testing

@testable import Proxy

/// A master comes to lack confirmed writes, and up to three real proxies must have it replaced.
@Suite("The real proxy rescues confirmed writes", .simulated) struct RescueTests {
    enum Fault: CaseIterable { case stalePromotion, stalePromotionOfTheLastReplica, longLoading, shortLoading, oldSnapshot, shortLog, emptyRestart }
    enum Restart: CaseIterable { case fromLog, fromLongLog, fromFreshSnapshot, fromLargeSnapshot }
    enum LateWatch: CaseIterable { case newInstance, fewerSentinels, otherSpellings }
    enum Weakness { case noRescue, noFence }

    /// A seed chooses the number of instances, and the time of a full sync.
    private static let seeds: Range<UInt64> = 1..<1 + UInt64(Soak.quickShare(of: 2))

    /// Returns what is wrong in the end.
    ///
    /// - Parameter disturb: returns how many failovers there must be.
    private func play(seed: UInt64, with weakness: Weakness? = nil, isLed: Bool = false, _ disturb: (World) -> Int) throws -> String? {
        try World.run(seed: seed) { world in
            let timeline = world.timeline
            timeline.isTracing = false
            world.flags["writes-confirm"] = "replicas"
            world.flags["failover-empty-master"] = weakness == .noRescue ? "serve" : "replace"
            world.flags["failover-leader"] = isLed ? "mastergate" : "redis"
            for server in world.servers {
                server.fullSyncMilliseconds = seed.isMultiple(of: 2) ? 200 : 5000
                server.forbidden = weakness == .noFence ? ["KILL", "PAUSE"] : []
            }
            let proxies = try (0...seed % 3).map { _ in try world.startProxy() }
            let client = world.client(of: proxies[0])
            let writer = ModelProcess(timeline)
            writer.every(50) { if client.unansweredCount == 0 { client.write() } }
            timeline.run(for: timeline.random.number(1200...1600))
            let expected = disturb(world)
            let before = client.acknowledged.count
            _ = timeline.run(atMost: 25_000) { client.acknowledged.count > before + 10 && !world.servers[0].isLoading }
            writer.end()
            timeline.run(for: 100)
            let masterCount = world.servers.count { $0.isMaster && $0.process.isAlive }
            // Long enough for a second failover to show.
            timeline.run(for: 2500)
            let stored = Set(world.rightMaster?.data.lists["list"] ?? [])
            if let lost = client.acknowledged.first(where: { !stored.contains($0) }) { return "\(lost) is lost" }
            let failovers = world.sentinels.map(\.configEpoch).max() ?? 0
            guard failovers == expected || isLed && world.servers.map(\.promotionCount).reduce(0, +) == expected else {
                return "\(failovers) failovers"
            }
            guard Set(world.sentinels.map(\.namedMaster)).count == 1 else { return "the sentinels are split" }
            guard client.acknowledged.count > before + 10 else { return "writes stand still" }
            // After a failover that Mastergate has not asked for, the first master is left to the sentinels.
            guard masterCount <= max(1, expected) else { return "the replaced master takes writes" }
            return world.judge.verdict(on: [client]).first
        }
    }

    private func inflict(_ fault: Fault, on world: World) -> Int {
        let (master, stale, timeline) = (world.servers[0], world.servers[2], world.timeline)
        let snapshot = master.data
        let isPromotion = fault == .stalePromotion || fault == .stalePromotionOfTheLastReplica
        if isPromotion { stale.lagMilliseconds = 60_000 }
        timeline.run(for: timeline.random.number(1500...2000))
        switch fault {
        case .stalePromotion, .stalePromotionOfTheLastReplica:
            if fault == .stalePromotionOfTheLastReplica { world.servers[1].crash() }
            let leader = world.sentinels[timeline.random.number(0...2)]
            leader.forceFailover()
            leader.failover?.preferred = stale.endpoint
            _ = timeline.run(atMost: 1000) { stale.isMaster }
            stale.lagMilliseconds = 1
        // Sentinels promote no replica that has been without its master for ten times `down-after-milliseconds`.
        case .longLoading: master.restart(from: snapshot, loadingFor: 10 * World.downAfterMilliseconds + timeline.random.number(100...1000))
        case .shortLoading: master.restart(from: snapshot, loadingFor: 1500)
        case .oldSnapshot, .shortLog:
            master.hasAppendOnlyFile = fault == .shortLog
            master.restart(from: snapshot)
        case .emptyRestart: master.restart()
        }
        return isPromotion ? 2 : 1
    }

    @Test("one failover keeps every acknowledged write, for any number of instances", arguments: Fault.allCases)
    func rescue(fault: Fault) throws {
        for seed in Self.seeds {
            let problem = try play(seed: seed) { inflict(fault, on: $0) }
            #expect(problem == nil, "seed \(seed)")
        }
    }

    @Test("the same with the sentinels' votes", arguments: [Fault.stalePromotion, .shortLoading, .oldSnapshot, .emptyRestart])
    func ledRescue(fault: Fault) throws {
        let problem = try play(seed: 2, isLed: true) { inflict(fault, on: $0) }
        #expect(problem == nil)
    }

    enum Return: CaseIterable { case atOnce, afterRestart, withoutThirdServer }

    @Test("a former master to which the sentinels return is replaced within the hold", arguments: Return.allCases, [false, true])
    func quickReturn(way: Return, hasAppendOnlyFile: Bool) throws {
        let problem = try play(seed: 3) { world in
            let (first, third, timeline) = (world.servers[0], world.servers[2], world.timeline)
            third.priority = 200
            for server in world.servers { server.hasAppendOnlyFile = hasAppendOnlyFile }
            for sentinel in world.sentinels { sentinel.failoverTimeoutMilliseconds = 180_000 }
            world.sentinels[0].forceFailover()
            timeline.run(for: 2000)
            if way == .afterRestart { first.restart(from: first.data) }
            if way == .withoutThirdServer { third.crash() }
            timeline.run(for: 500)
            world.sentinels[1].forceFailover(preferring: first.endpoint)
            timeline.after(3000) { if !third.process.isAlive { third.restart(from: third.data) } }
            timeline.run(for: 1000)
            return 3
        }
        #expect(problem == nil)
    }

    @Test("a reload to other sentinels of the same master keeps the guard", arguments: [false, true]) func respelledSentinels(isDuringRescue: Bool)
        throws
    {
        let problem = try play(seed: 3) { world in
            let (first, timeline) = (world.servers[0], world.timeline)
            func reload(to sentinel: Int) {
                world.flags["sentinel"] = world.sentinels[sentinel].host.names[0]
                world.proxies[0].operate { $0.reloads.demand() }
                timeline.run(for: 300)
            }
            for server in world.servers { server.hasAppendOnlyFile = true }
            reload(to: 0)
            world.sentinels[0].forceFailover()
            timeline.run(for: 700)
            if !isDuringRescue { reload(to: 1) }
            world.sentinels[1].forceFailover(preferring: first.endpoint)
            timeline.run(for: 400)
            if isDuringRescue { reload(to: 1) }
            return 3
        }
        #expect(problem == nil)
    }

    @Test("an instance that has just started keeps the writes that the last one has confirmed") func promotionAfterStart() throws {
        try World.run { world in
            let (stale, timeline) = (world.servers[2], world.timeline)
            world.flags["writes-confirm"] = "replicas"
            let scene = try Scene(world)
            stale.lagMilliseconds = 60_000
            let value = scene.client.write()
            try #require(timeline.run(atMost: 3000) { scene.client.acknowledged.contains(value) })
            scene.proxy.stop()
            let client = world.client(of: try world.startProxy())
            timeline.run(for: 100)
            world.sentinels[0].forceFailover(preferring: stale.endpoint)
            try #require(timeline.run(atMost: 1000) { stale.isMaster })
            stale.lagMilliseconds = 1
            timeline.run(for: 200)
            let next = client.write()
            timeline.run(for: 12_000)
            #expect([value, next].map { world.rightMaster?.count(of: $0) } == [1, 1], "\(world.lastEvents)")
        }
    }

    @Test("a write that the next master lacks is not sent again to a server that has it", arguments: ["replace", "serve"])
    func writeOfTwoFailovers(emptyMaster: String) throws {
        try World.run { world in
            let (first, timeline) = (world.servers[0], world.timeline)
            world.flags["writes-confirm"] = "replicas"
            world.flags["failover-empty-master"] = emptyMaster
            first.hasAppendOnlyFile = true
            let scene = try Scene(world)
            for replica in world.servers.dropFirst() { replica.lagMilliseconds = 60_000 }
            let value = scene.client.write()
            timeline.run(for: 10)
            scene.proxy.operate { $0.pauseAllProcesses(nil) { _ in } }
            world.sentinels[0].forceFailover()
            timeline.run(for: 300)
            for replica in world.servers.dropFirst() { replica.lagMilliseconds = 1 }
            timeline.run(for: 2000)
            world.sentinels[1].forceFailover(preferring: first.endpoint)
            timeline.run(for: 500)
            scene.proxy.operate { $0.resume(nil) { _ in } }
            timeline.run(for: 12_000)
            #expect(scene.client.unansweredCount == 0 && world.rightMaster?.count(of: value) == 1, "\(world.lastEvents)")
        }
    }

    enum Loss: CaseIterable { case all, lastWrites, snapshotOfOtherHistory, allAtNewAddress }

    @Test("with default settings, a master that restarts without writes is replaced", arguments: Loss.allCases) func byDefault(loss: Loss) throws {
        try World.run { world in
            let master = world.servers[0]
            for sentinel in world.sentinels { sentinel.announcesNames = true }
            for server in world.servers { server.fullSyncMilliseconds = 5000 }
            let scene = try Scene(world)
            var snapshot = master.data
            try #require(scene.write(within: 10) === master)
            world.timeline.run(for: 600)
            if loss == .snapshotOfOtherHistory { snapshot.historyID = "" }
            master.crash()
            if loss == .allAtNewAddress { master.host.addresses = IPAddress("10.0.7.1").map { [$0] } ?? [] }
            master.restart(from: [.all, .allAtNewAddress].contains(loss) ? nil : snapshot)
            world.timeline.run(for: 12_000)
            #expect(world.rightMaster !== master && world.rightMaster?.data.lists["list"] == scene.client.acknowledged, "\(world.lastEvents)")
        }
    }

    @Test("a new link does not write to a master whose restart the watch has not noticed", arguments: [false, true])
    func unseenRestart(isRoleForbidden: Bool) throws {
        try World.run { world in
            let master = world.servers[0]
            for server in world.servers { server.fullSyncMilliseconds = 5000 }
            master.forbidden = isRoleForbidden ? ["ROLE"] : []
            let scene = try Scene(world)
            for connection in master.openConnections where connection.isOfWatch { connection.end.fallSilent() }
            master.restart()
            world.timeline.run(for: 10)
            #expect(scene.write(within: 8000) !== master)
            #expect(world.rightMaster?.data.lists["list"] == scene.client.acknowledged && scene.client.acknowledged.count == 2)
        }
    }

    @Test("a master that has restarted while it was refused is checked before it gets a write") func restartWhileRefused() throws {
        try World.run { world in
            let master = world.servers[0]
            world.flags["sentinel-on-quorum-loss"] = "refuse"
            for server in world.servers { server.fullSyncMilliseconds = 60_000 }
            let scene = try Scene(world)
            for sentinel in world.sentinels { sentinel.crash() }
            try #require(world.timeline.run(atMost: 10_000) { !scene.proxy.pool.context.routes.isOpen })
            master.restart()
            world.timeline.run(for: 500)
            for sentinel in world.sentinels { sentinel.restart() }
            #expect(scene.write(within: 8000) !== master)
            #expect(world.rightMaster?.data.lists["list"] == scene.client.acknowledged && scene.client.acknowledged.count == 2)
        }
    }

    @Test("the replicas do not copy a stale master that is refused for want of a majority", arguments: ["none", "replicas"])
    func refusedStaleMaster(confirmation: String) throws {
        try World.run { world in
            let master = world.servers[0]
            world.flags["sentinel-on-quorum-loss"] = "refuse"
            world.flags["writes-confirm"] = confirmation
            for server in world.servers { server.fullSyncMilliseconds = 2000 }
            let scene = try Scene(world)
            for sentinel in world.sentinels.dropFirst() { sentinel.crash() }
            try #require(world.timeline.run(atMost: 10_000) { !scene.proxy.pool.context.routes.isOpen })
            master.restart()
            world.timeline.run(for: 4000)
            for sentinel in world.sentinels.dropFirst() { sentinel.restart() }
            try #require(world.timeline.run(atMost: 10_000) { scene.proxy.isServing })
            #expect(scene.write(within: 8000) !== master)
            #expect(world.rightMaster?.data.lists["list"] == scene.client.acknowledged && scene.client.acknowledged.count == 2)
        }
    }

    @Test("replicas that are slow to answer do not copy a master that is shown to lack writes") func slowHolders() throws {
        try World.run { world in
            let master = world.servers[0]
            let scene = try Scene(world)
            for replica in world.servers.dropFirst() { replica.pausedUntil = world.timeline.now + 700 }
            master.restart()
            world.timeline.run(for: 12_000)
            #expect(world.rightMaster?.data.lists["list"] == scene.client.acknowledged, "\(world.lastEvents)")
        }
    }

    @Test("a reload to sentinels that do not answer is refused, and the watch stays") func deadSentinels() throws {
        try World.run { world in
            let scene = try Scene(world)
            var outcome: Reload.Outcome?
            world.flags["sentinel"] = "redis0:1,10.9.0.1:26379"
            scene.proxy.operate { $0.reloads.demand { outcome = $0 } }
            world.timeline.run(for: 3500)
            #expect(outcome?.isRefused == true && outcome?.problems.first?.contains("sentinel.addresses") == true)
            #expect(scene.write(within: 10) === world.servers[0])
        }
    }

    @Test("a watch that begins while a stale master loads has it replaced", arguments: LateWatch.allCases, [false, true])
    func lateWatch(watch: LateWatch, isLed: Bool) throws {
        for seed in Self.seeds {
            try World.run(seed: seed) { world in
                let (master, timeline) = (world.servers[0], world.timeline)
                timeline.isTracing = false
                world.flags["writes-confirm"] = "replicas"
                world.flags["failover-leader"] = isLed ? "mastergate" : "redis"
                for server in world.servers { server.fullSyncMilliseconds = 200 }
                let first = try world.startProxy()
                let client = world.client(of: first)
                let snapshot = master.data
                let writer = ModelProcess(timeline)
                writer.every(50) { if client.unansweredCount == 0 { client.write() } }
                timeline.run(for: 1500)
                writer.end()
                timeline.run(for: 100)
                if watch == .newInstance {
                    for thread in first.threads { thread.process.end() }
                }
                master.restart(from: snapshot, loadingFor: timeline.random.number(7000...8000))
                timeline.run(for: 500)
                if watch == .newInstance {
                    _ = try world.startProxy()
                } else {
                    world.flags["sentinel"] = watch == .fewerSentinels ? "sentinel1:26379,sentinel2:26379" : "10.0.2.1:26379,10.0.2.2:26379"
                    first.operate { $0.reloads.demand() }
                }
                timeline.run(for: 12_000)
                #expect(client.acknowledged.count > 10)
                #expect(world.rightMaster?.data.lists["list"] == client.acknowledged, "seed \(seed)")
            }
        }
    }

    @Test(
        "no server is promoted while a quorum of the sentinels is cut off from it, and would undo that",
        arguments: [(false, false), (true, false), (false, true), (true, true)])
    func healingPartition(isLed: Bool, isOneHeardLate: Bool) throws {
        let problem = try play(seed: 3, isLed: isLed) { world in
            let (stale, timeline) = (world.servers[2], world.timeline)
            let cutOff = world.sentinels.prefix(2)
            stale.lagMilliseconds = 60_000
            if isOneHeardLate { cutOff[1].process.freeze(for: 3800) }
            timeline.run(for: 3000)
            cutOff[0].forceFailover()
            cutOff[0].failover?.preferred = stale.endpoint
            _ = timeline.run(atMost: 1000) { stale.isMaster }
            stale.lagMilliseconds = 1
            for sentinel in cutOff { sentinel.unreachable = Set(world.servers.prefix(2).map(\.endpoint)) }
            timeline.after(5000) { for sentinel in cutOff { sentinel.unreachable = [] } }
            return 2
        }
        #expect(problem == nil)
    }

    @Test("such a server is promoted before its writes are given up") func lastingPartition() throws {
        let problem = try play(seed: 2) { world in
            for sentinel in world.sentinels.prefix(2) {
                sentinel.downAfterMilliseconds = 5000
                sentinel.unreachable = Set(world.servers.dropFirst().map(\.endpoint))
            }
            return inflict(.emptyRestart, on: world)
        }
        #expect(problem == nil)
    }

    @Test("a master that is back with all its data stays the master", arguments: Restart.allCases)
    func wholeMaster(restart: Restart) throws {
        for seed in Self.seeds {
            let problem = try play(seed: seed) { world in
                let master = world.servers[0]
                let isSlow = restart == .fromLongLog || restart == .fromLargeSnapshot
                master.hasAppendOnlyFile = restart == .fromLog || restart == .fromLongLog
                master.restart(from: master.data, loadingFor: isSlow ? 11 * World.downAfterMilliseconds : Int(seed - 1) * 1400)
                return 0
            }
            #expect(problem == nil, "seed \(seed)")
        }
    }

    @Test(
        "each part of the rescue is needed",
        arguments: [(Weakness.noRescue, Fault.stalePromotion), (.noRescue, .oldSnapshot), (.noFence, .oldSnapshot)])
    func weakened(weakness: Weakness, fault: Fault) throws {
        // Without the fence, only a replica that is quicker than the failover loses the writes.
        #expect(try (0..<20).contains { try play(seed: $0, with: weakness) { inflict(fault, on: $0) }?.contains("lost") == true })
    }
}
