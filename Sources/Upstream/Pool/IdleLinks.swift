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
    /// The most recently used link is the last.
    private var links: [UpstreamLink] = []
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
        guard let missing = demand.first(where: { count(carrying: $0) < countWanted(of: $0) }) else { return }
        if missing.identity != 0 || pool.access.mayServeOwnUser { settling = pool.links.open(carrying: missing, for: self) }
    }

    private func countWanted(of state: SessionState) -> Int { demand.count(of: state, most: (warmCount + 1) / 2) }
    private func count(carrying state: SessionState) -> Int { links.count { $0.carried.shared == state } }

    /// Notes that clients need links with `state`.
    public func expect(_ state: SessionState) { demand.expect(state) }

    func holds(_ state: SessionState) -> Bool { links.contains { $0.carried.agrees(with: state) && !$0.isHeld } }

    /// Whether an idle link has the proxy's own identity.
    public var holdsOwn: Bool { links.contains { $0.carried.identity == 0 && !$0.isHeld } }

    /// Removes and returns a link with the user of `state`, preferably one that already has that state.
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
        if let index = links.lastIndex(where: { $0.carried == state && !$0.isHeld })
            ?? links.lastIndex(where: { $0.carried.agrees(with: state) && !$0.isHeld })
        {
            return links.remove(at: index)
        }
        if needsMore, !links.isEmpty { demand.wasShort(of: state) }
        // Other users may not be allowed to change the rest. For them, a new link is set up before it is authenticated.
        let selectsItself = pool.access.demandsPassword && pool.users.introducer(of: state.identity) == nil
        func mayChange(_ link: UpstreamLink) -> Bool {
            state.identity <= 0 || link.carried.database == state.database || selectsItself && state.database != 0
        }
        return links.lastIndex { $0.carried.identity == state.identity && !$0.isHeld && mayChange($0) }.map { links.remove(at: $0) }
    }

    /// Removes and returns a link with `state` that is younger than `time`, in monotonic milliseconds.
    func take(carrying state: SessionState, openedAfter time: Int) -> UpstreamLink? {
        links.lastIndex { $0.startedAt > time && $0.carried.agrees(with: state) && !$0.isHeld }.map { links.remove(at: $0) }
    }

    /// Removes and returns a link on which the login of `identity` can be checked again. Its user stays the same, whatever Redis answers.
    func takeForLogin(of identity: Int) -> UpstreamLink? {
        links.lastIndex { $0.carried.identity == identity && $0.takesLogin }.map { links.remove(at: $0) }
    }

    /// Closes a link of some client's user, to make room at the server.
    func releaseOfAnyUser() { links.lastIndex { $0.carried.identity > 0 && !$0.isHeld }.map { links.remove(at: $0) }?.releaseAnswered() }

    func releaseAll(of identity: Int) {
        while let index = links.firstIndex(where: { $0.carried.identity == identity }) {
            links.remove(at: index).releaseAnswered()
        }
    }

    /// Removes and returns a link with `state` that need not be replaced.
    func takeSurplus(carrying state: SessionState) -> UpstreamLink? {
        guard count(carrying: state) > countWanted(of: state) else { return nil }
        return links.lastIndex { $0.carried == state && !$0.isHeld }.map { links.remove(at: $0) }
    }

    /// Removes and returns a link for a question of the pool itself.
    func takeAny() -> UpstreamLink? { links.lastIndex { !$0.isHeld && $0.isReady }.map { links.remove(at: $0) } }

    /// Removes and returns a link of the proxy's own user on which no reply is awaited.
    func takeQuiet() -> UpstreamLink? { links.lastIndex { $0.loginChance == .now() }.map { links.remove(at: $0) } }

    /// Removes and returns a link for the last commands to a former master, even if sending is held.
    func takeMessenger() -> UpstreamLink? {
        links.lastIndex { $0.isReady && $0.unsentBytes == 0 && $0.carried.identity == 0 }.map { links.remove(at: $0) }
    }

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
        // A user that may not name connections could not remove the name, and the next client would see it.
        guard link.carried.name.isEmpty || link.carried.identity == 0 else { return link.releaseAnswered() }
        // CLIENT LIST must not show a client that has left.
        link.show(nil)
        if !link.carried.name.isEmpty, let preparation = LinkPreparation(from: link.carried, to: link.carried.shared) {
            link.lend(to: self, link.carried.shared, preparation)
        } else {
            link.lend(to: self)
        }
        link.idleSince = pool.loop.nowMilliseconds
        links.append(link)
        if link.carried.identity > 0, links.count > Self.departedLinksMax {
            limitDepartedLinks(sparing: link.carried.identity)
        }
    }

    /// - Parameter identity: that of a client that may be just logging in.
    private func limitDepartedLinks(sparing identity: Int) {
        func hasDeparted(_ link: UpstreamLink) -> Bool {
            link.carried.identity != identity && !link.isHeld && pool.users.isUnused(link.carried.identity)
        }
        guard links.count(where: hasDeparted) > Self.departedLinksMax, let oldest = links.firstIndex(where: hasDeparted) else { return }
        links.remove(at: oldest).releaseAnswered()
    }

    func removeAll() {
        links = []
        (settling, millisecondsMax) = (nil, .max)
    }

    /// Closes the oldest link to make room for another.
    func releaseOldest() {
        if !links.isEmpty { links.removeFirst().release() }
    }

    func releaseAll() { while !links.isEmpty { releaseOldest() } }

    /// Closes the links that nobody may get any longer, and checks those that may be silent.
    func removeSpent() {
        while let index = links.firstIndex(where: \.isSpent) {
            takeBack(links.remove(at: index))
        }
        if settling?.isSpent == true { settling.take()?.release() }
    }

    /// Notes that the server has closed a link that was idle for this long.
    func serverClosedLink(after milliseconds: Int) {
        // The server checks its clients only now and then, so it is late.
        if milliseconds >= Self.serverTimeoutMillisecondsMin { millisecondsMax = min(millisecondsMax, milliseconds / 2) }
    }

    /// Closes surplus links that were idle for longer than the timeout, and those that the server may be about to close.
    func sweep(now: Int) {
        while let index = links.firstIndex(where: { $0.isReady && now - $0.idleSince > millisecondsMax }) { links.remove(at: index).release() }
        if pool.context.files.areShort { releaseAll() }
        while links.count > warmCount {
            let surplus = links.firstIndex { link in
                now - link.idleSince > pool.settings.redis.idleLinkTimeoutMilliseconds
                    && count(carrying: link.carried.shared) > countWanted(of: link.carried)
            }
            guard let surplus else { return }
            links.remove(at: surplus).release()
        }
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
        links.removeAll { $0 === link }
    }
}
