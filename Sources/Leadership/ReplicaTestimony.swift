import Bytes
import Sentinel

/// What a server beside the master says of itself when it is asked whether it could take over.
package struct ReplicaTestimony: Sendable, Equatable {
    package let endpoint: Endpoint
    /// Its run id. Every instance breaks a tie by it, as the sentinels do.
    let id: String
    package let replication: ReplicationReport
    /// The master that it is told to follow, as it spells that; nil for a master.
    package var master: String?
    /// The last offset of ``ReplicationReport/formerHistoryID``.
    package var formerOffset: UInt64?
    /// The lowest is preferred; 0 is never promoted.
    package var priority = 100
    /// Whether it loads data, or is about to.
    package var isLoading = false
    /// Why it would not change its role; nil if it would.
    package var refusal: ServerFailure?
    /// Whether it has the key by which an operator announces the restoration of a backup.
    package var allowsRestore = false

    package init(_ endpoint: Endpoint, id: String, _ replication: ReplicationReport) {
        self.endpoint = endpoint
        self.id = id
        self.replication = replication
    }

    /// Returns how much of that history it has; nil if it has another one.
    func offset(in historyID: String) -> UInt64? {
        replication.historyID == historyID ? replication.offset : replication.formerHistoryID == historyID ? formerOffset : nil
    }

    /// Returns whether nobody has given it a role since `former`. Behind a demoted master, it continues with the successor's history.
    package func hasKeptRole(of former: ReplicaTestimony) -> Bool {
        master == former.master && [replication.historyID, replication.formerHistoryID].contains(former.replication.historyID)
    }

    func follows(_ historyID: String) -> Bool { !replication.isMaster && replication.isConnected && replication.historyID == historyID }
}
