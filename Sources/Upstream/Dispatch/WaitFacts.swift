import EventLoop
import Forwarding

extension Dispatcher {
    /// Returns what the pool, the links and the router know of a client's wait. Its frontend adds the rest.
    ///
    /// - Parameters:
    ///   - ownLink: the link to which the client is pinned.
    ///   - hasBacklog: whether the frontend has requests that it has not dispatched yet.
    public func facts(
        of owner: RequestLedger.Owner, at pool: UpstreamPool, ownLink: UpstreamLink? = nil, inFlight: Int, hasBacklog: Bool, silentMilliseconds: Int
    ) -> ClientWait.Facts {
        func holdsRequests(_ link: UpstreamLink) -> Bool {
            let isStalled: Bool = silentMilliseconds > link.pool.pace.graceMilliseconds
            // Redis drops the paused command of a direct client that leaves.
            let isPausedAtServer: Bool = isStalled && link.pool.writesWait && link.isReading
            // A client that is catching up gets replies, however late.
            let awaitsReplicas: Bool = isStalled && hasBacklog && link.areReplicasLate
            return link.heldBackBytes > 0 && !link.isHalfClosed || isPausedAtServer || awaitsReplicas
        }
        var facts = ClientWait.Facts()
        facts.hasUnanswered = (wait != .none || departure.isDoubted) && hasBacklog
        if hasBacklog {
            let server = pool.awaited
            let isLate = silentMilliseconds > server.pace.graceMilliseconds
            // A link can reach a returning master before the watch does.
            let isGone = server.outage.isReportedGone && server.outage.isUnreachable
            // Without a login the pool opens no spare link, so after a lost link only a client's handshake shows that the master is there.
            let mayBeThere: Bool = server.isAnswering || server.hasRoute && server.access.lacksLogin && !isLate
            let getsNoLink = isGone || !mayBeThere || isLate && wait != .none && server.links.areDenied
            // Replies that are on their way when a hold begins are still passed on.
            facts.isHeld = wait != .none ? getsNoLink : isLate && !server.hasRoute
        }
        let isHeldAtLink: Bool = inFlight > 0 && (ownLink ?? link?.link).map(holdsRequests) == true
        let hasOnlyDroppedRequests: Bool = departure.hasGivenUp && hasBacklog && inFlight == 0
        let isHeldByDeparture: Bool = hasOnlyDroppedRequests || departure.holdsTail(isStalled: silentMilliseconds > pool.graceMilliseconds)
        facts.isHeld = facts.isHeld || isHeldAtLink || isHeldByDeparture
        guard let router = pool.context.routers[owner] else { return facts }
        facts.isHeld = facts.isHeld || router.isHeld || router.links.busyLinks.contains(where: holdsRequests)
        facts.isRedirected = router.awaitsAbsentMaster
        facts.isBlocked = router.isBlocking
        facts.isListening = router.isListening
        return facts
    }

    /// Returns whether the client's link or router will bring a reply, even if nothing more is sent.
    public func isReplyDue(to owner: RequestLedger.Owner, in context: LoopContext, inFlight: Int) -> Bool {
        inFlight > 0 && (link != nil || context.routers[owner]?.owesReply ?? false)
    }

    /// Returns whether links go on reading the replies of a client that has `unreadBytes` waiting.
    ///
    /// - Parameter isUrgent: whether the client may be stuck in a write because its input is not read, or the replies cannot be had again.
    public func readsReplies(for owner: RequestLedger.Owner, at pool: UpstreamPool, unreadBytes: Int, isUrgent: Bool = false) -> Bool {
        guard unreadBytes > pool.context.comfortableOutputBytes else { return true }
        guard unreadBytes <= pool.context.outputLimitBytes else { return false }
        // Replies that stay at a held master may be lost with their link.
        let busy = link?.link.map { [$0] } ?? pool.context.routers[owner]?.links.busyLinks ?? []
        return isUrgent || !pool.awaited.hasRoute || busy.contains { !$0.pool.hasRoute || !($0.pool.clusterPool ?? $0.pool).hasRoute }
    }

    /// Applies `redis.command_timeout` to the links that only this client uses. The pool does so for the shared ones.
    public func giveUpOverdueLinks(of owner: RequestLedger.Owner, at pool: UpstreamPool, now: Int) {
        if let link, link.isDedicated {
            link.giveUpIfOverdue(now: now)
        }
        pool.context.routers[owner]?.links.giveUpOverdueOwnLinks(now: now)
    }

    /// Carries out `ClientWait.Verdict.halfCloseLink` for a client that is not pinned.
    public func halfCloseBlockedLink(of owner: RequestLedger.Owner, at pool: UpstreamPool) {
        if let link, link.isDedicated, link.mayBeBlocked || link.session.nextKind == .slow {
            link.link?.halfClose()
        }
        pool.context.routers[owner]?.links.halfCloseBlocked()
    }
}

extension ClientWait.Peer {
    /// - Parameter hasEnded: whether the end of the client's input has been read.
    public init(_ socket: StreamSocket, hasEnded: Bool, silentMilliseconds: Int, at pool: UpstreamPool, router: Router?) {
        self.init()
        input = hasEnded ? .ended : socket.hasPeerLeftUnread ? .endsUnread : .open
        self.silentMilliseconds = silentMilliseconds
        usualReplyMilliseconds = pool.pace.usualReplyMilliseconds
        hasUnsentOutput = socket.unsentBytes > 0
        isReplyWithheld = router?.withholdsNextReply ?? false
        wantsNoReplies = router?.connection?.silence == .all
        isInHold = !pool.awaited.hasRoute
    }
}
