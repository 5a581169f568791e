import Access
import Bytes
import Cache
import Certificates
import Durability
import EventLoop
import Forwarding
import HTTPFrontend
import Kubernetes
import Logging
import Observability
import Routing
import Sentinel
import Settings
import Upstream
import Watch

/// Everything that runs on the control loop: the watches of all pools, the configuration, and what the admin port shows.
final class ControlPlane {
    let loop: EventLoop
    let mailbox: Mailbox<ControlPlane>
    let configuration: Configuration
    var settings: Settings { configuration.current.settings }
    let log: Logger
    let version: String
    /// Ends the service, as SIGTERM does.
    var beginDrain: () -> Void = {}
    /// Starts another process to take over.
    var beginUpgrade: (@escaping (Upgrade.Outcome) -> Void) -> Void = { $0(.failed("not serving yet")) }
    private(set) var history = TrafficHistory()
    private var historyTimer: LoopTimer?
    /// Called when the content of the status page has changed.
    private var statusChanged: (() -> Void)?
    let startedAtMilliseconds = MonotonicClock.wallMilliseconds()
    /// The worker loops, by index.
    private(set) var workerMailboxes: [Mailbox<Worker>] = []
    fileprivate(set) var dormantLoops = DormantLoops(loopCount: 0)
    private(set) var tls: TLSContexts
    let listenerNames: ListenerNames
    var listeners: [SocketAddress] = []
    private let rates = RateTable()
    /// All names of services since the start.
    private var serviceNames: Set<String> = []
    /// One per pool, by index.
    private var censuses: [ServerCensus]
    private(set) lazy var pools: WatchedPools = WatchedPools { [unowned self] index, pool, settings, tls in
        var log = log
        // The sentinels' name for the master, in the field `master`, may be another one. For pools of the same sentinels it is the same.
        if pool.isDescribed { log[metadataKey: "pool"] = "\(pool.name)" }
        return WatchContext(loop, log, pool: index, settings, tls, lookups, self, self)
    }
    private lazy var lookups: NameLookups = NameLookups(loop) { [mailbox] work in
        mailbox.post { work($0.lookups) }
    } nameFailed: { [log] name, error in
        log.warning("a name no longer resolves, so its last address stays in use", metadata: ["name": "\(name.host)", "error": "\(error)"])
    }
    private(set) var documents: KubernetesWatch?
    /// Whether the process is ending and therefore no longer ready.
    var isDraining = false
    /// Handlers for answers from other loops; see ``expectAnswers(_:)``.
    var questions: [Int: (any Sendable) -> Bool] = [:]
    var lastQuestion = 0
    private(set) lazy var polls = Polls(loop)
    private(set) lazy var reloads = Reloads(self)
    private(set) lazy var moves = Moves(self)
    private(set) lazy var health = Health(self)
    private(set) lazy var former = FormerProcess(loop)
    var tenure = Tenure.inCharge
    /// The names of the pools for which an operator awaits a failover.
    var plannedFailovers: Set<String> = []
    /// Called for each worker loop whose connections have all ended, with the number of the request to end them.
    var drained: ((Int) -> Void)?

    init(_ loop: EventLoop, _ mailbox: Mailbox<ControlPlane>, _ configuration: Configuration, version: String, _ log: Logger) throws {
        self.loop = loop
        self.mailbox = mailbox
        self.configuration = configuration
        serviceNames = Set(configuration.current.settings.services.flatMap(\.names))
        self.version = version
        self.log = log
        let settings = configuration.current.settings
        listenerNames = ListenerNames(settings)
        censuses = settings.pools.map { _ in ServerCensus() }
        tls = try TLSContexts(settings)
        TLSContexts.warn(settings, log)
    }

    /// Starts to watch all pools, and publishes their routes to `workers`.
    func start(workers: [Mailbox<Worker>]) {
        workerMailboxes = workers
        dormantLoops = DormantLoops(loopCount: workers.count)
        if let first = workers.first {
            for worker in workers { worker.post { $0.http.archives.onFirstLoop = { work in first.post { work($0.http.archives) } } } }
        }
        loop.sleepLimitMilliseconds = settings.failover.stallLimitMilliseconds
        loop.slept = { [unowned self] in loopSlept($0) }
        noteDocumentProblems(since: [])
        pools.apply(settings, tls) { _ in }
        moves.start()
        routingChanged()
        followDocuments()
        health.start()
    }

    /// Opens ports whose clients are served on this loop.
    func listen(at addresses: [ListenAddress], front: String, _ inherited: inout InheritedSockets, admit: @escaping (AcceptedSocket) -> Void)
        throws(IOError) -> [Listener]
    {
        var opened: [Listener] = []
        for address in addresses {
            for socket in try FrontListeners.sockets(at: address.endpoint, front: front, &inherited, log) {
                listeners.append(socket.address)
                opened.append(Listener(loop, socket, accepted: admit))
                log.notice("listening", metadata: ["front": "\(front)", "address": "\(socket.address)"])
            }
        }
        return opened
    }

    /// Follows documents in Kubernetes, if that is wanted.
    private func followDocuments() {
        guard let wanted = settings.kubernetes else { return }
        documents = KubernetesWatch(loop, log, wanted, lookups) { [unowned self] in
            configuration.followed = $0
            reloads.request { [unowned self] _ in documents?.tell(configuration.current.verdicts) }
        }
        documents?.start()
    }

    func stop() {
        health.stop()
        documents?.stop()
        moves.stop()
        pools.stop()
    }

    /// Logs what is wrong with documents, unless it was wrong before.
    func noteDocumentProblems(since former: [SettingsError]) {
        let former = Set(former)
        for problem in configuration.current.documentProblems where !former.contains(problem) {
            log.error("a document cannot be used as it is", metadata: ["error": "\(problem)"])
        }
    }

    /// The description of all pools and services for the worker loops.
    var plan: LoopPlan {
        // Before the start, the pools are in the order of the settings.
        let names = pools.all.isEmpty ? settings.pools.map(\.name) : pools.all.map(\.name)
        let servicesByPool = Dictionary(grouping: settings.services) { settings.pools[$0.pool].name }
        let poolsByName = Dictionary(settings.pools.map { ($0.name, $0) }) { first, _ in first }
        let known = names.indices.map { index in
            let watched = pools.all.isEmpty ? nil : pools.all[index]
            let cluster = watched?.cluster
            let name = names[cluster ?? index]
            // A pool that is gone keeps its kind and settings, while its name may stand for another one.
            let pool = watched?.settings ?? poolsByName[name]
            let isGone = watched?.isGone == true
            let kind: LoopPlan.Pool.Kind = cluster != nil ? .node(pools.all[index].role) : pool?.source.isCombined == true ? .cluster : .server
            return LoopPlan.Pool(
                kind: kind, name: names[index], settings: pool.map { settings.scoped(to: $0) } ?? settings,
                tls: (watched?.context.tls ?? tls[pool: name]).redis, census: censuses[index], isGone: isGone,
                caches: isGone || cluster != nil ? [] : servicesByPool[name, default: []].compactMap(\.cache).map(CachedKeys.init), parent: cluster,
                routing: watched?.watch.routing)
        }
        let places = Dictionary(known.indices.filter { !known[$0].isGone }.map { (known[$0].name, $0) }) { first, _ in first }
        func planned(_ service: Settings.Service?) -> LoopPlan.Service {
            let wanted = service.map { settings.pools[$0.pool].name }
            return LoopPlan.Service(
                name: service?.name,
                pool: wanted.flatMap { places[$0] } ?? 0, credentials: service?.credentials,
                cache: service?.cache.map(CachedKeys.init))
        }
        let services = listenerNames.all.map { name in planned(settings.service(named: name).map { settings.services[$0] }) }
        return LoopPlan(
            pools: known, services: services, named: LoopPlan.NamedServices(settings, former: serviceNames, planned), rates: rates,
            awaitsDocuments: configuration.current.awaitsDocuments)
    }

    private static let serviceNamesMax = 10_000

    /// Applies the settings and TLS files that were read again.
    func settingsChanged(_ tls: TLSContexts) {
        if serviceNames.count < Self.serviceNamesMax { serviceNames.formUnion(settings.services.flatMap(\.names)) }
        self.tls = tls
        moves.stop()
        defer { moves.start() }
        pools.apply(settings, tls) { beginning in
            while censuses.count < pools.all.count { censuses.append(ServerCensus()) }
            // Clients that move to a new pool must find it paused at once: they may have waited for longer than a failover may take.
            let topologies = beginning.map { ($0.context.pool, $0.watch.topology) }
            for (pool, topology) in topologies { _ = dormantLoops.note(topology, ofPool: pool) }
            for worker in workerMailboxes {
                worker.post { [settings, plan, tls] worker in
                    worker.settingsChanged(settings, plan, tls)
                    for (pool, topology) in topologies { worker.topologyChanged(pool: pool, topology) }
                }
            }
        }
    }

    /// Makes all watches confirm their masters after a loop was suspended, as when a virtual machine is paused.
    fileprivate func loopSlept(_ milliseconds: Int) {
        let watched = pools.current.filter { $0.settings.source == .sentinels }
        guard !watched.isEmpty else { return }
        log.warning("the process stalled; commands wait until the master is confirmed again", metadata: ["milliseconds": "\(milliseconds)"])
        for pool in watched { pool.finder?.confirmAfterSleep() }
    }

    // MARK: Status

    /// Begins to record the last 15 minutes for the status page. `changed` is called whenever its content changes.
    func gatherHistory(_ changed: @escaping () -> Void) {
        statusChanged = changed
        historyTimer = LoopTimer(loop, milliseconds: TrafficHistory.stepMilliseconds, repeating: true) { [unowned self] in
            collectCounters { [weak self] counters in
                self?.history.add(counters)
                self?.statusChanged?()
            }
        }
    }

    var topologies: [Topology] { pools.current.map(\.watch.topology) }

    /// The masters of `pool`, if it is a whole cluster.
    func cluster(of pool: WatchedPool) -> ClusterState? {
        guard var cluster = pool.finder?.cluster else { return nil }
        for index in cluster.shards.indices { cluster.shards[index].linkCount = cluster.shards[index].pool.map { censuses[$0].linkCount } ?? 0 }
        return cluster
    }

    var awakeMailboxes: [Mailbox<Worker>] { workerMailboxes.indices.filter { !dormantLoops.contains($0) }.map { workerMailboxes[$0] } }
}

extension ControlPlane: WatchEvents {
    func topologyChanged(_ topology: Topology, ofPool pool: Int) {
        let isForAll = dormantLoops.note(topology, ofPool: pool)
        for worker in isForAll ? workerMailboxes : awakeMailboxes { worker.post { $0.topologyChanged(pool: pool, topology) } }
        statusChanged?()
    }

    func makeNode(ofPool pool: Int, named name: String, as role: NodeRole) -> WatchContext {
        let context = pools.addNode(of: pool, named: name, as: role)
        while censuses.count < pools.all.count { censuses.append(ServerCensus()) }
        routingChanged()
        return context
    }

    func readServersChanged(_ servers: ReadServers?, ofPool pool: Int) {
        dormantLoops.note(servers, ofPool: pool)
        for worker in awakeMailboxes { worker.post { $0.readServersChanged(pool: pool, servers) } }
    }

    func dropNode(_ node: WatchContext) { pools.dropNode(node) }

    func routingChanged() {
        let plan = plan
        for worker in workerMailboxes { worker.post { $0.apply(plan) } }
    }

    func clusterChanged(_ map: ClusterMap, ofPool pool: Int) {
        for worker in workerMailboxes { worker.post { $0.clusterChanged(pool: pool, map) } }
    }

    func masterReached(_ offset: UInt64, ofPool pool: Int) { if censuses.indices.contains(pool) { censuses[pool].masterReached(offset) } }

    func tell(loop: Int?, _ answer: ConfirmationAnswer, ofPool pool: Int) {
        for (index, worker) in workerMailboxes.enumerated() where loop ?? index == index { worker.post { $0.answered(answer, pool: pool) } }
    }

    func connectionFellSilent(to server: SocketAddress) {
        for worker in awakeMailboxes {
            worker.post { $0.context.linksMayBeSilent(to: server) }
        }
    }

    func processWasFound(_ runID: String?, at address: SocketAddress, formerAskedAt: Int) {
        guard dormantLoops.processes.found(runID, at: address, formerAskedAt: formerAskedAt) else { return }
        for worker in awakeMailboxes {
            worker.post { [processes = dormantLoops.processes] in $0.context.processes = processes }
        }
    }

    func watchSpeaks(from address: String) {
        for worker in workerMailboxes { worker.post { $0.context.ownTraffic.hide(from: Array(address.utf8)) } }
    }

    func collectCounters(ofPool index: Int, _ done: @escaping (PoolCounters) -> Void) {
        let owners: [WatchedPool] = [pools.all[index]] + pools.leading(to: pools.all[index])
        collectCounters(of: owners + owners.flatMap(\.nodes)) { all in
            var counters: PoolCounters = all[0]
            for other in all[1..<owners.count] { counters.addOutcomes(of: other) }
            done(counters)
        }
    }

    func countInFlight(atHeldPool index: Int, _ done: @escaping (Int) -> Void) {
        let pool: WatchedPool = pools.all[index]
        let servers: [Int] = [index] + (pool.settings.source.isCombined ? [] : pool.nodes.map(\.context.pool))
        let question: @Sendable (Worker) -> Int = { $0.inFlightCount(atHeld: servers) }
        ask(awakeMailboxes, question) { done($0.reduce(0, +)) }
    }
}

extension ControlPlane: RouteSink {
    var loopCount: Int { workerMailboxes.count }

    func fence(pool: Int, generation: UInt64) {
        for (index, worker) in workerMailboxes.enumerated() {
            worker.post { [mailbox] worker in
                worker.fence(pool: pool)
                mailbox.post { $0.pools.all[pool].context.routes.loopFenced(index, generation: generation) }
            }
        }
    }

    func open(pool: Int, generation: UInt64, to address: SocketAddress, serverName: String, serversID: Int, doubts: [Int]) {
        let route = MasterRoute(generation: generation, address: address, serverName: serverName, serversID: serversID)
        for (worker, count) in zip(workerMailboxes, doubts) { worker.post { $0.open(pool: pool, route, doubtCount: count) } }
    }

    func prepare(pool: Int, for address: SocketAddress, serverName: String) {
        for worker in workerMailboxes { worker.post { $0.prepare(pool: pool, for: address, serverName: serverName) } }
    }

    func suspend(pool: Int, _ reason: Hold) { for worker in workerMailboxes { worker.post { $0.suspend(pool: pool, reason) } } }
}

/// Passes the worker loops' reports to the control loop.
struct ControlDoor: ControlEvents {
    let mailbox: Mailbox<ControlPlane>

    func loop(_ loop: Int, serves pool: Int, generation: UInt64?) {
        mailbox.post { control in
            control.pools.all[pool].context.routes.loopServes(loop, generation)
            control.health.reviewReadiness()
        }
    }

    func loop(_ loop: Int, sleptFor milliseconds: Int, doubts: [Int]) {
        mailbox.post { control in
            for (pool, count) in zip(control.pools.all, doubts) { pool.context.routes.loopDoubted(loop, count: count) }
            control.loopSlept(milliseconds)
        }
    }

    func loop(_ loop: Int, doubtedMasterOf pool: Int, count: Int) {
        mailbox.post { control in
            control.pools.all[pool].context.routes.loopDoubted(loop, count: count)
            guard !control.pools.all[pool].isGone else { return }
            control.pools.all[pool].masterDoubted("the server answered like a replica")
            control.moves.ask()
        }
    }

    func loop(_ loop: Int, suspectsRestartOf pool: Int, doubtCount: Int) {
        mailbox.post { control in
            let context: WatchContext = control.pools.all[pool].context
            context.routes.loopDoubted(loop, count: doubtCount)
            context.replication.restartWasSuspected()
            context.routes.resume(after: .restart)
        }
    }

    func loop(_ loop: Int, asks request: ConfirmationRequest, aboutMasterOf pool: Int) {
        mailbox.post { $0.pools.all[pool].context.replication.asked(request, by: loop) }
    }

    func loop(_ loop: Int, isDormantWith counters: LoopCounters) { mailbox.post { $0.dormantLoops.add(loop, counters) } }

    func loopWakes(_ loop: Int) { mailbox.post { $0.workerMailboxes[loop].post($0.dormantLoops.remove(loop)) } }

    func linkFailed(toMasterOf pool: Int) { mailbox.post { $0.pools.all[pool].linkFailed() } }

    func checkMap(of pool: Int, _ done: @escaping @Sendable () -> Void) { mailbox.post { $0.pools.all[pool].finder?.checkMap(done) ?? done() } }

    func clientGotCrossSlot(at pool: Int) { mailbox.post { $0.health.poolsWithCrossSlot.insert(pool) } }

    func linksRefused(byMasterOf pool: Int, _ words: String?) { mailbox.post { $0.pools.all[pool].linksRefused(words) } }
}
