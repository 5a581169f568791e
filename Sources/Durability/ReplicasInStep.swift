import Bytes

/// The replicas that must have a write before it is acknowledged.
///
///     listed by the master ──▶ in step ──silent, and it cannot have been promoted──▶ dropped ──answers a round in time──▶ in step
///
/// Waiting for all of them is the fence: one that is promoted stops acknowledging, so its former master can acknowledge nothing more.
/// A timeout alone must therefore never drop one.
public struct ReplicasInStep {
    /// What is known of a replica that is silent.
    public struct Evidence {
        public var callsItselfMaster: Bool
        /// Whether those who decide on failovers have reached the master since the time in question, and see no trouble.
        public var isMasterBacked: Bool

        public init(callsItselfMaster: Bool, isMasterBacked: Bool) {
            (self.callsItselfMaster, self.isMasterBacked) = (callsItselfMaster, isMasterBacked)
        }
    }

    /// How long a replica may stay behind, and how quickly one must answer to count again, in milliseconds.
    public static let patienceMilliseconds = 500
    private static let catchUpMilliseconds = 250
    /// A replica that is not asked tells its offset once a second.
    private static let unaskedMilliseconds = 1100
    /// A reply of the master that was on its way when the silence began proves nothing.
    private static let marginMilliseconds = 20
    private static let countMax = 256

    private struct Replica {
        var isInStep = true
        var offset: UInt64 = 0
        var progressedAt = 0
    }

    private var replicas: [Endpoint: Replica] = [:]
    /// The master's offsets that are recent or not reached by all, with the times at which it had them.
    private var goals = FirstInFirstOut<(offset: UInt64, at: Int)>()
    /// Whether the master asks its replicas for their offsets in each round.
    public var areAsked = true

    public init() {}

    public var members: [Endpoint] { replicas.filter(\.value.isInStep).map(\.key) }
    public var count: Int { replicas.values.count(where: \.isInStep) }
    /// The offset that all of them have; nil if there is none in step.
    public var confirmedOffset: UInt64? { replicas.values.lazy.filter(\.isInStep).map(\.offset).min() }
    /// Whether one of them lacks something.
    public var isBehind: Bool { confirmedOffset.map { $0 < goals.last?.offset ?? 0 } ?? false }
    private var slack: Int { areAsked ? 0 : Self.unaskedMilliseconds }

    /// Notes one round.
    ///
    /// - Parameters:
    ///   - goal: the master's offset `at` its beginning.
    ///   - offsets: what the replicas that it lists have acknowledged at its end.
    public mutating func roundEnded(goal: UInt64, at: Int, offsets: [Endpoint: UInt64], now: Int) {
        // The offsets of many quick rounds stand for each other. The later one is the harder to reach.
        if goals.count > 1, at - goals[goals.count - 2].at < 10 { goals.last = (goal, at) } else { goals.append((goal, at)) }
        let recent = goals.all.first { now - $0.at <= Self.catchUpMilliseconds + slack }?.offset ?? .max
        replicas = replicas.filter { $0.value.isInStep || offsets[$0.key] != nil }
        for (endpoint, offset) in offsets where replicas[endpoint] != nil || replicas.count < Self.countMax {
            var replica = replicas[endpoint] ?? Replica()
            if offset > replica.offset { replica.progressedAt = now }
            (replica.offset, replica.isInStep) = (offset, replica.isInStep || offset >= recent)
            replicas[endpoint] = replica
        }
        let reached = confirmedOffset ?? .max
        while let first = goals.first, goals.count > 1, first.offset <= reached, now - first.at > Self.catchUpMilliseconds + slack {
            goals.dropFirst()
        }
        // Only the beginning of a long silence matters.
        if goals.count > 4 * Self.countMax { goals = FirstInFirstOut(goals.all.prefix(Self.countMax) + goals.all.suffix(Self.countMax)) }
    }

    /// Returns the replicas in step that have lacked something for at least `milliseconds`, and since when.
    public func silent(for milliseconds: Int, now: Int) -> [(replica: Endpoint, since: Int)] {
        replicas.compactMap { endpoint, replica in
            guard replica.isInStep, let since = goals.all.first(where: { $0.offset > replica.offset })?.at else { return nil }
            return now - since >= milliseconds + slack ? (endpoint, since) : nil
        }
    }

    /// Drops the replicas that are silent and cannot have been promoted, and returns them.
    ///
    /// - Parameters:
    ///   - limit: how long one that calls itself a master is waited for although nobody has promoted it, in milliseconds.
    ///   - evidence: gets a replica, and the time since which the master must have been reached.
    public mutating func dropSilent(now: Int, limit: Int, evidence: (Endpoint, _ since: Int) -> Evidence) -> [Endpoint] {
        let dropped = silent(for: Self.patienceMilliseconds, now: now).filter { endpoint, since in
            // One that lags was still connected when it last made progress.
            let connectedAt = min(max(since, replicas[endpoint]?.progressedAt ?? 0), since + Self.patienceMilliseconds + slack)
            let known = evidence(endpoint, connectedAt + Self.marginMilliseconds)
            return known.isMasterBacked && (!known.callsItselfMaster || now - since > limit)
        }
        for (endpoint, _) in dropped { replicas[endpoint]?.isInStep = false }
        return dropped.map(\.replica)
    }
}

extension FirstInFirstOut {
    fileprivate init(_ elements: some Sequence<Element>) {
        self.init()
        for element in elements { append(element) }
    }
}
