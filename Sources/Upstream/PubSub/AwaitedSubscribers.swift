import EventLoop

/// Lets subscribers go first at one master, so that they hear all that is published there. While a subscriber of any loop is being restored,
/// no loop gives out a link for commands. A new master has no other links.
///
///     a ticket is taken ──▶ commands are held back ──the last ticket of all loops ends──▶ they go on
///                                 └──the master is there, and restores nobody──▶ the subscribers are disconnected
public final class AwaitedSubscribers {
    /// Stands for one subscriber, for as long as the object exists.
    public final class Ticket {
        public let pool: UpstreamPool

        fileprivate init(_ pool: UpstreamPool) { self.pool = pool }

        deinit { pool.subscribers.remove(ObjectIdentifier(self)) }
    }

    /// How long commands wait for the next subscriber, and for all of them, in milliseconds.
    private static let patienceMilliseconds = 2000
    private static let totalMillisecondsMax = 10_000
    /// A longer time between two sweeps is the loop's own stall.
    private static let sweepMillisecondsMax = 100

    private unowned let pool: UpstreamPool
    /// Ends each subscriber that is too late, by its ticket.
    private var dismissals: [ObjectIdentifier: () -> Void] = [:]
    /// Whether commands were held back. Later ones must not overtake these before the waiters are notified.
    private var hasHeldBack = false
    private var millisecondsSinceProgress = 0
    private var totalMilliseconds = 0
    private var sweptAt = 0

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// - Parameter dismiss: must end the ticket, and tell the subscriber that it has missed messages.
    public func expect(orElse dismiss: @escaping () -> Void) -> Ticket {
        let ticket = Ticket(pool)
        dismissals[ObjectIdentifier(ticket)] = dismiss
        if dismissals.count == 1 { pool.census.loopBeganToRestore() }
        return ticket
    }

    /// Returns whether commands must wait. If so, the pool's waiters are notified afterwards.
    public func holdBackCommands() -> Bool {
        if areAwaited { hasHeldBack = true }
        return hasHeldBack
    }

    /// A loop that has not seen the new masters of a cluster has no tickets for them yet.
    private var areAwaited: Bool { pool.census.isAnyLoopRestoring || pool.clusterPool?.serverGroup?.haveAllLoopsItsMasters == false }

    private func remove(_ ticket: ObjectIdentifier) {
        dismissals[ticket] = nil
        millisecondsSinceProgress = 0
        guard dismissals.isEmpty else { return }
        totalMilliseconds = 0
        if pool.census.lastLoopEndedRestoring() { pool.context.releaseCommandsOnAllLoops() }
    }

    func releaseCommandsIfDue() {
        guard hasHeldBack, !areAwaited else { return }
        hasHeldBack = false
        pool.waiters.wake()
    }

    /// The time runs only while the master could take subscriptions.
    func sweep(now: Int) {
        let elapsed = min(now - exchange(&sweptAt, with: now), Self.sweepMillisecondsMax)
        defer { releaseCommandsIfDue() }
        guard !dismissals.isEmpty, pool.hasRoute, !pool.outage.isReportedGone, pool.links.isAnyReady else { return }
        millisecondsSinceProgress += elapsed
        totalMilliseconds += elapsed
        let patience = Self.patienceMilliseconds + 4 * pool.pace.usualReplyMilliseconds
        guard millisecondsSinceProgress > patience || totalMilliseconds > Self.totalMillisecondsMax else { return }
        pool.context.boundReached(
            "wait for subscribers", "the master has not taken subscriptions in time, so their clients are disconnected",
            ["master": "\(pool.lastAddress)", "subscribers": "\(dismissals.count)"])
        for dismiss in Array(dismissals.values) { dismiss() }
    }
}

extension LoopContext {
    /// Lets each loop go on with the commands that need not wait for subscribers any longer.
    func releaseCommandsOnAllLoops() {
        let release: @Sendable (LoopContext) -> Void = { context in
            for pool in context.pools { pool.subscribers.releaseCommandsIfDue() }
        }
        loop.atTurnEnd { [self] in release(self) }
        tellOthers(release)
    }
}
