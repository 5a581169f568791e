import Bytes
import Servers

/// Finishes a change of master that this instance has seen. It demotes only the master that was replaced, and moves only that master's replicas.
/// All else is the sentinels' work, because a server that follows the wrong master loses all its data. Pure: it receives the time.
///
///     unheard ──it has its former role──▶ astray ──the sentinels have since confirmed the master, and it is its turn──▶ ordered, and so unheard
///                 ├──it follows the master──▶ syncing ──▶ finished
///                 └──it has any other role──▶ finished
///
/// It counts no tries. Every instance decides alone, and a repeated order is harmless.
package struct Convergence {
    /// What the sentinels and the master say.
    package struct Situation {
        /// Since when the sentinels have been asked and have named the master, while nobody replaces it.
        package let confirmedSince: Int
        package let master: ReplicationReport
        /// The run ids of the processes at the former master's address to which sentinels are connected.
        package let monitoredProcesses: Set<String>
        package let parallelSyncs: Int
        /// Whether a sentinel that has led the change is still at work. It attaches the replicas itself, and a rescue may still undo its choice.
        package let hasLeadingSentinel: Bool

        package init(confirmedSince: Int, master: ReplicationReport, monitoredProcesses: Set<String>, parallelSyncs: Int, hasLeadingSentinel: Bool) {
            self.confirmedSince = confirmedSince
            self.master = master
            self.monitoredProcesses = monitoredProcesses
            self.parallelSyncs = parallelSyncs
            self.hasLeadingSentinel = hasLeadingSentinel
        }
    }

    /// Whom a server is told to follow.
    package enum Source {
        case nobody, formerMaster, master, other
    }

    private enum Standing: Equatable {
        case unheard, silent, syncing, finished
        /// Since the question at this time.
        case astray(ReplicaTestimony, since: Int)
    }

    /// The limit for a `failover-timeout`, and for the wait for a master that loads its data.
    private static let millisecondsMax: Int = 3_600_000
    private static let afterLoadingMilliseconds: Int = 5000

    private let former: Endpoint
    private let beganAt: Int
    private var endsAt: Int
    private var members: [Endpoint: Standing] = [:]
    private var calledDown: Set<Endpoint> = []
    /// Whatever role these have later, somebody else has given it.
    private var followers: Set<Endpoint> = []
    /// Whether the former master has got a plain REPLICAOF. Its clients would get `-READONLY` for ever, unless they are disconnected.
    private var keepsClients: Bool
    /// The history that the master has taken over, and its latest own one. After a restart, the master itself no longer tells the first.
    private var lineage: (inherited: String?, latest: String)?

    /// - Parameters:
    ///   - former: the former master.
    ///   - isDemoted: whether this instance has sent it a plain REPLICAOF.
    package init(former: Endpoint, isDemoted: Bool, failoverTimeoutMilliseconds: Int, now: Int) {
        self.former = former
        beganAt = now
        endsAt = now + min(max(0, failoverTimeoutMilliseconds), Self.millisecondsMax)
        keepsClients = isDemoted
    }

    /// After `failover-timeout`, the sentinels correct the roles themselves.
    package func isOver(now: Int) -> Bool { now >= endsAt }

    /// The time of the latest question at which a member has gone astray; nil if none is.
    package var strayedAt: Int? { members.values.compactMap { if case .astray(_, let since) = $0 { since } else { nil } }.max() }

    /// Returns how often a member is to be asked; nil for no more. A master that returns takes writes until it is noticed.
    package func pollMilliseconds(for endpoint: Endpoint) -> Int? {
        switch members[endpoint] ?? .unheard {
        case .finished: nil
        // The sentinels list every address that a replica has ever had.
        case .silent where calledDown.contains(endpoint) && endpoint != former: Pace.slow
        case .unheard, .silent, .astray: Pace.returning
        case .syncing: strayedAt == nil ? Pace.returning : Pace.quick
        }
    }

    /// Forgets the servers that the sentinels no longer list, and awaits the others.
    package mutating func membersListed(_ listed: Set<Endpoint>, calledDown: Set<Endpoint> = []) {
        self.calledDown = calledDown
        for endpoint in listed where members[endpoint] == nil {
            members[endpoint] = .unheard
        }
        for endpoint in members.keys where !listed.contains(endpoint) {
            connectionEnded(to: endpoint, isLost: true)
        }
    }

    /// - Parameter isLost: false if the server is being asked again.
    package mutating func connectionEnded(to endpoint: Endpoint, isLost: Bool) {
        guard let standing = members[endpoint], standing != .finished, standing != .silent else { return }
        members[endpoint] = isLost ? .silent : .unheard
    }

    package mutating func testified(_ testimony: ReplicaTestimony, following source: Source, askedAt: Int) {
        let endpoint: Endpoint = testimony.endpoint
        guard let standing = members[endpoint], standing != .finished else { return }
        let isFormer: Bool = endpoint == former
        let hasFormerRole: Bool = source == (isFormer ? .nobody : .formerMaster) && !followers.contains(endpoint)
        if hasFormerRole || isFormer && keepsClients && source == .master {
            let since: Int = if case .astray(let earlier, let time) = standing, earlier.id == testimony.id { time } else { askedAt }
            members[endpoint] = .astray(testimony, since: since)
        } else {
            // A former master waits for no turn, and takes none from a replica.
            members[endpoint] = source == .master && !isFormer && !testimony.replication.isConnected ? .syncing : .finished
        }
        if source == .master {
            followers.insert(endpoint)
        }
        // A master takes writes the moment that it has loaded, and refuses its new role before.
        if isFormer, hasFormerRole, testimony.isLoading {
            endsAt = max(endsAt, min(askedAt + Self.afterLoadingMilliseconds, beganAt + Self.millisecondsMax))
        }
    }

    /// A master that has restarted from its snapshot still continues what it has taken over. One with any other data does not.
    package mutating func masterReported(_ report: ReplicationReport) {
        if let latest = lineage?.latest, latest == report.historyID || latest == report.formerHistoryID {
            lineage?.latest = report.historyID
        } else {
            lineage = (report.formerHistoryID, report.historyID)
        }
    }

    /// Records that a member will go on refusing its role.
    package mutating func refused(by endpoint: Endpoint) { members[endpoint] = .finished }

    /// Returns whether `endpoint` has its role already, so that only its clients must be disconnected.
    package func follows(_ endpoint: Endpoint) -> Bool { followers.contains(endpoint) }

    /// Returns the members that get their role now, on the connections that brought their testimonies.
    package mutating func orders(in situation: Situation) -> [Endpoint] {
        masterReported(situation.master)
        var ordered: [Endpoint] = situation.hasLeadingSentinel ? [] : nextReplicas(in: situation)
        if let testimony = due(former, in: situation), follows(former) || isFormerMaster(testimony, situation),
            keepsClients || !situation.hasLeadingSentinel
        {
            ordered.insert(former, at: 0)
            keepsClients = false
        }
        for endpoint in ordered {
            members[endpoint] = .unheard
        }
        return ordered
    }

    private func nextReplicas(in situation: Situation) -> [Endpoint] {
        let replicas: [Endpoint: Standing] = members.filter { $0.key != former }
        // A replica that has not been heard may be syncing at another instance's order.
        guard !replicas.values.contains(.unheard) else { return [] }
        let room: Int = situation.parallelSyncs - replicas.values.count { $0 == .syncing }
        // One that is connected and has other data may follow a stranger at the former master's address.
        let waiting: [ReplicaTestimony] = replicas.keys.compactMap { due($0, in: situation) }.filter { replica in
            !replica.replication.isConnected || follows(former) || hasFormerHistory(replica)
        }
        return waiting.sorted { $0.rank(having: $0.replication.offset) < $1.rank(having: $1.replication.offset) }.prefix(max(0, room)).map(\.endpoint)
    }

    /// The sentinels must have been asked after the member. Otherwise it may be the master of a failover that has come since.
    private func due(_ endpoint: Endpoint, in situation: Situation) -> ReplicaTestimony? {
        guard case .astray(let testimony, let since)? = members[endpoint], since < situation.confirmedSince else { return nil }
        return testimony.isLoading || testimony.isShuttingDown ? nil : testimony
    }

    /// Another server may have got the address. Only a snapshot keeps the history over a restart; without one, the sentinels' connection decides,
    /// because they would demote that process too.
    private func isFormerMaster(_ testimony: ReplicaTestimony, _ situation: Situation) -> Bool {
        // Any other history is that of another group, or of a later failover whose leader has not told the sentinels yet.
        let hasNoHistory: Bool = testimony.replication.formerHistoryID == nil
        return hasFormerHistory(testimony) || hasNoHistory && situation.monitoredProcesses.contains(testimony.id)
    }

    private func hasFormerHistory(_ testimony: ReplicaTestimony) -> Bool {
        guard let history = lineage?.inherited else { return false }
        return testimony.replication.historyID == history || testimony.replication.formerHistoryID == history
    }
}
