import Observability
import Sentinel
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
    func fix(ofSilent master: ServerEvidence) -> Fix {
        let name: String = master.address
        let reachedAgo: Int? = pool.reports.compactMap(\.reachedAgoMilliseconds).min()
        if let reachedAgo, reachedAgo < Self.freshMilliseconds, master.silentMilliseconds > reachedAgo + SentinelRules.reconnectionMilliseconds {
            let settings: [Fix.Step] =
                master.hasEverAnswered ? [] : master.fault?.fix(doOthersAccept: false).steps ?? [ContactFault.announcedAddressStep]
            return Fix(settings + ["A sentinel reaches \(name), so do not replace it. Restore the network from here to that server."])
        }
        if pool.restorableMasters.contains(name) {
            return Fix(restoration(of: name) + promotion(if: "you do not want to restore \(name), and it is dead"))
        }
        if let obstacle = Self.obstacles.first(where: { list.has($0) }) {
            let remedy: String =
                obstacle == .noQuorum && list.has(.sentinelDown) ? "Start the sentinels that are down." : "Fix that finding if you can."
            return Fix(
                [
                    "No failover will come because of [\(obstacle.rawValue)]. \(remedy)",
                    "If \(name) still runs, restore the network to it.",
                ]
                    + (obstacle == .sentinelsDisarmed ? [] : promotion(if: "\(name) is dead and still no failover comes")) + [.deadMasterUnlessAlone])
        }
        let timer: Int = pool.topology.downAfterMilliseconds ?? 0
        if list.has(.slowFailover) {
            let delay: Fix.Step = "The sentinels replace \(name) only after \(DurationText.text(timer)). If it still runs, restore the network to it."
            let restore: Fix.Step = "The one exception is a backup that you are restoring after `mastergate allow-restore`."
            return Fix([delay] + promotion(if: "\(name) is dead") + [.precaution("\(Fix.Step.deadMaster.text) \(restore.text)")])
        }
        guard reachedAgo ?? 0 > timer &+ Self.graceMilliseconds else { return ["If \(name) is dead, wait for the failover.", .deadMaster] }
        let cause: String =
            Self.hindrances.first { list.has($0) }.map { "Fix [\($0.rawValue)]." }
            ?? "Compare their down-after-milliseconds, and read their logs. After a failed attempt, they pause for twice their failover-timeout."
        return Fix(["The sentinels have not replaced \(name) in time. \(cause)"] + promotion(if: "\(name) is dead") + [.deadMaster])
    }

    private func restoration(of master: String) -> [Fix.Step] {
        ["A restore is allowed, so start \(master) with the backup. Its replicas will then copy the backup."]
    }

    func promotion(if condition: String) -> [Fix.Step] {
        guard let promotion = pool.forcedPromotion else { return [] }
        let force: String = "promote the best replica, \(promotion.heirs[0]), with"
        guard let stale = promotion.staleFavourite else { return [.run(pool.command("failover --force"), after: "If \(condition), \(force)")] }
        return [
            .run(
                "CONFIG SET replica-priority 0",
                after: "The sentinels prefer \(stale), which lacks writes. If \(condition), go to that replica and run"),
            .run(pool.command("failover --force"), after: "Wait 10 s, and then \(force)"),
        ]
    }

    /// For an instance that has found no majority of the sentinels, and so trusts none of them.
    var fixWithoutMajority: Fix {
        let start: [Fix.Step] = ["Start a majority of the sentinels, or restore the network to them."]
        guard let witness = pool.sentinels.first(where: { $0.report?.callsMasterDown == true }), let master = witness.report?.monitored,
            let promotion = pool.forcedPromotion, promotion.staleFavourite == nil
        else { return Fix(start, fallback: pool.reports.isEmpty || pool.reports.contains { $0.callsMasterDown } ? [.deadMaster] : []) }
        let lead: String = "If the master \(master) is dead, promote the best replica, \(promotion.heirs[0]). At the sentinel \(witness.address), run"
        return Fix(start, fallback: [.run("SENTINEL FAILOVER \(pool.settings.masterName)", after: lead), .deadMaster])
    }

    func fix(ofUnserved cluster: ClusterState) -> Fix {
        let silent = cluster.shards.filter { !$0.isAnswering }
        if cluster.unownedSlots.isEmpty, !silent.isEmpty, silent.allSatisfy({ pool.restorableMasters.contains($0.address) }) {
            return Fix(
                restoration(of: CountText.list(silent.map(\.address))),
                fallback: ["If you do not want to restore it, leave it stopped, and wait for the failover."])
        }
        let named = silent.compactMap(bestReplica)
        let places = !named.isEmpty && named.count == silent.count ? named.joined(separator: " and at ") : "one replica of each"
        let network: Fix.Step = "If the missing masters still run, restore the network to them."
        if 2 * (cluster.shards.count - silent.count) <= cluster.shards.count {
            return [
                "Without a majority of masters, all commands fail and no failover comes. \(network.text)",
                .run("CLUSTER FAILOVER TAKEOVER", after: "If they are dead, then at \(places), run"), .deadMasterUnlessAlone,
            ]
        }
        guard cluster.unownedSlots.isEmpty else {
            return [
                network, .run("CLUSTER FAILOVER TAKEOVER", after: "If most masters are dead, then at \(places), run"), .deadMasterUnlessAlone,
                "Only slots that never had data need `redis-cli --cluster fix`.",
            ]
        }
        if let orphan = silent.first(where: { shard in shard.replicas.isEmpty || group(of: shard) != nil && bestReplica(of: shard) == nil }) {
            return ["No failover will come, because no replica of \(orphan.address) answers. \(network.text)", .deadMasterUnlessAlone]
        }
        let dueAfter = (FailoverForecast(pool).failoverMilliseconds ?? 0) + Self.graceMilliseconds
        let isOverdue = silent.compactMap(group).contains { $0.master.hasEverAnswered && $0.master.silentMilliseconds > dueAfter }
        let isForbidden = silent.compactMap(group).contains { !$0.replicas.contains(where: pool.mayTakeOver) }
        guard isOverdue || isForbidden || list.has(.slowFailover) else {
            return ["If the master is dead, wait for the failover.", .deadMasterUnlessAlone]
        }
        let cause: String =
            isForbidden
            ? "cluster-replica-no-failover forbids it"
            : isOverdue ? "the other masters may still reach the master, or its replicas are too far behind" : "cluster-node-timeout is long"
        return [
            "No replica has taken over: \(cause).", .run("CLUSTER FAILOVER FORCE", after: "If the master is dead, then at \(places), run"),
            .deadMaster,
        ]
    }

    private func group(of shard: ClusterState.Shard) -> PoolEvidence.Group? { pool.groups.first { $0.master.address == shard.address } }

    private func bestReplica(of shard: ClusterState.Shard) -> String? {
        group(of: shard)?.replicas.filter(\.state.isServing).max { $0.vitals?.offset ?? 0 < $1.vitals?.offset ?? 0 }?.address
    }
}
