import Leadership
import Observability

/// Finds why Mastergate could not lead a failover (`failover.leader: mastergate`). ``RightsRules`` has what it lacks at the servers.
struct LeadRules {
    static let sentinelRules = ["+publish", "+sentinel|is-master-down-by-addr"]
    private static let giveUp: Fix.Step = "If you can do without the quick failover, set `failover.leader: redis` instead."

    let pool: PoolEvidence
    let list: FindingList

    func apply() { if pool.settings.redis.leadsFailovers { check() } }

    /// Finds the same whatever the setting is.
    func check() {
        if let cluster = pool.cluster, cluster.isComplete, (1..<3).contains(cluster.shards.count) {
            note("fewer than three masters have no majority without one of them", steps: ["Run three masters with slots."])
        }
        guard let panel = pool.leadPanel else { return }
        if let obstacle = panel.standingObstacle {
            note(obstacle.description, lacking: obstacle.kind == .noMajority ? [.sentinels] : [], steps: steps(against: obstacle))
        }
        guard panel.voters.contains(where: \.hasReconfigurationScript) else { return }
        list.add(
            .reconfigScript, .warning, "when Mastergate leads a failover, no sentinel runs its client-reconfig-script in the role leader",
            fix: ["Make the script act in the role observer too.", Self.giveUp])
    }

    func noteForgottenRoles(of servers: [String]) {
        guard pool.settings.redis.leadsFailovers else { return }
        list.add(
            .cannotLead, .warning, "Mastergate cannot lead a failover: \(LeadObstacle.rolesForgotten): \(servers.joined(separator: ", "))",
            lacking: [.configurationFiles], fix: Fix([], fallback: [Self.giveUp]))
    }

    private func note(_ cause: String, lacking lacks: [FindingList.Lack] = [], steps: [Fix.Step]) {
        list.add(.cannotLead, .warning, "Mastergate cannot lead a failover: \(cause)", lacking: lacks, fix: Fix(steps + [Self.giveUp]))
    }

    private func steps(against obstacle: LeadObstacle) -> [Fix.Step] {
        let user: String = pool.settings.sentinel.credentials?.user ?? "default"
        return switch obstacle.kind {
        case .commandRefused:
            [
                .run(
                    "ACL SETUSER \(PromptWord.text(user)) +info \(Self.sentinelRules.joined(separator: " ")) resetchannels &*",
                    after: "At each sentinel, run"),
                .keepUser,
            ]
        case .unknownKind: ["Use a release of Mastergate that has been tested with this version of the sentinels."]
        case .replicaSilent: [.run("CONFIG SET replica-announced yes", after: "At each replica, run"), .keepSetting]
        default: ["Run three sentinels that know each other."]
        }
    }
}
