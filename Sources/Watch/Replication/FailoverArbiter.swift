import Bytes
import Observability

/// Whoever decides which server is the master, as a ``ReplicationWatch`` needs it: the sentinels, the other masters of a cluster, or nobody.
protocol FailoverArbiter: AnyObject {
    /// Returns whether `replica` cannot have been promoted, because the master of `context` has been reached after `since`, in monotonic
    /// milliseconds, and nobody sees it in trouble.
    func backsMaster(of context: WatchContext, since: Int, against replica: Endpoint) -> Bool
    /// Returns whether the server at the address of `replica` has nothing to do with the master any more, so that its role means nothing.
    func isStranger(_ replica: Endpoint) -> Bool
    /// Returns false if `replica` is known to be barred from taking over.
    func mayPromote(_ replica: Endpoint) -> Bool
    /// Brings what ``backsMaster(of:since:against:)`` knows up to date.
    func askArbiters()
    /// The replicas that could be asked to take over; nil if that cannot be asked for.
    var candidates: [Endpoint]? { get }
    /// - Parameter done: gets why no failover has begun; nil if one has.
    func replaceMaster(_ done: @escaping (String?) -> Void)
    /// What weakens confirmed writes here, in words.
    var concerns: [String] { get }
    func writesWereLost(_ loss: WriteLoss, at context: WatchContext)
}

extension FailoverArbiter {
    func isStranger(_ replica: Endpoint) -> Bool { false }
    func mayPromote(_ replica: Endpoint) -> Bool { true }
    var candidates: [Endpoint]? { nil }
    func replaceMaster(_ done: @escaping (String?) -> Void) { done("there are no sentinels") }
    var concerns: [String] { [] }
}
