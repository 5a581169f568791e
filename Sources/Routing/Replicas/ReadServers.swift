/// The replicas that can answer reads in place of one master, and what is known of them. Immutable: each round of questions creates
/// another one.
public struct ReadServers: Sendable, Equatable {
    /// Which servers answer reads.
    public enum Policy: String, Sendable {
        case master
        /// A replica only while there is no master.
        case preferMaster = "prefer_master"
        /// Never the master.
        case replica
        /// The master only if no replica can.
        case preferReplica = "prefer_replica"
        /// All, evenly.
        case any
    }

    public struct Replica: Sendable, Equatable {
        public let node: ClusterMap.Node
        public let isConnected: Bool
        /// It has everything that was written before this time, in monotonic milliseconds; 0 if that is not known.
        public let coveredUntil: Int
        /// Whether it is in the zone that is preferred, or none is.
        public let isNear: Bool

        public init(node: ClusterMap.Node, isConnected: Bool, coveredUntil: Int, isNear: Bool = true) {
            (self.node, self.isConnected, self.coveredUntil, self.isNear) = (node, isConnected, coveredUntil, isNear)
        }
    }

    public enum Choice: Sendable, Hashable {
        case master
        case replica(ClusterMap.Node)
        /// The master may not be asked, and there is no replica.
        case nobody
        /// The replicas are not known yet.
        case later
    }

    /// What one client has seen of one master's data.
    public struct History: Sendable, Equatable {
        static let nobody = -1
        static let master = -2

        /// The server of its reads: a node, ``master`` or ``nobody``.
        var server = nobody
        /// When the master last answered a write of the client, in monotonic milliseconds; 0 for never.
        public var wroteAt = 0
        /// When the client left its last server, whose data it may have seen up to then.
        var leftAt = 0

        public init() {}
    }

    public let policy: Policy
    /// Whether a client must find what it has written, and not see older data when its replica is replaced.
    public let isConsistent: Bool
    public let replicas: [Replica]
    /// Whether the master is unreachable although its links are open. A master that is only slow is not.
    public let isMasterSilent: Bool
    /// Whether the master is slow while a replica is healthy. New reads avoid the master then; those in flight stay.
    public var isMasterSlow = false
    /// Whether the master is in the zone that is preferred, or none is.
    public var isMasterNear = true
    /// Whether every replica has been asked. Before that, the first reads wait a moment.
    public let isComplete: Bool

    public init(_ policy: Policy, isConsistent: Bool, replicas: [Replica] = [], isMasterSilent: Bool = false, isComplete: Bool = true) {
        (self.policy, self.isConsistent, self.replicas) = (policy, isConsistent, replicas)
        (self.isMasterSilent, self.isComplete) = (isMasterSilent, isComplete)
    }

    /// Does the same for a policy by its name in the settings.
    public init(named policy: String, isConsistent: Bool, replicas: [Replica] = [], isMasterSilent: Bool = false, isComplete: Bool = true) {
        self.init(
            Policy(rawValue: policy) ?? .master, isConsistent: isConsistent, replicas: replicas, isMasterSilent: isMasterSilent,
            isComplete: isComplete)
    }

    /// Returns the server for a client's next read.
    ///
    /// - Parameters:
    ///   - turn: returns the next number each time, so that clients spread evenly.
    ///   - reshardedAt: see ``ClusterMap/reshardedAt(_:)``.
    ///   - isServing: whether links to a node can be expected to work.
    public func choose(
        _ history: inout History, turn: @autoclosure () -> Int, now: Int, reshardedAt: Int = 0, isMasterServing: Bool,
        isServing: (ClusterMap.Node) -> Bool
    ) -> Choice {
        let hasMaster = isMasterServing && !isMasterSilent && !isMasterSlow
        if policy == .master || (policy == .preferMaster && hasMaster) { return .master }
        if !isComplete, replicas.isEmpty { return .later }
        if history.server == History.master, hasMaster, !hasNearerReplica { return .master }
        let needed = neededCoverage(history, hasMaster: hasMaster)
        // Keys that move between shards would not be old there, but missing.
        func lacksKeys(_ replica: Replica) -> Bool { replica.coveredUntil < reshardedAt && hasMaster }
        // A client keeps its server, so that it does not see what another one is behind.
        for replica in replicas where replica.node == history.server && isServing(replica.node) {
            guard replica.isConnected || mayAskCutOff(hasMaster: hasMaster) else { break }
            return replica.coveredUntil >= needed && !lacksKeys(replica) ? .replica(replica.node) : .master
        }
        let choice = chooseAnew(&history, turn: turn(), now: now, hasMaster: hasMaster, isServing: isServing)
        return replicas.contains { lacksKeys($0) && choice == .replica($0.node) } ? .master : choice
    }

    private var hasNearerReplica: Bool { !isMasterNear && replicas.contains { $0.isNear && $0.isConnected } }

    /// Returns whether replicas answer that do not follow their master. Without a master, none does, and each is as good as it gets. With
    /// one, such a replica may be empty and about to copy everything.
    private func mayAskCutOff(hasMaster: Bool) -> Bool { (!hasMaster || policy == .replica) && !replicas.contains(where: \.isConnected) }

    /// Until when a replica must have everything, for a client with this history. What others have written is worth no waiting while there
    /// is no master.
    private func neededCoverage(_ history: History, hasMaster: Bool) -> Int {
        guard isConsistent else { return 0 }
        let last = max(history.wroteAt, hasMaster ? history.leftAt : 0)
        return last == 0 ? 0 : last + 1
    }

    private func chooseAnew(_ history: inout History, turn: Int, now: Int, hasMaster: Bool, isServing: (ClusterMap.Node) -> Bool) -> Choice {
        // The next server may be behind the former one.
        if isConsistent, history.server != History.nobody { history.leftAt = now }
        history.server = History.nobody
        let needed = neededCoverage(history, hasMaster: hasMaster)
        let mayAskCutOff = mayAskCutOff(hasMaster: hasMaster)
        let known = replicas.filter { ($0.isConnected || mayAskCutOff) && $0.coveredUntil >= needed }
        let serving = known.filter { isServing($0.node) }
        let near = serving.filter(\.isNear)
        let countsMaster = policy == .any && hasMaster && (isMasterNear || near.isEmpty)
        let candidates = near.isEmpty && !(countsMaster && isMasterNear) ? serving : near
        let count = candidates.count + (countsMaster ? 1 : 0)
        guard count > 0 else {
            guard policy == .replica else { return .master }
            // Its links may just have been cut, as happens to every server in a failover.
            return known.isEmpty ? .nobody : .replica(known[turn % known.count].node)
        }
        let place = turn % count
        guard place < candidates.count else {
            // Only by an even choice does it stay there.
            if known.count == replicas.count { history.server = History.master }
            return .master
        }
        history.server = candidates[place].node
        return .replica(candidates[place].node)
    }
}
