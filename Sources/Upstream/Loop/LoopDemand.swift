/// Whether a loop has any use for links to Redis.
public enum LoopDemand {
    /// The loop has clients, or may get the next one.
    case expected
    /// The loop closes its links as they become free, and opens none in reserve.
    case fading
    /// The loop has no link, and opens none.
    case none
}

extension LoopContext {
    /// Forgets what a restart of a server would undo. A loop notices one only by a lost link, and this loop has had none.
    public func assumeRestarts() {
        for pool in pools {
            pool.distrustServer()
            pool.scripts.serverMayHaveRestarted()
        }
    }

    /// Closes the links that nobody uses. Returns whether the loop has no link left, and needs none.
    public func releaseUnusedLinks() -> Bool {
        for pool in pools where !pool.links.all.isEmpty {
            pool.sharedLinks.release(unusedSince: loop.nowMilliseconds)
            pool.idle.releaseAll()
            pool.access.probe.release()
        }
        // Only a link could end an outage that a link has found.
        return markers.isEmpty && pools.allSatisfy { $0.links.all.isEmpty && (!$0.outage.isUnreachable || $0.outage.isReportedGone || !$0.hasRoute) }
    }
}
