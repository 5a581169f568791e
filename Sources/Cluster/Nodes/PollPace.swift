/// How often the nodes of a cluster are asked for its map. Pure: it receives the time.
///
/// A cluster pushes nothing, so only frequent questions show a promotion at once. They go to the nodes that can be promoted, and only for as
/// long as a failover may take.
public struct PollPace: Sendable {
    public static let quickMilliseconds = 20
    private static let alertMilliseconds = 200
    private static let calmMilliseconds = 500
    /// How long all nodes are asked often after a sign of change.
    private static let burstMilliseconds = 500

    private var burstUntil = 0
    /// The owners that do not answer, by id, with the time by which a failover should be over.
    private var deadlines: [String: Int] = [:]
    private var isComplete = false

    public init() {}

    /// Whether every slot has an owner that answers.
    public var isHealthy: Bool { isComplete && deadlines.isEmpty }

    public mutating func changeNoticed(now: Int) { burstUntil = now + Self.burstMilliseconds }

    /// - Parameter isComplete: whether every slot has an owner.
    public mutating func ownersChecked(troubled: Set<String>, isComplete: Bool, failoverMilliseconds: Int, now: Int) {
        self.isComplete = isComplete
        deadlines = Dictionary(uniqueKeysWithValues: troubled.map { ($0, deadlines[$0] ?? now + failoverMilliseconds) })
    }

    /// Returns the time between two questions to a node.
    ///
    /// - Parameter shard: the id of the node's master, or its own if it is a master.
    public func intervalMilliseconds(shard: String?, now: Int) -> Int {
        if now < burstUntil || now < shard.flatMap({ deadlines[$0] }) ?? 0 { return Self.quickMilliseconds }
        return isHealthy ? Self.calmMilliseconds : Self.alertMilliseconds
    }
}
