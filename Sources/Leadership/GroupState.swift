import Bytes
import Sentinel
import Servers

/// What the watch knows of a master behind sentinels, and of its replicas, at one moment.
package struct GroupState {
    /// In monotonic milliseconds.
    package var now: Int
    /// The server that a failover would replace. An instance that has started after its death has never adopted it.
    package var master: MasterClaim?
    /// Whether commands can go to the master, and whether an operator has paused them.
    package var isServed: Bool = false
    package var isPaused: Bool = false
    /// Whether the master neither serves nor loads.
    package var isMasterSilent: Bool = false
    package var lastReply: RoleReply?
    package var replicas: ReplicaView = ReplicaView()
    package var prospects: PromotionProspects = PromotionProspects()
    package var hasAnsweringSentinel: Bool = false
    /// Whether this instance may take the sentinels' votes.
    package var canLead: Bool = false
    /// `failover.early_hold`.
    package var earlyHoldMilliseconds: Int = 0

    package init(now: Int) { self.now = now }

    /// How long commands wait for a planned failover; nil if they do not.
    package var handoverMilliseconds: Int? {
        let limit: Int = max(earlyHoldMilliseconds, canLead ? FailoverLead.limitMilliseconds : 0)
        return limit > 0 ? CatchUp.limitMilliseconds + limit : nil
    }

    /// Whether the master answers nothing without a password, and the watch has none.
    private var lacksLogin: Bool { lastReply?.role == .undisclosed }

    /// The offset that each replica has last acknowledged to the master.
    var acknowledgedOffsets: [Endpoint: UInt64] { lastReply?.role.replicaOffsets ?? [:] }

    /// The replicas that follow the master and could be promoted.
    var candidates: [Endpoint] { replicas.promotable.filter(follows).map(\.endpoint) }

    /// A sentinel's word may be ten seconds old, so the master's counts too.
    private func follows(_ replica: ReplicaState) -> Bool { replica.isLinkUp || !isMasterSilent && acknowledgedOffsets[replica.endpoint] != nil }

    /// Returns why an operator's failover of `master` does not begin; nil if it may.
    func refusal(toFailOver master: Endpoint, isForced: Bool) -> String? {
        let needsOffset: Bool = !isForced && handoverMilliseconds != nil
        guard isMasterSilent else { return needsOffset && lacksLogin ? FailoverOutcome.reason(noLoginAt: master) : refusalToMove }
        // While its replicas still follow it, a silent master is moved as any other.
        let promotion: ForcedPromotion? = prospects.forcedPromotion(after: master)
        guard isForced ? promotion?.staleFavourite != nil : refusalToMove != nil else { return nil }
        let advice: String = promotion?.advice ?? "`mastergate failover --force` promotes a replica, if the sentinels reach one"
        return "\(master) does not answer; if it is dead, \(advice); do not start the old master first"
    }

    private var refusalToMove: String? {
        guard isServed else { return FailoverOutcome.noMaster }
        guard replicas.isCurrent else {
            return "the sentinels have not yet reported the replicas of the new master; try again in a few seconds"
        }
        // A sentinel would promote a former master with its old data, unless that is known to be down.
        guard let late = replicas.contenders.first(where: { !follows($0) }) else { return nil }
        return "\(late.endpoint) does not follow the master yet, and could be promoted without the latest writes; try again in a few seconds"
    }
}

/// What a server has answered to ROLE, and to INFO if that was asked in the same round.
package struct RoleReply {
    let role: ServerRole
    let information: ServerInformation
    let askedAt: Int

    package init(_ role: ServerRole, _ information: ServerInformation, askedAt: Int) {
        self.role = role
        self.information = information
        self.askedAt = askedAt
    }

    /// That of a master. Some servers tell it in only one of the two replies.
    var offset: UInt64? { [role.offset, information.replication?.offset].compactMap(\.self).first(where: information.isCredible) }
}
