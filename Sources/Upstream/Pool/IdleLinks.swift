import EventLoop
import Forwarding
import RESP

/// Settled links that are ready for clients that need their own: some once a client has needed one, and more for a while after use.
public final class IdleLinks: UpstreamLinkOwner {
    /// Redis counts its `timeout` in seconds, so a link that was closed sooner had another reason.
    private static let serverTimeoutMillisecondsMin = 900
    /// So many links wait for users whose clients have left. More would let many users with short connections fill `maxclients`.
    private static let departedLinksMax: Int = 16

    private unowned let pool: UpstreamPool
    /// Links are closed before the server does so, because a request sent at that moment would be lost. The limit is learned from the first
    /// link that it closes: the user may not be allowed to run CONFIG GET.
    private(set) var millisecondsMax = Int.max
    private var links = IdleLinkIndex()
    private var demand = LinkDemand()
    /// The next idle link, while it is being opened.
    private var settling: UpstreamLink?
    /// Whether the pool asks a slow server on one of the links. That is no reason to open another.
    var isOneBorrowed = false

    init(_ pool: UpstreamPool) { self.pool = pool }

    var count: Int { links.count }
    private var warmCount: Int { pool.settings.warmLinks }

    /// Opens another link if there are too few, one at a time.
    func warmUp() {
        guard pool.hasRoute, settling == nil else { return }
        guard pool.context.demand == .expected || pool.outage.isUnreachable && !pool.outage.isReportedGone else { return }
        guard !pool.outage.isUnreachable else {
            settling = pool.links.open(carrying: SessionState(), for: self)
            return
        }
        guard !pool.census.isMonitored, !isOneBorrowed, !pool.context.files.areShort else { return }
        // The first client may need a shared link and its own at once. But a loop may never use most nodes of a cluster.
        if !pool.settings.isClusterNode, demand.isEmpty { expect(SessionState()) }
        // Only a new link shows that a lost node is back.
        if pool.links.isLost { demand.keepOne(SessionState()) }
        guard let missing = demand.first(where: { links.count(carrying: $0) < countWanted(of: $0) }) else { return }
        if missing.identity != 0 || pool.access.mayServeOwnUser { settling = pool.links.open(carrying: missing, for: self) }
    }

    private func countWanted(of state: SessionState) -> Int { demand.count(of: state, most: (warmCount + 1) / 2) }

    /// Notes that clients need links with `state`.
    public func expect(_ state: SessionState) { demand.expect(state) }

    func holds(_ state: SessionState) -> Bool { links.contains(carrying: state) { !$0.isHeld } }

    /// Whether an idle link has the proxy's own identity.
    public var holdsOwn: Bool { links.links(of: 0).contains { !$0.isHeld } }

    /// Removes and returns a link with the user of `state`, preferably one that already has its database and protocol.
    ///
    /// - Parameter isShared: whether many clients will use it.
    func take(carrying state: SessionState, isShared: Bool) -> UpstreamLink? {
        let needsMore = !isShared || !pool.settings.isClusterNode
        if needsMore { expect(state) } else { demand.keepOne(state) }
        if state.identity > 0 { demand.keepOne(SessionState()) }
        defer { if links.isEmpty || isShared, settling == nil { pool.loop.atTurnEnd { [self] in warmUp() } } }
        // The last link is one too few: the pool needs one to end blocking commands at a failover.
        defer { if links.isEmpty, needsMore { demand.wasShort(of: state) } }
        // The name can be changed without waiting for the reply, the rest cannot.
        if let link = links.take(carrying: state, where: { !$0.isHeld }) { return link }
        if needsMore, !links.isEmpty { demand.wasShort(of: state) }
        // Other users may not be allowed to change the rest. For them, a new link is set up before it is authenticated.
        let selectsItself = pool.access.demandsPassword && pool.users.introducer(of: state.identity) == nil
        func mayChange(_ link: UpstreamLink) -> Bool {
            state.identity <= 0 || link.carried.database == state.database || selectsItself && state.database != 0
        }
        return links.take(of: state.identity) { !$0.isHeld && mayChange($0) }
    }

    /// Removes and returns a link with `state` that is younger than `time`, in monotonic milliseconds.
    func take(carrying state: SessionState, openedAfter time: Int) -> UpstreamLink? {
        links.take(carrying: state) { $0.startedAt > time && !$0.isHeld }
    }

    /// Removes and returns a link on which the login of `identity` can be checked again. Its user stays the same, whatever Redis answers.
    func takeForLogin(of identity: Int) -> UpstreamLink? { links.take(of: identity, where: \.takesLogin) }

    /// Closes a link of some client's user, to make room at the server.
    func releaseOfAnyUser() { links.take { $0.carried.identity > 0 && !$0.isHeld }?.releaseAnswered() }

    func releaseAll(of identity: Int) {
        while let link = links.take(of: identity, where: { _ in true }) {
            link.releaseAnswered()
        }
    }

    /// Removes and returns a link with `state` that need not be replaced.
    func takeSurplus(carrying state: SessionState) -> UpstreamLink? {
        guard links.count(carrying: state) > countWanted(of: state) else { return nil }
        return links.take(carrying: state) { !$0.isHeld }
    }

    /// Removes and returns a link for a question of the pool itself.
    func takeAny() -> UpstreamLink? { links.take { !$0.isHeld && $0.isReady } }

    /// Removes and returns a link of the proxy's own user on which no reply is awaited.
    func takeQuiet() -> UpstreamLink? { links.take(of: 0) { $0.loginChance == .now() } }

    /// Removes and returns a link of `identity` for the last commands to a former master, even if sending is held.
    func takeMessenger(of identity: Int) -> UpstreamLink? { links.take(of: identity) { $0.isReady && $0.unsentBytes == 0 } }

    /// Takes back a link with nothing in flight, and without state except for ``UpstreamLink/carried``.
    public func takeBack(_ link: UpstreamLink) {
        guard link.isReady, link.reuse != .never, link.generation == pool.route?.generation else { return link.releaseAnswered() }
        // Reading may be paused because of its last client.
        link.resumeReading()
        if link.mayOweReplies || link.reuse == .ifAlive { return takeBackIfInStep(link) }
        if pool.settings.checksLinks, !pool.census.isMonitored { keepIfClean(link) } else { keep(link) }
    }

    /// Asks Redis whether the link is clean (`redis.check_links`). If not, it is logged with the last commands on it, and closed.
    private func keepIfClean(_ link: UpstreamLink) {
        let expected = CleanLink(user: link.shownUser, state: link.carried, isForReplica: pool.settings.isReplica)
        let question = ServerQuestion(CommandWriter.encode("CLIENT", "INFO")) { [unowned self] answered in
            guard let (link, answer) = answered else { return }
            // Its user may not be allowed to ask.
            guard let text = answer.text.map({ Array($0.utf8) }) else { return keep(link) }
            let differences = expected.differences(from: text.span)
            guard !differences.isEmpty else { return keep(link) }
            pool.counters.linksUnclean += 1
            pool.context.foundUncleanLink(differences, link.trail?.names ?? [])
            link.release()
        }
        question.skipsLists = true
        question.ask(on: link)
    }

    /// Takes the link back if its next reply answers its next request: a word that no client could know.
    private func takeBackIfInStep(_ link: UpstreamLink) {
        let mayOweReplies: Bool = exchange(&link.mayOweReplies, with: false)
        let word = String(Chance.number())
        // A reply that was made up may never end.
        let limit = pool.settings.redis.connectTimeoutMilliseconds + pool.pace.usualReplyMilliseconds
        let deadline = LoopTimer(pool.loop, milliseconds: limit) { [weak link] in link?.discard() }
        let question = ServerQuestion(CommandWriter.encode("PING", word)) { [unowned self] answered in
            deadline.cancel()
            guard let (link, answer) = answered else { return }
            // A user without the right to PING gets an error, which shows that the link is alive all the same.
            guard answer.text == word || !mayOweReplies else { return link.discard() }
            link.provedAlive()
            takeBack(link)
        }
        question.ask(on: link)
        link.isOptional = link.reuse == .ifAlive
    }

    /// Takes back a link that is known to be clean.
    func keep(_ link: UpstreamLink) {
        guard link.isReady, !link.isSpent, link.generation == pool.route?.generation else { return link.releaseAnswered() }
        guard pool.users.isKnown(link.carried.identity) else { return link.releaseAnswered() }
        // CLIENT LIST must not show a client that has left.
        link.show(nil)
        if !link.carried.name.isEmpty, let preparation = link.preparation(for: link.carried.shared) {
            link.lend(to: self, link.carried.shared, preparation)
        } else {
            link.lend(to: self)
        }
        link.idleSince = pool.loop.nowMilliseconds
        links.append(link)
        // A link that returns adds no connection at the server.
        let isNew: Bool = !exchange(&link.hasBeenIdle, with: true)
        if isNew, link.carried.identity > 0, links.count > Self.departedLinksMax {
            limitDepartedLinks(sparing: link.carried.identity)
        }
    }

    /// - Parameter identity: that of a client that may be just logging in.
    private func limitDepartedLinks(sparing identity: Int) {
        let departedUsers: [Int] = pool.users.unusedIdentities.filter { $0 != identity }
        let departed: [UpstreamLink] = departedUsers.flatMap(links.links).filter { !$0.isHeld }
        guard departed.count > Self.departedLinksMax, let oldest = departed.min(by: IdleLinkIndex.isOlder) else { return }
        links.remove(oldest)?.releaseAnswered()
    }

    func removeAll() {
        links = IdleLinkIndex()
        (settling, millisecondsMax) = (nil, .max)
    }

    /// Closes the oldest link to make room for another.
    func releaseOldest() { links.takeOldest()?.release() }

    func releaseAll() {
        for link in links.takeAll(where: { _ in true }) {
            link.release()
        }
    }

    /// Closes the links that nobody may get any longer, and checks those that may be silent.
    func removeSpent() {
        for link in links.takeAll(where: \.isSpent) {
            takeBack(link)
        }
        if settling?.isSpent == true { settling.take()?.release() }
    }

    func serverClosedLink(after milliseconds: Int) {
        // The server checks its clients only now and then, so it is late.
        if milliseconds >= Self.serverTimeoutMillisecondsMin { millisecondsMax = min(millisecondsMax, milliseconds / 2) }
    }

    /// Closes surplus links that were idle for longer than the timeout, and those that the server may be about to close.
    func sweep(now: Int) {
        if pool.context.files.areShort { releaseAll() }
        let timeout: Int = pool.settings.redis.idleLinkTimeoutMilliseconds
        let due: [UpstreamLink] = links.takeOldest { link, alikeCount, totalCount in
            let idleMilliseconds: Int = now - link.idleSince
            guard idleMilliseconds <= millisecondsMax else { return true }
            return idleMilliseconds > timeout && totalCount > warmCount && alikeCount > countWanted(of: link.carried)
        }
        for link in due {
            link.release()
        }
        links.removeEmptyShelves()
    }

    public var loginChance: LoginChance { .now() }

    public func linkBecameReady(_ link: UpstreamLink) {
        settling = nil
        links.append(link)
    }

    public func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        if bytes.first != UInt8(ascii: ">") {
            pool.context.sawSurplusReply(at: pool, isShared: false)
        }
        link.abandon("bytes that nobody asked for")
    }

    public func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        if settling === link {
            settling = nil
            // If the server refuses a state for good, it is not tried again until a client needs it. A busy server may accept it
            // next time.
            if case .handshake(.refused(let words)) = reason, !words.hasPrefix("BUSY"), !words.hasPrefix("LOADING") {
                demand.forget(link.carried)
            }
        } else {
            if case .lost = reason { serverClosedLink(after: pool.loop.nowMilliseconds - link.idleSince) }
            pool.loop.atTurnEnd { [self] in warmUp() }
        }
        links.remove(link)
    }
}
