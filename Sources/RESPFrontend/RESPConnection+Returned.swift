import Bytes
import EventLoop
import Forwarding
import Upstream

/// Requests that return from a lost link. They run again if that is safe; otherwise the client is told that the outcome is unknown.
extension RESPConnection {
    /// Handles the end of the shared link.
    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        guard link === dispatcher.link, socket != nil else { return }
        guard !pool.keepsClients || replyHasBegun else { return readsHandedOver(requests, from: link) }
        session.sharedLinkLost(requests.count)
        pool.counters.unknownOutcomes += requests.count
        leave()
    }

    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) {
        guard link === dispatcher.link, socket != nil else { return }
        session.sharedLinkLost(reads.count)
        requeue(dispatcher.recover(reads, at: pool, for: owner))
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard link === dispatcher.link, socket != nil else { return }
        follow(dispatcher.recover(refused: request, inFlight: session.inFlight, at: pool, for: owner))
    }

    /// Sends all requests in flight to where a server has redirected them, even for a client that has closed its side.
    func follow(_ requests: [ReturnedRequest]) {
        session.sharedLinkLost(requests.count)
        returnedRequests.insert(contentsOf: requests, at: 0)
        masterMayBeReachable()
    }

    var inFlightAtHeldPools: [(pool: Int, count: Int)] { dispatcher.inFlightAtHeldServers(session.inFlight, of: pool) }

    /// Puts `requests` before everything that the client has sent since, and continues with them.
    func requeue(_ requests: [ReturnedRequest]) {
        // Nothing runs again for a client that has left.
        if hasEnded { return leave() }
        for request in requests { pool.count(request) }
        returnedRequests.insert(contentsOf: requests, at: 0)
        resume(after: requests)
    }

    /// Continues with what is waiting, of which `requests` have just returned.
    private func resume(after requests: [ReturnedRequest]) {
        // A lost master is not tried again at once. The pool notifies the client.
        if pool.hasRoute, !isWaiting, !dispatcher.hasRepeats, requests.contains(where: \.isToRun) {
            waitForLink()
        } else {
            processPending()
        }
    }

    /// Continues with returned requests. Returns false while some must wait.
    func processReturned() -> Bool {
        guard hasReturnedRequests else { return true }
        let beginning = session.setBeginningAside()
        defer { session.restoreBeginning(beginning) }
        return runReturned()
    }

    private func runReturned() -> Bool {
        while socket != nil, let first = returnedRequests.first {
            switch first {
            case .resend(let request):
                let used = request.withUnsafeBytes { process($0) }
                guard used >= request.count else {
                    // A transaction may go over the client's own link now, command by command.
                    if used > 0, hasReturnedRequests { returnedRequests[0] = .resend(Array(request[used...])) }
                    return false
                }
            case .rerun(let request):
                guard session.awaitedCount == 0 else { return false }
                guard !isRefusing, pool.dedicatedLinks.mayRerun else {
                    pool.counters.unknownOutcomes += 1
                    answer(ReturnedRequest.unknownReply)
                    break
                }
                guard runOnceMore(request) else { return false }
            case .reply(let reply):
                guard session.awaitedCount == 0 else { return false }
                answer(reply)
            case .unknown:
                guard session.awaitedCount == 0 else { return false }
                answer(ReturnedRequest.unknownReply)
            case .notExecuted:
                guard session.awaitedCount == 0 else { return false }
                answer(ReturnedRequest.notExecutedReply)
            }
            if hasReturnedRequests { returnedRequests.removeFirst() }
        }
        return true
    }

    /// Sends a request that may have caused the loss of a link again, alone on its own link. Returns false while it must wait.
    private func runOnceMore(_ request: [UInt8]) -> Bool {
        session.isRerunning = true
        defer { session.isRerunning = false }
        return request.withUnsafeBytes { process($0) } >= request.count
    }

    // MARK: The client's own link

    /// Handles the loss of the own link, or a server that refuses to run anything. Returns whether the client stays connected.
    ///
    /// - Parameter firstRanNot: whether the server said that it did not run the first request in flight.
    func keptWithoutLink(unsentBytes: Int, firstRanNot: Bool = false, closedBy generation: UInt64? = nil) -> Bool {
        guard pool.keepsClients else { return false }
        session.timePassed(now: context.loop.nowMilliseconds)
        let awaited = session.awaitedCount
        let wasBlocked = session.isBlocking
        let replyHasBegun = (own?.replies.partialBytes ?? 0) > 0 && own?.replies.restoration == nil
        guard let requests = session.ownLinkLost(unsentBytes: unsentBytes, replyHasBegun: replyHasBegun, firstRanNot: firstRanNot) else {
            pool.counters.unknownOutcomes += awaited
            return false
        }
        if wasBlocked, requests.contains(.unknown), pool.settings.closesBlocked {
            pool.counters.unknownOutcomes += awaited
            return false
        }
        forgetOwnLink()
        if let generation { pool.dedicatedLinks.lost(requests.count, isBlocked: wasBlocked, generation: generation) }
        if session.needsRestoration { waitForLink() }
        requeue(requests)
        return true
    }

    /// Restores the client's state from a lost link on a new one. Returns false while that is in progress.
    func restoreOwnLink() -> Bool {
        if !session.isPinned {
            guard takeOwnLink() else {
                waitForLink()
                return false
            }
        }
        guard let own, own.link.isReady, own.replies.restoration == nil else { return false }
        guard let replies = session.restorationReplies(nestingDepthMax: pool.nestingDepthMax) else { return true }
        own.replies.restoration = RestoringLink(replies)
        own.link.send(session.restorationRequests)
        return false
    }

    /// Reads the new link until the state is restored.
    func readRestoration(_ bytes: UnsafeRawBufferPointer) {
        guard let own, let restoring = own.replies.restoration else { return }
        var messages: [UInt8] = []
        let outcome = restoring.replies.received(bytes, messages: &messages)
        if !messages.isEmpty { answer(messages) }
        switch outcome {
        case .restoring:
            if restoring.replies.partialBytes > pool.largeReplyBytes { leave() }
        case .refused:
            context.log.warning("a client is closed: what it had subscribed to, or settled, the new master would not have")
            leave()
        case .restored(let rest):
            own.replies.restoration = nil
            answer(session.restored())
            if session.isEndless { own.replies.monitors(context.ownTraffic, Monitor(pool.census)) }
            if !rest.isEmpty { rest.withUnsafeBytes { link(own.link, received: $0) } }
            processPending()
        }
    }
}
