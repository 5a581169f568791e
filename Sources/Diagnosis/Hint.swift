import Settings

/// A setting that is off by default, and that most users want to know of. `doctor` and the sample files print the same lines.
package struct Hint: CaseIterable, Equatable, Sendable {
    package static let leader = Hint(
        setting: "failover.leader", value: "mastergate", gain: "A crashed master is replaced at once, without the long timeout.",
        price: "Nearly every restart of the master moves it to a replica.")
    package static let confirmation = Hint(
        setting: "writes.confirm", value: "replicas", gain: "An acknowledged write survives a failover.",
        price: "Writes are slower, and a failover needs two replicas.")
    package static let connections = Hint(
        setting: "failover.connections", value: "direct", gain: "Job workers get a closed connection, not an error that ends them.",
        price: "A client library may then repeat a write.")
    package static let allCases: [Hint] = [leader, confirmation, connections]

    let setting: String
    let value: String
    let gain: String
    let price: String

    /// Returns lines for a configuration file.
    ///
    /// - Parameter pool: the only pool that is to get the setting; nil for all.
    package func lines(for pool: String? = nil) -> [String] {
        let restart: [String] = needsRestart ? ["# This line needs \(RestartNote.requirement)."] : []
        return ["# Gain: \(gain)", "# Price: \(price)"] + restart + ["\(path(for: pool)): \(value)"]
    }

    var needsRestart: Bool { RestartNote.isNeeded(for: setting) }

    func path(for pool: String?) -> String { pool.map { "pools.\($0).\(setting)" } ?? setting }

    /// Returns the hints that would work for `pools`, each with the only pool that it is for, or with nil.
    static func all(for pools: [PoolEvidence], _ settings: Settings) -> [(hint: Hint, pool: String?)] {
        let served: [PoolEvidence] = pools.filter(\.settings.routes.isEmpty)
        var hints: [(hint: Hint, pool: String?)] = []
        for hint in [Hint.leader, .confirmation] {
            let fit: [PoolEvidence] = served.filter(hint.wouldWork)
            hints += !fit.isEmpty && fit.count == served.count ? [(hint, nil)] : fit.filter(\.settings.isDescribed).map { (hint, $0.settings.name) }
        }
        let isKeeping: Bool = settings.failover.keepsConnections && !settings.failover.isDirect
        return hints + (isKeeping && served.contains { $0.failsOver && $0.outage == nil } ? [(.connections, nil)] : [])
    }

    /// Returns whether the setting is off, and all that it needs has been seen.
    private func wouldWork(in pool: PoolEvidence) -> Bool {
        guard pool.failsOver, pool.outage == nil, !pool.isOnlyMirror, !pool.groups.isEmpty else { return false }
        let servers: [ServerEvidence] = pool.groups.flatMap { [$0.master] + $0.replicas.filter(\.follows) }
        let areFit: Bool = servers.allSatisfy { server in
            server.vitals.map { $0.majorVersion >= 7 && $0.unreadableCommand == nil } == true && !server.hidesRights
                && !server.rightsMissingForHints.contains { $0.purpose == setting }
        }
        let successorCount: Int = pool.groups.map { $0.replicas.count { $0.follows && pool.mayTakeOver($0) } }.min() ?? 0
        guard self == .leader else { return areFit && !pool.settings.redis.writes.areConfirmed && successorCount >= 2 }
        let obstacles: FindingList = FindingList()
        LeadRules(pool: pool, list: obstacles).check()
        let keepsRoles: Bool = pool.cluster != nil || pool.leadPanel != nil && servers.allSatisfy { $0.vitals?.hasConfigurationFile == true }
        return areFit && !pool.settings.redis.leadsFailovers && successorCount >= 1 && keepsRoles && obstacles.all.isEmpty
    }
}
