import Bytes
import Cache
import EventLoop
import Forwarding
import RESP
import Upstream

/// Replies on a client's own link, and the link's end.
extension RESPConnection {
    /// Switches to the client's own link. Returns false if there is none, or none yet.
    func takeOwnLink() -> Bool {
        // A link that is held for the client's name may still have its former user.
        if let link = own?.link, link.carried.identity != session.state.identity, !session.isPinned { dropOwnLink() }
        // A link that is still settling has the state that the client wanted when it was opened.
        if let link = own?.link, !link.isReady, link.carried != session.state, !session.needsLinkForLogin { dropOwnLink() }
        if let link = own?.link {
            guard let preparation = LinkPreparation(from: link.carried, to: session.state) else {
                link.abandon("it is another user's")
                return false
            }
            link.prepare(session.state, preparation)
        } else {
            guard mayTakeOwnLink() else { return false }
            let wanted = session.needsLinkForLogin ? stateForLogin : session.state
            guard let link = pool.link(carrying: wanted, for: self) else { return false }
            own = OwnLink(link: link, replies: pool.ownReplies.take(nestingDepthMax: pool.nestingDepthMax))
        }
        session.pinned(now: context.loop.nowMilliseconds)
        dropSharedLink()
        if own?.link.isReady == true {
            if session.showsLibrary { own?.link.show(session.library) }
            stopWaiting()
            return true
        }
        waitForLink()
        return true
    }

    func linkBecameReady(_ link: UpstreamLink) {
        stopWaiting()
        if session.showsLibrary || own?.showsName == true { link.show(session.library) }
        processPending()
        if hasEnded { closeWhenSettled() }
    }

    func linkDrained(_ link: UpstreamLink) { balanceReading() }

    var hasOnlyBlockingCommand: Bool { session.isBlocking && session.awaitedCount == 1 && own?.replies.isClean == true }

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) { ownLinkClosed(reason, unsentBytes: link.unsentBytes, generation: link.generation) }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        guard let socket else { return }
        noteActivity()
        noteTouchedKeys()
        pool.timeScripts(bytes, completing: 1, for: owner)
        if own?.replies.restoration != nil { return readRestoration(bytes) }
        if let whole = own?.replies.joined(with: bytes) { return whole.withUnsafeBytes { self.link(link, received: $0) } }
        if session.isLinkEnding { return readLastReplies(bytes, socket) }
        var start = 0
        while start < bytes.count, own?.link === link {
            let rest = UnsafeRawBufferPointer(rebasing: bytes[start...])
            if session.isEndless {
                own?.replies.passed(rest)
                pass(rest, socket)
                break
            }
            let read = readReplies(rest)
            if session.isMonitoring { own?.replies.monitors(context.ownTraffic, Monitor(pool.census)) }
            context.counters.bytesToClients &+= read.passed
            socket.sendNow(UnsafeRawBufferPointer(rebasing: rest[..<read.passed]))
            if let replacement = read.replacement { answer(replacement) }
            if read.isDisowned { return leaveOwnLink() }
            start += read.handled
        }
        if socket.unsentBytes > context.comfortableOutputBytes { link.pauseReading() }
        ownRepliesRead()
        if hasEnded || isDraining { closeWhenSettled() }
    }

    /// Passes on all that the server sends until it has run the QUIT.
    private func readLastReplies(_ bytes: UnsafeRawBufferPointer, _ socket: StreamSocket) {
        own?.replies.beforeFarewell(bytes).withUnsafeBytes { pass($0, socket) }
        if let link = own?.link, socket.unsentBytes > context.comfortableOutputBytes { link.pauseReading() }
    }

    /// Passes on bytes unread, except for MONITOR's lines about the proxy's own commands.
    private func pass(_ bytes: UnsafeRawBufferPointer, _ socket: StreamSocket) {
        guard var filter = own?.replies.monitorFilter else {
            context.counters.bytesToClients &+= bytes.count
            return socket.sendNow(bytes)
        }
        let shown = filter.shown(bytes.bindMemory(to: UInt8.self).span, traffic: context.ownTraffic, now: context.loop.nowMilliseconds)
        own?.replies.monitorFilter = filter
        context.counters.bytesToClients &+= shown.count
        shown.withUnsafeBytes { socket.sendNow($0) }
    }

    /// Handles the end of a link whose replies were passed on unread.
    private func unreadLinkEnded() {
        let failure = session.failure
        if let tail = own?.replies.unfinishedTail { answer(tail + (failure == nil ? Array("+RESET\r\n".utf8) : [])) }
        if let failure { return close(failure.reply) }
        dropOwnLink()
        forgetAll()
        processPending()
        if hasEnded || isDraining { closeWhenSettled() }
    }

    /// How the bytes from the own link were handled.
    private struct RepliesRead {
        /// How many bytes are for the client.
        var passed: Int
        /// How many bytes are done. Those after the passed ones are held back, replaced or discarded.
        var handled: Int
        /// Whether the reply after the passed bytes says that the server is not a usable master.
        var isDisowned = false
        /// What the client gets in place of the reply after the passed bytes.
        var replacement: [UInt8]?

        init(passed: Int, handled: Int? = nil, isDisowned: Bool = false, replacement: [UInt8]? = nil) {
            self.replacement = replacement
            self.passed = passed
            self.handled = handled ?? passed
            self.isDisowned = isDisowned
        }
    }

    /// Passes every reply that ends in `bytes` to the session, up to the first one that the client must not get as it is.
    private func readReplies(_ bytes: UnsafeRawBufferPointer) -> RepliesRead {
        guard let own else { return RepliesRead(passed: bytes.count) }
        let replies = own.replies
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = 0
        while start < bytes.count, !session.isEndless {
            let isWhole = replies.partialBytes == 0
            let outcome = replies.advance(span, from: start, session.replyReading, dropsPushes: !session.mayReceivePushes)
            guard case .reply(let marker, let end, let edges) = outcome else {
                switch outcome {
                case .held: return RepliesRead(passed: start, handled: bytes.count)
                case .discarded(let end): return RepliesRead(passed: start, handled: end)
                case .unreadable: session.repliesUnreadable()
                case .reply, .incomplete: break
                }
                if replies.partialBytes > pool.largeReplyBytes { session.sawLargeReply() }
                return RepliesRead(passed: bytes.count)
            }
            if marker == UInt8(ascii: "-"), isWhole, isNoMaster(span.extracting(start..<end)) {
                return RepliesRead(passed: start, isDisowned: true)
            }
            if end - start > pool.largeReplyBytes { session.sawLargeReply() }
            let reply = start..<end
            start = end
            var replacement: [UInt8]?
            switch session.ownReplyArrived(marker: marker, edges: edges) {
            case .none: break
            case .settled:
                own.link.carried = session.state
                if isWhole { replacement = withClientNumber(span.extracting(reply), isID: false) }
            case .linkID(let id):
                replacement = isWhole ? withClientNumber(span.extracting(reply), isID: true) : nil
                own.link.isKnown(by: id, as: replacement == nil ? nil : number)
            case .serverReconfigured: context.serverReconfigured(pool)
            case .loginRefused(let user): noteRefusalByRedis(user: user)
            case .serverPaused(let milliseconds): context.serverPaused(pool, milliseconds: milliseconds)
            case .reset:
                dropOwnLink()
                forgetAll()
                return RepliesRead(passed: bytes.count)
            case .authenticated(let user, let password):
                authenticated(user, password, on: own.link)
                if isWhole { replacement = withClientNumber(span.extracting(reply), isID: false) }
            }
            if let replacement { return RepliesRead(passed: reply.lowerBound, handled: end, replacement: replacement) }
        }
        return RepliesRead(passed: start)
    }

    /// Returns whether `reply` says that the server ran nothing because it is not a usable master.
    private func isNoMaster(_ reply: Span<UInt8>) -> Bool {
        guard session.isNextAnsweredByServer else { return false }
        if NotMasterReply.wantsReplicas(reply) { return pool.awaitsReplicas && session.awaitsOneReplyAlone }
        if own?.link.isUnblocking == true { return session.isBlocking && NotMasterReply.isUnblocking(reply) }
        guard pool.believesDenials, NotMasterReply.matches(reply) || (session.isBlocking && NotMasterReply.isForcedUnblocking(reply)) else {
            return false
        }
        context.masterDenied(pool, isReadOnly: NotMasterReply.isReadOnly(reply))
        // If there is no other server, clients that are disconnected with their link should get the server's error instead.
        return session.canLoseOwnLink || !pool.settings.endsKnownClients
    }

    /// Gives up the own link, whose server did not run the first request in flight.
    private func leaveOwnLink() {
        guard let link = own?.link else { return }
        let unsentBytes = link.unsentBytes
        link.discard()
        if !keptWithoutLink(unsentBytes: unsentBytes, firstRanNot: true) { leave() }
    }

    /// Continues with what waited for replies, and returns to the shared link if nothing prevents it.
    func ownRepliesRead() {
        if own?.touched.isEmpty == false, session.hasAllRun { own?.touched = TouchedKeys() }
        if !session.isPinned {
            return processPending()
        } else if session.isPinOver {
            if session.isLinkSpent { own?.link.isSpent = true }
            if session.linkMayOweReplies { own?.link.mayOweReplies = true }
            session.unpinned()
            // The client keeps a link whose id it knows, and one that shows its name, unless that is spent.
            if !session.keepsLink, own?.showsName != true || own?.link.isSpent == true { recycleOwnLink() }
        } else if pendingBytes == 0, !hasReturnedRequests {
            return
        }
        processPending()
    }

    private func recycleOwnLink() {
        guard let own else { return }
        forgetOwnLink()
        // Otherwise an unrequested message is still arriving.
        guard own.replies.isClean else { return own.link.release() }
        pool.recycle(own.link)
        pool.ownReplies.recycle(own.replies)
    }

    /// Returns Redis's error text if it refused the link because of the client's own state.
    private func refusal(in reason: LinkEnd) -> String? {
        switch reason {
        // These states are temporary, and the link is opened again later.
        case .handshake(.refused(let words)) where words.hasPrefix("LOADING") || pool.findsIntroducer(session.state, words): nil
        case .handshake(.refused(let words)) where words.hasPrefix("BUSY") && !survivesRefusedLink: nil
        case .handshake(.refused(let words)): words
        case .handshake(.full) where session.state.identity == SessionState.unauthenticated && !session.needsLinkForLogin: UpstreamPool.wantsPassword
        case .handshake(.authentication(let words)) where session.state.identity != 0: words
        default: nil
        }
    }

    /// Handles the link's end. The client does not notice it if it had neither state nor requests there.
    private func ownLinkClosed(_ reason: LinkEnd, unsentBytes: Int, generation: UInt64) {
        noteTouchedKeys()
        if session.isLinkEnding { return unreadLinkEnded() }
        if namedLinkFailed(reason) { return }
        if let words = refusal(in: reason) {
            forgetOwnLink()
            return ownLinkRefused(words)
        }
        if pool.keepsClients, !session.keepsLink || !pool.settings.endsKnownClients {
            switch reason {
            case .lost, .fenced:
                let closedBy = if case .lost = reason { Optional(generation) } else { UInt64?.none }
                if !keptWithoutLink(unsentBytes: unsentBytes, closedBy: closedBy) { leave() }
                return
            case .handshake, .unreachable: break
            }
        }
        forgetOwnLink()
        let isFenced = if case .fenced = reason { true } else { false }
        // A link that never settled has nothing of the client's, even if the client was to stay there.
        let isUnused = if case .unreachable = reason { session.ownAwaitedCount == 0 } else { false }
        // If the client knows the link's id and the server closed the link, the client is disconnected as well.
        guard isUnused || session.isOwnLinkClean || session.needsRestoration, !session.keepsLink || isFenced else {
            pool.counters.unknownOutcomes += session.awaitedCount
            return leave()
        }
        session.unpinned()
        session.forgetLinkID()
        // An unreachable server would be tried again at once, so the next attempt is left to the pool.
        switch reason {
        case .handshake, .unreachable: waitForLink()
        case .lost, .fenced: processPending()
        }
        if hasEnded { closeWhenSettled() }
    }
}
