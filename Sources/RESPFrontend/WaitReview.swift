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
        let awaitsOwnLink = hasInput && (client.session.needsRestoration || pin != nil && !(client.usesOwnLink && client.session.isBetweenReplies))
        if let pin {
            // Only time tells whether such a command has blocked, and unsent requests would be lost with the link.
            let blocksSilently = pin.mayBlockSilently && (!hasInput || client.silentMilliseconds > client.pool.graceMilliseconds)
            facts.isBlocked = facts.isBlocked || pin.isBlocking || blocksSilently || pin.isEndless && !awaitsOwnLink
        }
        facts.isBlocked = facts.isBlocked || WorkerPops(client: client).isStalled
        facts.hasUnanswered = facts.hasUnanswered || awaitsReplies || awaitsOwnLink || context.searches[client.owner] != nil
        return ClientWait(facts)
    }

    /// An incomplete request is never answered, unless it is the proxy that keeps its rest waiting.
    private var awaitsReplies: Bool {
        let takesPiece = client.router?.takesPiece ?? true && client.own?.unsentBytes ?? 0 == 0
        let incompleteCount = client.session.isMidRequest && takesPiece ? 1 : 0
        return client.session.awaitedCount > incompleteCount || client.hasReturnedRequests
    }

    /// Whether the client has sent requests with an effect that Redis may not have yet. On a direct connection they would run.
    var hasUnfinishedWrites: Bool {
        var hasWrites = client.router?.hasBacklogWithWrites ?? false
        func examine(_ requests: Span<UInt8>) { hasWrites = hasWrites || KeptRequest.mayHaveEffect(requests, context.kinds) }
        client.session.pin?.withRequests(examine)
        client.slowPath?.input.withSpan(examine)
        return hasWrites
    }

    /// Nil for a tail without an effect.
    private var tailBytes: Int? { hasUnfinishedWrites ? client.pendingBytes + client.dispatcher.routedTailBytes(of: client.owner, in: context) : nil }

    /// Whether the client will get a reply although its unsent requests are kept back.
    private var isReplyDue: Bool {
        let incompleteCount: Int = client.session.isMidRequest ? 1 : 0
        return client.session.ownAwaitedCount > incompleteCount
            || client.dispatcher.isReplyDue(to: client.owner, in: context, inFlight: client.session.inFlight - incompleteCount)
    }

    /// Counts the requests that the end of the connection drops. Returns them if the client must get their errors.
    func dropRequests(_ reason: CloseReason) -> UnansweredRequests? {
        guard client.session.awaitedCount > 0 || client.hasPendingRequests || reason.needsErrors else { return nil }
        var requests: UnansweredRequests = client.session.unansweredRequests()
        let inFlightCount: Int = requests.add(verdictsInFlight(countsReplies: reason.needsErrors) + (client.slowPath?.retries?.all ?? []))
        let unsentCount: Int = client.slowPath?.input.withSpan { requests.add(input: $0) } ?? 0
        context.noteDropped(inFlightCount + unsentCount, reason)
        // A reply that is cut short tells the client enough.
        let mayAnswer: Bool = client.dispatcher.mayReplaceNextReply(of: client.owner, in: context) && client.own?.replies.partialBytes ?? 0 == 0
        return reason.needsErrors && mayAnswer ? requests : nil
    }

    /// - Parameter countsReplies: whether a transaction on a shared link needs a verdict for each of its commands.
    private func verdictsInFlight(countsReplies: Bool) -> [ReturnedRequest] {
        if let pin = client.session.pin, pin.awaitedCount > 0 {
            return pin.verdicts(heldBytes: client.own?.link?.heldBackBytes ?? 0)
        }
        let replyCount: Int = countsReplies && !client.triesPop ? client.dispatcher.link?.session.ledger.replyCount(of: client.owner) ?? 0 : 0
        return client.dispatcher.verdictsIfLeft(count: max(replyCount, client.session.inFlight), of: client.owner, in: context)
    }

    /// Carries out what the client's wait means now.
    func review() {
        guard let socket = client.socket else { return }
        var peer = ClientWait.Peer(
            socket, hasEnded: client.hasEnded, silentMilliseconds: client.silentMilliseconds, at: client.pool, router: client.router)
        let idleLimit = context.settings.listen.idleTimeoutMilliseconds
        peer.isIdleTimeOver = idleLimit > 0 && peer.silentMilliseconds > idleLimit
        peer.isLoginTimeOver = !client.session.isAuthenticated && client.loggedOutMilliseconds > context.settings.client.loginTimeoutMilliseconds
        if peer.input != .open || client.dispatcher.departure.isDoubted {
            let (departure, action) = client.dispatcher.reviewedDeparture(peer, socket, wait, writeBytes: tailBytes, isReplyDue: isReplyDue)
            client.dispatcher.noteDeparture(of: client.owner, in: context) { $0 = departure }
            switch action {
            case .judgeWait: break
            case .sendTail: return sendTail()
            case .resume:
                client.noteActivity()
                return client.proceed()
            }
        }
        switch ClientWait.verdict(on: peer, wait) {
        case .goOn: break
        case .close(let reason): return client.close(client.dispatcher.departure.hasAborted ? .networkError : reason)
        case .halfCloseLink where client.triesPop: return client.close(.clientClosed)
        case .halfCloseLink where client.session.isPinned: client.own?.link?.halfClose()
        case .halfCloseLink: client.dispatcher.halfCloseBlockedLink(of: client.owner, at: client.pool)
        }
        guard let slowPath = client.slowPath, slowPath.isDraining, !client.hasEnded, !client.hasPendingRequests else { return }
        if client.session.awaitedCount == 0 || !client.session.isMatched || client.router?.isListening ?? false {
            client.close(.shutdown)
        }
    }

    private func sendTail() {
        client.session.window.lift()
        // A stalled server finishes no handshake, and the link may be wanted only to spare other clients.
        if let own = client.own, !own.isReady, client.session.isPinOver {
            own.drop()
        }
        client.dispatcher.sendTail(of: client.owner, in: context)
        client.proceed()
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
    func checksDeparture() -> Bool {
        guard let socket = client.socket, !client.hasEnded else { return true }
        guard !wait.lacksMaster, !client.isRefusing else { return false }
        client.dispatcher.continueDepartureCheck(of: client.owner, in: context, inputBytes: client.pendingBytes, socket)
        client.balanceReading()
        return client.dispatcher.departure.isChecked
    }
}
