import Bytes
import Servers

/// What a server beside the master says of itself when it is asked whether it could take over.
package struct ReplicaTestimony: Sendable, Equatable {
    package let endpoint: Endpoint
    /// Its run id. Every instance breaks a tie by it, as the sentinels do.
    let id: String
    package let replication: ReplicationReport
    /// The last offset of ``ReplicationReport/formerHistoryID``.
    package var formerOffset: UInt64?
    /// The lowest is preferred; 0 is never promoted.
    package var priority = 100
    /// Whether it loads data, or is about to.
    package var isLoading = false
    /// Why it would not change its role; nil if it would.
    package var refusal: ServerFailure?
    /// Whether it has the key by which an operator announces the restoration of a backup; nil if it answers no reads.
    package var allowsRestore: Bool? = false
    /// Whether it has a file that keeps its role over a restart.
    package var keepsRole = true
    package var isShuttingDown = false

    package init(_ endpoint: Endpoint, id: String, _ replication: ReplicationReport) {
        self.endpoint = endpoint
        self.id = id
        self.replication = replication
    }

    /// Returns how much of that history it has; nil if it has another one.
    func offset(in historyID: String) -> UInt64? {
        replication.historyID == historyID ? replication.offset : replication.formerHistoryID == historyID ? formerOffset : nil
    }

    /// - Parameter offset: how much it has of what counts; nil if it must not take over.
    func rank(having offset: UInt64?) -> ReplicaRank {
        ReplicaRank(priority: offset == nil || isLoading ? 0 : priority, offset: offset ?? 0, runID: id)
    }

    func follows(_ historyID: String) -> Bool { !replication.isMaster && replication.isConnected && replication.historyID == historyID }
}
