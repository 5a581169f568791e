import Sentinel

/// Carries out the actions of a ``HoldPolicy`` as the worker loops would, and checks when commands can be sent.
struct HoldJudge {
    /// What must happen after a doubt about the master before commands may be sent again.
    private struct Doubt {
        var at: Int
        var hasMasterConfirmed = false
    }

    /// What must happen after a sleep of the process.
    private struct Sleep {
        var endedAt: Int
        /// How many sentinels must have answered since.
        var answersNeeded: Int
        var answers: Set<Int> = []
    }

    /// How long an intact master may be held back: the sentinels have 3 s after it has confirmed its role.
    private static let recoveryMilliseconds = 3500
    /// How long a sentinel has to answer after a sleep.
    private static let answerMilliseconds = 1000

    let limitMilliseconds: Int
    private(set) var isRouteOpen = false
    /// The reasons to hold commands back, and since when each applies.
    private(set) var holds: [HoldPolicy.Reason: Int] = [:]
    /// How often each reason applied.
    private(set) var counts: [HoldPolicy.Reason: Int] = [:]
    private(set) var violations: [String] = []
    /// Total time of the holds that nothing came of, in milliseconds.
    private var groundless: [HoldPolicy.Reason: Int] = [:]
    private var doubt: Doubt?
    private var sleep: Sleep?
    private var inOrderSince: Int?

    init(limitMilliseconds: Int) { self.limitMilliseconds = limitMilliseconds }

    /// Whether commands reach the master.
    var isOpen: Bool { isRouteOpen && holds.isEmpty }

    mutating func carriedOut(_ action: HoldPolicy.Action, sentinels: Int, now: Int) {
        switch action {
        case .open: isRouteOpen = true
        case .close: isRouteOpen = false
        case .hold(let reason):
            guard holds[reason] == nil else { return }
            holds[reason] = now
            counts[reason, default: 0] += 1
            judgeRepetition(reason, sentinels, now)
        case .release(let reason, let end):
            guard let since = holds.removeValue(forKey: reason), end != .adopted else { return }
            groundless[reason, default: 0] += now - since
        case .confirm, .leaseChanged: break
        }
        guard isOpen else { return }
        if let doubt, !doubt.hasMasterConfirmed { violations.append("at \(now) open although the master is in doubt: \(doubt)") }
        if let sleep, sleep.answers.count < sleep.answersNeeded, now - sleep.endedAt < Self.answerMilliseconds {
            violations.append("at \(now) open although the sentinels have not answered: \(sleep)")
        }
        (doubt, sleep) = (nil, nil)
    }

    /// Groundless holds may take up three limits and a tenth of the time, for each sentinel that announces promotions and for all
    /// hellos together.
    private mutating func judgeRepetition(_ reason: HoldPolicy.Reason, _ sentinels: Int, _ now: Int) {
        let bound: Int
        switch reason {
        case .promotion: bound = sentinels * (2 * limitMilliseconds + now / 10)
        case .succession: bound = 2 * limitMilliseconds + now / 10
        case .unconfirmed, .handover, .pause: return
        }
        let total = groundless[reason, default: 0]
        if total > bound { violations.append("at \(now) held again (\(reason)) after \(total) ms in vain") }
    }

    // MARK: What happened outside

    mutating func masterDoubted(now: Int) { (doubt, inOrderSince) = (Doubt(at: now), nil) }

    mutating func woke(after milliseconds: Int, answersNeeded: Int, now: Int) {
        masterDoubted(now: now)
        sleep = Sleep(endedAt: now, answersNeeded: answersNeeded)
        // The policy could not end a hold meanwhile.
        for reason in holds.keys { holds[reason]? += milliseconds }
    }

    /// - Parameter askedAt: when the question was sent. Answers to older questions prove nothing.
    mutating func masterConfirmed(askedAt: Int) { if let at = doubt?.at, askedAt >= at { doubt?.hasMasterConfirmed = true } }
    mutating func sentinelAnswered(_ peer: Int, askedAt: Int) { if let at = sleep?.endedAt, askedAt >= at { sleep?.answers.insert(peer) } }
    mutating func masterAdopted() { (doubt, sleep, inOrderSince) = (nil, nil, nil) }

    // MARK: Rules

    /// Checks the state after the policy has followed the agreement.
    ///
    /// - Parameters:
    ///   - isBacked: whether a majority has confirmed the master within the lease; true if that is not required.
    ///   - isInOrder: whether nothing speaks against the master.
    mutating func check(isBacked: Bool, isInOrder: Bool, now: Int) {
        if isOpen, !isBacked { violations.append("at \(now) open although no majority has confirmed the master within the lease") }
        for reason in [HoldPolicy.Reason.promotion, .succession] {
            if let since = holds[reason], now - since >= limitMilliseconds { violations.append("at \(now) held since \(since): \(reason)") }
        }
        guard isInOrder else {
            inOrderSince = nil
            return
        }
        let since = inOrderSince ?? now
        inOrderSince = since
        if now - since > Self.recoveryMilliseconds, !isRouteOpen || holds[.unconfirmed] != nil {
            violations.append("at \(now) nothing is sent to an intact master since \(since): \(holds), route open: \(isRouteOpen)")
        }
    }
}
