import Bytes
import Durability
import Observability

/// Whoever decides which server is the master, as a ``ReplicationWatch`` needs it: the sentinels, the other masters of a cluster, or nobody.
protocol FailoverArbiter: AnyObject {
    /// Returns what speaks against a promotion of `replica` after `since`, in monotonic milliseconds.
    func backing(ofMasterAt context: WatchContext, since: Int, against replica: Endpoint) -> ReplicasInStep.Backing
    /// Returns whether the server at the address of `replica` has nothing to do with the master any more, so that its role means nothing.
    func isStranger(_ replica: Endpoint) -> Bool
    /// Returns whether `follower` could take over; nil if the arbiter does not know it as a server.
    func mayPromote(_ follower: Endpoint, at context: WatchContext) -> Bool?
    /// Returns the shard whose master has the links of `context`.
    func shard(at context: WatchContext) -> Shard?
    /// Nil if the arbiter cannot be asked to replace a master.
    var replacer: (any MasterReplacer)? { get }
    /// Brings what ``backing(ofMasterAt:since:against:)`` knows up to date.
    func askArbiters()
    /// What weakens confirmed writes here.
    var concerns: [WriteConcern] { get }
    func writesWereLost(_ loss: WriteLoss, at context: WatchContext)
}

extension FailoverArbiter {
    func isStranger(_ replica: Endpoint) -> Bool { false }
}
