import Foundation
import TestSupport
import Testing

/// The real proxy in seeded worlds with random faults. ``Storm`` and its judges have the rules. ``Seeds`` says how to run more.
@Suite("The real proxy in storms", .simulated) struct StormTests {
    private struct WeakLoop {
        weak var loop: AnyObject?
    }

    private static let environment = ProcessInfo.processInfo.environment
    private static let seeds = Seeds.range(count: 40)
    /// Only the first seeds and this one are known to have every outcome.
    private static let seedThatReplacesSentinel: UInt64 = 67
    /// Each has a rare order of events: a login at a loop without links after a partition, a restart behind a partition, logins at a frozen
    /// master, and writes that await a replica for longer than their caller, on the link and behind it. Two more have such
    /// writes in a hold that begins meanwhile, and at a master that was just promoted. In the others a rescue is hindered: the sentinels
    /// stop listing the rescuer, are set up anew, give the rescuer another stale master, or list no server yet. In the last, a settled
    /// link returns an overdue write.
    private static let rareSeeds: [UInt64] = [
        45, 52, 679_350_542, 918_274_018, 520_000_104, 290_797_948, 290_798_490, 598_982_215, 598_982_149, 290_798_251, 613_988_515,
        497_220_062, 241_614_744,
    ]
    private static let hasEveryOutcome = seeds.lowerBound == 0 && seeds.count >= 40

    @Test("clients are told the truth, and once all is healthy the right master is served without a hold") func storms() throws {
        var faults: Set<Storm.Fault> = []
        var seedings: Set<Seeding> = []
        var outcomes: Set<String> = []
        let exceptions = ExceptionCounts()
        for seed in Array(Self.seeds) + (Self.hasEveryOutcome ? [Self.seedThatReplacesSentinel] : []) {
            let loops = try World.run(seed: seed) { world in
                world.timeline.isTracing = Self.seeds.count == 1
                let storm = try Storm(world)
                let violations = storm.play()
                if !violations.isEmpty { Issue.record("STORM_SEED=\(seed): \(violations.prefix(3).joined(separator: "; "))") }
                if Self.seeds.count == 1 { print(world.timeline.trace.joined(separator: "\n")) }
                faults.formUnion(storm.faults)
                seedings.insert(storm.seeding)
                outcomes.formUnion(storm.occurrences)
                exceptions.add(world.judge.exceptions)
                // An instance that was killed may still await an answer, which keeps its loop.
                return world.proxies.flatMap(\.threads).filter(\.process.isAlive).map { WeakLoop(loop: $0.loop) }
            }
            // A loop has open files, so one process could not run many seeds otherwise.
            #expect(loops.allSatisfy { $0.loop == nil }, "STORM_SEED=\(seed) leaves a loop behind")
        }
        exceptions.check(
            in: "\(Self.seeds.count) storms",
            recorded: [
                .oldRead: 7, .readLostTwice: 1, .runAtFormerMaster: 28, .readBeforeWrite: 115, .subscriberAtSameMaster: 33, .errorAfterLeaving: 481,
                .holdAcrossReload: 1,
            ])
        guard Self.hasEveryOutcome else { return }
        #expect(faults == Set(Storm.Fault.allCases))
        #expect(seedings == Set(Seeding.allCases))
        let replies = ["success", "UNKNOWN", "NOMASTER", "EXECABORT", "null EXEC"]
        let decisions = ["higher epoch", "lower epoch", "suspension", "unconfirmed", "promotion", "succession", "handover", "pause"]
        let departures = ["fin in a hold", "reset in a hold", "gives up"]
        #expect(Set(replies + decisions + departures).subtracting(outcomes) == [])
    }

    @Test("rare orders of events end well") func rareOrders() throws {
        for seed in Self.rareSeeds.prefix(Soak.quickShare(of: Self.rareSeeds.count)) {
            #expect(try World.run(seed: seed) { try Storm($0).play() } == [], "STORM_SEED=\(seed)")
        }
    }

    /// Swift orders dictionaries differently in each process unless the variable says otherwise.
    @Test("a seed repeats exactly", .enabled(if: environment["SWIFT_DETERMINISTIC_HASHING"] == "1", "make test sets SWIFT_DETERMINISTIC_HASHING"))
    func repetition() throws {
        let seeds = Array(0..<Soak.quickShare(of: 4))
        let traces = try (seeds + seeds).map { seed in
            try World.run(seed: UInt64(seed)) { world in
                _ = try Storm(world).play()
                return world.timeline.trace
            }
        }
        for seed in seeds {
            let difference = zip(traces[seed] + ["end"], traces[seed + seeds.count] + ["end"]).first { $0 != $1 }
            #expect(difference == nil, "seed \(seed)")
        }
        #expect(Set(traces).count == seeds.count)
    }
}
