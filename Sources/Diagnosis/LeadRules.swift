import Leadership

/// Finds why Mastergate could not lead a failover (`failover.leader: mastergate`). ``RightsRules`` has what it lacks at the servers.
struct LeadRules {
    static let sentinelRules = ["+publish", "+sentinel|is-master-down-by-addr"]

    let pool: PoolEvidence
    let list: FindingList

    func apply() {
        guard pool.settings.redis.leadsFailovers else { return }
        if let cluster = pool.cluster, cluster.isComplete, (1..<3).contains(cluster.shards.count) {
            note("fewer than three masters have no majority without one of them", cure: "run three masters with slots")
        }
        guard let panel = pool.leadPanel else { return }
        if let obstacle = panel.standingObstacle { note(obstacle.description, cure: cure(for: obstacle)) }
        guard panel.voters.contains(where: \.hasReconfigurationScript) else { return }
        list.add(
            .reconfigScript, .warning, "when Mastergate leads a failover, no sentinel runs its client-reconfig-script in the role leader",
            cure: "make the script act in the role observer too, or set `failover.leader: redis`")
    }

    /// - Parameter caution: what to do before the master is restarted.
    func noteForgottenRoles(of servers: [String], caution: String) {
        guard pool.settings.redis.leadsFailovers else { return }
        list.add(
            .cannotLead, .warning, "Mastergate cannot lead a failover: \(LeadObstacle.rolesForgotten): \(servers.joined(separator: ", "))",
            cure: "set `failover.leader: redis`, or start each server from a file that it may write" + caution)
    }

    private func note(_ cause: String, cure: String) {
        list.add(.cannotLead, .warning, "Mastergate cannot lead a failover: \(cause)", cure: "\(cure), or set `failover.leader: redis`")
    }

    private func cure(for obstacle: LeadObstacle) -> String {
        switch obstacle.kind {
        case .commandRefused: "give sentinel.user +info \(Self.sentinelRules.joined(separator: " ")) &* at each sentinel"
        case .unknownKind: "use a release of Mastergate that names this version"
        case .replicaSilent: "set replica-announced yes at each replica"
        default: "run three sentinels that know each other, and see the other findings"
        }
    }
}
