import Forwarding
import Upstream

/// Lets a client go on after its own link has ended, or disconnects it if that would hide a loss.
struct OwnLinkLoss {
    let own: OwnLink
    let link: UpstreamLink
    private var client: RESPConnection { own.client }
    private var pool: UpstreamPool { own.pool }

    // MARK: The proxy ends the link

    func cut(firstRanNot: Bool = false) {
        let unsentBytes = link.unsentBytes
        link.discard()
        recover(unsentBytes: unsentBytes, firstRanNot: firstRanNot)
    }

    /// Gives up a link whose server has not run the first request in flight.
    func disowned(isFenced: Bool) {
        if isFenced {
            link.discard()
            return recover(unsentBytes: .max, firstRanNot: true, isFenced: true)
        }
        own.isSettlingRest = link.confirmsWrites && client.session.awaitedCount > 1
        if own.isSettlingRest {
            link.abandon("the server is no master")
        } else {
            cut(firstRanNot: true)
        }
    }

    /// Leaves a link to a server that a reload has replaced. Returns false while something is in flight there.
    func leavesForReload() -> Bool {
        guard let pin = client.session.pin, link.isReady, own.replies.restoration == nil else {
            own.drop()
            return true
        }
        // The rest of a large request must not complete it at a master that may have lost its keys.
        if pin.isStreaming, pin.awaitedCount == 1, client.pool.group.map.masterOfAllKeys != pool.index {
            cut()
            return true
        }
        guard client.session.awaitedCount == 0, own.replies.isClean || pin.isEndless, !pin.isEnding, !pin.isStreaming else { return false }
        own.forget()
        do {
            _ = try LostLink(unsentBytes: 0, replyHasBegun: own.replies.partialBytes > 0, isForReload: true).recover(&client.session)
            let restorer = StateRestorer(client: client)
            if restorer.needsRouter {
                restorer.restoreAtRouter(from: link)
            } else {
                link.release()
            }
        } catch {
            link.release()
            client.close(error)
        }
        return true
    }

    // MARK: The link has ended

    func closed(_ end: LinkEnd) {
        guard !own.isLingering else { return own.forget() }
        own.outdateCopies()
        guard !own.isSettlingRest else { return recover(unsentBytes: link.unsentBytes, firstRanNot: true) }
        if let pin = client.session.pin {
            if pin.isEnding {
                return unreadLinkEnded(after: pin)
            }
            // Redis has cancelled the command, as it does when a direct client leaves.
            if link.isHalfClosed, pin.isBlocking || pin.mayBlockSilently || pin.isEndless {
                return client.close(.clientClosed)
            }
        }
        switch end {
        case .lost: readyLinkEnded(isByServer: true)
        case .fenced: readyLinkEnded(isByServer: false)
        case .handshake, .unreachable: unreadyLinkEnded(end)
        }
    }

    private func readyLinkEnded(isByServer: Bool) {
        // The server may have been told to kill the client by the id that the client knows.
        let isListener = client.session.pin?.listensToInvalidations ?? false
        let endsWithID = isByServer && client.session.keepsLink && (!pool.settings.keepsClients || pool.settings.endsKnownClients && !isListener)
        if pool.settings.keepsClients, !endsWithID {
            return recover(unsentBytes: link.unsentBytes, closedBy: isByServer ? link.generation : nil)
        }
        let isUnused = client.session.pin?.isOver ?? true
        guard isUnused, !endsWithID else {
            client.pool.counters.unknownOutcomes += client.session.awaitedCount
            return client.close(endsWithID ? .closedByRedis : .linkLost)
        }
        own.drop()
        client.proceed()
    }

    /// Nothing of the client is in flight on such a link.
    private func unreadyLinkEnded(_ end: LinkEnd) {
        let isOnlyForName = own.showsName && !client.session.isPinned
        let isReplaceable = client.session.canLoseOwnLink || client.session.isPinOver
        own.drop()
        if isOnlyForName {
            client.begunSlowPath.isNameHidden = true
            return client.proceed()
        }
        guard isReplaceable || client.session.needsRestoration else { return client.close(.stateLost) }
        if let words = refusal(in: end) {
            return refused(Array("-\(words)\r\n".utf8))
        }
        // An unreachable server would be tried again at once, so the next attempt is left to the pool.
        client.waitForLink()
        client.closeWhenSettled()
    }

    /// Handles the end that the proxy's QUIT has asked for, after a RESET or a malformed request.
    private func unreadLinkEnded(after pin: Pin) {
        let failure = pin.failure
        if let tail = own.replies.unfinishedTail {
            client.answer(tail + (failure == nil ? Array("+RESET\r\n".utf8) : []))
        }
        if let failure {
            return client.close(CloseReason(failure), with: failure.reply)
        }
        client.forgetAll()
        client.proceed()
    }

    /// - Parameter generation: that of the route, if it was the server that closed the link.
    private func recover(unsentBytes: Int, firstRanNot: Bool = false, isFenced: Bool = false, closedBy generation: UInt64? = nil) {
        let loss = LostLink(
            unsentBytes: unsentBytes, replyHasBegun: own.replies.partialBytes > 0, firstRanNot: firstRanNot,
            isForReload: isFenced || own.isOutdated || pool.isBeingReplaced)
        let awaitedCount = client.session.ownAwaitedCount
        let wasBlocked = client.session.isBlocking
        let wasRestored: Bool = !client.session.needsRestoration
        var sent: [[UInt8]] = []
        client.session.pin?.withRequests { sent = KeptRequest.all(in: $0) }
        client.session.pin?.update(now: pool.context.loop.nowMilliseconds, isMessageBegun: false)
        own.outdateCopies()
        own.forget()
        do throws(CloseReason) {
            let recovery = try loss.recover(&client.session)
            let verdicts = link.resuming(recovery.verdicts)
            report(exchange(&sent, with: []), verdicts)
            if let reason = pool.recovery.disconnection(after: verdicts, wasBlocked: wasBlocked, losesUnfinished: recovery.losesUnfinished) {
                throw reason
            }
            pool.dedicatedLinks.lost(verdicts.count, isBlocked: wasBlocked, closedBy: generation)
            let isOnPurpose: Bool = generation == nil && (isFenced || own.isOutdated || own.isReplaced || pool.isCutForReload)
            if wasRestored {
                let mayHaveMissed: Bool = !isOnPurpose && client.session.restoration?.mayMissMessages ?? false
                client.begunSlowPath.lostServer = mayHaveMissed ? (pool.index, link.trace) : nil
            }
            if client.session.needsRestoration {
                StateRestorer(client: client).holdBackPublishers()
                client.waitForOwnLink()
            }
            client.putBeforeInput(recovery.beginning)
            client.requeue(verdicts, lostAt: pool)
        } catch {
            report(sent, sent.map { _ in .unknown })
            client.pool.counters.unknownOutcomes += awaitedCount
            client.close(error)
        }
    }

    private func report(_ requests: [[UInt8]], _ verdicts: [ReturnedRequest]) {
        for (request, verdict) in zip(requests, verdicts) {
            pool.context.traffic.lost(request.span, verdict, of: client.owner)
        }
    }

    // MARK: Redis refuses the link

    /// Returns Redis's error text if it refused the link because of the client's own state.
    private func refusal(in end: LinkEnd) -> String? {
        let state = client.session.state
        return switch end {
        // These states are temporary, and the link is opened again later.
        case .handshake(.refused(let words)) where words.hasPrefix("LOADING") || pool.users.findsIntroducer(state, words): nil
        case .handshake(.refused(let words)) where words.hasPrefix("BUSY") && !survivesRefusal(isBusy: true): nil
        case .handshake(.refused(let words)): words
        case .handshake(.full) where state.identity == SessionState.unauthenticated && !client.session.needsLinkForLogin: RedisUsers.wantsPassword
        case .handshake(.authentication(let words)) where state.identity != 0: words
        default: nil
        }
    }

    /// False if state from its last link could not be restored, or if a transaction is refused for good. One that meets a busy server is aborted.
    private func survivesRefusal(isBusy: Bool) -> Bool {
        guard !client.session.needsRestoration, !client.hasReturnedRequests else { return false }
        return isBusy || ![.multi, .watch].contains(client.session.unsharedKind)
    }

    /// The request that needed the link gets the error, and the client goes on if it can.
    private func refused(_ reply: [UInt8]) {
        let isUserRefused = ClientAuthentication.isRefusal(reply)
        if isUserRefused {
            ConnectionCommands(client: client).noteRefusal(reply, of: Span())
        }
        guard isUserRefused || !survivesRefusal(isBusy: reply.starts(with: "-BUSY".utf8)) else { return client.refusePending(.link(reply)) }
        client.answer(reply)
        client.close(client.session.needsRestoration ? .restorationRefused : .refused)
    }
}
