import EventLoop
import Forwarding
import Routing

/// What clients without a lasting connection have written.
extension UpstreamPool {
    /// Whether replicas answer reads.
    public var readsReplicas: Bool { cluster?.map.hasReplicas == true }

    /// Returns the token for what `client` has written; nil if all reads go to the master.
    public func syncToken(of client: RequestLedger.Owner) -> [UInt8]? {
        guard readsReplicas, let cluster else { return nil }
        return SyncToken.text(wroteAt: cluster.reads(of: client).wroteAt)
    }

    /// Notes what `client` has written over other connections.
    public func heed(syncToken: [UInt8], of client: RequestLedger.Owner) {
        guard readsReplicas, let cluster else { return }
        cluster.reads(of: client).wrote(at: SyncToken.time(syncToken, now: MonotonicClock.nowMilliseconds()))
    }
}
