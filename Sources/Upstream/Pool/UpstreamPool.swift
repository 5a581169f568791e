import Access
import Cache
import EventLoop
import Forwarding
import Observability
import Routing
import Sentinel

/// The way from one loop to one master: whether anything may be sent there, and the parts that keep its links, users, scripts and caches.
///
/// The control loop opens and closes the route: ``fence(isEnd:)`` cuts every link, ``open(_:)`` allows new ones. In between,
/// nothing is sent to any server.
public final class UpstreamPool {
    let loop: EventLoop
    public let context: LoopContext
    /// Changes apply to links that are opened afterwards.
    public var settings: UpstreamSettings {
        didSet {
            users.login.change(to: settings.login)
            if settings.login != oldValue.login { renewal.loginChanged() }
            links.settingsChanged()
            limitShortScripts()
            sharedLinks.forgetRefusals()
            if settings.redis.sharedLinks != oldValue.redis.sharedLinks { sharedLinks.replace() }
            if settings.login.user != oldValue.login.user { ownUserChanged() }
            if settings.confirmsWrites != oldValue.confirmsWrites || settings.redis.writes.holdsReads != oldValue.redis.writes.holdsReads {
                needsOtherLinks = true
            }
        }
    }
    public let index: Int
    public let census: ServerCensus
    /// The servers that it stands for, with routes, replicas or a cluster; nil if it has links to one itself.
    public private(set) var serverGroup: ServerGroup?

    /// The pool of the whole Redis Cluster, if it is a node of one.
    public unowned var clusterPool: UpstreamPool?
    /// Connects the links to a server within the process, for tests.
    var inMemoryTransport: ((UpstreamLink) -> StreamSocket)?

    /// Returns whether both are nodes of one cluster, and so have the same users.
    func isInCluster(with other: UpstreamPool) -> Bool { clusterPool != nil && clusterPool === other.clusterPool }

    /// The pool of the master to which its clients are pinned; itself if it has links, or no such master.
    @inline(__always) public var server: UpstreamPool { serverGroup?.map.soleMaster.map { context.pools[$0] } ?? self }
    /// The pool that a client without a link waits for.
    public var awaited: UpstreamPool { hasRoute ? server : self }

    /// Returns who keeps the state of `client` now.
    @inline(__always) public func binding(of client: RequestLedger.Owner) -> Binding {
        if let held = context.routers[client]?.state, !held.isEmpty { return .fanOut(held) }
        return serverGroup?.binding ?? .oneServer
    }

    /// Lets it stand for several servers, which have pools of their own.
    public func leadToGroup() { serverGroup = serverGroup ?? ServerGroup(self, context) }

    public let transactions: TransactionTrust
    public let shortScripts = ShortScripts()
    /// The replicas that may answer reads in place of the pool's master; nil without such a rule.
    private var readServers: ReadServers?
    /// The same, or the policy alone while they are unknown.
    var readChoices: ReadServers? { serverGroup == nil ? readServers ?? settings.readServers : nil }
    /// The number of clients that have got a server for reads.
    private var readTurn = 0

    /// Returns the next number each time, so that clients spread over the replicas.
    func nextReadTurn() -> Int {
        readTurn &+= 1
        return readTurn & .max
    }

    /// The TLS settings for links; nil for plain TCP.
    public var tls: TLSClientContext? { didSet { promotions.drop() } }
    /// Whether a reload is about to cut its links.
    public var isBeingReplaced = false
    /// Whether a reload has changed what its links must do, so that the watch will cut them.
    private var needsOtherLinks: Bool = false
    /// Whether a cut of its links is the operator's order, which keeps subscribers as a failover does.
    public var isCutForReload: Bool { needsOtherLinks || (clusterPool ?? self).isBeingReplaced }
    /// Whether it is no longer in the configuration. It keeps its index, which messages between threads carry, and may return.
    public var isRemoved: Bool = false
    /// Until when nobody looks whether a removed pool is still idle. Hundreds can pile up.
    private var restsUntil: Int = 0
    private static let restMilliseconds: Int = 2000
    /// Where links may go, and whether anything may be sent.
    private var gate = RouteGate<MasterRoute>()
    /// The master's state, as last reported by the control loop.
    package var topology: Topology {
        didSet {
            if oldValue.isPaused {
                lastPausedAt = loop.nowMilliseconds
                expectMasterAnew()
            }
            guard topology.masterState != oldValue.masterState else { return }
            let isGone = [.unreachable, .refusing, .loading].contains(topology.masterState)
            let hadMaster: Bool = !lacksMaster
            outage.watchReported(isGone: isGone, now: loop.nowMilliseconds)
            reviewHeldClients(hadMaster: hadMaster)
        }
    }
    /// When the last pause has ended, in monotonic milliseconds.
    private var lastPausedAt: Int = .min
    var outage: Outage
    /// The clients that have waited in the present outage, by slot, so that the number of connections bounds the size. A cluster keeps those
    /// of its nodes, because a client waits for the former master of a shard, and then for the next.
    private var heldClients: [UInt32: RequestLedger.Owner] = [:]
    public private(set) lazy var links = PoolLinks(self)
    public private(set) lazy var sharedLinks = SharedLinks(self)
    public private(set) lazy var dedicatedLinks = DedicatedLinks(self)
    public private(set) lazy var idle = IdleLinks(self)
    public let ownReplies = OwnLinkRepliesReserve()
    public private(set) lazy var users = RedisUsers(self)
    public private(set) lazy var greetings = Greetings(self)
    public private(set) lazy var greetingReplies = GreetingReplies(self)
    public private(set) lazy var access = ServerAccess(self)
    public private(set) lazy var scripts = MasterScripts(self)
    public private(set) lazy var promotions = PromotionConnections(self)
    public private(set) lazy var waiters = MasterWaiters(self)
    public private(set) lazy var subscribers = AwaitedSubscribers(self)
    public private(set) lazy var confirmation = WriteConfirmation(self)
    public private(set) lazy var recall = LinkRecall(self)
    /// ``serverGroup``, or else a group of this pool alone, for routers that a reload has brought here with their clients' state.
    public private(set) lazy var group = serverGroup ?? ServerGroup(alone: self)
    private(set) lazy var renewal = LoginRenewal(self)
    private(set) lazy var pace = ServerPace(self)
    var roundTrip = RoundTripTime()
    /// Nil unless the watch wants to know how far acknowledged writes go.
    var sampler: OffsetSampler?
    var caches = PoolCaches()
    private(set) lazy var unblockings = Unblockings(self)

    public init(_ context: LoopContext, index: Int, name: String, settings: UpstreamSettings, tls: TLSClientContext?, _ census: ServerCensus) {
        self.context = context
        topology = Topology(masterName: name)
        self.index = index
        self.settings = settings
        self.census = census
        loop = context.loop
        outage = Outage(now: context.loop.nowMilliseconds)
        transactions = TransactionTrust(isPossible: settings.keepsClients)
        self.tls = tls
        limitShortScripts()
    }

    func connectOptions(serverName: String) -> ConnectOptions {
        var options = ConnectOptions(
            timeoutMilliseconds: settings.redis.connectTimeoutMilliseconds, userTimeoutMilliseconds: settings.userTimeoutMilliseconds,
            keepAliveMilliseconds: settings.redis.tcpKeepAliveMilliseconds, tls: tls, serverName: serverName)
        options.waitsForSlowHandshake = true
        return options
    }

    /// How long commands wait for a master, in milliseconds.
    public var holdMilliseconds: Int {
        let failover = context.settings.failover
        return topology.isPaused ? failover.pauseHoldMilliseconds : topology.holdMilliseconds ?? failover.holdMilliseconds
    }

    /// See ``ServerPace/graceMilliseconds``.
    public var graceMilliseconds: Int { pace.graceMilliseconds }
    public var usualReplyMilliseconds: Int { pace.usualReplyMilliseconds }

    /// What becomes of requests that have lost their link, or find none.
    public var recovery: RecoveryPolicy {
        RecoveryPolicy(
            keepsClients: settings.keepsClients, isDirect: settings.failover.isDirect, closesBlocked: settings.closesBlocked,
            holdMilliseconds: requestHoldMilliseconds, slowServerMilliseconds: pace.slowServerMilliseconds,
            isOutOfFiles: isOutOfFiles)
    }

    /// Whether clients wait for a link because the process has no file for it.
    public var isOutOfFiles: Bool { context.files.areShort && hasRoute && links.reachedBound == .openFiles }

    /// How long one request may wait. A pause does not use up the hold, so the limit of a pause still applies for one hold after its end.
    private var requestHoldMilliseconds: Int {
        let hold: Int = clusterHoldMilliseconds ?? holdMilliseconds
        let followsPause: Bool = max(lastPausedAt, clusterPool?.lastPausedAt ?? .min) > loop.nowMilliseconds - hold
        return followsPause ? max(hold, context.settings.failover.pauseHoldMilliseconds) : hold
    }

    private var clusterHoldMilliseconds: Int? { topology.isPaused ? nil : serverGroup?.clusterMap.holdMilliseconds }

    /// Whether an outage of all that it stands for has outlasted the hold, so that nothing waits for it. A pause has its own limit.
    public var isGivenUp: Bool { hasOutlastedHold(outage) || !topology.isPaused && serverGroup?.isGivenUp == true }

    /// Whether it has a master, or has had one and commands still wait for the next.
    public var servesOrHolds: Bool { hasHadMaster && !isGivenUp }

    private var hasHadMaster: Bool { serverGroup?.members.contains(where: \.hasHadMaster) ?? (lastRoute != nil) }

    func hasOutlastedHold(_ outage: Outage) -> Bool {
        let whole = clusterPool ?? self
        let (hold, now) = (whole.clusterHoldMilliseconds ?? whole.holdMilliseconds, loop.nowMilliseconds)
        // Each loop finds the master on its own. None refuses a client after another has served one.
        return !whole.topology.isPaused && outage.hasLasted(hold, now: now) && census.lastAnsweredAt <= now - hold
    }

    /// Returns whether a request that has waited since `time`, in monotonic milliseconds, is refused.
    func isOverdue(since time: Int) -> Bool { isGivenUp || recovery.isOverdue(afterMilliseconds: loop.nowMilliseconds - time) }

    /// Returns whether a request that may be held or in flight has outlasted both the hold and `redis.command_timeout`.
    public func isAnswerOverdue(askedAt time: Int) -> Bool {
        let limit = settings.redis.commandTimeoutMilliseconds
        return limit > 0 && loop.nowMilliseconds - time > limit && isOverdue(since: time)
    }

    /// Lets commands wait for the whole hold again, because a pause has ended or the pool has got other servers.
    public func expectMasterAnew() { outage.restart(now: loop.nowMilliseconds) }

    /// Returns the cache for clients of the loop's service with this index; nil if it has none, or leads to another pool by now.
    @inline(__always) public func hotKeys(of service: Int) -> HotKeys? {
        !caches.all.isEmpty && context.services[service].pool === self ? context.services[service].hotKeys : nil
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
        if topology.masterState == .loading { return "the master is loading its data" }
        if topology.masterState == .refusing, !links.isServerFull { return "the master refuses Mastergate's connections" }
        if let hold = gate.hold { return hold.reason }
        if case .unavailable(let reason) = topology.availability { return reason }
        if !hasRoute { return Hold.reason(forNoRouteAfter: gate.lastHold, isMasterSilent: topology.masterState.isOutOfReach) }
        if isOutOfFiles { return RequestFailure.lackOfFiles }
        if links.reachedBound == .linksMax { return "all connections to the master that redis.dedicated_links_max allows are in use" }
        return links.isServerFull ? "max number of clients reached at the master" : "the master does not answer"
    }

    /// Until when CLIENT PAUSE blocks writes, in monotonic milliseconds; 0 if it does not.
    var pausedUntilMilliseconds = 0
    /// The address of the master, also while there is no route to it.
    private(set) var lastAddress = ""
    private var lastRoute: MasterRoute?
    /// The same, or the addresses of all masters that the pool stands for.
    var masterAddresses: [String] { serverGroup?.members.flatMap(\.masterAddresses) ?? [lastAddress] }
    /// See ``MasterRoute/serversID``.
    public private(set) var serversID = 0
    /// Whether writes would hold up a shared link.
    public var writesWait: Bool { pausedUntilMilliseconds > loop.nowMilliseconds || context.poolsHoldingWrites > 0 && leadsToHeldWrites }
    /// See ``WriteConfirmation/holdsWrites``.
    private(set) var holdsWrites = false {
        didSet {
            guard holdsWrites != oldValue else { return }
            context.poolsHoldingWrites += holdsWrites ? 1 : -1
            writesHeldSince = holdsWrites ? loop.nowMilliseconds : nil
        }
    }
    private(set) var writesHeldSince: Int?
    private var leadsToHeldWrites: Bool { holdsWrites || serverGroup?.members.contains(where: \.leadsToHeldWrites) == true }

    /// See ``Protection/isCutOff``.
    private(set) var isCutOff = false

    func noteHeldWrites() {
        holdsWrites = serverGroup == nil && confirmation.holdsWrites
        let wasCutOff: Bool = exchange(&isCutOff, with: serverGroup == nil && confirmation.protection.isCutOff)
        // The shared links of that time have journals, which cost time.
        if wasCutOff, !isCutOff, !settings.confirmsWrites { sharedLinks.replace() }
    }

    /// Whether there is a master to send to.
    public var hasRoute: Bool { gate.isOpen }
    /// Whether the links of the last route have been cut.
    var isFenced: Bool { !hasRoute && gate.hold == nil }
    var route: MasterRoute? { gate.route }
    /// That of the last route. Each read at a replica asks for it, and must not copy the route.
    private(set) var lastServer: RecentWrites.Server?
    /// That of the last route, also while it is held.
    var generation: UInt64? { gate.generation }
    var master: WriteHistory.Master { .init(pool: index, term: links.term.number(census)) }

    /// Whether there is a master that answers, as far as is known.
    public var isServing: Bool { hasRoute && !links.isLost }

    /// Whether a question would probably be answered now.
    public var isAnswering: Bool { hasRoute && readServers?.isMasterSilent != true && (!links.isLost || sharedLinks.acceptingCount > 0) }

    /// The replies that a pause or a reload waits for.
    public var owedReplyCount: Int { links.all.values.reduce(serverGroup?.owedCopyCount ?? 0) { $0 + $1.owedReplyCount } }

    /// Counters since the start.
    package var counters = PoolCounters()
    /// Commands by kind, from clients of all fronts.
    public let tally = CommandTally()
    let latencies = DurationHistogram()

    /// The counters, including current values.
    package var snapshot: PoolCounters {
        var counters = counters
        counters.links = links.all.count
        counters.linksShared = sharedLinks.acceptingCount
        counters.linksIdle = idle.count + access.probe.settledCount
        counters.linksSettling = links.settlingCount
        counters.linkBufferBytes = links.all.values.reduce(0) { $0 + $1.unsentBytes }
        counters.clientsWaiting = waiters.clientCount
        counters.blockingPops = tally.blockingPops
        counters.commandsByClass = tally.byClass
        counters.errorsByClass = tally.errorsByClass
        counters.latencies = latencies.counts
        counters.keysByRoute = serverGroup?.routeTally.byPrefix ?? [:]
        for cache in caches.all { cache.count(in: &counters) }
        return counters
    }

    // MARK: The route

    /// Cuts every link by RST and forgets the route; nothing is sent until ``open(_:)``.
    ///
    /// - Parameter isEnd: whether the process is ending, so that no blocking command continues elsewhere.
    public func fence(isEnd: Bool = false) {
        caches.mastersChanged()
        let isForReload: Bool = (clusterPool ?? self).isBeingReplaced
        // A master that is left on purpose can still be reached. It has been held first, unless it is the node of a cluster.
        let isLeftOnPurpose: Bool = gate.hold != nil || isForReload && hasRoute
        let hadMaster: Bool = !lacksMaster
        gate.closed()
        outage.routeClosed(now: loop.nowMilliseconds)
        reviewHeldClients(hadMaster: hadMaster)
        confirmation.fenced()
        sampler?.report()
        noteHeldWrites()
        greetings.forget()
        distrustServer()
        // Links opened before this no longer count. Those opened within this millisecond do.
        access.forget(upTo: loop.nowMilliseconds - 1)
        pausedUntilMilliseconds = 0
        if isEnd {
            unblockings.end()
            promotions.drop()
        } else {
            beginUnblocking(isLeftOnPurpose: isLeftOnPurpose)
        }
        if !isForReload { unblockings.hurry() }
        roundTrip = RoundTripTime()
        idle.removeAll()
        links.fence()
        needsOtherLinks = false
        waiters.masterWasLost()
    }

    /// Keeps links with blocking commands for a moment, if there is a link to end the commands.
    private func beginUnblocking(isLeftOnPurpose: Bool) {
        // The id of a link to an earlier master would name another client here.
        let present: [UpstreamLink] = links.all.values.filter { $0.generation == generation && $0.hasOnlyBlockingCommand }
        let blocked: [(link: UpstreamLink, id: Int)] = present.compactMap { link in link.serverID.map { (link, $0) } }
        guard settings.keepsClients else { return }
        for (identity, blocked) in unblockings.byMessenger(blocked) {
            // Only the proxy's own user has a spare link for this.
            let route: MasterRoute? = isLeftOnPurpose || identity != 0 ? lastRoute : nil
            unblockings.begin(blocked) { owner in
                idle.takeMessenger(of: identity) ?? route.flatMap { links.open(carrying: SessionState(identity: identity), to: $0, for: owner) }
            }
        }
    }

    /// Allows links to `route`, and resumes those that were suspended in the same generation.
    public func open(_ route: MasterRoute) {
        if gate.generation != route.generation { links.term.masterChanged() }
        outage.routeOpened(isToAnotherMaster: gate.generation != route.generation, now: loop.nowMilliseconds)
        lastServer = route.server
        gate.opened(route, generation: route.generation, now: loop.nowMilliseconds)
        (serversID, lastAddress) = (route.serversID, "\(route.address)")
        noteHeldWrites()
        lastRoute = route
        reviewHeldClients(hadMaster: false)
        confirmation.routeOpened()
        links.routeOpened()
        // First, before waiting clients take all the room that the server has.
        access.masterChanged()
        scripts.load()
        waiters.wake()
        idle.warmUp()
    }

    /// Whether a client without a link waits for a master, and not just for a connection.
    public var lacksMaster: Bool { !hasRoute || outage.isReportedGone }
    /// When a sweep last found that, in monotonic milliseconds.
    public private(set) var lackedMasterAt: Int = .min

    /// Counts a client that begins to wait, if it waits for a master, and once in an outage. After the hold it is refused, and does not wait.
    func countAsHeld(_ client: RequestLedger.Owner?) {
        guard let client, lacksMaster, !isGivenUp else { return }
        let isNew: Bool = (clusterPool ?? self).heldClients.updateValue(client, forKey: client.slot) != client
        if isNew { counters.clientsHeld += 1 }
    }

    /// Counts the clients that were already waiting when the master went.
    ///
    /// - Parameter hadMaster: whether it had one before the change that has just been made.
    private func reviewHeldClients(hadMaster: Bool) {
        guard lacksMaster else { return (clusterPool ?? self).forgetHeldClientsIfServed() }
        guard hadMaster else { return }
        for client in waiters.clients {
            countAsHeld(client)
        }
    }

    /// The outage of several servers is over when each of their masters is there.
    func forgetHeldClientsIfServed() {
        guard !heldClients.isEmpty, !lacksMaster, !(serverGroup?.awaitsMaster ?? false) else { return }
        heldClients = [:]
    }

    /// Sends nothing more, and keeps the links, until the route is opened again or fenced.
    public func suspend(_ reason: Hold) {
        caches.mastersChanged()
        outage.routeClosed(now: loop.nowMilliseconds)
        let hadMaster: Bool = !lacksMaster
        guard gate.held(reason, now: loop.nowMilliseconds) else { return }
        reviewHeldClients(hadMaster: hadMaster)
        for link in Array(links.all.values) {
            link.owner?.holdBegan()
            // The role reported to an unsettled link may be from before the stall.
            if link.isReady { link.holdWriting() } else { link.abandon("still connecting when a pause began") }
        }
    }

    /// Returns whether Redis accepts links with `state`, by opening a shared one. Of several servers, one speaks for all.
    public func acceptance(of state: SessionState, slot: Int) -> SharedLinkAnswer {
        guard let serverGroup else { return sharedLinks.link(carrying: state, slot: slot) }
        return serverGroup.acceptance(of: state, slot: slot)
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

    /// Gives up the links of the proxy's former user as soon as they are free, and what was remembered for it. The new one may have fewer rights.
    private func ownUserChanged() {
        for link in links.all.values where link.carried.identity == 0 { link.spend() }
        sharedLinks.replace()
        idle.removeSpent()
        if context.watchedKeys != nil { KeyVersions.shared.changed(.any) }
    }

    private func limitShortScripts() { shortScripts.limitMicroseconds = settings.keepsClients ? settings.redis.sharedScriptMicroseconds : 0 }

    /// Returns whether a call of `script` by a user may use a shared link now. Behind routes, the server of its keys has a say as well.
    @inline(__always) public func mayShare(_ script: ShortScripts.Name, as identity: Int) -> Bool {
        shortScripts.isShort(script) && !writesWait
            && (serverGroup != nil || shortScripts.server == .safe && shortScripts.limitMicroseconds > 0 || scripts.areShared(as: identity))
    }

    /// Notes bytes for `owner` in which `count` replies end.
    @inlinable @inline(__always) public func timeScripts(_ bytes: UnsafeRawBufferPointer, completing count: Int, for owner: RequestLedger.Owner) {
        guard shortScripts.isTiming else { return }
        shortScripts.repliesArrived(count, isError: bytes.first == UInt8(ascii: "-"), for: owner, now: context.loop.turnStamp)
    }

    /// Uses own links for transactions and scripts again, because the server is another one, or may have changed its rules.
    func distrustServer() {
        greetingReplies.forget()
        transactions.forget()
        shortScripts.forget()
        (shortScripts.server, shortScripts.usersWithoutEval) = (.unknown, [])
    }

    // MARK: Time

    /// A server that takes no new links may still serve the old ones.
    private var servesOldLinks: Bool { !outage.isReportedGone && links.isAnyReady }

    /// Notes that a link could not be opened. That begins an outage, unless older links serve.
    func noteFailedLink(openedAt: Int) {
        if servesOldLinks {
            outage.masterAnswered(now: loop.nowMilliseconds)
        } else {
            outage.linkFailed(openedAt: openedAt)
        }
    }

    /// The links to a frozen server get no more commands once that server is given up.
    private func reviewOldLinks(now: Int) {
        if servesOldLinks {
            outage.masterAnswered(now: now)
        } else if outage.isReportedGone, hasRoute, isGivenUp {
            if sharedLinks.acceptingCount > 0 { sharedLinks.replace() }
            idle.releaseAll()
        }
    }

    /// Returns whether a reload has removed it, or it led to a node that has left, so long ago that nothing can wait for it.
    private func isRetired(now: Int) -> Bool {
        guard isRemoved || settings.isClusterNode || settings.isReplica, isFenced else { return false }
        guard !(serverGroup?.hasMirrors ?? false) else { return false }
        return links.all.isEmpty && waiters.clientCount == 0 && confirmation.isIdle && caches.all.isEmpty
            && outage.hasLasted(holdMilliseconds, now: now)
    }

    /// Cuts shared links with an overdue reply, and all links after too long a suspension, and notifies waiting clients or lets
    /// them give up.
    public func sweep(now: Int) {
        guard !isRemoved || now >= restsUntil else { return }
        guard !isRetired(now: now) else {
            restsUntil = now + Self.restMilliseconds
            return
        }
        if lacksMaster { lackedMasterAt = now }
        if gate.isHeldTooLong(now: now, limit: holdMilliseconds) { fence() }
        if outage.isUnreachable { reviewOldLinks(now: now) }
        roundTrip.timePassed(now: now)
        pace.sweep(now: now)
        shortScripts.travelMicroseconds = pace.usualReplyMicroseconds
        confirmation.sweep(now: now)
        recall.proceed()
        unblockings.sweep()
        renewal.sweep(now: now)
        serverGroup?.sweepMirrors(now: now)
        sharedLinks.sweep(now: now)
        idle.sweep(now: now)
        access.refresh(now: now)
        scripts.load()
        for cache in caches.all { cache.sweep(now: now) }
        idle.warmUp()
        subscribers.sweep(now: now)
        waiters.sweep(now: now)
    }
}
