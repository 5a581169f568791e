import Bytes

/// A replica as those see it who decide about its master: the sentinels, a cluster, or Mastergate itself for a fixed list.
package struct Replica: Sendable, Equatable {
    package let endpoint: Endpoint
    package let isOnline: Bool
    /// Whether it answers, but has no link to a master.
    package var awaitsMaster = false
    package var lagBytes: Int?
    /// Why Mastergate cannot use it; nil if it can, or if only others have looked.
    package var problem: String?
    /// Whether it is a failed master of a cluster, which will return as a replica.
    package var isFormerMaster = false
    /// Whether a failover to it can be asked for.
    package var isCandidate = false
    /// The address under which the deciders list it; nil unless it follows the master and could take over.
    package var successorAddress: Endpoint?

    package init(_ endpoint: Endpoint, isOnline: Bool, lagBytes: Int? = nil) {
        self.endpoint = endpoint
        self.isOnline = isOnline
        self.lagBytes = lagBytes
    }

    package var address: String { endpoint.description }

    package var state: String { isOnline ? "online" : awaitsMaster ? "answers, but is not connected to a master" : "offline" }
}
