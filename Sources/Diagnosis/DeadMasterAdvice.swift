import Observability
import Servers

/// Says why a silent master is not replaced, and what to do. Silence does not prove that a master is dead, and a replica that is promoted
/// beside a living one splits the writes. So each promotion by hand has its condition.
struct DeadMasterAdvice {
    /// The findings that keep the sentinels from promoting anybody by themselves.
    static let obstacles: [FindingKind] = [.sentinelsDisarmed, .noReplica, .noQuorum]
    /// The findings that explain a failover which is overdue.
    private static let hindrances: [FindingKind] = [.promotionRefused, .sentinelsApart, .sentinelTilt, .sentinelBlind, .sentinelDisagrees]
    /// How long the election and the promotion may take before a failover counts as overdue.
    private static let graceMilliseconds = 5000
    /// A sentinel pings once a second, and its report is a second old.
    private static let freshMilliseconds = 2500

    let pool: PoolEvidence
    let list: FindingList

    /// - Parameter master: the server that the sentinels name.
    func cure(ofSilent master: ServerEvidence) -> String {
        let (name, reports) = (master.address, pool.reports)
        let reachedAgo = reports.compactMap(\.reachedAgoMilliseconds).min()
        if let reachedAgo, reachedAgo < Self.freshMilliseconds, master.silentMilliseconds > reachedAgo + SentinelRules.reconnectionMilliseconds {
            let settings = master.hasEverAnswered ? "" : ", and check redis.tls; \(TroubleCause.announcedAddressCure)"
            return "a sentinel reaches \(name), so do not replace it: restore the network from here\(settings)"
        }
        if let obstacle = Self.obstacles.first(where: list.has) {
            let action = obstacle == .sentinelsDisarmed ? "" : promotion(of: name)
            return
                "no failover will come because of [\(obstacle.rawValue)]: cure that, or restore the network to \(name)\(action); \(Caution.unlessAlone)"
        }
        let dueAfter = (pool.topology.downAfterMilliseconds ?? 0) &+ Self.graceMilliseconds
        guard reachedAgo ?? 0 > dueAfter else {
            return "if \(name) is dead, wait for the failover; \(Caution.deadMaster)"
        }
        let cause =
            Self.hindrances.first(where: list.has).map { "see [\($0.rawValue)]" }
            ?? "compare their down-after-milliseconds, and see their logs; after a failed attempt they pause for twice their failover-timeout"
        return "the sentinels have not replaced \(name) in time: \(cause)\(promotion(of: name)); \(Caution.deadMaster)"
    }

    private func promotion(of master: String) -> String {
        pool.forcedPromotion.map { "; if \(master) is dead, \($0.advice)" } ?? ""
    }

    /// For an instance that has found no majority of the sentinels, and so trusts none of them.
    var cureWithoutMajority: String {
        let cure = "make a majority of the sentinels answer" + (list.has(.sentinelDown) ? "; see [sentinel-down]" : "")
        guard let witness = pool.sentinels.first(where: { $0.report?.callsMasterDown == true }), let master = witness.report?.monitored,
            let promotion = pool.forcedPromotion, promotion.staleFavourite == nil
        else { return pool.reports.isEmpty || pool.reports.contains { $0.callsMasterDown } ? "\(cure); \(Caution.deadMaster)" : cure }
        return
            "\(cure); the sentinel \(witness.address) has lost the master \(master): if that is dead, `SENTINEL FAILOVER \(pool.settings.masterName)` "
            + "there promotes the best replica, \(promotion.heirs[0]); \(Caution.deadMaster)"
    }

    func cure(ofUnserved cluster: ClusterState) -> String {
        let silent = cluster.shards.filter { !$0.isAnswering }
        let successors = silent.map(bestReplica)
        let named = successors.compactMap(\.self)
        let places = !named.isEmpty && named.count == silent.count ? named.joined(separator: " and at ") : "one replica of each"
        let takeover = "run `CLUSTER FAILOVER TAKEOVER` at \(places)"
        if 2 * (cluster.shards.count - silent.count) <= cluster.shards.count {
            return "without a majority of masters, all commands fail and no failover comes: restore the network to the missing masters, "
                + "or, if they are dead, \(takeover); \(Caution.unlessAlone)"
        }
        guard cluster.unownedSlots.isEmpty else {
            return "restore the network to the missing masters, or, if most are dead, \(takeover); \(Caution.unlessAlone); "
                + "only slots that never had data need `redis-cli --cluster fix`"
        }
        if let orphan = silent.first(where: { shard in shard.replicas.isEmpty || group(of: shard) != nil && bestReplica(of: shard) == nil }) {
            return "no failover will come, since no replica of \(orphan.address) answers: restore the network; \(Caution.unlessAlone)"
        }
        let dueAfter = (FailoverForecast(pool).failoverMilliseconds ?? 0) + Self.graceMilliseconds
        let isOverdue = silent.compactMap(group).contains { $0.master.hasEverAnswered && $0.master.silentMilliseconds > dueAfter }
        let isForbidden = silent.compactMap(group).contains { !$0.replicas.contains(where: pool.mayTakeOver) }
        guard isOverdue || isForbidden else { return "wait for the failover; \(Caution.unlessAlone)" }
        let cause =
            isForbidden ? "cluster-replica-no-failover forbids it" : "the other masters may still reach it, or its replicas are too far behind"
        return "no replica has taken over: \(cause); if the master is dead, run `CLUSTER FAILOVER FORCE` at \(places); \(Caution.deadMaster)"
    }

    private func group(of shard: ClusterState.Shard) -> PoolEvidence.Group? { pool.groups.first { $0.master.address == shard.address } }

    private func bestReplica(of shard: ClusterState.Shard) -> String? {
        group(of: shard)?.replicas.filter(\.state.isServing).max { $0.vitals?.offset ?? 0 < $1.vitals?.offset ?? 0 }?.address
    }
}
