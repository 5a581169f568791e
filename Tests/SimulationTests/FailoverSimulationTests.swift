import Foundation
import TestSupport
import Testing

/// Thousands of seeded failovers. ``FailoverSimulation`` has the rules that must hold. `SCHEDULES=100000` runs more of them.
@Suite("Failovers in simulated worlds") struct FailoverSimulationTests {
    private static let parts: UInt64 = 4
    private static var fixedSeeds: UInt64 { ProcessInfo.processInfo.environment["SCHEDULES"].flatMap(UInt64.init) ?? 1500 }

    /// Runs the worlds for `seeds`. The first few violations are reported with the seed that reproduces them.
    private func counts(_ seeds: some Sequence<UInt64>) -> [String: Int] {
        var counts: [String: Int] = [:]
        var failures = 0
        for seed in seeds where failures < 3 {
            let simulation = FailoverSimulation(seed: seed)
            simulation.run()
            counts.merge(simulation.counts, uniquingKeysWith: +)
            guard let violation = simulation.violations.first else { continue }
            failures += 1
            Issue.record("seed \(seed): \(violation)")
        }
        return counts
    }

    @Test("every rule holds in the fixed worlds, and each of them is exercised", arguments: 0..<parts)
    func fixed(part: UInt64) {
        let counts = counts(stride(from: part, to: Self.fixedSeeds, by: Int(Self.parts)))
        for what in [
            "failovers", "masters killed", "masters demoted", "links lost", "refusals", "clients left", "UNKNOWN", "NOMASTER", "aborted", "null EXEC",
        ] { #expect(counts[what, default: 0] > 20, "\(what): \(counts)") }
    }

    /// In these, a master is demoted and promoted again while a pipeline is in flight.
    @Test("every rule holds in worlds that broke one before", arguments: [4941, 4972] as [UInt64])
    func known(seed: UInt64) { #expect(counts([seed])["failovers", default: 0] > 0) }

    @Test("every rule holds in new random worlds", .enabled(if: Soak.isOn, "new seeds are drawn by make soak"))
    func random() {
        let base = UInt64.random(in: 0 ... .max)
        #expect(counts((0..<400).map { base &+ $0 })["failovers", default: 0] > 100, "base seed \(base)")
    }
}
