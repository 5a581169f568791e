import Testing

/// Each seed is an ``Incident``. It runs twice, and the twin, in which Mastergate neither leads nor rescues, is the judge.
@Suite("Mastergate's actions are never worse than none") struct TwinTests {
    /// How much longer a client may wait: a master that is back during an election costs its lease.
    private static let waitMarginMilliseconds = 1500
    /// For how long a master that has returned may take writes, until it is made a replica.
    private static let lossMarginMilliseconds = 300

    private static let seeds = Seeds.range(count: 16)

    private func play(seed: UInt64, acts: Bool, _ run: (World) throws -> IncidentRun.Outcome) rethrows -> IncidentRun.Outcome {
        try World.run(seed: seed) { world in
            let outcome = try run(world)
            if Self.seeds.count == 1 { print(world.timeline.trace.map { (acts ? "" : "twin ") + $0 }.joined(separator: "\n")) }
            return outcome
        }
    }

    /// Returns in what a client is worse off than in the twin.
    ///
    /// - Parameter unattended: for how many milliseconds no instance with the setting runs. The price: then nobody finishes a change.
    private func harms(_ outcome: IncidentRun.Outcome, beside twin: IncidentRun.Outcome, unattended: Int = 0) -> [String] {
        var harms = outcome.isSettled ? [] : ["there is no one master that all follow"]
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
            let runs = [true, false].map { acts in play(seed: seed, acts: acts) { IncidentRun(incident, in: $0, acts: acts).play() } }
            let isAttended = incident.instances.contains { $0.leads && $0.fate == .runs }
            let harms = harms(
                runs[0], beside: runs[1], unattended: isAttended ? 0 : incident.instances[0].awayMilliseconds + Self.lossMarginMilliseconds)
            if !harms.isEmpty { Issue.record("STORM_SEED=\(seed), \(incident.event), \(incident.circumstance): \(harms.joined(separator: "; "))") }
            if Self.seeds.count == 1 { print(incident) }
            ledCount += runs[0].ledCount
        }
        #expect(ledCount >= Self.seeds.count / 4)
    }

    @Test("the same holds in a cluster") func clusterTwins() throws {
        var ledCount = 0
        let seeds = Self.seeds.prefix(max(1, Self.seeds.count / 4))
        for seed in seeds {
            let runs = try [true, false].map { acts in try play(seed: seed, acts: acts) { try ClusterIncidentRun(in: $0, acts: acts).play() } }
            let harms = harms(runs[0], beside: runs[1])
            if !harms.isEmpty { Issue.record("STORM_SEED=\(seed): \(harms.joined(separator: "; "))") }
            ledCount += runs[0].ledCount
        }
        #expect(ledCount >= seeds.count / 2)
    }
}
