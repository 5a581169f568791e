import EventLoop
import Forwarding
import Gateway
import Upstream
import WebSocket

/// Tells ``ClientWait`` what a client of HTTP/1, a stream of HTTP/2 or a WebSocket waits for, and carries out its verdict.
struct HTTPWaitReview {
    let client: HTTPConnection
    private var context: LoopContext { client.context }
    private var departure: Departure { client.dispatcher.departure }

    var wait: ClientWait {
        guard client.stream == nil else { return .listening }
        let isStopped: Bool = departure.stopsRequests && !departure.hasLeftServers
        let readsLater = isStopped || !client.hasRoom || client.unfinished.map { $0.isPostponed || $0.memorySince != nil } ?? false
        let hasUnreadRequests = client.inputCount > 0 && readsLater || client.webSocket?.hasWaitingMessages ?? false
        let hasBacklog = client.hasBacklog || hasUnreadRequests || client.webSocket?.isChangingSubscriptions ?? false
        var facts = client.dispatcher.facts(
            of: client.owner, at: client.pool, inFlight: client.inFlight.count, hasBacklog: hasBacklog, silentMilliseconds: client.silentMilliseconds)
        // The errors for dropped commands wait only until the client reads.
        facts.isHeld = facts.isHeld && !departure.hasLeftServers
        facts.isBlocked = client.isBlocked
        facts.hasUnanswered = hasBacklog || !client.inFlight.isEmpty
        facts.isListening = client.webSocket != nil
        return ClientWait(facts)
    }

    func review() {
        guard let socket = client.socket else { return }
        let silence = client.silentMilliseconds
        let idleLimit = context.settings.http.idleTimeoutMilliseconds
        // A stream never reads its input, so an end behind that input counts at once.
        let isInputOver = client.hasEnded || client.stream != nil && socket.hasPeerLeftUnread
        var peer = ClientWait.Peer(socket, hasEnded: isInputOver, silentMilliseconds: silence, at: client.pool, router: context.routers[client.owner])
        peer.isIdleTimeOver = idleLimit > 0 && silence > idleLimit
        if peer.input != .open || departure.isDoubted, reviewEnding(peer, socket) {
            return client.pumpLater()
        }
        switch ClientWait.verdict(on: peer, wait) {
        case .goOn: break
        case .halfCloseLink: client.dispatcher.halfCloseBlockedLink(of: client.owner, at: client.pool)
        case .close(.idleTimeout) where client.isInBody && !peer.hasUnsentOutput: client.refuseBegunRequest(.requestTimeout, .idleTimeout)
        case .close(let reason) where reason.needsErrors && !departure.hasLeftServers && !peer.isReplyWithheld: client.dropCommands(reason)
        case .close(let reason): client.close(reason)
        }
    }

    /// Returns whether more of the client's requests can go on now.
    private func reviewEnding(_ peer: ClientWait.Peer, _ socket: StreamSocket) -> Bool {
        // A browser's kernel still takes bytes after a close frame, although the page gets none of them.
        let (next, action) = client.dispatcher.reviewedDeparture(
            peer, socket, wait, mayStillRead: client.webSocket == nil, writeBytes: mayHaveUnsentWrites ? tailBytes : nil,
            isReplyDue: client.dispatcher.isReplyDue(to: client.owner, in: context, inFlight: client.inFlight.count))
        client.dispatcher.noteDeparture(of: client.owner, in: context) { $0 = next }
        switch action {
        case .judgeWait: return false
        case .sendTail: client.dispatcher.sendTail(of: client.owner, in: context)
        case .resume: client.noteActivity()
        }
        return true
    }

    /// While something is waiting, some more input is read, so that the client's end is noticed.
    var takesMoreInput: Bool {
        let work = client.unfinished
        guard work?.memorySince == nil else { return false }
        let isLasting = work?.stream != nil || work?.webSocket != nil || client.isBlocked
        guard isLasting || client.dispatcher.wait == .link || departure.isChecked else {
            return client.inputCount < MemoryBounds.smallBytes || client.hasRoom
        }
        return client.inputCount <= inputBytesMax
    }

    func readsReplies(unreadBytes: Int) -> Bool {
        guard unreadBytes > context.comfortableOutputBytes else { return true }
        // A failover without a hold cuts the link at once, and the results of writes would be lost with it.
        let isUrgent = !context.memory.isShort && client.inFlight.first?.isWriteOfBatch ?? false
        return client.dispatcher.readsReplies(for: client.owner, at: client.pool, unreadBytes: unreadBytes, isUrgent: isUrgent)
    }

    var inputBytesMax: Int {
        guard !context.memory.isShort else { return MemoryBounds.smallBytes }
        return max(client.pool.settings.redis.linkBufferBytes, client.dispatcher.checkedInputBytesMax(of: client.owner, in: context))
    }

    /// Ends a draining connection that awaits nothing. Returns whether it has.
    func endsForShutdown(isMidRequest: Bool) -> Bool {
        if let stream = client.stream {
            stream.finish(.shutdown)
        } else if let webSocket = client.webSocket, client.inFlight.isEmpty {
            webSocket.close(WebSocketCloseCode.goingAway, "The server is going away.", .shutdown)
        } else if client.isAllAnswered, !isMidRequest, client.inputCount == 0 {
            client.close(.shutdown)
        }
        return client.socket == nil
    }

    /// Applies all that depends on time.
    func sweep(_ socket: StreamSocket, now: Int) {
        // A stream of HTTP/2 may only await its turn, so its connection judges the progress.
        if socket.unsentBytes > 0, client.http2 != nil || socket.takeProgress() {
            client.noteActivity()
        }
        // A close frame can stand in input that has been read, but not parsed.
        let mayHideEnd = !socket.isReadingWanted || client.webSocket != nil && client.inputCount > 0
        if mayHideEnd, !client.hasEnded, client.http2 == nil, wait.lacksMaster {
            client.dispatcher.beginDepartureCheck(of: client.owner, in: context)
        }
        if !client.inFlight.isEmpty {
            client.resumeReplies()
            client.dispatcher.giveUpOverdueLinks(of: client.owner, at: client.pool, now: now)
        }
        if departure.isChecked || client.unfinished?.memorySince != nil {
            client.pump()
        }
        if let work = client.unfinished {
            sweep(work, now: now)
        }
        review()
    }

    private func sweep(_ work: UnfinishedWork, now: Int) {
        work.webSocket?.sweep(now: now)
        work.stream?.sweep(now: now)
        // The rest of a head cannot arrive while nothing is read.
        if work.headStartedAt != nil, !client.hasRoom {
            work.headStartedAt = now
        }
        // Responses are sent in order, so a timeout is reported once all earlier requests are answered.
        guard client.socket != nil, client.isAllAnswered, work.stream == nil else { return }
        if let since = work.memorySince, now - since > context.memory.waitMilliseconds {
            client.refuseForMemory()
        } else if let since = work.headStartedAt, now - since > context.settings.http.headerTimeoutMilliseconds {
            client.responder.respond(.requestTimeout, ResponseFraming(), .headerTimeout)
        }
    }

    /// Goes on with the client's ``DepartureCheck``. Returns whether its requests must wait for that. Without a master nothing can run anyway.
    func checksDeparture() -> Bool {
        guard let socket = client.socket, !client.hasEnded else { return true }
        guard !wait.lacksMaster, client.unfinished?.isOverdue != true else { return false }
        let inputBytes: Int = client.inputCount + (client.webSocket?.messageBytes ?? 0)
        client.dispatcher.continueDepartureCheck(of: client.owner, in: context, inputBytes: inputBytes, socket)
        return departure.isChecked
    }

    private var tailBytes: Int {
        let parsedBytes: Int = client.unfinished?.backlog.all.reduce(0) { $0 + $1.heldBytes } ?? 0
        let unparsedBytes: Int = client.inputCount + (client.webSocket?.messageBytes ?? 0)
        return parsedBytes + unparsedBytes + client.dispatcher.routedTailBytes(of: client.owner, in: context)
    }

    /// Requests that are not parsed yet may be writes too.
    private var mayHaveUnsentWrites: Bool {
        if client.inputCount > 0 || client.webSocket?.hasWaitingMessages == true { return true }
        if case .batch? = client.unfinished?.backlog.first { return hasUnfinishedWrites }
        return client.hasBacklog || context.routers[client.owner]?.hasBacklogWithWrites == true
    }

    /// Whether a client whose connection has failed has sent a pipeline with writes that Redis does not have yet.
    var hasUnfinishedWrites: Bool {
        guard case .batch(let batch)? = client.unfinished?.backlog.first else { return false }
        let requests = batch.transaction.requests
        return KeptRequest.mayHaveEffect(requests.span, context.kinds)
    }
}
