/// The masters of a Redis Cluster and their slots, as the watch knows them at one moment.
package struct ClusterState: Sendable, Equatable {
    /// A master with its replicas.
    package struct Shard: Sendable, Equatable {
        package var address: String
        package var slots: [ClosedRange<Int>]
        package var isAnswering: Bool
        package var replicas: [Replica]
        /// The index of the pool of links to it; nil before there is one.
        package var pool: Int?
        /// The config epoch under which it claims its slots.
        package var epoch: Int
        package var linkCount = 0
        /// The name of the master's state.
        package var state = ""
        /// What is wrong with the master, to follow its address in a sentence; nil if nothing is.
        package var problem: String? { stateProblem ?? (isAnswering ? nil : "does not answer") }
        /// The same, as far as the state tells.
        package var stateProblem: String?

        package init(address: String, slots: [ClosedRange<Int>], isAnswering: Bool, replicas: [Replica] = [], pool: Int? = nil, epoch: Int = 0) {
            self.epoch = epoch
            self.address = address
            self.slots = slots
            self.isAnswering = isAnswering
            self.replicas = replicas
            self.pool = pool
        }

        package var slotCount: Int { slots.reduce(0) { $0 + $1.count } }
    }

    /// In the order of their first slots.
    package var shards: [Shard]
    package var unownedSlots: [ClosedRange<Int>]
    /// Whether every known node has answered or failed to.
    package var isComplete: Bool
    /// Its `cluster-node-timeout`; nil if no node tells.
    package var nodeTimeoutMilliseconds: Int?
    /// An announced node that has never answered, and why. It may own the slots that seem to have no master.
    package var unreachedNode: String?

    package init(shards: [Shard], unownedSlots: [ClosedRange<Int>] = [], isComplete: Bool = true) {
        self.shards = shards
        self.unownedSlots = unownedSlots
        self.isComplete = isComplete
    }

    /// The number of slots without a master that answers.
    package var unservedSlotCount: Int {
        unownedSlots.reduce(0) { $0 + $1.count } + shards.reduce(0) { $0 + ($1.isAnswering ? 0 : $1.slotCount) }
    }

    /// Says which slots have no healthy master; nil if there are none.
    package var problem: String? {
        var problems = shards.compactMap { shard in shard.problem.map { "\(shard.address) \($0) (slots \(Self.text(shard.slots)))" } }
        if !unownedSlots.isEmpty { problems.append("no master for slots \(Self.text(unownedSlots))" + (unreachedNode.map { "; \($0)" } ?? "")) }
        return problems.isEmpty ? nil : problems.joined(separator: ", ")
    }

    /// Returns slots as in `0-5460 7000`. Of many ranges only the first are named.
    package static func text(_ slots: [ClosedRange<Int>]) -> String {
        let named = slots.prefix(rangesMax).map { $0.count == 1 ? "\($0.lowerBound)" : "\($0.lowerBound)-\($0.upperBound)" }
        return named.joined(separator: " ") + (slots.count > rangesMax ? " and \(slots.count - rangesMax) more ranges" : "")
    }

    private static let rangesMax = 4
}
