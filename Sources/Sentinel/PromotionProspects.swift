import Bytes

/// Which servers each sentinel could promote, by its last report. Pure.
package struct PromotionProspects: Sendable {
    private var reports: [SentinelID: (report: SentinelReport, askedAt: Int)] = [:]

    package init() {}

    package mutating func reported(_ report: SentinelReport, by sentinel: SentinelID, askedAt: Int) { reports[sentinel] = (report, askedAt) }

    package mutating func forget(before time: Int) { reports = reports.filter { $0.value.askedAt >= time } }

    /// Returns whether any sentinel would consider `server`; nil if none has had an answer from it.
    package func mayPromote(_ server: Endpoint) -> Bool? {
        let entries = reports.values.flatMap(\.report.replicas).filter { $0.endpoint == server && $0.isIdentified }
        return entries.isEmpty ? nil : entries.contains(where: \.mayBePromoted)
    }

    /// Returns the replicas of `master` by the sentinel that knows most of them.
    package func replicas(of master: Endpoint) -> [ReplicaState] {
        reports.values.filter { $0.report.claim?.endpoint == master }.map(\.report.replicas).max { $0.count < $1.count } ?? []
    }

    /// Returns the other servers of the group of `master`, its predecessor among them.
    package func servers(beside master: Endpoint) -> Set<Endpoint> {
        let informed = reports.values.map(\.report).filter { $0.claim?.endpoint == master }
        return Set(informed.flatMap(\.replicas).map(\.endpoint) + informed.compactMap(\.monitored)).subtracting([master])
    }

    /// Returns the sentinels that could replace `master` by one of `successors` now.
    ///
    /// There are none while a failover of `master` is under way or done: a forced one takes no vote, so a second would promote another server.
    /// The leader that has promoted `master` is left out. It still monitors the predecessor, until the replicas have copied `master`.
    package func leaders(replacing master: MasterClaim, byOneOf successors: Set<Endpoint>) -> Set<SentinelID> {
        let claims = reports.values.compactMap(\.report.claim)
        guard !claims.contains(where: { $0.epoch > master.epoch && $0.endpoint != master.endpoint }) else { return [] }
        let informed = reports.mapValues(\.report).filter { $1.monitored == master.endpoint && $1.claim?.epoch ?? 0 >= master.epoch }
        guard !informed.values.contains(where: { $0.flags.contains("failover_in_progress") }) else { return [] }
        // A sentinel promotes a replica with `replica-announced no` without listing it.
        let listed = informed.values.flatMap(\.replicas).map(\.endpoint)
        if !successors.isEmpty, successors.isDisjoint(with: listed) { return Set(informed.keys) }
        let able = informed.filter { _, report in
            report.replicas.contains { successors.contains($0.endpoint) && $0.isAnswering && $0.isIdentified && $0.mayBePromoted }
        }
        return Set(able.keys)
    }
}
