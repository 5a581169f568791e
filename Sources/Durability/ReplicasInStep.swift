import Bytes

/// The replicas that must have a write before it is acknowledged.
///
///     listed by the master ──▶ in step ──silent, and it cannot have been promoted──▶ dropped ──answers a round in time──▶ in step
///
/// Waiting for all of them is the fence: one that is promoted stops acknowledging, so its former master can acknowledge nothing more.
/// A timeout alone must therefore never drop one.
///
/// A replica that has come back from a silence on the same connection is known to be slow. It counts whenever it keeps up. Its next silences
/// are no sign of a failover, so writes wait only until the arbiters have been asked, provided that another replica has them.
public struct ReplicasInStep {
    /// What those who decide on failovers have said of the master since the time in question.
    public enum Backing: Comparable {
        case lacking
        /// Most have answered, and none sees trouble.
        case untroubled
        /// Beyond that, most have reached the master.
        case reached
    }

    /// What is known of a replica that is silent.
    public typealias Evidence = (callsItselfMaster: Bool, backing: Backing)

    public struct Round {
        /// The master's offset `at` the beginning.
        public var goal: UInt64
        public var at: Int
        /// What the replicas that the master lists have acknowledged at the end.
        public var offsets: [Endpoint: UInt64]
        /// Whether the master has asked its replicas for their offsets.
        public var areAsked = true
        /// Those that the master has not heard from, which shows even if they lack nothing.
        public var silent: Set<Endpoint> = []

        public init(goal: UInt64, at: Int, offsets: [Endpoint: UInt64]) {
            self.goal = goal
            self.at = at
            self.offsets = offsets
        }
    }

    /// How long a replica may stay behind. After half of that the arbiters are asked, and within half of it a dropped replica must answer.
    private static let patienceMilliseconds = 500
    /// The same for a replica that is known to be slow.
    public static let shortPatienceMilliseconds = 50
    private static let standstillMilliseconds = 1000
    private static let slownessMemoryMilliseconds = 120_000
    /// A replica that is not asked tells its offset once a second.
    private static let unaskedMilliseconds = 1100
    /// A reply of the master that was on its way when the silence began proves nothing.
    private static let marginMilliseconds = 20
    private static let countMax = 256

    /// The oldest offset that a replica is known to lack.
    private struct Debt {
        let offset: UInt64
        var dueAt: Int
        /// By how much it was overdue when a round last found it unpaid, although another replica had the offset.
        var lagMilliseconds = 0
    }

    private struct Replica {
        var isInStep = true
        var offset: UInt64 = 0
        var progressedAt = 0
        var debt: Debt?
        var slowUntil: Int?

        var patience: Int { slowUntil == nil ? patienceMilliseconds : shortPatienceMilliseconds }

        mutating func acknowledged(_ next: UInt64, goal: UInt64, now: Int) {
            if next > offset { progressedAt = now }
            offset = next
            if offset >= goal { isInStep = true }
            guard let paid = debt, offset >= paid.offset else { return }
            debt = nil
            if paid.lagMilliseconds <= patience / 2 { isInStep = true }
            if paid.lagMilliseconds >= patienceMilliseconds { slowUntil = now + slownessMemoryMilliseconds }
        }
    }

    private var replicas: [Endpoint: Replica] = [:]

    public init() {}

    public var members: [Endpoint] { replicas.filter(\.value.isInStep).map(\.key) }
    public var count: Int { replicas.values.count(where: \.isInStep) }
    /// The offset that all of them have; nil if there is none in step.
    public var confirmedOffset: UInt64? { replicas.values.lazy.filter(\.isInStep).map(\.offset).min() }
    public var hasSlowMember: Bool { replicas.values.contains { $0.isInStep && $0.slowUntil != nil } }
    public var leadingOffset: UInt64? { replicas.values.lazy.filter(\.isInStep).map(\.offset).max() }

    /// Returns whether there are replicas, and all keep up.
    public func areCalm(now: Int) -> Bool { !replicas.isEmpty && replicas.values.allSatisfy { $0.isInStep && now < $0.debt?.dueAt ?? .max } }

    /// Forgets a follower that cannot be promoted, and so is no part of the fence.
    public mutating func exclude(_ follower: Endpoint) { replicas[follower] = nil }

    public mutating func roundEnded(_ round: Round, now: Int) {
        for endpoint in round.offsets.keys where replicas[endpoint] == nil && replicas.count < Self.countMax { replicas[endpoint] = Replica() }
        let leading = leadingOffset
        for (endpoint, var replica) in replicas {
            let listed = round.offsets[endpoint]
            let heard = round.silent.contains(endpoint) ? nil : listed
            if listed == nil || now >= replica.slowUntil ?? .max { replica.slowUntil = nil }
            if let heard { replica.acknowledged(heard, goal: round.goal, now: now) }
            if heard == nil || replica.offset < round.goal {
                var debt = replica.debt ?? Debt(offset: round.goal, dueAt: .max)
                debt.dueAt = min(debt.dueAt, round.at + (round.areAsked || heard == nil ? 0 : Self.unaskedMilliseconds))
                // Without a replica in step, a dropped one is measured by the master alone.
                let isOutrun = leading.map { $0 >= debt.offset } ?? true
                debt.lagMilliseconds = listed != nil && isOutrun ? now - debt.dueAt : 0
                replica.debt = debt
            }
            replicas[endpoint] = listed != nil || replica.isInStep ? replica : nil
        }
    }

    /// Returns the replicas in step about which evidence is needed.
    public func suspects(now: Int) -> [Endpoint] {
        replicas.compactMap { endpoint, replica in
            guard replica.isInStep, let debt = replica.debt else { return nil }
            return now - debt.dueAt >= replica.patience / 2 ? endpoint : nil
        }
    }

    /// Returns the replicas for which writes have stood still for a second, because nothing has allowed dropping them.
    public func laggards(now: Int) -> [Endpoint] {
        replicas.filter { $0.value.isInStep && $0.value.debt.map { now - $0.dueAt >= Self.standstillMilliseconds } == true }.map(\.key)
    }

    /// Drops the replicas that are silent and cannot have been promoted, and returns them.
    ///
    /// - Parameters:
    ///   - limit: how long one that calls itself a master is waited for although nobody has promoted it, in milliseconds.
    ///   - evidence: gets a replica, and the time since which the master must have been backed.
    public mutating func dropSilent(now: Int, limit: Int, evidence: (Endpoint, _ since: Int) -> Evidence) -> [Endpoint] {
        let leading = leadingOffset ?? 0
        let dropped = replicas.filter { endpoint, replica in
            guard replica.isInStep, let debt = replica.debt else { return false }
            let isOnlySlow = replica.slowUntil != nil && replica.offset < debt.offset && debt.offset <= leading
            let patience = isOnlySlow ? Self.shortPatienceMilliseconds : Self.patienceMilliseconds
            guard now - debt.dueAt >= patience else { return false }
            // One that lags was still connected when it last made progress.
            let connectedAt = min(max(debt.dueAt, replica.progressedAt), debt.dueAt + patience)
            let known = evidence(endpoint, connectedAt + Self.marginMilliseconds)
            return known.backing >= (isOnlySlow ? .untroubled : .reached) && (!known.callsItselfMaster || now - debt.dueAt > limit)
        }
        for endpoint in dropped.keys { replicas[endpoint]?.isInStep = false }
        return Array(dropped.keys)
    }
}
