import Sentinel
import Settings

/// Takes members of a pool away, and applies the rules of the sentinels or the cluster to the rest.
struct Survival {
    /// Why clients would not work after a loss.
    enum Failure: Hashable {
        /// No replica follows the master, or none that is allowed to take over.
        case noSuccessor(master: String)
        /// The sentinels or the other masters cannot elect anybody.
        case noElection(votes: Int, known: Int, needed: Int)
        /// The sentinels that are left have a longer `down-after-milliseconds` than the others.
        case lateElection(milliseconds: Int)
        /// Mastergate refuses writes for lack of a majority of the sentinels.
        case noMajority
        /// Mastergate takes the master for cut off: most sentinels are gone, and a replica that could be promoted.
        case cutOff
        /// The server that is the master then has fewer replicas than its `min-replicas-to-write`.
        case tooFewReplicas(server: String, left: Int)
        /// No replica is left for `writes.confirm`.
        case unconfirmed(master: String)
    }

    let pool: PoolEvidence

    /// The master behind sentinels, if it has no checkup or does not answer. Then only the sentinels tell of its replicas.
    var silentMaster: String? {
        guard pool.settings.source == .sentinels, pool.outage != nil, pool.groups.first?.master.state.isServing != true else { return nil }
        return pool.reports.first?.monitored?.description
    }

    var groups: [PoolEvidence.Group] { pool.groups.filter { $0.master.state.isServing && $0.master.vitals?.isSentinel != true } }

    /// Returns what fails if the members with the addresses `lost` end now; nothing if there is a master afterwards, and it takes writes.
    func failures(losing lost: Set<String>) -> [Failure] {
        var failures = groups.flatMap { self.failures(of: $0, losing: lost) }
        if let silentMaster, lost.contains(silentMaster), !pool.reports.contains(where: { hasSuccessor($0, losing: lost) }) {
            failures.append(.noSuccessor(master: silentMaster))
        }
        let masters = pool.groups.map(\.master.address) + (silentMaster.map { [$0] } ?? [])
        if !lost.isDisjoint(with: masters) {
            if let failure = pool.cluster == nil ? election(losing: lost) : clusterElection(losing: lost) { failures.insert(failure, at: 0) }
        } else if let failure = failureWithoutMajority(losing: lost),
            pool.sentinels.count(where: { $0.report != nil && !lost.contains($0.address) }) < pool.topology.majority
        {
            failures.append(failure)
        }
        return failures
    }

    private func failures(of group: PoolEvidence.Group, losing lost: Set<String>) -> [Failure] {
        let master = group.master
        let following = group.replicas.filter(\.follows)
        let left = following.filter { !lost.contains($0.address) }
        guard lost.contains(master.address) || left.count < following.count, pool.failsOver || !group.replicas.isEmpty else { return [] }
        let unlisted = unlistedReplicaCount(of: group)
        var masters = [master]
        var replicaCount = left.count + unlisted
        if lost.contains(master.address) {
            masters = left.filter(pool.mayTakeOver)
            replicaCount -= 1
            // With a list of fixed servers, whoever promotes a replica may ignore priorities.
            let hasSuccessor = pool.failsOver ? !masters.isEmpty || unlisted > 0 : !left.isEmpty
            guard hasSuccessor else { return [.noSuccessor(master: master.address)] }
        }
        var failures = masters.filter { $0.replicaCountMin > replicaCount }.map { Failure.tooFewReplicas(server: $0.address, left: replicaCount) }
        let writes = pool.settings.redis.writes
        if replicaCount == 0, writes.areConfirmed, writes.refusesWithoutReplica { failures.append(.unconfirmed(master: master.address)) }
        return failures
    }

    /// A list of fixed servers may leave replicas out, and sentinels conceal those with `replica-announced no`.
    func unlistedReplicaCount(of group: PoolEvidence.Group) -> Int {
        let more = max(0, (group.master.vitals?.replicas.count ?? 0) - group.replicas.count(where: \.follows))
        return pool.failsOver ? min(more, pool.reports.map(\.unlistedReplicaCount).max() ?? 0) : more
    }

    private func hasSuccessor(_ report: SentinelReport, losing lost: Set<String>) -> Bool {
        report.unlistedReplicaCount > 0 || report.promotableReplicas.contains { !lost.contains($0.endpoint.description) }
    }

    /// Returns the failure of the sentinel that comes closest to being elected; nil if one would be, or if none has answered.
    private func election(losing lost: Set<String>) -> Failure? {
        guard let first = pool.reports.first else { return nil }
        let gone = pool.idleSentinels.union(pool.sentinels.filter { lost.contains($0.address) }.compactMap(\.runID).map(SentinelID.init))
        var best = (votes: 0, report: first)
        for sentinel in pool.sentinels where !lost.contains(sentinel.address) {
            guard let report = sentinel.report else { continue }
            let absent = report.peers.count { report.lostPeers.contains($0.id) || gone.contains($0.id) || lost.contains("\($0.endpoint)") }
            // A sentinel that does not list its peers has lost the same ones.
            let votes = report.knownCount - absent - min(report.unlistedPeerCount, pool.sentinels.count { lost.contains($0.address) })
            if votes >= report.votesNeeded { return delay(losing: lost, quorum: SentinelQuorum(report.quorum).armed) }
            if votes > best.votes { best = (votes, report) }
        }
        return .noElection(votes: best.votes, known: best.report.knownCount, needed: best.report.votesNeeded)
    }

    private func delay(losing lost: Set<String>, quorum: Int) -> Failure? {
        let timers = pool.sentinels.filter { !lost.contains($0.address) }.compactMap(\.report?.downAfterMilliseconds).sorted()
        guard let needed = timers.dropFirst(max(0, quorum - 1)).first, let usual = pool.topology.downAfterMilliseconds else { return nil }
        return needed > max(usual, pool.holdMilliseconds) ? .lateElection(milliseconds: min(needed, 1 << 40)) : nil
    }

    private func clusterElection(losing lost: Set<String>) -> Failure? {
        guard let shards = pool.cluster?.shards, !shards.isEmpty else { return nil }
        let votes = shards.count { $0.isAnswering && !lost.contains($0.address) }
        let needed = shards.count / 2 + 1
        return votes < needed ? .noElection(votes: votes, known: shards.count, needed: needed) : nil
    }

    /// Confirmed writes go on without a replica only if a majority of the sentinels says that the replica is not being promoted.
    private func failureWithoutMajority(losing lost: Set<String>) -> Failure? {
        guard pool.sentinels.contains(where: { $0.report != nil && lost.contains($0.address) }) else { return nil }
        let policy: Settings.QuorumLoss = pool.settings.sentinel.onQuorumLoss
        let lostServers: [ServerEvidence] = pool.servers.filter { lost.contains($0.address) }
        if policy == .refuse || pool.settings.redis.writes.areConfirmed && !lostServers.isEmpty { return .noMajority }
        // Sentinels that are down have findings of their own.
        let isByLayout: Bool = pool.sentinels.count { !lost.contains($0.address) } < pool.topology.majority
        return policy == .protect && isByLayout && lostServers.contains { $0.follows && pool.mayTakeOver($0) } ? .cutOff : nil
    }
}
