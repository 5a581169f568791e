import EventLoop

/// A client or task that waits for a master, on one loop.
public protocol MasterWaiter: AnyObject {
    /// A master may be reachable (again): try.
    func masterMayBeReachable()
    /// Gives up if it has waited for too long.
    func giveUpWaiting(now: Int)
}

/// Those who wait for the master of one pool, or for a link to it.
public final class MasterWaiters {
    private unowned let pool: UpstreamPool
    private var waiters = [ObjectKey: any MasterWaiter](minimumCapacity: 8)
    private var isWakingDue = false

    init(_ pool: UpstreamPool) { self.pool = pool }

    var count: Int { waiters.count }
    /// Without the proxy's own tasks, such as the cache's listener.
    var clientCount: Int { waiters.values.count { !($0 is PersistentLink || $0 is ServerGroup || $0 is CommandInquiry) } }
    public func add(_ waiter: any MasterWaiter) { waiters[ObjectKey(waiter)] = waiter }
    func contains(_ waiter: any MasterWaiter) -> Bool { waiters[ObjectKey(waiter)] != nil }
    public func remove(_ waiter: any MasterWaiter) { waiters[ObjectKey(waiter)] = nil }

    /// Lets them try again.
    func wake() {
        guard pool.hasRoute, !waiters.isEmpty else { return }
        for waiter in Array(waiters.values) where pool.links.hasRoomToSettle { waiter.masterMayBeReachable() }
    }

    /// The same at the end of the turn, when the next idle link may be opened too.
    func wakeLater() {
        guard !isWakingDue else { return }
        isWakingDue = true
        pool.loop.atTurnEnd { [self] in
            isWakingDue = false
            pool.idle.warmUp()
            wake()
        }
    }

    func sweep(now: Int) {
        guard !waiters.isEmpty else { return }
        for waiter in Array(waiters.values) { waiter.giveUpWaiting(now: now) }
        wake()
    }
}
