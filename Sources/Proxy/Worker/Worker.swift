import Certificates
import Durability
import EventLoop
import Forwarding
import Gateway
import HTTPFrontend
import Logging
import Observability
import RESPFrontend
import Routing
import Sentinel
import Settings
import Upstream

/// Runs one worker loop: takes clients from the acceptor, obeys the control loop's decisions about masters, and applies timeouts.
final class Worker {
    /// Interval between two sweeps, in milliseconds.
    private static let sweepMilliseconds = 50
    /// Each sweep checks one of this many parts of the connections in turn. Clients that wait for a master are checked every time.
    private static let connectionSweepParts = ClientWait.reviewMilliseconds / sweepMilliseconds

    let context: LoopContext
    let http: HTTPLoopState
    private let loop: EventLoop
    private let turns = DurationHistogram()
    private let load: LoopLoad
    private let control: any ControlEvents
    /// All worker loops. What one tells another before it answers a client is known there before that client's next request.
    final class Peers { var mailboxes: [Mailbox<Worker>] = [] }
    let peers: Peers
    /// Accepts connections for all loops. Only the first loop has one.
    var acceptor: Acceptor?
    /// Nil if this is the only loop.
    private var meter: LoadMeter?
    private var sweepTimer: LoopTicker?
    private var dormancy: Dormancy
    private lazy var arrivals = Arrivals { [unowned self] in serve($0.socket, $0.front, service: $0.service) }
    private var sweepCount = 0
    private var portServices: [LoopPlan.Service] = []
    /// How often this loop has doubted each master: after a stall, or after a reply that no master gives.
    private var doubtCounts: [Int] = []
    private var drained: (@Sendable () -> Void)?
    private var webEnd: LoopTimer?
    /// How long responses tell web clients that they are the last, before the remaining clients are disconnected.
    private static let webFarewellMilliseconds = 1000

    init(
        _ loop: EventLoop, index: Int, of loopCount: Int, _ settings: Settings, _ plan: LoopPlan, mailbox: Mailbox<Worker>,
        control: any ControlEvents, load: LoopLoad, budget: DescriptorBudget, log: Logger
    ) {
        self.loop = loop
        self.control = control
        self.load = load
        let peers = Peers()
        self.peers = peers
        context = LoopContext(loop, index: index, of: loopCount, settings, files: budget.shared, log) { message in
            mailbox.post { message($0.context) }
        } postToLoop: { other, message in
            if peers.mailboxes.indices.contains(other) { peers.mailboxes[other].post { message($0.context) } }
        }
        http = HTTPLoopState(context)
        dormancy = Dormancy(isFirstLoop: index == 0, idleMilliseconds: settings.redis.idleLinkTimeoutMilliseconds)
        meter = loopCount > 1 ? LoadMeter() : nil
        context.events = self
        loop.slept = { [unowned self] milliseconds in slept(milliseconds) }
        apply(plan)
        context.limitRates(plan.rates)
        context.beginAccessLog()
        loop.pauseForBatches(upTo: settings.batchPauseMicroseconds)
        loop.splice(from: settings.spliceBytesMin)
        loop.turnEnded = { [turns] in turns.record($0) }
        if index == 0 { beginSweeps() } else { context.demand = .none }
    }

    // MARK: Pools and services

    /// Applies the current pools and services. Connected clients follow their service.
    func apply(_ plan: LoopPlan) {
        let formerMaps = context.services.map { $0.pool.serverGroup?.map }
        for (index, pool) in plan.pools.enumerated() {
            var upstream = UpstreamSettings(pool.settings)
            upstream.isClusterNode = pool.kind == .node(.master)
            if pool.kind == .node(.replica) || pool.kind == .node(.standby) { upstream.isReplica = true }
            if index < context.pools.count {
                (context.pools[index].settings, context.pools[index].tls) = (upstream, pool.tls)
            } else {
                context.pools.append(UpstreamPool(context, index: index, name: pool.name, settings: upstream, tls: pool.tls, pool.census))
                context.knownLinkIDs.append(KnownLinkIDs())
                doubtCounts.append(0)
            }
            let wasRemoved = exchange(&context.pools[index].isRemoved, with: pool.isGone)
            if wasRemoved, !pool.isGone { context.pools[index].expectMasterAnew() }
            if pool.kind == .cluster { context.pools[index].leadToGroup() }
            if let parent = pool.parent, plan.pools[parent].kind == .cluster { context.pools[index].clusterPool = context.pools[parent] }
            PoolCaches.keep(pool.caches, at: context.pools[index])
        }
        for (pool, planned) in zip(context.pools, plan.pools) { if let routing = planned.routing { pool.serverGroup?.rulesChanged(routing) } }
        context.readPoliciesChanged()
        context.awaitsDocuments = plan.awaitsDocuments
        let former = context.services
        let formerRules = http.rules
        (context.services, http.rules) = ([], [])
        for (index, service) in plan.services.enumerated() {
            // Only ports without a name lead to the first service.
            context.services.append(makeService(service, names: index == 0 ? plan.named.ofHTTP : nil))
        }
        var (gone, chosen): ([Int], [Int: Int]) = ([], [:])
        for (index, service) in former.enumerated() where index >= plan.services.count {
            let number = plan.named.all.firstIndex { $0.name == service.chosenName }
            if let number {
                chosen[number] = index
            } else {
                gone.append(index)
                http.rules.append(formerRules[index])
            }
            context.services.append(number.flatMap { makeService(plan, named: $0) } ?? service)
        }
        context.choosable = ChoosableServices(indices: chosen) { name in
            let bytes = Array(name.utf8)
            return plan.named.ofRESP.service(of: bytes.span)
        } make: { [unowned self] in
            makeService(plan, named: $0)
        }
        // Clients that were let in by one service's password must not reach the data behind another one's.
        for (index, (before, after)) in zip(exchange(&portServices, with: plan.services), plan.services).enumerated() {
            if before.name != after.name, before.credentials != after.credentials, before.pool != after.pool { gone.append(index) }
        }
        var moves: [Int: ServiceMove] = [:]
        for (index, before) in former.enumerated() where !gone.contains(index) {
            let pool = context.services[index].pool
            guard pool !== before.pool || pool.serverGroup?.map !== formerMaps[index] else { continue }
            moves[index] = ServiceMove(from: before.pool, formerMaps[index] ?? before.pool.group.map, to: pool)
        }
        moveClients(moves, draining: gone)
    }

    private func moveClients(_ moves: [Int: ServiceMove], draining gone: [Int]) {
        for (service, move) in moves {
            if move.pool !== move.formerPool { move.pool.scripts.adopt(move.formerPool.scripts) }
            http.follow(move, of: service)
        }
        for client in clients {
            if gone.contains(client.service) { client.drain() }
            guard let move = moves[client.service], client.pool === move.formerPool else { continue }
            if client.front != nil { context.moveClient(from: move.formerPool, to: move.pool) }
            client.follow(move)
        }
    }

    private func makeService(_ plan: LoopPlan, named number: Int) -> LoopService? {
        guard plan.named.all.indices.contains(number) else { return nil }
        let (name, service) = plan.named.all[number]
        return makeService(service, names: plan.named.ofHTTP, number: number, chosenName: name)
    }

    /// Returns the loop's next service, and gives the gateway its rules for it.
    private func makeService(_ service: LoopPlan.Service, names: ServiceNames?, number: Int? = nil, chosenName: String? = nil) -> LoopService {
        let (settings, credentials) = (context.settings, service.credentials)
        http.rules.append(
            GatewayRules(
                settings.http, credentials: credentials, names: names, service: number,
                notesSender: settings.client.limitsRates || settings.log.requestsMax > 0))
        let pool = context.pools[service.pool]
        let sessionRules = SessionRules(
            settings, credentials: credentials, context.kinds(forClientsOf: pool), pool.tally, context.knownLinkIDs[pool.server.index],
            context.newcomers, pool.server.transactions, pool.shortScripts, run: context.run)
        return LoopService(pool: pool, sessionRules: sessionRules, cache: service.cache, chosenName: chosenName)
    }

    /// Notes the pools whose links a reload is about to cut.
    func reloadReplaces(_ pools: [Int]) {
        for pool in context.pools {
            pool.isBeingReplaced = pools.contains(pool.index)
            if pool.isBeingReplaced { pool.expectMasterAnew() }
        }
    }

    /// Applies new settings. Connected clients stay, with the rules that their session began with.
    ///
    /// - Parameter tls: for connections accepted from now on.
    func settingsChanged(_ settings: Settings, _ plan: LoopPlan, _ tls: TLSContexts) {
        context.settings = settings
        context.memory = MemoryBounds(settings)
        context.limitRates(plan.rates)
        context.beginAccessLog()
        loop.pauseForBatches(upTo: settings.batchPauseMicroseconds)
        loop.splice(from: settings.spliceBytesMin)
        context.checkMemory()
        let former = http.rules
        apply(plan)
        let changed = former.indices.filter { !http.rules[$0].hasSameRights(as: former[$0]) }
        if !changed.isEmpty { for client in clients where changed.contains(client.service) { client.gatewayRulesChanged() } }
        http.settingsChanged()
        acceptor?.admission = Acceptor.Admission(settings)
        acceptor?.tls = tls
    }

    // MARK: Clients

    private var clients: [any FrontConnection] { (0..<context.clients.slotCount).compactMap { context.clients[slot: $0] } }

    /// - Parameter service: the index of the service that the client has connected to.
    func serve(_ accepted: AcceptedSocket, _ front: Front, service: Int) {
        expectClients()
        guard dormancy.isAwake else { return arrivals.add((accepted, front, service)) }
        // While the process ends, the first loop may have reported already that it has no clients left.
        switch context.index == 0 || context.isEnding ? .serves : LinkTrial.verdict(for: context.services[service].pool) {
        case .serves: break
        case .awaits(let server): return arrivals.add((accepted, front, service), awaiting: server)
        case .isRefused: return passToFirstLoop(accepted, front, service: service)
        }
        rouseNextLoop()
        let owner = context.clients.reserve()
        context.counters.connections[front] += 1
        context.counters.connectionsTotal[front] += 1
        let connection: any FrontConnection =
            switch front {
            case .resp: context.respConnection(accepted, service: service, owner)
            case .http: http.connection(accepted, service: service, owner)
            }
        context.clients.fill(owner, connection)
        connection.pool.countClients(1)
        if context.isDraining, front == .resp || webEnd == nil { connection.drain() }
    }

    /// That loop never gives up its links.
    private func passToFirstLoop(_ accepted: AcceptedSocket, _ front: Front, service: Int) {
        peers.mailboxes[0].post { [load] first in
            load.clients.add(front, -1)
            first.load.clients.add(front, 1)
            first.serve(accepted, front, service: service)
        }
    }

    /// Notes that another process accepts new clients. The current ones are served until they leave; then `done` is called.
    func retire(_ done: @escaping @Sendable () -> Void) {
        drained = done
        context.isEnding = true
        checkDrained()
    }

    /// Completes what is in flight and closes every connection, then calls `done`. A client that is disconnected while it sends a
    /// request sees an error. Web clients can be warned, so they are warned first.
    func drain(_ done: @escaping @Sendable () -> Void) {
        drained = done
        context.isEnding = true
        context.isDraining = true
        acceptor = nil
        for client in clients where client.front == .resp { client.drain() }
        webEnd = LoopTimer(loop, milliseconds: min(Self.webFarewellMilliseconds, max(1, context.settings.drainTimeoutMilliseconds / 2))) {
            [unowned self] in
            webEnd = nil
            for client in clients { client.drain() }
            checkDrained()
        }
        checkDrained()
    }

    /// Ends the loop, and cuts the remaining connections.
    func stop() {
        acceptor = nil
        for pool in context.pools { pool.fence(isEnd: true) }
        for client in clients { client.cut() }
        context.flushDrops()
        context.stopSideThread()
        loop.stop()
    }

    private func checkDrained() {
        guard let drained, context.clients.isEmpty, arrivals.isEmpty, acceptor?.awaitsHeaders != true else { return }
        self.drained = nil
        context.markers.removeAll(then: drained)
    }

    // MARK: Masters

    /// Cuts every link to the master of `pool`. Nothing is sent there until ``open(pool:_:doubtCount:)``.
    func fence(pool: Int) {
        guard context.pools.indices.contains(pool) else { return }
        context.pools[pool].fence()
        control.loop(context.index, serves: pool, generation: nil)
    }

    /// Updates the masters and slots of the cluster of `pool`.
    func clusterChanged(pool: Int, _ map: ClusterMap) {
        if context.pools.indices.contains(pool) { context.pools[pool].serverGroup?.clusterChanged(map) }
    }

    /// Notes which replicas may answer reads in place of the master of `pool`.
    func readServersChanged(pool: Int, _ servers: ReadServers?) {
        if context.pools.indices.contains(pool) { context.pools[pool].readServersChanged(servers) }
    }

    func answered(_ answer: ConfirmationAnswer, pool: Int) {
        if context.pools.indices.contains(pool) { context.pools[pool].confirmation.answered(answer) }
    }

    /// Updates the known state of `pool`.
    func topologyChanged(pool: Int, _ topology: Topology) {
        if context.pools.indices.contains(pool) { context.pools[pool].topology = topology }
    }

    /// - Parameter doubtCount: the loop's doubts about this master that were known when this was decided. If there have been
    ///   more, the route is outdated and ignored; a newer one follows.
    func open(pool: Int, _ route: MasterRoute, doubtCount: Int) {
        guard context.pools.indices.contains(pool), doubtCount == doubtCounts[pool] else { return }
        context.pools[pool].open(route)
        control.loop(context.index, serves: pool, generation: route.generation)
    }

    /// Connects to the replica of `pool` that is being promoted.
    func prepare(pool: Int, for address: SocketAddress, serverName: String) {
        if context.pools.indices.contains(pool) { context.pools[pool].promotions.prepare(for: address, serverName: serverName) }
    }

    /// Sends nothing more to the master of `pool` until it is opened again; its links stay.
    func suspend(pool: Int, _ reason: Hold) {
        guard context.pools.indices.contains(pool) else { return }
        context.pools[pool].suspend(reason)
        control.loop(context.index, serves: pool, generation: nil)
    }

    /// Returns how many replies the servers of `pools` owe to this loop.
    func owedReplyCount(at pools: [Int]) -> Int {
        pools.filter(context.pools.indices.contains).reduce(0) { $0 + context.pools[$1].owedReplyCount }
    }

    /// Lets commands wait for the whole hold again at each pool.
    func expectMastersAnew() {
        for pool in context.pools {
            pool.expectMasterAnew()
        }
    }

    /// Handles a stall of the process or the machine. What is known of the masters may be outdated, so commands received
    /// meanwhile must wait until they are confirmed.
    private func slept(_ milliseconds: Int) {
        let watched = context.pools.filter(\.settings.isConfirmedAfterSleep)
        guard !watched.isEmpty else { return }
        for pool in watched {
            // An outage from before the stall may have ended meanwhile.
            pool.expectMasterAnew()
            doubtCounts[pool.index] += 1
            suspend(pool: pool.index, .unconfirmed)
        }
        control.loop(context.index, sleptFor: milliseconds, doubts: doubtCounts)
    }

    // MARK: Time

    /// Keeps the loop and its spare links ready for a while.
    private func expectClients() {
        if dormancy.clientExpected(now: loop.nowMilliseconds) {
            beginSweeps()
            control.loopWakes(context.index)
        } else if dormancy.isAwake {
            context.demand = .expected
        }
    }

    /// Called when the control loop has sent all that a dormant loop has missed, such as a hold after a stall of the process.
    func woke() {
        dormancy.controlAnswered()
        context.demand = .expected
        context.assumeRestarts()
        for pool in context.pools { pool.sweep(now: loop.nowMilliseconds) }
        arrivals.tryAgain()
    }

    /// The acceptor takes the idle loops in order, so the next client's link is ready before that client comes.
    private func rouseNextLoop() {
        guard dormancy.rousesNextLoop(now: loop.nowMilliseconds) else { return }
        if peers.mailboxes.indices.contains(context.index + 1) { peers.mailboxes[context.index + 1].post { $0.expectClients() } }
    }

    /// Lets a dormant loop forget what is no longer recent, before it is asked.
    func catchUp() { if sweepTimer == nil { context.traffic.timePassed(now: loop.nowMilliseconds) } }

    private func beginSweeps() {
        loop.sleepLimitMilliseconds = context.settings.failover.stallLimitMilliseconds
        sweepTimer = LoopTicker(loop, milliseconds: Self.sweepMilliseconds) { [unowned self] in sweep() }
    }

    private func reviewDormancy(now: Int) {
        guard context.clients.isEmpty else {
            expectClients()
            return rouseNextLoop()
        }
        guard dormancy.isUnneeded(now: now) else { return }
        context.demand = .fading
        guard context.releaseUnusedLinks() else { return }
        dormancy.linksReleased()
        context.trimmer.trim()
        context.demand = .none
        loop.sleepLimitMilliseconds = .max
        control.loop(context.index, isDormantWith: snapshot())
        // The ticker must outlast its own callback.
        let ticker = sweepTimer.take()
        loop.atTurnEnd { withExtendedLifetime(ticker) {} }
    }

    private func sweep() {
        let now = loop.nowMilliseconds
        context.sweepMemory()
        context.notices.timePassed(now: now)
        context.sweepDrops(now: now)
        context.newcomers.timePassed(now: now)
        context.traffic.timePassed(now: now)
        for pool in context.pools { pool.sweep(now: now) }
        context.logins.sweep(now: now)
        context.markers.sweep(now: now)
        if let percent = meter?.percent() { load.measured(percent: percent, fill: context.settings.threadFillPercent) }
        sweepCount &+= 1
        for slot in stride(from: sweepCount % Self.connectionSweepParts, to: context.clients.slotCount, by: Self.connectionSweepParts) {
            context.clients[slot: slot]?.sweep(now: now)
        }
        checkDrained()
        reviewDormancy(now: now)
    }

    /// Returns a copy of the counters, including current values.
    ///
    /// - Parameter includingBuffers: whether to add up clients' unread output, which visits every connection.
    func snapshot(includingBuffers: Bool = false) -> LoopCounters {
        var counters = context.counters
        counters.turns = turns.counts
        counters.httpLatencies = http.meter.latencies.counts
        counters.pools = context.pools.map(\.snapshot)
        if includingBuffers { counters.clientBufferBytes += clients.reduce(0) { $0 + $1.bufferedBytes } }
        return counters
    }

    /// Returns how many commands are in flight at those of `pools` that have no route. It visits every connection.
    func inFlightCount(atHeld pools: [Int]) -> Int {
        var sum: Int = 0
        for client in clients {
            if !client.pool.hasRoute, pools.contains(client.pool.index) { sum += client.inFlightWhileHeld }
            for (pool, count) in client.inFlightAtHeldPools where pools.contains(pool) { sum += count }
        }
        return sum
    }
}

extension Worker: LoopEvents {
    func removed(_ connection: any FrontConnection) {
        if let front = connection.front {
            context.counters.connections[front] -= 1
            load.clients.add(front, -1)
            context.files.giveBack()
            connection.pool.countClients(-1)
        }
        loop.atTurnEnd { [self] in
            withExtendedLifetime(connection) {}
            checkDrained()
        }
    }

    func doubted(_ pool: UpstreamPool) {
        doubtCounts[pool.index] += 1
        pool.noteDenial()
        suspend(pool: pool.index, .unconfirmed)
        control.loop(context.index, doubtedMasterOf: pool.index, count: doubtCounts[pool.index])
    }

    func suspectedRestart(of pool: UpstreamPool) {
        doubtCounts[pool.index] += 1
        suspend(pool: pool.index, .restart)
        control.loop(context.index, suspectsRestartOf: pool.index, doubtCount: doubtCounts[pool.index])
    }

    func ask(_ request: ConfirmationRequest, about pool: UpstreamPool) { control.loop(context.index, asks: request, aboutMasterOf: pool.index) }

    func linkFailed(_ pool: UpstreamPool) { control.linkFailed(toMasterOf: pool.index) }

    func checkMap(of pool: UpstreamPool) {
        control.checkMap(of: pool.index) { [post = context.post, index = pool.index] in post { $0.pools[index].serverGroup?.mapWasChecked() } }
    }

    func clientGotCrossSlot(at pool: UpstreamPool) { control.clientGotCrossSlot(at: pool.index) }
    func linksRefused(_ pool: UpstreamPool, _ words: String?) { control.linksRefused(byMasterOf: pool.index, words) }
}
