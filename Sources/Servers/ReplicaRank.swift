/// The order in which replicas take over: the lowest priority, then the highest offset, then the lowest run id. The best one is the least.
///
/// Source: `compareSlavesForPromotion` in Redis's sentinel.c.
package struct ReplicaRank: Comparable, Sendable {
    private let priority: Int
    private let offset: UInt64
    private let runID: String

    /// - Parameter priority: 0 for a replica that must not take over, which then comes last.
    package init(priority: Int, offset: UInt64, runID: String) {
        self.priority = priority == 0 ? .max : priority
        self.offset = offset
        self.runID = runID
    }

    package var mayTakeOver: Bool { priority != .max }

    package static func < (one: Self, other: Self) -> Bool { (one.priority, other.offset, one.runID) < (other.priority, one.offset, other.runID) }
}
