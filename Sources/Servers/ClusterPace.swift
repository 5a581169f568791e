/// How often each node of a cluster is asked for its role and for the map. Pure: it receives the time.
///
/// A cluster pushes nothing, so only frequent questions show a promotion at once. The reply to ROLE is short at any size, and only a troubled
/// shard is asked for it often. The map is asked of one node in turn, and often only of a node whose slots are moving.
package struct ClusterPace: Sendable {
    /// How long a shard or a node is asked often after a sign of change.
    private static let burstMilliseconds: Int = 500

    /// Until when, by the id of the shard's master and by that of the node.
    private var doubtedShards: [String: Int] = [:]
    private var changingNodes: [String: Int] = [:]
    /// The owners that do not answer, by id, with the time by which a failover should be over.
    private var deadlines: [String: Int] = [:]
    private var isComplete: Bool = false

    package init() {}

    /// The age from which a node's map is asked for when its turn has come.
    package var mapAgeMilliseconds: Int { isComplete ? Pace.calm : Pace.alert }

    package mutating func shardDoubted(_ shard: String, now: Int) { doubtedShards[shard] = now + Self.burstMilliseconds }

    package mutating func changeNoticed(at node: String, now: Int) { changingNodes[node] = now + Self.burstMilliseconds }

    /// - Parameter isComplete: whether every slot has an owner.
    package mutating func ownersChecked(troubled: Set<String>, isComplete: Bool, failoverMilliseconds: Int, now: Int) {
        self.isComplete = isComplete
        deadlines = Dictionary(uniqueKeysWithValues: troubled.map { ($0, deadlines[$0] ?? now + failoverMilliseconds) })
        doubtedShards = doubtedShards.filter { now < $0.value }
        changingNodes = changingNodes.filter { now < $0.value }
    }

    /// Returns the time between two questions for a node's role.
    ///
    /// - Parameter shard: the id of the node's master, or its own if it is a master; nil if the node has never answered.
    package func roleMilliseconds(shard: String?, now: Int) -> Int {
        if let shard, now < max(doubtedShards[shard] ?? 0, deadlines[shard] ?? 0) { return Pace.quick }
        return isComplete ? Pace.slow : Pace.alert
    }

    /// Returns the time between two questions for the map to a node that answers; nil if the node waits for its turn.
    ///
    /// - Parameter sharesReads: whether the node is a master whose replicas answer reads. They must not be read while its slots move.
    package func mapMilliseconds(node: String, sharesReads: Bool, nodeCount: Int, now: Int) -> Int? {
        if now < changingNodes[node] ?? 0 { return max(Pace.quick, nodeCount) }
        return sharesReads ? Pace.calm : nil
    }
}
