/// Decides when commands may be sent to the master; ``MasterAgreement`` decides which server that is. Pure: it receives the time
/// and returns actions.
///
/// Commands are sent only while the route is open and nothing holds them back. Closing the route cuts all links. A hold keeps them,
/// and commands wait.
///
///     route          closed ──a master is adopted──▶ open ──a majority names another one──▶ closed
///     promotion      none ──a sentinel announces it──▶ held ──aborted or timed out──▶ none
///     succession     none ──a hello names a newer master──▶ held ──the sentinels have answered, or timed out──▶ none
///     confirmation   none ──the master is doubted──▶ awaiting ROLE ◀──▶ awaiting the sentinels ──they back it──▶ none
///     handover       none ──an operator asks for a failover──▶ held ──it fails, or timed out──▶ none
///
/// Adopting a master ends every hold. If a majority is required, the route is open only while a majority of the
/// sentinels answers and has confirmed the master within the lease.
package struct HoldPolicy: ~Copyable, Sendable {
    /// Why commands wait although there is a master.
    package enum Reason: Sendable, Hashable, CaseIterable {
        /// The master was doubted and must be confirmed first.
        case unconfirmed
        /// A sentinel is about to promote a replica. What the master still accepts may be lost.
        case promotion
        /// A server's hello channel names a newer master, and the sentinels are being asked.
        case succession
        /// An operator has asked for a failover. The replicas must get the last writes before a sentinel is asked.
        case handover
    }

    /// Why a hold has ended.
    package enum End: Sendable, Equatable {
        /// The servers or the sentinels have answered.
        case answered
        case aborted
        case timedOut
        /// A master was adopted, which may be the same one.
        case adopted
    }

    /// Why the route is closed.
    package enum Refusal: Sendable, Equatable {
        case noMaster
        /// A majority names another master, which has not confirmed yet.
        case superseded
        /// A majority is required, and none answers or has confirmed the master within the lease.
        case noMajority
    }

    /// What has changed. ``HoldPolicy/refusal`` and ``HoldPolicy/reasons`` are the result.
    package enum Action: Sendable, Equatable {
        /// Lead the route to the adopted master. It may be open already.
        case open
        /// Cut every link, and open none. The route may be closed already.
        case close(Refusal)
        /// Keep the links and send nothing until this reason, and every other one, is released.
        case hold(Reason)
        case release(Reason, End)
        /// Ask the master for its role anew, and ask all sentinels. With the reason as text.
        case confirm(String)
        /// The lease was renewed, or it has run out. The route follows by an action of its own.
        case leaseChanged(isValid: Bool)
    }

    private enum Master { case none, adopted, superseded }
    private enum Confirmation {
        case none, awaitingRole
        case awaitingSentinels(until: Int)
    }

    /// How long a doubted master waits for the sentinels after it has confirmed its role. After that only a majority can keep commands
    /// from it, as at any other time. Otherwise, one sentinel that names an unreachable server could hold them back for ever.
    private static let confirmationLimitMilliseconds = 3000

    /// Nil if no majority of the sentinels is required. Otherwise, how long its last confirmation is valid.
    private var leaseMilliseconds: Int?
    private var master = Master.none
    private var isLeaseValid = true
    private var promotion: (announcer: SentinelID, start: Int, end: Int)?
    private var succession: (start: Int, end: Int)?
    private var confirmation = Confirmation.none
    /// Until when commands wait for an operator's failover.
    private var handoverEnd: Int?
    /// The allowance of each sentinel that has announced a promotion in vain. An honest one is believed although another one lies.
    private var promotionAllowances: [SentinelID: HoldAllowance] = [:]
    /// The allowance for hellos. Anyone who may publish on a server can forge them, so they share one.
    private var successionAllowance = HoldAllowance()

    /// Whether a majority of the known sentinels answers.
    package private(set) var hasMajority = false

    /// - Parameter leaseMilliseconds: nil if the master is used without a majority of the sentinels. Otherwise, how long the last
    ///   confirmation by a majority is valid.
    package init(leaseMilliseconds: Int?) { self.leaseMilliseconds = leaseMilliseconds }

    /// Takes the lease of a reload. ``agreementChanged(_:_:now:)`` must follow at once.
    package mutating func leaseWasSet(to milliseconds: Int?) -> [Action] {
        guard exchange(&leaseMilliseconds, with: milliseconds) != milliseconds, master != .none else { return [] }
        isLeaseValid = isLeaseValid || milliseconds == nil
        return [refusal.map(Action.close) ?? .open]
    }

    // MARK: The agreement

    /// Follows the agreement. Must be called after each of its functions, and at least every 50 ms.
    ///
    /// - Parameters:
    ///   - decisions: the actions that the function returned; carry them out first.
    ///   - backing: the agreement's ``MasterAgreement/backing(now:)`` after that.
    package mutating func agreementChanged(_ decisions: [MasterAgreement.Action], _ backing: MasterBacking, now: Int) -> [Action] {
        var isRouteConcerned = false
        var isAdoption = false
        for decision in decisions {
            switch decision {
            case .adopt: (master, confirmation, isAdoption) = (.adopted, .none, true)
            case .suspend: master = .superseded
            case .quorumReached: hasMajority = true
            case .quorumLost: hasMajority = false
            case .probe, .contradicted: continue
            }
            isRouteConcerned = true
        }
        let isConfirmed = isConfirmed(backing, now)
        if isConfirmed { confirmation = .none }
        var actions = renewLease(backing, now)
        if isRouteConcerned || !actions.isEmpty { actions.append(refusal.map(Action.close) ?? .open) }
        // Only now, or the old route would be used once more.
        if isAdoption { return actions + adoptionEnds() }
        if isConfirmed { actions.append(.release(.unconfirmed, .answered)) }
        if let promotion, now >= promotion.end { actions += promotionEnds(.timedOut, now) }
        if let handoverEnd, now >= handoverEnd { actions += handoverEnded(.timedOut) }
        if let succession, now >= succession.end || !backing.isHelloPending {
            actions += successionEnds(backing.isHelloPending ? .timedOut : .answered, now)
        }
        return actions
    }

    /// Why commands wait now.
    package var reasons: [Reason] {
        var reasons: [Reason] = isInDoubt ? [.unconfirmed] : []
        if promotion != nil { reasons.append(.promotion) }
        if succession != nil { reasons.append(.succession) }
        if handoverEnd != nil { reasons.append(.handover) }
        return reasons
    }

    /// Why the route is closed now; nil if it is open.
    package var refusal: Refusal? {
        switch master {
        case .none: .noMaster
        case .superseded: .superseded
        case .adopted: leaseMilliseconds == nil || hasMajority && isLeaseValid ? nil : .noMajority
        }
    }

    /// Returns whether a doubt about the master has just been removed.
    private func isConfirmed(_ backing: MasterBacking, _ now: Int) -> Bool {
        guard case .awaitingSentinels(let end) = confirmation, leaseMilliseconds == nil || backing.confirmedAt != nil else { return false }
        return backing.isConfirmed || now >= end
    }

    private mutating func renewLease(_ backing: MasterBacking, _ now: Int) -> [Action] {
        guard let leaseMilliseconds, master != .none else { return [] }
        // After a sleep the sentinels' answers are still to come. Nothing is sent before that, so the links can stay.
        if isInDoubt, backing.confirmedAt == nil { return [] }
        let isValid = backing.confirmedAt.map { now - $0 <= leaseMilliseconds } ?? false
        return exchange(&isLeaseValid, with: isValid) == isValid ? [] : [.leaseChanged(isValid: isValid)]
    }

    private mutating func adoptionEnds() -> [Action] {
        (promotion, succession) = (nil, nil)
        return [.release(.unconfirmed, .adopted), .release(.promotion, .adopted), .release(.succession, .adopted)] + handoverEnded(.adopted)
    }

    // MARK: Announcements of another master

    /// Records that a sentinel is about to promote a replica.
    ///
    /// - Parameter limitMilliseconds: the longest hold; 0 for none.
    package mutating func promotionAnnounced(by sentinel: SentinelID, limitMilliseconds: Int, now: Int) -> [Action] {
        guard limitMilliseconds > 0, master != .none, promotion == nil,
            promotionAllowances[sentinel]?.permits(milliseconds: limitMilliseconds, now: now) ?? true
        else { return [] }
        promotion = (sentinel, now, now + limitMilliseconds)
        return [.hold(.promotion)]
    }

    /// Records that a sentinel has aborted a failover. This concerns only a promotion that it has announced itself.
    package mutating func promotionAborted(by sentinel: SentinelID, now: Int) -> [Action] {
        promotion?.announcer == sentinel ? promotionEnds(.aborted, now) : []
    }

    private mutating func promotionEnds(_ end: End, _ now: Int) -> [Action] {
        guard let (sentinel, start, _) = promotion.take() else { return [] }
        promotionAllowances = promotionAllowances.filter { !$0.value.isUnused(now: now) }
        promotionAllowances[sentinel, default: HoldAllowance()].holdWasGroundless(milliseconds: now - start, now: now)
        return [.release(.promotion, end)]
    }

    /// Records that a server's hello channel names a newer master than any hello before.
    ///
    /// - Parameter limitMilliseconds: the longest hold; 0 for none.
    package mutating func successorClaimed(limitMilliseconds: Int, now: Int) -> [Action] {
        guard limitMilliseconds > 0, master != .none, succession == nil,
            successionAllowance.permits(milliseconds: limitMilliseconds, now: now)
        else { return [] }
        succession = (now, now + limitMilliseconds)
        return [.hold(.succession)]
    }

    private mutating func successionEnds(_ end: End, _ now: Int) -> [Action] {
        guard let (start, _) = succession.take() else { return [] }
        successionAllowance.holdWasGroundless(milliseconds: now - start, now: now)
        return [.release(.succession, end)]
    }

    // MARK: Doubts about the master

    /// Records that the master did what no usable master does, or that the process was suspended and may have missed anything.
    package mutating func masterDoubted(_ reason: String) -> [Action] {
        confirmation = .awaitingRole
        return [.hold(.unconfirmed), .confirm(reason)]
    }

    /// Records that the master has said that it is one.
    package mutating func masterConfirmedRole(now: Int) {
        if case .awaitingRole = confirmation { confirmation = .awaitingSentinels(until: now + Self.confirmationLimitMilliseconds) }
    }

    /// Records that the master did not disclose its role, or cannot run commands now.
    package mutating func masterWithheldRole() { if isInDoubt { confirmation = .awaitingRole } }

    /// Records that the master has reported another role. That is a doubt, unless there is one already.
    package mutating func masterDeniedRole(_ reason: String) -> [Action] {
        guard isInDoubt else { return masterDoubted(reason) }
        confirmation = .awaitingRole
        return []
    }

    private var isInDoubt: Bool { if case .none = confirmation { false } else { true } }

    // MARK: The operator

    /// Records that a failover is about to be requested. Commands wait for it for at most `limitMilliseconds`.
    package mutating func handoverBegan(limitMilliseconds: Int, now: Int) -> [Action] {
        handoverEnd = now + limitMilliseconds
        return [.hold(.handover)]
    }

    /// Records that commands need not wait for that failover any longer.
    package mutating func handoverEnded(_ end: End) -> [Action] { handoverEnd.take() == nil ? [] : [.release(.handover, end)] }
}
