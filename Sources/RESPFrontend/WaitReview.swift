import EventLoop
import Forwarding
import Upstream

/// Finds out what a RESP client waits for, and ends its connection if nothing is left to wait for, or if the wait is too long.
struct WaitReview {
    let client: RESPConnection
    private var context: LoopContext { client.context }

    var wait: ClientWait {
        let pin = client.session.pin
        let hasInput = client.hasPendingRequests
        var facts = client.dispatcher.facts(
            of: client.owner, at: client.pool, ownLink: pin == nil ? nil : client.own?.link, inFlight: client.session.awaitedCount,
            hasBacklog: hasInput, silentMilliseconds: client.silentMilliseconds)
        facts.isLoggedIn = client.session.isAuthenticated
        facts.isListening = facts.isListening || !client.session.isMatched
        // The end has stood behind the requests that were held.
        facts.isHeld = facts.isHeld || client.hasEnded && client.slowPath?.departureCheck != nil
        // A reset discards what a direct client has not delivered yet, so its requests go on only while they make progress.
        if let slowPath = client.slowPath, slowPath.hasAborted, client.silentMilliseconds > client.pool.graceMilliseconds {
            facts.isHeld = true
        }
        let awaitsOwnLink = hasInput && (client.session.needsRestoration || pin != nil && !(client.usesOwnLink && client.session.isBetweenReplies))
        if let pin {
            // Only time tells whether such a command has blocked, and unsent requests would be lost with the link.
            let blocksSilently = pin.mayBlockSilently && (!hasInput || client.silentMilliseconds > client.pool.graceMilliseconds)
            facts.isBlocked = facts.isBlocked || pin.isBlocking || blocksSilently || pin.isEndless && !awaitsOwnLink
        }
        facts.hasUnanswered = facts.hasUnanswered || awaitsReplies || awaitsOwnLink || context.searches[client.owner] != nil
        return ClientWait(facts)
    }

    /// An incomplete request is never answered, unless it is the proxy that keeps its rest waiting.
    private var awaitsReplies: Bool {
        let takesPiece = client.router?.takesPiece ?? true && client.own?.unsentBytes ?? 0 == 0
        let incompleteCount = client.session.isMidRequest && takesPiece ? 1 : 0
        return client.session.awaitedCount > incompleteCount || client.hasReturnedRequests
    }

    /// Whether a client whose connection has failed has sent requests with an effect that Redis may not have yet. On a direct connection
    /// they would run.
    var hasUnfinishedWrites: Bool {
        var hasWrites = client.router?.hasBacklogWithWrites ?? false
        func examine(_ requests: Span<UInt8>) { hasWrites = hasWrites || KeptRequest.mayHaveEffect(requests, context.kinds) }
        client.session.pin?.withRequests(examine)
        client.slowPath?.input.withSpan(examine)
        return hasWrites
    }

    /// Carries out what the client's wait means now.
    func review() {
        guard let socket = client.socket else { return }
        var peer = ClientWait.Peer(socket, hasEnded: client.hasEnded, silentMilliseconds: client.silentMilliseconds, router: client.router)
        let idleLimit = context.settings.listen.idleTimeoutMilliseconds
        peer.isIdleTimeOver = idleLimit > 0 && peer.silentMilliseconds > idleLimit
        peer.isLoginTimeOver = !client.session.isAuthenticated && client.loggedOutMilliseconds > context.settings.client.loginTimeoutMilliseconds
        if peer.input != .open, client.dispatcher.ending == .unseen {
            let ending = ClientWait.ending(
                of: peer, graceMilliseconds: client.pool.graceMilliseconds, endAge: socket.millisecondsSinceLastPacket, wait)
            client.dispatcher.inputEnded(as: ending, of: client.owner, at: client.pool)
        }
        switch ClientWait.verdict(on: peer, wait) {
        case .goOn: break
        case .close(let reason): return client.close(client.slowPath?.hasAborted ?? false ? .networkError : reason)
        case .halfCloseLink where client.session.isPinned: client.own?.link?.halfClose()
        case .halfCloseLink: client.dispatcher.halfCloseBlockedLink(of: client.owner, at: client.pool)
        }
        guard let slowPath = client.slowPath, slowPath.isDraining, !client.hasEnded, !client.hasPendingRequests else { return }
        if client.session.awaitedCount == 0 || !client.session.isMatched || client.router?.isListening ?? false {
            client.close(.shutdown)
        }
    }

    /// Looks after a client whose input is not read, so that it and the proxy do not wait for each other for ever.
    func reviewPausedInput(_ socket: StreamSocket, now: Int) {
        let formerStall = client.slowPath?.outputStall.take()
        guard !socket.isReadingWanted, !client.hasEnded else { return }
        client.balanceReading()
        guard !socket.isReadingWanted else { return }
        let state = client.begunSlowPath
        if state.waitsForMemory, client.silentMilliseconds > context.memory.waitMilliseconds, [.idle, .listening].contains(wait) {
            return refuseForMemory()
        }
        guard !client.takesReplies, socket.hasUnreadInput else { return }
        var stall = formerStall ?? OutputStall()
        guard !stall.isOverdue(unsentBytes: socket.unsentBytes, now: now) else { return client.close(.outputLimit) }
        state.outputStall = stall
    }

    /// Whether the client's next reply is that to a request which no server has got whole, so that an error can stand in its place.
    var hasOnlyUnsentRequests: Bool {
        guard client.socket != nil, client.bufferedBytes == 0, client.session.isMatched, !client.hasReturnedRequests else { return false }
        guard client.router?.isListening != true else { return false }
        return client.session.isMidRequest ? client.session.awaitedCount == 1 : client.session.awaitedCount == 0 && client.hasPendingRequests
    }

    func refuseForMemory() {
        context.counters.memoryRefusals += 1
        client.answer(Array("-OOM the proxy is above memory.max; the command was not executed\r\n".utf8))
        client.close(.memoryLimit, .lingering)
    }

    /// Goes on with the client's ``DepartureCheck``. Returns whether its requests must wait for that. Without a master nothing can run anyway.
    func checksDeparture(_ state: SlowPathState) -> Bool {
        guard let socket = client.socket, !client.hasEnded else { return true }
        guard let check = state.departureCheck, !wait.lacksMaster, !client.isRefusing else { return false }
        state.departureCheck = check.continued(inputBytes: state.input.count, socket, now: context.loop.nowMilliseconds)
        client.balanceReading()
        return state.departureCheck != nil
    }
}
