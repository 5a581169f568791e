import Access
import EventLoop
import Forwarding

/// Opens the links of one pool, within its bounds, and draws conclusions from how they settle and end.
public final class PoolLinks {
    /// The most links that may be connecting at a time. More could overflow the server's queue of new connections (`tcp-backlog`,
    /// 511), and a connect that is dropped there is repeated only after a second.
    private static let settlingMax = 128
    /// The most with TLS at first; each that settles allows one more. A handshake costs the server milliseconds, which delays the others
    /// and the commands of the first clients.
    static let firstHandshakesMax = 2

    /// Those who wait for a link ask again more often than this.
    private static let denialMilliseconds = 150

    /// What can deny a link to a master that is there.
    enum Bound { case openFiles, linksMax }

    private unowned let pool: UpstreamPool
    /// Settled or not.
    private(set) var all: [ObjectKey: UpstreamLink] = [:]
    private(set) var settlingCount = 0
    /// The number of links that have settled since the route was opened.
    private var settledCount = 0
    /// Whether a link was lost, or could not be opened, and none has settled since.
    private(set) var isLost = false
    /// When a link was last lost, in monotonic milliseconds.
    private var lostAt: Int = .min
    /// Whether the server had no room for the last link.
    private(set) var isServerFull = false
    /// The bound that has last denied a link, and when, in monotonic milliseconds.
    private var denial: (bound: Bound, at: Int)?
    /// Whether the proxy's own password was refused on the last link.
    private(set) var areRefused = false { didSet { if oldValue, !areRefused { pool.context.events?.linksRefused(pool, nil) } } }
    /// When ``retireAll()`` was last called, in monotonic milliseconds.
    private(set) var retiredAt = Int.min
    /// When a link last ended without having settled.
    private(set) var failedAt = Int.min
    var term = MasterTerm()
    private var restartSigns = RestartSigns()

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// When each link was asked that must answer before it is ready, in monotonic milliseconds.
    var handshakes: [ObjectIdentifier: Int] = [:]
    var oldestHandshakeAt: Int? { handshakes.values.min() }

    /// Whether links are so plentiful that a client may have one that it could do without.
    public var arePlentiful: Bool {
        pool.serverGroup?.servers.allSatisfy(\.links.arePlentiful)
            ?? (!isServerFull && all.count < pool.settings.linksMax / 2 && pool.context.files.arePlentiful)
    }

    /// The bound that clients wait for now; nil for none.
    var reachedBound: Bound? {
        if let servers = pool.serverGroup?.servers { return servers.lazy.compactMap(\.links.reachedBound).first }
        return denial.flatMap { pool.loop.nowMilliseconds - $0.at <= Self.denialMilliseconds ? $0.bound : nil }
    }

    /// Whether a client that waits for a link waits for more than a handshake.
    var areDenied: Bool { reachedBound != nil || isServerFull || pool.subscribers.holdBackCommands() }

    /// Returns whether a client with `identity` may open such a link. A server that has got a password still serves the older links, but no new one.
    public func allowOptionalLink(as identity: Int) -> Bool {
        arePlentiful && (identity != 0 || (pool.serverGroup?.servers ?? [pool]).allSatisfy(\.access.mayServeOwnUser))
    }

    var isAnyReady: Bool { all.values.contains(where: \.isReady) }

    var hasRoomToSettle: Bool { settlingCount < min(Self.settlingMax, pool.tls == nil ? .max : Self.firstHandshakesMax + settledCount) }

    /// Returns a link with `state` for `owner` alone: an idle one, or a new one that must still settle. Returns nil while there
    /// is no master, while subscribers go first, if there are too many links, or if too many are connecting. Waiting clients are notified
    /// when they can try again.
    ///
    /// - Parameters:
    ///   - mayCallScripts: whether scripts may be called on it, so that a new master must have them first.
    ///   - isNew: whether it must have been opened since the last loss, which shows that the server answers.
    ///   - isShared: whether many clients will use it, so that no more such links are needed soon.
    ///   - confirmsName: whether it is ready only when the server shows the name of `state`.
    public func link(
        carrying state: SessionState, mayCallScripts: Bool = true, isNew: Bool = false, isShared: Bool = false, confirmsName: Bool = false,
        for owner: any UpstreamLinkOwner
    ) -> UpstreamLink? {
        guard pool.hasRoute, !mayCallScripts || !pool.scripts.areMissing(for: state.identity) else { return nil }
        if !owner.goesFirst, pool.subscribers.holdBackCommands() { return nil }
        guard let link = isNew ? pool.idle.take(carrying: state, openedAfter: lostAt) : pool.idle.take(carrying: state, isShared: isShared) else {
            return open(carrying: state, use: isShared ? .sharedLink : .ownLink, for: owner)
        }
        if link.carried == state {
            link.lend(to: owner)
            return link
        }
        guard var preparation = link.preparation(for: state) else {
            link.release()
            return nil
        }
        if confirmsName { preparation.confirmName() }
        link.lend(to: owner, state, preparation)
        return link
    }

    /// Returns a link that no client waits for. It takes none that is kept ready for clients.
    func optionalLink(carrying state: SessionState, for owner: any UpstreamLinkOwner) -> UpstreamLink? {
        guard pool.hasRoute else { return nil }
        let surplus = pool.idle.takeSurplus(carrying: state.shared)
        if let preparation = surplus?.preparation(for: state) {
            surplus?.lend(to: owner, state, preparation)
        }
        guard let link = surplus ?? open(carrying: state, use: .ownLink, for: owner) else { return nil }
        makeOptional(link)
        return link
    }

    private func makeOptional(_ link: UpstreamLink) {
        link.isOptional = true
        handshakes[ObjectIdentifier(link)] = nil
    }

    /// - Parameter former: a route that is closed, for the last commands to its master.
    func open(
        carrying state: SessionState, to former: MasterRoute? = nil, use: OpenFiles.Use = .sharedLink, isForAccessCheck: Bool = false,
        for owner: any UpstreamLinkOwner
    ) -> UpstreamLink? {
        guard let route = former ?? pool.route, pool.serverGroup == nil, hasRoomToSettle, pool.context.demand != .none else { return nil }
        guard isForAccessCheck || all.count - pool.access.probe.linkCount < pool.settings.linksMax else {
            pool.context.boundReached("redis.dedicated_links_max")
            // The idle links are for other users. Closing one makes room, and waiting clients are notified then.
            guard owner !== pool.idle else { return nil }
            pool.idle.releaseOldest()
            denial = (.linksMax, pool.loop.nowMilliseconds)
            return nil
        }
        // No link may be opened for a forgotten identity: it would have the proxy's own.
        guard pool.users.isKnown(state.identity) else { return nil }
        guard pool.context.files.take(for: use) else {
            pool.context.boundReached("open files", "the limit of open files allows no more connections to Redis: raise it (ulimit -n, LimitNOFILE)")
            if owner !== pool.idle { denial = (.openFiles, pool.loop.nowMilliseconds) }
            return nil
        }
        settlingCount += 1
        let client = pool.users.credentials(of: state.identity)
        var handshake = UpstreamHandshake(
            user: pool.users.login.shown.user, password: state.identity == SessionState.unauthenticated ? nil : pool.users.login.shown.password,
            client: client,
            clientComesFirst: pool.access.demandsPassword, database: state.database, protocolVersion: state.protocolVersion, clientName: state.name,
            asksForFacts: pool.greetings.told(protocolVersion: state.protocolVersion) == nil,
            asksForID: pool.settings.keepsClients && !isForAccessCheck,
            verifiesRole: pool.settings.verifiesRole)
        handshake.greets = !isForAccessCheck
        handshake.isForReplica = pool.settings.isReplica
        handshake.mustBeInCluster = pool.greetings.wasClusterNode
        handshake.takesUndisclosedRole = state.identity == SessionState.unauthenticated
        handshake.mustBeServed = state.identity == 0 && pool.access.lacksPassword
        handshake.mustBeRefused = state.identity == SessionState.unauthenticated
        handshake.asksForStream = pool.census.knownOffset > 0
        handshake.waitsForData = pool.settings.keepsClients
        handshake.introducer = pool.users.introducer(of: state.identity)
        let link = UpstreamLink(pool, route, handshake, carrying: state, owner: owner)
        link.isForAccessCheck = isForAccessCheck
        all[ObjectKey(link)] = link
        pool.census.addLinks(1)
        pool.counters.linksOpened += 1
        return link
    }

    private func hasLink(from time: Int, besides link: UpstreamLink) -> Bool {
        all.values.contains { $0 !== link && $0.isReady && $0.startedAt <= time }
    }

    /// Returns whether `link`, whose handshake has shown `stream`, may lead to a master that the watch has not checked.
    func suspectsRestart(behind link: UpstreamLink, _ stream: RestartSigns.Stream?) -> Bool {
        // The watch may have seen a later offset since the handshake, or have accepted a master with an earlier one.
        let knownOffset: UInt64 = min(link.knownOffset, pool.census.knownOffset)
        return restartSigns.linkSettled(at: stream, knownOffset: knownOffset) { hasLink(from: $0, besides: link) }
    }

    /// Notes that `link` has settled, perhaps with a server that has started again.
    func settled(_ link: UpstreamLink) {
        guard !link.isUnblocking else {
            settlingCount -= 1
            return
        }
        term.linkSettled(pool.census) { hasLink(from: $0, besides: link) }
        pool.outage.masterAnswered(now: pool.loop.nowMilliseconds)
        pool.census.linkWasAnswered(now: pool.loop.nowMilliseconds)
        pool.scripts.load()
        pool.renewal.linkSettled(link)
        (settlingCount, settledCount) = (settlingCount - 1, settledCount + 1)
        (isLost, areRefused, isServerFull) = (false, false, false)
        if !link.isOptional { pool.waiters.wakeLater() }
    }

    /// Draws conclusions from the end of a link.
    func ended(_ link: UpstreamLink, _ reason: LinkEnd) {
        if link.isUnblocking { return }
        if case .handshake(.full) = reason { pool.census.serverWasFull(now: pool.loop.nowMilliseconds) }
        if case .lost = reason {
            lostAt = pool.loop.nowMilliseconds
        }
        switch reason {
        case .fenced: return
        // A server that is gone ends the other links as well.
        case .lost where link.isOptional && isAnyReady: return
        case .handshake where link.isOptional, .unreachable where link.isOptional:
            pool.counters.linksFailed += 1
            return
        case .handshake(let failure):
            pool.counters.linksFailed += 1
            switch noteRefusal(of: link, failure) {
            case .masterIsThere: return pool.outage.masterAnswered(now: pool.loop.nowMilliseconds)
            case .isReplyToAll: pool.outage.masterAnswered(now: pool.loop.nowMilliseconds)
            case .masterIsUnusable: pool.noteFailedLink(openedAt: link.askedAt)
            }
        case .unreachable:
            pool.counters.linksFailed += 1
            pool.noteFailedLink(openedAt: link.askedAt)
        case .lost:
            pool.sampler?.report()
            restartSigns.linkLost(now: pool.loop.nowMilliseconds)
            term.linkLost(now: pool.loop.nowMilliseconds, pool.census)
            // A restart ends every link.
            if !isAnyReady { pool.scripts.serverMayHaveRestarted() }
        }
        isLost = true
        pool.context.linkFailed(pool, "\(reason)")
    }

    private enum Refusal {
        case masterIsThere
        /// No link is served, but clients get the refusal as their reply. An outage would answer them before Redis has.
        case isReplyToAll
        case masterIsUnusable
    }

    private func noteRefusal(of link: UpstreamLink, _ failure: HandshakeFailure) -> Refusal {
        switch failure {
        case _ where pool.access.note(link, failure) || failure == .passwordMustComeFirst:
            if failure == .passwordMustComeFirst { pool.access.noteRequiredPassword() }
            pool.waiters.wakeLater()
        // A refusal of what a client wants is no reason to doubt the master.
        case .refused: break
        case .authentication where link.carried.identity != 0: break
        case .authentication where pool.users.login.refused(link.ownLogin, now: pool.loop.nowMilliseconds): pool.waiters.wakeLater()
        case .authentication where pool.settings.tellsOfRefusedPassword: return .isReplyToAll
        case .authentication(let words):
            areRefused = true
            pool.context.events?.linksRefused(pool, words)
            return .masterIsUnusable
        case .full:
            isServerFull = true
            if link.isForAccessCheck {
                pool.access.checkFailed()
            } else if link.owner !== pool.idle {
                pool.idle.releaseOfAnyUser()
            }
            pool.context.boundReached("maxclients of Redis", "new connections to Redis wait")
        default: return .masterIsUnusable
        }
        return .masterIsThere
    }

    /// Removes a link that has ended. After one that did not settle, the next attempt is left to the sweep, because it could fail at once again.
    func forget(_ link: UpstreamLink, wasSettling: Bool) {
        if wasSettling {
            settlingCount -= 1
            failedAt = pool.loop.nowMilliseconds
        }
        guard all.removeValue(forKey: ObjectKey(link)) != nil else { return }
        pool.census.addLinks(-1)
        pool.context.files.giveBack()
    }

    func settingsChanged() {
        // Another password may be accepted.
        if areRefused { pool.expectMasterAnew() }
        areRefused = false
    }

    /// Withdraws all links, because the network may have forgotten them. Requests of clients are not cut: after a mere gap, their replies
    /// still come.
    func retireAll() {
        retiredAt = pool.loop.nowMilliseconds
        let present = all.values.filter { !$0.isUnblocking && $0.owner != nil }
        for link in present {
            link.withdraw()
            makeOptional(link)
        }
        let replaceable: [UpstreamLink] = present.filter { $0.owner !== pool.idle && (!$0.isReady || $0.owner?.asksAgainAfterLoss ?? false) }
        pool.idle.removeSpent()
        for link in replaceable {
            link.fence()
        }
        pool.sharedLinks.handOverReads()
        pool.waiters.wakeLater()
    }

    /// Cuts all links but those that still end blocking commands. A link that only awaits its replicas is cut, because no confirmation will come.
    func fence() {
        settledCount = 0
        for link in Array(all.values) where !link.isUnblocking || link.isEndPostponed {
            pool.counters.linksFenced += 1
            link.fence()
        }
    }

    func routeOpened() {
        isLost = false
        restartSigns.routeOpened()
        resumeWriting()
    }

    func resumeWriting() { for link in all.values where !link.isUnblocking { link.resumeWriting() } }
}
