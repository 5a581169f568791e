import TestSupport
import Testing

/// Each seed is a restart of the master beside an operator's routine work. It runs twice, and the run without the rescue is the judge.
/// `make storms` runs more seeds.
@Suite("The rescue is never worse than none", .simulated) struct HarmlessRescueTests {
    private struct Plan {
        let confirms: Bool
        let hasAppendOnlyFile: Bool
        /// How many of the writes the master has after its restart.
        let savedCount: Int
        let loadingMilliseconds: Int
        let fullSyncMilliseconds: Int
        /// For each replica, how many of the writes it gets.
        let copiedCounts: [Int]
        /// Whether a second instance stands still from the first write until the master has been in use again for a while.
        let hasSleeper: Bool
        let restartsReplicas: Bool

        init(seed: UInt64) {
            var random = SeededGenerator(seed: seed)
            let confirms = random.chance(50)
            self.confirms = confirms
            hasAppendOnlyFile = random.chance(50)
            savedCount = random.chance(50) ? writeCount : random.number(0...writeCount)
            loadingMilliseconds = [0, 0, 1500, 7000][random.number(0...3)]
            fullSyncMilliseconds = random.chance(50) ? 300 : 5000
            // Confirmed writes need one replica.
            copiedCounts = [confirms, false].map { keepsUp in keepsUp || random.chance(40) ? writeCount : random.number(1...writeCount) }
            hasSleeper = random.chance(40)
            restartsReplicas = random.chance(40)
        }
    }

    private static let writeCount = 12
    private static let seeds = Seeds.range(count: 6)

    /// Returns the values that were acknowledged, and those of them that are left.
    private func play(seed: UInt64, emptyMaster: String) throws -> (acknowledged: Set<String>, kept: Set<String>) {
        let plan = Plan(seed: seed)
        return try World.run(seed: seed) { world in
            let timeline = world.timeline
            let master = world.servers[0]
            world.flags["writes-confirm"] = plan.confirms ? "replicas" : "none"
            world.flags["failover-empty-master"] = emptyMaster
            master.hasAppendOnlyFile = plan.hasAppendOnlyFile
            for server in world.servers { server.fullSyncMilliseconds = plan.fullSyncMilliseconds }
            let client = world.client(of: try world.startProxy())
            let sleeper = plan.hasSleeper ? try world.startProxy() : nil
            let write = {
                client.write()
                _ = timeline.run(atMost: 20_000) { client.unansweredCount == 0 }
                timeline.run(for: 60)
            }
            timeline.run(for: 1500)
            var saved: ModelRedis.Dataset?
            for count in 1...Self.writeCount {
                write()
                if count == plan.savedCount { saved = master.data }
                for (replica, copied) in zip(world.servers.dropFirst(), plan.copiedCounts) where copied == count && count < Self.writeCount {
                    replica.lagMilliseconds = 60_000
                }
                if count == 1 { for thread in sleeper?.threads ?? [] { thread.process.freeze(for: 9000 + plan.loadingMilliseconds) } }
            }
            master.restart(from: saved, loadingFor: plan.loadingMilliseconds)
            for server in world.servers { server.lagMilliseconds = 1 }
            for _ in 1...4 { write() }
            if plan.restartsReplicas { for server in world.servers where !server.isMaster && server !== master { server.restart() } }
            timeline.run(for: plan.hasSleeper ? 9000 : 3000)
            let acknowledged = Set(client.acknowledged)
            return (acknowledged, acknowledged.intersection(world.rightMaster?.data.lists["list"] ?? []))
        }
    }

    @Test("replace loses no write that serve keeps") func noWorse() throws {
        var rescuedCount = 0
        for seed in Self.seeds {
            let served = try play(seed: seed, emptyMaster: "serve")
            let replaced = try play(seed: seed, emptyMaster: "replace")
            let lost = replaced.acknowledged.subtracting(replaced.kept)
            #expect(lost.intersection(served.kept) == [], "seed \(seed): \(Plan(seed: seed))")
            rescuedCount += replaced.kept.intersection(served.acknowledged).subtracting(served.kept).count
        }
        #expect(rescuedCount > 0)
    }
}
