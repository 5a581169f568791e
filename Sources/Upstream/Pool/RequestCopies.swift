import Bytes
import EventLoop

/// Decides when a large request that has waited may go to the server of one pool.
///
/// Sending a request copies it, and only the reply frees the copies. So while there is no memory for copies, one such request is at the
/// server at a time, and the other clients wait in line. A pace by the clock would pile the copies up behind a slow server.
public final class RequestCopies {
    private unowned let pool: UpstreamPool
    private let line: WaitingLine = WaitingLine()
    /// The link of the request that was let through without memory; nil if the next request may go.
    private var awaitedLink: SharedLink?
    /// How many requests that link has answered once the request is done; nil until the end of the turn in which it is sent.
    private var awaitedCount: Int?
    private var isReviewDue: Bool = false

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Returns whether `waiter` may submit `byteCount` bytes to `link` now. If not, the waiter is told when its turn has come.
    public func mayCopy(byteCount: Int, to link: SharedLink, for waiter: any MasterWaiter) -> Bool {
        guard byteCount >= HeldMemory.countedBytesMin else { return true }
        let memory: MemoryBounds = pool.context.memory
        if memory.mayBorrow(2 * byteCount), memory.mayDouble(link.session.ledger.keptBytes) {
            return true
        }
        guard awaitedLink == nil else {
            line.add(waiter)
            return false
        }
        awaitedLink = link
        link.holdsUpCopies = true
        reviewLater()
        return true
    }

    /// Returns whether `waiter` is in line. It waits for a reply then, so the time for finding a master does not run.
    public func holdsUp(_ waiter: any MasterWaiter) -> Bool { line.contains(waiter) }

    func remove(_ waiter: any MasterWaiter) { line.remove(waiter) }

    /// Lets the line go on at the end of the turn, unless the request is still awaited then.
    func reviewLater() {
        guard awaitedLink != nil, !exchange(&isReviewDue, with: true) else { return }
        pool.loop.atTurnEnd { [self, pool] in withExtendedLifetime(pool, review) }
    }

    private func review() {
        isReviewDue = false
        guard let link = awaitedLink else { return }
        let answeredCount: Int = link.session.ledger.answeredCount
        let dueCount: Int = awaitedCount ?? answeredCount + link.session.ledger.count
        awaitedCount = dueCount
        // A command that blocks, or a client that does not read, must not hold up the others.
        let expectsReplies: Bool = link.isReady && !link.mayBeBlocked && link.link?.isReading == true
        if expectsReplies, answeredCount < dueCount {
            return
        }
        link.holdsUpCopies = false
        awaitedLink = nil
        awaitedCount = nil
        line.visit(while: { awaitedLink == nil }, wake)
    }

    private func wake(_ waiter: any MasterWaiter) {
        line.remove(waiter)
        waiter.masterMayBeReachable()
    }
}
