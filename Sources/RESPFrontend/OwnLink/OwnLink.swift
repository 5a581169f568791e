import Cache
import EventLoop
import Forwarding
import Upstream

/// A RESP client's own link to one master: for state that it leaves on a connection, or so that CLIENT LIST shows its name.
///
///     OwnLinkChoice ──▶ StateRestorer ──▶ requests, and OwnReplyReader ──the pin is over──▶ given back, or kept for the client
///                            ▲                        │
///                            └────── OwnLinkLoss ◀────┘
final class OwnLink: UpstreamLinkOwner {
    let client: RESPConnection
    /// The pool of the link's master, for which the client's pool may stand.
    let pool: UpstreamPool
    let replies: OwnLinkReplies
    private(set) var link: UpstreamLink?
    /// The remembered keys that unanswered requests may change, or a transaction.
    private var touched = TouchedKeys()
    /// When the link last brought something, in monotonic milliseconds.
    private(set) var receivedAt: Int = 0
    /// Since when the restoration has waited for the client that gets the invalidations.
    var listenerAwaitedSince: Int?
    /// Nil unless its replies are awaited, ahead of those of the restoration.
    var gapCheck: GapCheck?
    /// Whether the link is given up for one with a new password.
    private(set) var isReplaced: Bool = false
    /// The row of the last command, where the proxy answers CLIENT LIST.
    private(set) var lastRow: Int?

    /// Whether the link is held for the client's name, whether or not its commands use it.
    private(set) var showsName: Bool
    /// Whether the link is kept only because no other client may get it as it is, and this one may need it again.
    var isLingering: Bool = false
    /// Whether the link has restored the client's state, and so was opened ahead of those for commands.
    var wentFirst: Bool = false
    /// Whether the server has refused the first request in flight, and the link's marker is asked about the others.
    var isSettlingRest: Bool = false
    /// Whether a push was discarded, because the client was not known to expect any.
    var hasDiscardedPush: Bool = false
    /// Whether a reload has led the client elsewhere. The link is given up once nothing is in flight.
    private(set) var isOutdated: Bool = false
    /// Whether the next bytes continue a request.
    private var isInPieces: Bool = false
    /// Whether the link is not read, so that no message lands within a reply from another link.
    private var holdsMessages: Bool = false
    /// Whether such messages are read before the next request is sent. A client that never pauses would not get them otherwise.
    private var areMessagesDue: Bool = false
    /// Whether the client's invalidations go nowhere. The link is given up once nothing is in flight.
    private var hasListenerMoved: Bool = false

    private var context: LoopContext { client.context }
    private var pin: Pin? { client.session.pin }

    /// Becomes the client's own link if `open` returns one.
    @discardableResult init?(for client: RESPConnection, showsName: Bool = false, open: (OwnLink) -> UpstreamLink?) {
        self.client = client
        self.showsName = showsName
        pool = client.pool.server
        replies = pool.ownReplies.take(nestingDepthMax: client.pool.settings.nestingDepthMax)
        link = open(self)
        guard link != nil else { return nil }
        client.own = self
    }

    var isReady: Bool { link?.isReady ?? false }
    var unsentBytes: Int { link?.unsentBytes ?? 0 }
    var goesFirst: Bool { client.session.needsRestoration }

    func linkBecameReady(_ link: UpstreamLink) {
        client.pool.shortScripts.linkBecameReady(for: client.owner, now: context.loop.turnStamp)
        client.stopWaitingIfRestored()
        showLibrary()
        client.proceed()
    }

    /// Shows the client's library if the next command may read it, in which case no other client gets the link. Nothing may go before a
    /// login in one write: Redis 8.8 does not answer a refused one while an earlier reply is unsent.
    func showLibrary() {
        let kind = client.session.unsharedKind
        let mayBeRead = showsName && !client.session.isPinned || !kind.leavesLinkClean && kind != .auth && kind != .hello
        if mayBeRead {
            link?.show(client.session.library)
        }
    }

    /// Returns the link's id. No other client gets the link afterwards, because a command with this id may still arrive.
    func discloseID() -> Int? {
        link?.spend()
        return link?.serverID
    }

    // MARK: Requests

    /// A held request stays in its client's input, where it is dropped if the client leaves. Only one that is begun goes on.
    var takesRequests: Bool {
        guard let link, link.isReady, replies.restoration == nil else { return false }
        let isDraining: Bool = isOutdated || hasListenerMoved || link.isUnblocking || link.isDrainingForLogin
        return !(isHeld || isDraining || areMessagesDue) || client.session.isMidRequest
    }

    /// Whether the master or the client's service is held, or other subscribers are still being restored.
    var isHeld: Bool { !pool.hasRoute || !client.pool.hasRoute || wentFirst && pool.subscribers.holdBackCommands() }

    /// - Parameter atOnce: whether the bytes are sent now, not at the end of the loop's turn.
    func forward(_ bytes: UnsafeRawBufferPointer, atOnce: Bool) {
        guard let link, let pin else { return }
        assert(link.carried.database == client.session.state.database || pin.awaitsLogin, "A request would run in another database")
        context.watchedKeys?.sent(bytes.bindMemory(to: UInt8.self).span, .shared) { key, _ in touched.insert(key) }
        if !pin.hasOnlyRead {
            context.writes.sent(bytes, of: client.owner, to: pool)
        }
        count(bytes)
        if atOnce {
            link.sendNow(bytes)
        } else {
            link.send(bytes)
        }
        if atOnce, pin.isMonitoring {
            replies.monitorFilter?.turnOff()
        }
        for event in pin.takeScripts() {
            context.noteScriptEvent(event, client.pool)
        }
    }

    /// Sends a WAIT or WAITAOF.
    func waitForReplicas(_ request: [UInt8], isQueued: Bool) {
        guard let link else { return }
        request.withUnsafeBytes(count)
        guard isQueued else { return request.withUnsafeBytes { link.sendWait($0, about: client.owner) } }
        link.send(link.mayQueueWait(of: client.owner) ? request : ReplicaWait.standIn(for: request.span) ?? request)
    }

    /// Sends an XREAD with `$`.
    func readNewEntries(_ request: [UInt8]) {
        request.withUnsafeBytes(count)
        if let ends = StreamEnds(request.span) {
            link?.ask(for: ends)
        }
        link?.send(request)
    }

    private func count(_ bytes: UnsafeRawBufferPointer) {
        guard !exchange(&isInPieces, with: client.session.isMidRequest), let group = client.pool.serverGroup else { return }
        lastRow = group.countPinned(bytes.bindMemory(to: UInt8.self).span, at: pool)
    }

    func writesWereOverlooked() { touched.insert(.any) }

    /// Keeps the cache and the replicas from answering with data from before the client's requests, which may have run by now.
    func outdateCopies() {
        for key in touched.keys {
            KeyVersions.shared.changed(key)
        }
        guard let group = client.pool.serverGroup, group.map.hasReplicas, let pin, !pin.hasAllRun else { return }
        context.reads[client.owner].wrote(at: MonotonicClock.nowMilliseconds())
    }

    // MARK: What the link asks

    func linkDrained(_ link: UpstreamLink) { client.balanceReading() }
    func linkTakesRequestsAgain() { client.proceed() }
    func holdBegan() { clientDrained() }

    func dropsWrite(ofLast byteCount: Int) -> Bool {
        guard client.hasEnded else { return false }
        client.writeWasDropped()
        return true
    }

    func hasGivenUp(onLast byteCount: Int, blockedSince: Int) -> Bool {
        client.hasGivenUp(afterMilliseconds: context.loop.nowMilliseconds - blockedSince)
    }

    var awaitedReplyCount: Int? { pin.map { $0.areRepliesCounted ? $0.awaitedCount : 0 } ?? 0 }
    var hasOnlyBlockingCommand: Bool { client.session.isBlocking && client.session.awaitedCount == 1 && replies.isClean }

    func owedReplyCount(on link: UpstreamLink) -> Int {
        pin?.owedCount(heldBytes: link.heldBackBytes, blockedBefore: context.loop.nowMilliseconds - UpstreamLink.blockedAfterMilliseconds) ?? 0
    }

    var loginChance: LoginChance {
        guard !client.session.needsRestoration, !isOutdated else { return .notNow }
        let isMonitoring = pin?.isMonitoring ?? false
        return .onOwnLink(of: client.session, isBetweenReplies: isMonitoring ? replies.partialBytes == 0 : replies.isClean)
    }

    func replace(_ link: UpstreamLink) {
        if pool.settings.keepsClients {
            isReplaced = true
            giveUp()
        }
    }

    // MARK: Replies

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        guard let socket = client.socket, !isSettlingRest else { return }
        guard !isLingering else { return drop() }
        areMessagesDue = false
        client.session.window.replyBytesPassed(bytes.count)
        client.noteActivity()
        outdateCopies()
        client.pool.timeScripts(bytes, completing: 1, for: client.owner)
        client.slowPath?.pops.ownReplyBegan(bytes, at: pool, now: context.loop.nowMilliseconds)
        let reader = OwnReplyReader(own: self, link: link, socket: socket)
        reader.noteIfLate(since: exchange(&receivedAt, with: context.loop.nowMilliseconds))
        if let restoring = replies.restoration {
            return StateRestorer(client: client).read(bytes, restoring, on: self)
        }
        guard reader.read(bytes) else { return }
        guard !client.isRefusedAsStranger(in: bytes) else { return client.close(.protocolError, .lingering) }
        repliesWereRead()
        client.closeWhenSettled()
        if !client.takesReplies {
            self.link?.pauseReading()
        }
    }

    func spliceTarget(of link: UpstreamLink) -> SpliceTarget? {
        guard let pin, !pin.isEndless else { return nil }
        return SpliceTarget(client.socket, byteCount: replies.skippableBytes)
    }

    func link(_ link: UpstreamLink, spliced count: Int) {
        client.noteSpliced(count)
        replies.skip(count)
        if replies.partialBytes > pool.settings.client.largeReplyBytes {
            client.receivesLargeReply()
        }
    }

    func clientDrained() {
        if !holdsMessages {
            link?.resumeReading()
        }
    }

    /// Lets messages wait while the client awaits replies from elsewhere.
    func balanceMessages() {
        let holds = client.session.inFlight > 0 && pin?.mayReceivePushes ?? false
        guard exchange(&holdsMessages, with: holds) != holds else { return }
        if holds {
            link?.pauseReading()
        } else {
            link?.resumeReading()
            areMessagesDue = client.hasPendingRequests && link?.hasUnreadInput ?? false
        }
    }

    /// Continues with what waited for replies, and returns to the shared link if nothing prevents it.
    private func repliesWereRead() {
        guard let link, let pin else { return client.processPending() }
        link.repliesArrived()
        if !pin.isBlocking {
            link.forgetStreamEnds()
        }
        if !touched.isEmpty, pin.hasAllRun {
            touched = TouchedKeys()
        }
        if leavesIfOutdated() {
            return client.processPending()
        }
        // A router keeps large replies apart from other clients there.
        if pool !== client.pool {
            client.session.window.forgetLargeReplies()
        }
        if client.session.isPinOver {
            unpin()
            keepOrGiveBack(link)
        } else {
            if pin.awaitedCount == 0 {
                let hasRightsOfProxy = link.carried.identity == 0 && client.session.state.identity > 0
                guard !hasRightsOfProxy else { return client.close(.stateLost) }
                completeState(of: link)
            }
            guard client.hasPendingRequests else { return }
        }
        client.processPending()
    }

    /// Gives the client's database, protocol and name to a link that was opened for a login alone, and on which the client stays.
    private func completeState(of link: UpstreamLink) {
        let wanted = client.session.state.named(as: link.carried)
        guard link.carried != wanted, let preparation = link.preparation(for: wanted) else { return }
        link.prepare(wanted, preparation)
    }

    /// The client keeps a link whose id it knows, one that shows its name, and for a moment one that nobody else may get as it is.
    private func keepOrGiveBack(_ link: UpstreamLink) {
        // Redis itself has named the link of a client with its own user.
        let hasNameOfUser: Bool = link.carried.identity > 0 && !link.carried.name.isEmpty
        if hasNameOfUser, !showsName, !link.isSpent, client.group == nil {
            showsName = pool.dedicatedLinks.takeRoomForName()
        }
        guard !client.session.keepsLink, !showsName || link.isSpent else { return }
        if link.isSpent || hasNameOfUser, !showsName {
            let isFit = !link.mayOweReplies && !link.isUnblocking && replies.isClean && link.carried == client.session.state
            isLingering = isFit && pool.links.arePlentiful
        }
        guard !isLingering else { return }
        forget()
        giveBack(link)
        pool.ownReplies.recycle(replies)
    }

    /// - Parameter link: one whose requests have all been answered.
    private func giveBack(_ link: UpstreamLink) {
        // Otherwise an unrequested message is still arriving.
        if replies.isClean {
            pool.idle.takeBack(link)
        } else {
            link.releaseAnswered()
        }
    }

    // MARK: Reloads, and time

    /// Follows a reload. The client stays on the link if its master is still the only one.
    func follow(_ move: ServiceMove) {
        isOutdated = move.pool.server !== pool
        guard isOutdated, let link else { return }
        var hasMoved = false
        pin?.withRequests { requests in
            let last = KeptRequest.all(in: requests).last ?? []
            hasMoved = !move.pool.group.map.treats(last.span, like: move.formerMap)
        }
        pool.recall.add(link, endsBlocking: hasMoved && client.session.isBlocking)
        _ = leavesIfOutdated()
    }

    private func leavesIfOutdated() -> Bool {
        guard isOutdated, let link else { return false }
        return OwnLinkLoss(own: self, link: link).leavesForReload()
    }

    /// Closes a link that has lingered for long enough, and lets redirected invalidations follow their client to another link.
    func sweep(now: Int) {
        balanceMessages()
        // The unread bytes may have been no message, but a part of TLS.
        if leavesIfOutdated() || exchange(&areMessagesDue, with: false) {
            return client.proceed()
        }
        if isLingering, now - receivedAt > UpstreamLink.lingerMilliseconds || !pool.links.arePlentiful {
            return drop()
        }
        if let listenerAwaitedSince, now - listenerAwaitedSince > StateRestorer.listenerPatienceMilliseconds {
            return client.close(.messagesMissed)
        }
        let hadListenerMoved: Bool = exchange(&hasListenerMoved, with: client.session.hasListenerMoved)
        if hasListenerMoved, client.session.awaitedCount == 0 {
            giveUp()
        } else if hadListenerMoved {
            client.proceed()
        }
    }

    // MARK: The end

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) { OwnLinkLoss(own: self, link: link).closed(reason) }

    /// Gives the link up as if it were lost, so that the requests in flight are judged.
    func giveUp() {
        guard let link, link.isReady, client.session.isPinned else { return drop() }
        OwnLinkLoss(own: self, link: link).cut()
    }

    /// Gives up a link on which the client awaits nothing any longer. Accepted requests are still sent.
    func drop() {
        guard let link else { return }
        let isAnswered = pin.map { $0.awaitedCount == 0 && $0.areRepliesCounted } ?? true
        unpin()
        forget()
        client.session.keepsLink = false
        if isAnswered {
            giveBack(link)
        } else {
            link.release()
        }
    }

    func dropIfLingering() {
        if isLingering {
            drop()
        }
    }

    private func unpin() {
        guard let link, let pin else { return }
        if pin.isSpent {
            link.spend()
        }
        link.mayOweReplies = link.mayOweReplies || pin.mayOweReplies
        client.session.unpinned()
    }

    /// Ends its being the client's own link.
    func forget() {
        guard link.take() != nil else { return }
        if showsName {
            pool.dedicatedLinks.namedLinkEnded()
        }
        client.own = nil
    }
}
