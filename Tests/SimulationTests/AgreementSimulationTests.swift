import Foundation
import Sentinel
import TestSupport
import Testing

/// Hundreds of seeded worlds in which sentinels and servers misbehave. ``WatchSimulation`` and ``HoldJudge`` have the rules that must
/// hold. `SCHEDULES=100000` runs more of them.
@Suite("Agreement in simulated worlds") struct AgreementSimulationTests {
    private static let parts: UInt64 = 4
    private static var fixedSeeds: UInt64 { ProcessInfo.processInfo.environment["SCHEDULES"].flatMap(UInt64.init) ?? 300 }

    private struct Totals {
        var adoptions = 0
        var suspensions = 0
        var sameEpochChanges = 0
        var lowerings = 0
        var quorumLosses = 0
        var lies = 0
        var holds: [HoldPolicy.Reason: Int] = [:]

        mutating func add(_ other: Totals) {
            adoptions += other.adoptions
            suspensions += other.suspensions
            sameEpochChanges += other.sameEpochChanges
            lowerings += other.lowerings
            quorumLosses += other.quorumLosses
            lies += other.lies
            holds.merge(other.holds, uniquingKeysWith: +)
        }
    }

    /// Runs the worlds for `seeds`. The first few violations are reported with the seed that reproduces them.
    private func totals(_ seeds: some Sequence<UInt64>) -> Totals {
        var totals = Totals()
        var failures = 0
        for seed in seeds where failures < 3 {
            var simulation = WatchSimulation(seed: seed)
            simulation.run()
            totals.adoptions += simulation.adoptions.count
            totals.suspensions += simulation.suspensions
            totals.sameEpochChanges += simulation.sameEpochChanges
            totals.lowerings += simulation.lowerings
            totals.quorumLosses += simulation.quorumLosses
            totals.lies += simulation.lies
            totals.holds.merge(simulation.holds.counts, uniquingKeysWith: +)
            guard let violation = simulation.violations.first else { continue }
            failures += 1
            Issue.record("seed \(seed): \(violation)")
        }
        return totals
    }

    @Test("every rule holds in the fixed worlds, and each of them is exercised")
    func fixed() async {
        let sum = await withTaskGroup(of: Totals.self) { group in
            for part in 0..<Self.parts { group.addTask { totals(stride(from: part, to: Self.fixedSeeds, by: Int(Self.parts))) } }
            return await group.reduce(into: Totals()) { $0.add($1) }
        }
        #expect(sum.adoptions > 500)
        #expect(sum.suspensions > 10)
        #expect(sum.sameEpochChanges > 1)
        #expect(sum.lowerings > 5)
        #expect(sum.quorumLosses > 50)
        #expect(sum.lies > 1000)
        for reason in HoldPolicy.Reason.allCases { #expect(sum.holds[reason, default: 0] > 20, "\(reason)") }
    }

    @Test("every rule holds in new random worlds", .enabled(if: Soak.isOn, "new seeds are drawn by make soak"))
    func random() {
        let base = UInt64.random(in: 0 ... .max)
        #expect(totals((0..<50).map { base &+ $0 }).adoptions > 25, "base seed \(base)")
    }

    @Test("a seed always produces the same world")
    func deterministic() {
        for seed in 0..<5 as Range<UInt64> {
            var first = WatchSimulation(seed: seed)
            var second = WatchSimulation(seed: seed)
            first.run()
            second.run()
            #expect(first.adoptions == second.adoptions)
            #expect(first.convergedAfter == second.convergedAfter)
        }
    }
}
