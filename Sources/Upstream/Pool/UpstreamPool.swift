import Access
import Bytes
import EventLoop
import Forwarding
import Logging
import Observability
import RESP
import Routing
import Sentinel

/// A client or task that waits for a master, on one loop.
public protocol MasterWaiter: AnyObject {
    /// A master may be reachable (again): try.
    func masterMayBeReachable()
    /// Gives up if it has waited for too long.
    func giveUpWaiting(now: Int)
}

/// All links of one loop to one master, and the clients that wait for it.
///
/// The control loop opens and closes the route: ``fence(isEnd:)`` cuts every link, ``open(_:)`` allows new ones. In between,
/// nothing is sent to any server.
public final class UpstreamPool {
    /// The most links that may be connecting at a time. More could overflow the server's queue of new connections (`tcp-backlog`,
    /// 511), and a connect that is dropped there is repeated only after a second.
    private static let settlingMax = 128
    /// The most with TLS at first; each that settles allows one more. A handshake costs the server milliseconds, which delays the others
    /// and the commands of the first clients.
    static let firstHandshakesMax = 2

    let loop: EventLoop
    public let context: LoopContext
    /// Changes apply to links that are opened afterwards.
    public var settings: UpstreamSettings {
        didSet {
            login.change(to: settings.login)
            identities.change(own: settings.login.user, settings.login.password)
            areLinksRefused = false
            limitShortScripts()
            sharedLinks.forgetRefusals()
            (idle.warmCount, idle.timeoutMilliseconds) = (settings.warmLinks, settings.idleLinkTimeoutMilliseconds)
            if settings.sharedLinksPerLoop != oldValue.sharedLinksPerLoop { sharedLinks.replace() }
            if settings.login.user != oldValue.login.user { ownUserChanged() }
        }
    }
    /// The proxy's own user and password.
    var login: ChangingLogin
    /// Whether the proxy's own password was refused on the last link.
    var areLinksRefused = false {
        didSet { if oldValue, !areLinksRefused { context.events?.linksRefused(self, nil) } }
    }
    /// The pool's index.
    public let index: Int
    public let census: ServerCensus
    /// The servers that it stands for, with routes, replicas or a cluster; nil if it has links to one itself.
    public private(set) var cluster: ServerGroup?

    /// Connects the links to a server within the process, for tests.
    var inMemoryTransport: ((UpstreamLink) -> StreamSocket)?

    /// Lets it stand for several servers, which have pools of their own.
    public func leadToCluster() { cluster = cluster ?? ServerGroup(self, context) }

    public let transactions: TransactionTrust
    public let shortScripts = ShortScripts()
    /// The replicas that may answer reads in place of the pool's master; nil without such a rule.
    private var readServers: ReadServers?
    /// The same, or the policy alone while they are unknown.
    var readChoices: ReadServers? { cluster == nil ? readServers ?? settings.readServers : nil }
    /// The number of clients that have got a server for reads.
    private var readTurn = 0

    /// Returns the next number each time, so that clients spread over the replicas.
    func nextReadTurn() -> Int {
        readTurn &+= 1
        return readTurn & .max
    }

    /// The TLS settings for links; nil for plain TCP.
    public var tls: TLSClientContext? { didSet { promotions.drop() } }
    /// Where links may go, and whether anything may be sent.
    private var gate = RouteGate<MasterRoute>()
    /// The master's state, as last reported by the control loop.
    package var topology: Topology
    private var settlingCount = 0
    private var isWakingDue = false
    var links: [ObjectIdentifier: UpstreamLink] = [:]
    public private(set) lazy var sharedLinks = SharedLinks(self)
    public private(set) lazy var dedicatedLinks = DedicatedLinks(self)
    let idle: IdleLinks
    public let ownReplies = OwnLinkRepliesReserve()
    var identities: ClientIdentities
    public private(set) lazy var greetings = Greetings(self)
    public private(set) lazy var access = ServerAccess(self)
    public private(set) lazy var scripts = MasterScripts(self)
    public private(set) lazy var promotions = PromotionConnections(self)
    var idleMillisecondsMax = Int.max
    /// The subscriptions of HTTP and WebSocket clients.
    public private(set) lazy var channels = ChannelHubs(self, context, countMax: settings.subscriptionLinks)
    /// They answer reads of some keys from memory, each for the services that have its settings.
    var caches: [HotKeys] = []
    private var waiters = [ObjectIdentifier: any MasterWaiter](minimumCapacity: 8)

    public init(_ context: LoopContext, index: Int, name: String, settings: UpstreamSettings, tls: TLSClientContext?, _ census: ServerCensus) {
        self.context = context
        topology = Topology(masterName: name)
        self.index = index
        self.settings = settings
        self.census = census
        loop = context.loop
        transactions = TransactionTrust(isPossible: settings.keepsClients)
        login = ChangingLogin(settings.login)
        identities = ClientIdentities(own: settings.login.user, settings.login.password, countMax: settings.identitiesMax)
        idle = IdleLinks(warmCount: settings.warmLinks, timeoutMilliseconds: settings.idleLinkTimeoutMilliseconds)
        limitShortScripts()
        idle.wasLost = { [unowned self] link, reason in
            idleLinkEnded(link, reason)
            loop.atTurnEnd { [self] in warmUp() }
        }
        self.tls = tls
    }

    /// Ends blocking commands at the previous master.
    private var unblocking: Unblocking?

    /// The links on which only a blocking command is in flight, and their ids at the server.
    var blockedLinks: [(link: UpstreamLink, id: Int)] {
        links.values.compactMap { link in link.serverID.flatMap { link.hasOnlyBlockingCommand ? (link, $0) : nil } }
    }

    /// Whether the master is so new that its replicas may not have connected yet. What it refuses for lack of them is tried again.
    public var awaitsReplicas: Bool { settings.keepsClients && gate.hasNewMaster(now: loop.nowMilliseconds, within: holdMilliseconds) }

    private var doubtLimit = DoubtLimit()

    /// Whether an error by which the server denies being a master is to be believed.
    public var believesDenials: Bool { settings.keepsClients && doubtLimit.allowsDoubt(now: loop.nowMilliseconds) }

    /// Notes that the server denied being a master.
    public func noteDenial() { if hasRoute { doubtLimit.note(now: loop.nowMilliseconds) } }

    /// Why nothing can be sent, as shown to clients.
    public var unavailableReason: String {
        if topology.isPaused { return Hold.pause.reason }
        if let hold = gate.hold { return hold.reason }
        if case .unavailable(let reason) = topology.availability { return reason }
        if !hasRoute { return "the master is being changed" }
        return isServerFull ? "max number of clients reached at the master" : "the master does not answer"
    }

    /// Until when CLIENT PAUSE blocks writes, in monotonic milliseconds; 0 if it does not.
    var pausedUntilMilliseconds = 0
    /// The address of the master, also while there is no route to it.
    private var lastAddress = ""
    /// The same, or the addresses of all masters that the pool stands for.
    var masterAddresses: [String] { cluster?.masters.flatMap(\.masterAddresses) ?? [lastAddress] }
    /// See ``MasterRoute/serversID``.
    public private(set) var serversID = 0
    public var serverIsPaused: Bool { pausedUntilMilliseconds > loop.nowMilliseconds }

    /// Whether there is a master to send to.
    public var hasRoute: Bool { gate.isOpen }
    var route: MasterRoute? { gate.route }
    var term = MasterTerm()
    var master: WriteHistory.Master { .init(pool: index, term: term.number(census)) }

    /// Whether a link was lost, or could not be opened, and none has settled since.
    var isLost = false
    /// The number of links that have settled since the route was opened.
    private var settledCount = 0
    private var settlingLimit: Int { tls == nil ? Self.settlingMax : min(Self.settlingMax, Self.firstHandshakesMax + settledCount) }
    /// Whether the server had no room for the last link.
    var isServerFull = false
    /// Whether there is a master that answers, as far as is known.
    public var isServing: Bool { hasRoute && !isLost }

    /// Whether a question would probably be answered now.
    var isAnswering: Bool { hasRoute && readServers?.isMasterSilent != true && (!isLost || sharedLinks.acceptingCount > 0) }

    /// Number of links, settled or not.
    var linkCount: Int { links.count }

    /// Counters since the start.
    package var counters = PoolCounters()
    /// Commands by kind, from clients of all fronts.
    public let tally = CommandTally()
    let latencies = DurationHistogram()

    /// The counters, including current values.
    package var snapshot: PoolCounters {
        var counters = counters
        counters.links = links.count
        counters.linksShared = sharedLinks.acceptingCount
        counters.linksIdle = idle.count + access.probe.settledCount
        counters.linksSettling = settlingCount
        counters.linkBufferBytes = links.values.reduce(0) { $0 + $1.unsentBytes }
        counters.clientsWaiting = waiters.count
        counters.commandsByClass = tally.byClass
        counters.errorsByClass = tally.errorsByClass
        counters.latencies = latencies.counts
        counters.keysByRoute = cluster?.routeTally.byPrefix ?? [:]
        for cache in caches { cache.count(in: &counters) }
        return counters
    }

    // MARK: The route

    /// Cuts every link by RST and forgets the route; nothing is sent until ``open(_:)``.
    ///
    /// - Parameter isEnd: whether the process is ending, so that no blocking command continues elsewhere.
    public func fence(isEnd: Bool = false) {
        countHeldClients()
        for cache in caches { cache.mastersChanged() }
        gate.closed()
        settledCount = 0
        greetings.forget()
        distrustServer()
        // Links opened before this no longer count. Those opened within this millisecond do.
        access.forget(upTo: loop.nowMilliseconds - 1)
        idleMillisecondsMax = .max
        pausedUntilMilliseconds = 0
        unblocking?.end()
        unblocking = isEnd ? nil : beginUnblocking()
        if isEnd { promotions.drop() }
        idle.removeAll()
        for link in Array(links.values) where !link.isUnblocking {
            counters.linksFenced += 1
            link.fence()
        }
    }

    /// Allows links to `route`, and resumes those that were suspended in the same generation.
    public func open(_ route: MasterRoute) {
        if gate.generation != route.generation { term.masterChanged() }
        gate.opened(route, generation: route.generation, now: loop.nowMilliseconds)
        isLost = false
        (serversID, lastAddress) = (route.serversID, "\(route.address)")
        for link in links.values where !link.isUnblocking { link.resumeWriting() }
        // First, before waiting clients take all the room that the server has.
        access.masterChanged()
        scripts.load()
        wakeWaiters()
        warmUp()
    }

    /// Counts the clients that are already waiting. Those that begin to wait while there is no route count themselves.
    private func countHeldClients() { if hasRoute { counters.clientsHeld += waiters.count } }

    /// Sends nothing more, and keeps the links, until the route is opened again or fenced.
    public func suspend(_ reason: Hold) {
        countHeldClients()
        for cache in caches { cache.mastersChanged() }
        guard gate.held(reason, now: loop.nowMilliseconds) else { return }
        for link in Array(links.values) {
            // The role reported to an unsettled link may be from before the stall.
            if link.isReady { link.holdWriting() } else { link.abandon("not settled before a pause") }
        }
    }

    // MARK: Waiting for a master

    /// Lets waiting clients try again. Called for a new route, and by the sweep while links to it fail.
    func wakeWaiters() {
        guard hasRoute else { return }
        for waiter in Array(waiters.values) where settlingCount < settlingLimit { waiter.masterMayBeReachable() }
    }

    /// Notes that a link has settled or failed. After a success, the next link may be opened; after a failure, the next attempt
    /// is left to the sweep, because it could fail at once again.
    func settlingEnded(inSuccess: Bool) {
        settlingCount -= 1
        if inSuccess {
            (isLost, areLinksRefused, isServerFull) = (false, false, false)
            settledCount += 1
        }
        wakeLater(inSuccess)
    }

    func wakeLater(_ isDue: Bool = true) {
        guard isDue, !isWakingDue else { return }
        isWakingDue = true
        loop.atTurnEnd { [self] in
            isWakingDue = false
            warmUp()
            wakeWaiters()
        }
    }

    public func addWaiter(_ waiter: any MasterWaiter) { waiters[ObjectIdentifier(waiter)] = waiter }
    public func removeWaiter(_ waiter: any MasterWaiter) { waiters[ObjectIdentifier(waiter)] = nil }

    /// Returns whether Redis accepts links with `state`, by opening a shared one. Of several servers, one speaks for all.
    public func acceptance(of state: SessionState, slot: Int) -> SharedLinkAnswer {
        guard let cluster else { return sharedLinks.link(carrying: state, slot: slot) }
        guard cluster.map.isAcrossPools || state.database == 0 else { return .refused("ERR SELECT is not allowed in cluster mode") }
        guard let first = cluster.map.isAcrossPools ? cluster.masters.first : cluster.spokesman, let there = cluster.state(state, at: first) else {
            return .waiting
        }
        let answer = first.acceptance(of: there, slot: slot)
        if case .waiting = answer { cluster.follow(first) }
        return answer
    }

    // MARK: Links for one owner

    /// Returns a link with `state` for `owner` alone: an idle one, or a new one that must still settle. Returns nil while there
    /// is no master, if the loop has too many links, or if too many are connecting. Waiting clients are notified when they can
    /// try again.
    ///
    /// - Parameters:
    ///   - mayCallScripts: whether scripts may be called on it, so that a new master must have them first.
    ///   - isNew: whether it must be a new one, which shows that the server answers.
    ///   - confirmsName: whether it is ready only when the server shows the name of `state`.
    public func link(
        carrying state: SessionState, mayCallScripts: Bool = true, isNew: Bool = false, confirmsName: Bool = false,
        for owner: any UpstreamLinkOwner
    ) -> UpstreamLink? {
        guard hasRoute, !mayCallScripts || !scripts.isLoading else { return nil }
        guard !isNew, let link = idle.take(carrying: state) else { return newLink(carrying: state, for: owner) }
        if link.carried == state {
            link.lend(to: owner)
            return link
        }
        guard var preparation = LinkPreparation(from: link.carried, to: state) else {
            link.release()
            return nil
        }
        if confirmsName { preparation.confirmName() }
        link.lend(to: owner, state, preparation)
        return link
    }

    func newLink(carrying state: SessionState, isForAccessCheck: Bool = false, for owner: any UpstreamLinkOwner) -> UpstreamLink? {
        guard let route, cluster == nil, settlingCount < settlingLimit else { return nil }
        guard isForAccessCheck || links.count - access.probe.linkCount < settings.linksMax else {
            context.boundReached("redis.dedicated_links_max")
            // The idle links are for other users. Closing one makes room, and waiting clients are notified then.
            if owner !== idle { idle.releaseOldest() }
            return nil
        }
        // No link may be opened for a forgotten identity: it would have the proxy's own.
        guard identities.isKnown(state.identity) else { return nil }
        settlingCount += 1
        let client = identities.credentials(of: state.identity)
        var handshake = UpstreamHandshake(
            user: login.shown.user, password: state.identity == SessionState.unauthenticated ? nil : login.shown.password, client: client,
            clientComesFirst: access.demandsPassword, database: state.database, protocolVersion: state.protocolVersion, clientName: state.name,
            asksForFacts: greetings.told(protocolVersion: state.protocolVersion) == nil, asksForID: settings.keepsClients && !isForAccessCheck,
            verifiesRole: settings.verifiesRole)
        handshake.greets = !isForAccessCheck
        handshake.isForReplica = settings.isReplica
        handshake.takesUndisclosedRole = state.identity == SessionState.unauthenticated
        handshake.mustBeServed = state.identity == 0 && access.lacksPassword
        handshake.mustBeRefused = state.identity == SessionState.unauthenticated
        handshake.waitsForData = settings.keepsClients
        handshake.introducer = identities.introducer(of: state.identity)
        let link = UpstreamLink(self, route, handshake, carrying: state, owner: owner)
        link.isForAccessCheck = isForAccessCheck
        links[ObjectIdentifier(link)] = link
        census.addLinks(1)
        counters.linksOpened += 1
        return link
    }

    /// Opens another idle link if there are too few, one at a time.
    private func warmUp() {
        guard hasRoute, !census.isMonitored, let missing = idle.missing else { return }
        if missing.identity != 0 || access.mayServeOwnUser { idle.settling = newLink(carrying: missing, for: idle) }
    }

    /// Counts what becomes of a request that its server has not answered.
    public func count(_ verdict: ReturnedRequest) {
        switch verdict {
        case .resend, .rerun: counters.requestsRunAgain += 1
        case .unknown: counters.unknownOutcomes += 1
        case .notExecuted: counters.refusedNoMaster += 1
        case .reply: break
        }
    }

    // MARK: The server

    /// Updates the replicas that may answer reads. If the master has fallen silent, the reads that it owes run there.
    public func readServersChanged(_ servers: ReadServers?) {
        let fallsSilent = servers?.isMasterSilent == true && readServers?.isMasterSilent != true
        readServers = servers
        if fallsSilent { sharedLinks.handOverReads() }
    }

    /// Notes that the server was reconfigured, so that what is known of it may be outdated.
    func serverReconfigured() {
        distrustServer()
        access.forget(upTo: loop.nowMilliseconds)
        greetings.serverReconfigured()
    }

    private func limitShortScripts() { shortScripts.limitMicroseconds = settings.keepsClients ? settings.sharedScriptMicroseconds : 0 }

    /// Notes bytes for `owner` in which `count` replies end.
    @inline(__always) public func timeScripts(_ bytes: UnsafeRawBufferPointer, completing count: Int, for owner: RequestLedger.Owner) {
        if shortScripts.isTiming { shortScripts.repliesArrived(count, isError: bytes.first == UInt8(ascii: "-"), for: owner, now: loop.turnStamp) }
    }

    /// Uses own links for transactions and scripts again, because the server is another one, or may have changed its rules.
    func distrustServer() {
        transactions.forget()
        shortScripts.forget()
        (shortScripts.server, shortScripts.usersWithoutEval) = (.unknown, [])
    }

    // MARK: Time

    /// Cuts shared links with an overdue reply, and all links after too long a suspension, and notifies waiting clients or lets
    /// them give up.
    public func sweep(now: Int) {
        if gate.isHeldTooLong(now: now, limit: holdMilliseconds) { fence() }
        sharedLinks.sweep(now: now)
        idle.sweep(now: now)
        releaseLinksBeforeServerDoes(now: now)
        access.refresh(now: now)
        scripts.load()
        for cache in caches { cache.sweep(now: now) }
        warmUp()
        guard !waiters.isEmpty else { return }
        for waiter in Array(waiters.values) { waiter.giveUpWaiting(now: now) }
        wakeWaiters()
    }
}
