import Foundation
import Testing

/// Each seed is an ``Incident``. It runs twice, and the twin, in which Mastergate neither leads nor rescues, is the judge.
/// `STORMS=2000` runs more seeds, from `STORM_FIRST` on, and `STORM_SEED=7` prints all that happens in one.
@Suite("Mastergate's actions are never worse than none") struct TwinTests {
    /// How much longer a client may wait: a master that is back during an election costs its lease.
    private static let waitMarginMilliseconds = 1500
    /// For how long a master that has returned may take writes, until it is made a replica.
    private static let lossMarginMilliseconds = 300

    private static let environment = ProcessInfo.processInfo.environment.compactMapValues { UInt64($0) }
    private static let first = environment["STORM_SEED"] ?? environment["STORM_FIRST"] ?? 0
    private static let seeds = first..<first + (environment["STORM_SEED"] == nil ? environment["STORMS"] ?? 16 : 1)

    private func play(_ incident: Incident, seed: UInt64, acts: Bool) -> IncidentRun.Outcome {
        World.run(seed: seed) { world in
            let outcome = IncidentRun(incident, in: world, acts: acts).play()
            if Self.seeds.count == 1 { print(world.timeline.trace.map { (acts ? "" : "twin ") + $0 }.joined(separator: "\n")) }
            return outcome
        }
    }

    /// Returns in what a client is worse off than in the twin.
    private func harms(_ outcome: IncidentRun.Outcome, beside twin: IncidentRun.Outcome, _ incident: Incident) -> [String] {
        var harms = outcome.isSettled ? [] : ["there is no one master that all follow"]
        // The price: while no instance with the setting runs, nobody finishes a change.
        let isAttended = incident.instances.contains { $0.leads && $0.fate == .runs }
        let unattended = isAttended ? 0 : incident.instances[0].awayMilliseconds + Self.lossMarginMilliseconds
        let lossMargin = (Self.lossMarginMilliseconds + unattended) / SteadyWriter.pauseMilliseconds
        for (client, other) in zip(outcome.clients, twin.clients) {
            if client.lostCount > other.lostCount + lossMargin { harms.append("\(client.name) loses \(client.lostCount), not \(other.lostCount)") }
            if client.waitMilliseconds > other.waitMilliseconds + Self.waitMarginMilliseconds + unattended {
                harms.append("\(client.name) waits \(client.waitMilliseconds) ms, not \(other.waitMilliseconds)")
            }
        }
        return harms
    }

    @Test("no client loses more or waits longer, and one master remains") func twins() {
        var ledCount = 0
        for seed in Self.seeds {
            let incident = Incident(seed: seed)
            let outcome = play(incident, seed: seed, acts: true)
            let harms = harms(outcome, beside: play(incident, seed: seed, acts: false), incident)
            if !harms.isEmpty { Issue.record("STORM_SEED=\(seed), \(incident.event), \(incident.circumstance): \(harms.joined(separator: "; "))") }
            if Self.seeds.count == 1 { print(incident) }
            ledCount += outcome.ledCount
        }
        #expect(ledCount >= Self.seeds.count / 4)
    }
}
