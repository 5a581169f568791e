import Testing

/// Each seed is an ``Incident``. It runs twice, and the twin, in which Mastergate neither leads nor rescues, is the judge.
@Suite("Mastergate's actions are never worse than none") struct TwinTests {
    /// How much longer a client may wait: a master that is back during an election costs its lease.
    private static let waitMarginMilliseconds = 1500
    /// For how long a master that has returned may take writes, until it is made a replica.
    private static let lossMarginMilliseconds = 300

    private static let pauseMilliseconds = 6000
    /// The sentinels' `down-after-milliseconds`, and 20 s.
    private static let masterlessMilliseconds = 23_000

    private static let seeds = Seeds.range(count: 16)

    private func play(seed: UInt64, acts: Bool, _ run: (World) throws -> IncidentRun.Outcome) rethrows -> IncidentRun.Outcome {
        try World.run(seed: seed) { world in
            world.timeline.isTracing = Self.seeds.count == 1
            let outcome = try run(world)
            if Self.seeds.count == 1 { print(world.timeline.trace.map { (acts ? "" : "twin ") + $0 }.joined(separator: "\n")) }
            return outcome
        }
    }

    /// Returns for how many milliseconds more a client may wait or lose writes. These are the exceptions of "The price" in the guide.
    private func price(of incident: Incident) -> (wait: Int, loss: Int) {
        let first = incident.instances[0]
        // An instance that starts, or watches anew, leaves an earlier change to the sentinels.
        let isAttended = incident.instances.contains { $0.leads && $0.fate == .runs }
        let unattended = isAttended ? (wait: 0, loss: 0) : (wait: IncidentRun.failoverTimeoutMilliseconds, loss: 10_000)
        // The pause of a planned failover outlasts its instance.
        if incident.event == .plannedFailover, first.fate == .restarts { return (max(Self.pauseMilliseconds, unattended.wait), unattended.loss) }
        // A rescue moves the master although no file keeps the roles. The twin loses all data.
        let isRescued = !incident.keepsData && incident.instances.contains(where: \.replacesEmptyMaster)
        return (incident.circumstance == .rolesAreFixed && isRescued ? Self.masterlessMilliseconds : unattended.wait, unattended.loss)
    }

    /// Returns in what a client is worse off than in the twin.
    private func harms(_ outcome: IncidentRun.Outcome, beside twin: IncidentRun.Outcome, price: (wait: Int, loss: Int) = (0, 0)) -> [String] {
        var harms = outcome.isSettled ? [] : ["there is no one master that all follow"]
        let lossMargin = (Self.lossMarginMilliseconds + price.loss) / SteadyWriter.pauseMilliseconds
        for (client, other) in zip(outcome.clients, twin.clients) {
            if client.lostCount > other.lostCount + lossMargin { harms.append("\(client.name) loses \(client.lostCount), not \(other.lostCount)") }
            if client.waitMilliseconds > other.waitMilliseconds + Self.waitMarginMilliseconds + price.wait {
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
            let harms = harms(runs[0], beside: runs[1], price: price(of: incident))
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
