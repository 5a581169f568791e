import RESP
import Testing

/// A master comes to lack confirmed writes, and up to three real proxies must have it replaced.
@Suite("The real proxy rescues confirmed writes") struct RescueTests {
    enum Fault: CaseIterable { case stalePromotion, longLoading, oldSnapshot }
    enum Weakness { case noRescue, noFence }

    private static let seeds: Range<UInt64> = 0..<4

    /// Returns what is wrong in the end.
    private func play(_ fault: Fault, seed: UInt64, with weakness: Weakness? = nil) throws -> String? {
        try World.run(seed: seed) { world in
            let timeline = world.timeline
            world.flags["writes-confirm"] = "replicas"
            world.flags["failover-empty-master"] = weakness == .noRescue ? "serve" : "replace"
            for server in world.servers {
                server.fullSyncMilliseconds = seed.isMultiple(of: 2) ? 200 : 5000
                server.forbidden = weakness == .noFence ? ["KILL", "PAUSE"] : []
            }
            let proxies = try (0...seed % 3).map { _ in try world.startProxy() }
            let client = world.client(of: proxies[0])
            let writer = ModelProcess(timeline)
            writer.every(50) { if client.unansweredCount == 0 { client.write() } }
            timeline.run(for: timeline.random.number(1200...1600))
            let epochs = inflict(fault, on: world)
            let before = client.acknowledged.count
            _ = timeline.run(atMost: 25_000) { client.acknowledged.count > before + 20 }
            writer.end()
            // Long enough for a second failover to show.
            timeline.run(for: 2500)
            let stored = Set(world.rightMaster?.data.lists["list"] ?? [])
            if let lost = client.acknowledged.first(where: { !stored.contains($0) }) { return "\(lost) is lost" }
            let failovers = (world.sentinels.map(\.configEpoch).max() ?? 0) - epochs
            guard failovers == 1 else { return "\(failovers) failovers" }
            guard client.acknowledged.count > before + 20 else { return "writes stand still" }
            return world.judge.verdict(on: [client]).first
        }
    }

    /// Returns how many failovers the fault itself includes.
    private func inflict(_ fault: Fault, on world: World) -> Int {
        let (master, stale, timeline) = (world.servers[0], world.servers[2], world.timeline)
        let snapshot = master.data
        if fault == .stalePromotion { stale.lagMilliseconds = 60_000 }
        timeline.run(for: timeline.random.number(1500...2000))
        switch fault {
        case .stalePromotion:
            let leader = world.sentinels[timeline.random.number(0...2)]
            leader.forceFailover()
            leader.failover?.preferred = stale.endpoint
            _ = timeline.run(atMost: 1000) { stale.isMaster }
            stale.lagMilliseconds = 1
            return 1
        // Sentinels promote no replica that has been without its master for ten times `down-after-milliseconds`.
        case .longLoading: master.restart(from: snapshot, loadingFor: 10 * World.downAfterMilliseconds + timeline.random.number(100...1000))
        case .oldSnapshot: master.restart(from: snapshot)
        }
        return 0
    }

    @Test("one failover keeps every acknowledged write, for any number of instances", arguments: Fault.allCases)
    func rescue(fault: Fault) throws {
        for seed in Self.seeds {
            let problem = try play(fault, seed: seed)
            #expect(problem == nil, "seed \(seed)")
        }
    }

    @Test(
        "each part of the rescue is needed",
        arguments: [(Weakness.noRescue, Fault.stalePromotion), (.noRescue, .oldSnapshot), (.noFence, .oldSnapshot)])
    func weakened(weakness: Weakness, fault: Fault) throws {
        // Without the fence, only a replica that is quicker than the failover loses the writes.
        #expect(try (0..<20).contains { try play(fault, seed: $0, with: weakness)?.contains("lost") == true })
    }
}
