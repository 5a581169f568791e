import Bytes
import EventLoop
import Forwarding

/// A client or task that waits for a master, on one loop.
public protocol MasterWaiter: AnyObject {
    /// Whether it restores subscriptions, or stands for others that may; see ``AwaitedSubscribers``.
    var goesFirst: Bool { get }
    /// The client whose requests wait; nil for the proxy's own tasks, such as the cache's listener.
    var waitingClient: RequestLedger.Owner? { get }
    /// A master may be reachable (again): try.
    func masterMayBeReachable()
    /// The master that it has waited for is replaced. The next one may follow at once.
    func masterWasLost()
    /// Gives up if it has waited for too long.
    func giveUpWaiting(now: Int)
}

extension MasterWaiter {
    public var goesFirst: Bool { false }
    public var waitingClient: RequestLedger.Owner? { nil }
    public func masterWasLost() {}
}

/// Those who wait for the master of one pool, or for a link to it. Subscribers go on first, then all others in the order of their arrival.
public final class MasterWaiters {
    private unowned let pool: UpstreamPool
    private let subscribers = WaitingLine()
    private let others = WaitingLine()
    private var isWakingDue = false
    /// Those who have a link, but no memory for sending a large request.
    public let copies: RequestCopies

    init(_ pool: UpstreamPool) {
        self.pool = pool
        copies = RequestCopies(pool)
    }

    var count: Int { subscribers.count + others.count }
    /// Without the proxy's own tasks, such as the cache's listener.
    var clientCount: Int {
        guard count > 0 else { return 0 }
        return (subscribers.all + others.all).count { !($0 is PersistentLink || $0 is ServerGroup || $0 is CommandInquiry) }
    }
    var clients: [RequestLedger.Owner] { (subscribers.all + others.all).compactMap(\.waitingClient) }

    public func add(_ waiter: any MasterWaiter) {
        let goesFirst = waiter.goesFirst
        (goesFirst ? others : subscribers).remove(waiter)
        (goesFirst ? subscribers : others).add(waiter)
    }

    public func remove(_ waiter: any MasterWaiter) {
        others.remove(waiter)
        subscribers.remove(waiter)
        copies.remove(waiter)
    }

    /// Lets them try again.
    func wake() {
        guard pool.hasRoute, count > 0 else { return }
        let (links, masterLinks) = (pool.links, pool.server.links)
        subscribers.visit(while: { masterLinks.hasRoomToSettle }, { $0.masterMayBeReachable() })
        // None of the others could get a link, and there may be thousands.
        if pool.serverGroup == nil, pool.subscribers.holdBackCommands(), pool.sharedLinks.acceptingCount == 0 { return }
        // A client with nothing in flight sends even on a full link. The rest of the line goes on in the next sweep.
        let (memory, heldBytes) = (pool.context.memory, HeldMemory.bytes)
        others.visit(while: { links.hasRoomToSettle && memory.mayDouble(HeldMemory.bytes - heldBytes) }, { $0.masterMayBeReachable() })
    }

    /// The same at the end of the turn, when the next idle link may be opened too.
    func wakeLater() {
        guard !exchange(&isWakingDue, with: true) else { return }
        pool.loop.atTurnEnd { [self] in
            isWakingDue = false
            pool.idle.warmUp()
            wake()
        }
    }

    func masterWasLost() {
        subscribers.visit { $0.masterWasLost() }
        others.visit { $0.masterWasLost() }
    }

    func sweep(now: Int) {
        copies.reviewLater()
        guard count > 0 else { return }
        for line in [subscribers, others] { line.visit { $0.giveUpWaiting(now: now) } }
        wake()
    }
}
