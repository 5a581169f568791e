import Bytes

/// What the master, its replicas and those who decide on failovers have answered in one round of questions.
package struct FailoverEvidence: Sendable {
    /// What has become of a new connection to the master.
    package enum Master: Sendable { case unasked, awaited, refuses, answers, unclear }

    package enum Deciders: Sendable {
        case sentinels(SentinelPanel)
        case cluster(ClusterPanel)

        var hasMajority: Bool {
            switch self {
            case .sentinels(let panel): panel.hasMajority
            case .cluster(let panel): panel.hasMajority
            }
        }

        /// In a cluster every instance must choose the same replica, so none may be passed over.
        func miss(_ replica: Endpoint) -> Bool { if case .sentinels(let panel) = self { panel.misses(replica) } else { false } }

        func wouldDepose(_ replica: Endpoint) -> Bool { if case .sentinels(let panel) = self { panel.wouldDepose(replica) } else { false } }

        func obstacle(to cause: FailoverCause) -> LeadObstacle? {
            switch self {
            case .sentinels(let panel): panel.obstacle(to: cause)
            case .cluster(let panel): panel.obstacle(to: cause)
            }
        }
    }

    package var master = Master.unasked
    package var deciders: Deciders
    package var awaitsDeciders = false
    package var replicas: [ReplicaTestimony] = []
    /// Those without a testimony, and those of them that may still give one.
    package var silentReplicas: Set<Endpoint> = []
    package var awaitedReplicas: Set<Endpoint> = []
    /// Whether an operator has paused this instance.
    package var isPaused = false
    /// Whether the master has had the key that allows the restoration of a backup; nil if it was not asked.
    package var masterAllowedRestore: Bool?
    /// Whether the master has a file that would keep its role as a replica.
    package var masterKeepsRole = true
    /// How many replicas a master needs before it takes writes.
    package var replicaCountForWrites: Int = 0

    package init(_ deciders: Deciders) { self.deciders = deciders }

    /// Whether no further answer could change the verdict.
    package var isComplete: Bool { master == .answers || master != .awaited && !awaitsDeciders && awaitedReplicas.isEmpty }

    /// Whether the missing answers can be done without.
    package var isSufficient: Bool { master != .awaited && deciders.hasMajority && awaitedReplicas.allSatisfy(deciders.miss) }

    /// What speaks against a failover that nobody has asked for, and that the sentinels might never begin.
    private var obstacleToOwnInitiative: LeadObstacle? {
        // An operator who restarts the master on purpose may want it back as the master.
        let words = replicas.compactMap(\.allowsRestore)
        let allowsRestore = words.isEmpty && !replicas.isEmpty ? masterAllowedRestore : words.contains(true)
        guard let allowsRestore else {
            return LeadObstacle(.replicaSilent, "no replica tells whether a restoration is allowed (replica-serve-stale-data no)")
        }
        if isPaused || allowsRestore {
            return LeadObstacle(.heldByOperator, "an operator has paused Mastergate, or has allowed the restoration of a backup")
        }
        guard case .sentinels = deciders, !masterKeepsRole || replicas.contains(where: { !$0.keepsRole }) else { return nil }
        return .rolesForgotten
    }

    /// Not nil if writes would need a replica that cannot be told of its new master now. A leading sentinel goes on telling it, but this
    /// instance may end before the replica is back. Then writes would stop until `failover-timeout`.
    var obstacleToWrites: LeadObstacle? {
        let absent: [Endpoint] = silentReplicas + replicas.filter(\.isLoading).map(\.endpoint)
        let followerCount: Int = replicas.count { !$0.isLoading } - 1
        guard case .sentinels = deciders, followerCount < replicaCountForWrites, let needed = absent.map(\.description).min() else { return nil }
        return LeadObstacle(.replicaSilent, "the replica \(needed) is away, and the next master would take no writes without it")
    }

    /// Returns what speaks against any promotion.
    ///
    /// - Parameter historyID: that of the master; nil for a rescue.
    func obstacle(to cause: FailoverCause, historyID: String?) -> LeadObstacle? {
        if cause.isSign, let obstacle = obstacleToOwnInitiative { return obstacle }
        if cause == .processEnded, master != .refuses { return LeadObstacle(.masterReached, "the master does not refuse connections") }
        // This stays the reason when the sentinels begin their own failover.
        if let replica = replicas.first(where: { $0.refusal != nil }), let refusal = replica.refusal {
            return LeadObstacle(.commandRefused, "\(replica.endpoint) would not change its role: \(refusal)")
        }
        if let obstacle = deciders.obstacle(to: cause) { return obstacle }
        if let silent = silentReplicas.filter({ !deciders.miss($0) }).map(\.description).min() {
            return LeadObstacle(.replicaSilent, "the replica \(silent) does not answer")
        }
        guard cause == .processEnded, let historyID, let linked = replicas.first(where: { $0.follows(historyID) }) else { return nil }
        return LeadObstacle(.masterReached, "the replica \(linked.endpoint) is connected to the master")
    }
}
