import Bytes
import Sentinel
import Servers

/// Finishes a change of master: it decides which members of the group are made to follow the new master, and when. Pure: it receives the time.
///
///     unheard ──it answers──▶ astray ──the sentinels have since confirmed the master, and it is its turn──▶ ordered, and so unheard
///                 ├──▶ syncing ──▶ following
///                 └──▶ left alone: somebody has given it another role since the change
///
/// It counts no tries. Every instance decides alone, and a repeated order is harmless.
package struct Convergence {
    /// What the sentinels and the master say.
    package struct Situation {
        /// Since when the sentinels have been asked and have named the master, while nobody replaces it.
        package let confirmedSince: Int
        /// That of the master.
        package let historyID: String
        package let parallelSyncs: Int
        /// Whether a sentinel that has led the change is still at work. It attaches the replicas itself, and a rescue may still undo its choice.
        package let hasLeadingSentinel: Bool

        package init(confirmedSince: Int, historyID: String, parallelSyncs: Int, hasLeadingSentinel: Bool) {
            self.confirmedSince = confirmedSince
            self.historyID = historyID
            self.parallelSyncs = parallelSyncs
            self.hasLeadingSentinel = hasLeadingSentinel
        }
    }

    private enum Standing: Equatable {
        case unheard, silent, syncing, following, leftAlone
        /// Since the question at this time.
        case astray(since: Int)
    }

    private struct Member {
        var standing: Standing = .unheard
        var testimony: ReplicaTestimony?
        /// The process that was last seen as a replica, and the one that was last seen to follow the master.
        var replicaID: String?
        var followerID: String?
        /// A former master waits for no turn, and takes none from a replica.
        var wasMaster: Bool = false
    }

    /// The limit for a `failover-timeout`, and for the wait for a member that loads its data.
    private static let millisecondsMax: Int = 3_600_000
    private static let afterLoadingMilliseconds: Int = 5000

    private let beganAt: Int
    private var endsAt: Int
    private var calledDown: Set<Endpoint> = []
    private var members: [Endpoint: Member] = [:]
    /// A master that follows already, but whose clients have not been disconnected. They would get `-READONLY` for ever.
    private var demoted: Endpoint?

    /// - Parameters:
    ///   - former: the former master.
    ///   - isDemoted: whether this instance has sent it a plain REPLICAOF.
    package init(former: Endpoint, isDemoted: Bool, failoverTimeoutMilliseconds: Int, now: Int) {
        beganAt = now
        endsAt = now + min(max(0, failoverTimeoutMilliseconds), Self.millisecondsMax)
        members[former] = Member(wasMaster: true)
        demoted = isDemoted ? former : nil
    }

    /// After `failover-timeout`, the sentinels correct the roles themselves.
    package func isOver(now: Int) -> Bool { now >= endsAt }

    /// The time of the latest question at which a member has gone astray; nil if none is.
    package var strayedAt: Int? { members.values.compactMap { if case .astray(let since) = $0.standing { since } else { nil } }.max() }

    /// Returns how often a member is to be asked. A master that returns takes writes until it is noticed.
    package func pollMilliseconds(for endpoint: Endpoint) -> Int {
        switch members[endpoint]?.standing ?? .unheard {
        case .following, .leftAlone: Pace.calm
        // The sentinels list every address that a replica has ever had.
        case .silent where calledDown.contains(endpoint) && members[endpoint]?.wasMaster != true: Pace.slow
        case .unheard, .silent: Pace.returning
        case .astray, .syncing: strayedAt == nil ? Pace.returning : Pace.quick
        }
    }

    /// Forgets the servers that the sentinels no longer list, and awaits the others.
    package mutating func membersListed(_ listed: Set<Endpoint>, calledDown: Set<Endpoint> = []) {
        self.calledDown = calledDown
        for endpoint in listed where members[endpoint] == nil { members[endpoint] = Member() }
        for endpoint in members.keys where !listed.contains(endpoint) { members[endpoint]?.standing = .silent }
    }

    /// - Parameter isLost: false if the server is being asked again.
    package mutating func connectionEnded(to endpoint: Endpoint, isLost: Bool) {
        if isLost || members[endpoint]?.standing != .silent { members[endpoint]?.standing = isLost ? .silent : .unheard }
    }

    /// - Parameter follows: whether it is told to follow the master.
    package mutating func testified(_ testimony: ReplicaTestimony, follows: Bool, askedAt: Int) {
        guard var member = members[testimony.endpoint] else { return }
        let isMaster: Bool = testimony.replication.isMaster
        if follows, testimony.endpoint != demoted {
            member.standing = testimony.replication.isConnected ? .following : .syncing
        } else if !follows, member.followerID == testimony.id || isMaster && member.replicaID == testimony.id {
            member.standing = .leftAlone
        } else if !Self.isAstray(member, as: testimony) {
            member.standing = .astray(since: askedAt)
        }
        if follows { member.followerID = testimony.id }
        if isMaster { member.wasMaster = true } else { member.replicaID = testimony.id }
        member.testimony = testimony
        members[testimony.endpoint] = member
        // A master takes writes the moment that it has loaded, and refuses its new role before.
        if isMaster, testimony.isLoading { endsAt = max(endsAt, min(askedAt + Self.afterLoadingMilliseconds, beganAt + Self.millisecondsMax)) }
    }

    /// Records that a member will go on refusing its role.
    package mutating func refused(by endpoint: Endpoint) {
        guard let id = members[endpoint]?.testimony?.id else { return }
        members[endpoint]?.followerID = id
    }

    /// Returns the members that get their role now, on the connections that brought their testimonies.
    package mutating func orders(in situation: Situation) -> [Endpoint] {
        let replicas: [Member] = members.values.filter { !$0.wasMaster }
        // A replica that has not been heard may be syncing at another instance's order.
        let isKnown: Bool = !replicas.contains { $0.standing == .unheard }
        let room: Int = isKnown ? situation.parallelSyncs - replicas.count { $0.standing == .syncing } : 0
        let waiting: [ReplicaTestimony] = replicas.compactMap { Self.due($0, in: situation) }
        let next = waiting.sorted { $0.rank(having: $0.replication.offset) < $1.rank(having: $1.replication.offset) }.prefix(max(0, room))
        let due: [Endpoint] = (members.values.filter(\.wasMaster).compactMap { Self.due($0, in: situation) } + next).map(\.endpoint)
        let ordered: [Endpoint] = due.filter { !situation.hasLeadingSentinel || $0 == demoted }
        for endpoint in ordered { members[endpoint]?.standing = .unheard }
        if ordered.contains(where: { $0 == demoted }) { demoted = nil }
        return ordered
    }

    /// Returns whether the member has been astray in the same way already.
    private static func isAstray(_ member: Member, as testimony: ReplicaTestimony) -> Bool {
        guard case .astray = member.standing, let former = member.testimony else { return false }
        return former.id == testimony.id && former.replication.master == testimony.replication.master
    }

    /// The sentinels must have been asked after the member. Otherwise it may be the master of a failover that has come since.
    private static func due(_ member: Member, in situation: Situation) -> ReplicaTestimony? {
        guard case .astray(let since) = member.standing, since < situation.confirmedSince, let testimony = member.testimony else { return nil }
        // Its leader may not have told the sentinels yet.
        let isSuccessor: Bool = testimony.replication.isMaster && testimony.replication.formerHistoryID == situation.historyID
        return testimony.isLoading || testimony.isShuttingDown || isSuccessor && member.replicaID == nil ? nil : testimony
    }
}
