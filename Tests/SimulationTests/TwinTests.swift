import Testing

/// Each seed is an ``Incident``. It runs twice, and the twin, in which Mastergate neither leads nor rescues, is the judge.
@Suite("Mastergate's actions are never worse than none", .simulated) struct TwinTests {
    private static let seeds = Seeds.range(count: 16)

    private let exceptions = ExceptionCounts()

    private func play(seed: UInt64, acts: Bool, _ run: (World) throws -> IncidentRun.Outcome) rethrows -> IncidentRun.Outcome {
        try World.run(seed: seed) { world in
            world.timeline.isTracing = Self.seeds.count == 1
            let outcome = try run(world)
            if Self.seeds.count == 1 { print(world.timeline.trace.map { (acts ? "" : "twin ") + $0 }.joined(separator: "\n")) }
            return outcome
        }
    }

    /// Returns the exceptions that apply to this incident, beyond those for all.
    private func price(of incident: Incident) -> [Exception] {
        var price: [Exception] = []
        // This event restarts the first instance, whatever its fate, and another one may lead the failover meanwhile.
        let isFirstAbsent = incident.event == .forcedFailover && incident.instances.dropFirst().contains(where: \.leads)
        let witnesses = incident.instances.dropFirst(isFirstAbsent ? 1 : 0)
        if !witnesses.contains(where: { $0.leads && [.runs, .reloads].contains($0.fate) }) {
            price.append(.unattendedChange)
        }
        if incident.event == .plannedFailover, incident.instances[0].fate == .restarts {
            price.append(.pauseOutlastsInstance)
        }
        // The twin loses all data instead.
        if incident.circumstance == .rolesAreFixed, !incident.keepsData {
            price.append(.rescueWithoutRoleFiles)
        }
        // The same. The sentinel that leads ends its failover only when it takes the hidden replica for dead.
        if incident.circumstance == .replicaIsHidden, !incident.keepsData {
            price.append(.hiddenReplicaInRescue)
        }
        return price
    }

    /// Returns whether the margin of `general` covers an excess, alone or together with one margin of `price`.
    private func covers(_ milliseconds: Int, by general: Exception, and price: [Exception], margin: (Exception) -> Int) -> Bool {
        let rest = milliseconds - margin(general)
        return milliseconds <= 0 || exceptions.grant(general, if: rest <= 0) || price.contains { exceptions.grant($0, if: rest <= margin($0)) }
    }

    /// Returns in what a client is worse off than in the twin.
    private func harms(_ outcome: IncidentRun.Outcome, beside twin: IncidentRun.Outcome, price: [Exception] = []) -> [String] {
        var harms = outcome.isSettled ? [] : ["there is no one master that all follow"]
        harms += outcome.lostData.subtracting(twin.lostData).sorted()
        for (client, other) in zip(outcome.clients, twin.clients) {
            let loss = (client.lostCount - other.lostCount) * SteadyWriter.pauseMilliseconds
            // If both twins serve an empty master, each loses as much as it happens to have written.
            let mustLoseNothing = client.hasConfirmedWrites && other.lostCount == 0
            let isAccepted = mustLoseNothing ? loss <= 0 : covers(loss, by: .formerMasterReturns, and: price, margin: \.margin.loss)
            if !isAccepted {
                harms.append("\(client.name) loses \(client.lostCount), not \(other.lostCount)")
            }
            if !covers(client.waitMilliseconds - other.waitMilliseconds, by: .masterBackInElection, and: price, margin: \.margin.wait) {
                harms.append("\(client.name) waits \(client.waitMilliseconds) ms, not \(other.waitMilliseconds)")
            }
        }
        return harms
    }

    @Test("no client loses more or waits longer, no server loses its data, and one master remains") func twins() {
        var ledCount = 0
        for seed in Self.seeds {
            let incident = Incident(seed: seed)
            let runs = [true, false].map { acts in play(seed: seed, acts: acts) { IncidentRun(incident, in: $0, acts: acts).play() } }
            let harms = harms(runs[0], beside: runs[1], price: price(of: incident))
            if !harms.isEmpty {
                Issue.record("STORM_SEED=\(seed), \(incident.event), \(incident.circumstance), \(incident.sequel): \(harms.joined(separator: "; "))")
            }
            if Self.seeds.count == 1 { print(incident) }
            ledCount += runs[0].ledCount
        }
        exceptions.check(in: "\(Self.seeds.count) twins", recorded: [.masterBackInElection: 7])
        #expect(ledCount >= Self.seeds.count / 4)
    }

    @Test("a reload with other sentinels does not end the change that an instance has led") func reloadInChange() throws {
        let seed: UInt64 = 6449
        let incident = Incident(seed: seed)
        try #require(incident.circumstance == .replicaLoads && incident.instances.last?.fate == .reloads)
        let runs = [true, false].map { acts in play(seed: seed, acts: acts) { IncidentRun(incident, in: $0, acts: acts).play() } }
        #expect(harms(runs[0], beside: runs[1]) == [])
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
        exceptions.check(in: "\(seeds.count) twins of a cluster", recorded: [:])
        #expect(ledCount >= seeds.count / 2)
    }
}
