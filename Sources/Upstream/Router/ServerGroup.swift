import EventLoop
import Fanout
import Forwarding
import RESP
import Routing

/// The servers behind one pool on one loop: the nodes of a Redis Cluster, the pools of routes, or a master with its replicas. Each has a pool
/// of its own; the group's pool has no links.
public final class ServerGroup: MasterWaiter {
    // Not counted, for the sake of speed: both outlive it.
    unowned let pool: UpstreamPool
    unowned let context: LoopContext
    /// The nodes' numbers are those of their pools.
    public private(set) var map: ShardMap
    /// What the map is made of: the rules of the configuration, or else what the nodes of a cluster report.
    private var rules: RoutingRules?
    private(set) var clusterMap = ClusterMap.empty
    /// Since when some slots of its cluster have had no owner.
    private var vacancy: Outage
    /// How often its cluster has got other masters, or another one for channels.
    private var masterChangeCount = 0
    /// Counts how often a router has begun to await answers.
    private var arrivalCount = 0
    /// Whether faults are injected into the answers.
    public var hasFaults: Bool { map.faults != nil }
    var routeTally = RouteTally()
    public private(set) lazy var rights = UserRights(self)
    /// By the keys of their links' owners, until they have ended.
    private var routers: [UInt64: Router] = [:]
    /// Links to the pools that get a copy of the clients' commands, by their numbers and the identities of the users there.
    private var mirrors: [ClusterMap.Node: [Int: MirrorLink]] = [:] { didSet { lastMirror = nil } }
    /// The last of these links with the proxy's own user.
    private var lastMirror: (node: ClusterMap.Node, link: MirrorLink)?
    /// Where the last reads of a pipeline went. The next ones of the same turn of the loop follow them.
    var lastRead: (client: RequestLedger.Owner, master: ClusterMap.Node, turn: Int, server: ClusterMap.Node)?
    private(set) lazy var scripts = GroupScripts(self)
    /// Who waits for the check of the map that is under way, and who came too late for that one.
    private var mapChecks: (running: [() -> Void], next: [() -> Void]) = ([], [])
    /// The second in which the control loop was last told of a CROSSSLOT.
    private var crossSlotSecond = -1

    init(_ pool: UpstreamPool, _ context: LoopContext) {
        self.pool = pool
        self.context = context
        map = ShardMap(.empty, pool: pool.index)
        vacancy = Outage(now: context.loop.nowMilliseconds)
    }

    convenience init(alone pool: UpstreamPool) {
        self.init(pool, pool.context)
        map = ShardMap(RoutingRules(KeyRoutes([KeyRoutes.Route(prefix: [], pool: pool.index, removesPrefix: false)])))
    }

    // MARK: Routers

    /// Returns the router of a frontend's client, and makes one if there is none.
    public func router(for client: RequestLedger.Owner) -> Router? {
        context.routers[client] ?? (context.clients[client] as? any RouterClient).map { Router(self, for: $0, client: client) }
    }

    /// Who keeps the state of a client whose router holds none.
    var binding: Binding {
        guard let master = map.soleMaster.map({ context.pools[$0] }) else { return .fanOut([]) }
        return switch master.readChoices?.policy {
        case nil, .master, .preferMaster: .oneMaster(.master)
        case .replica: .oneMaster(.onlyReplicas)
        case .preferReplica, .any: .oneMaster(.preferablyReplicas)
        }
    }

    /// Counts whole requests of a pinned client for their routes and their master. Returns the row of the last one.
    public func countPinned(_ requests: Span<UInt8>, at master: UpstreamPool) -> Int? {
        var start = 0
        var row: Int?
        while start < requests.count, let request = Request(in: requests.extracting(start..<requests.count), context.kinds) {
            let end = start + request.frame.byteCount
            row = request.row
            master.tally.count(request.kind)
            if let row { routeTally.count(requests.extracting(start..<end), request.frame, at: row, map.commands) }
            start = end
        }
        return row
    }

    func nextArrival() -> Int {
        arrivalCount &+= 1
        return arrivalCount
    }

    func add(_ router: Router) { routers[router.links.owner.key] = router }
    func ended(_ router: Router) { routers[router.links.owner.key] = nil }

    /// Returns what the frontend knows of `client`, with what its router keeps.
    func listing(of client: any FrontConnection) -> ListedClient? {
        guard var listed = client.listing(now: context.loop.nowMilliseconds) else { return nil }
        ClientNumber(listed.id).flatMap { context.routers.router(numbered: $0, pool: pool.index) }?.describe(&listed)
        if !servers.contains(where: \.greetings.showsLibraries) { listed.library = nil }
        return listed
    }

    // MARK: Who speaks for all

    var servers: [UpstreamPool] { pools(map.masters) }
    /// The same, with the pool of a cluster behind routes in place of its masters.
    var members: [UpstreamPool] { pools(map.routes?.pools ?? map.masters) }

    func pools(_ indices: [Int]) -> [UpstreamPool] { indices.filter(context.pools.indices.contains).map { context.pools[$0] } }

    /// The server that decides about logins and databases: the first of several pools, or any master of a cluster that is there.
    var spokesman: UpstreamPool? {
        let masters = pools(map.pools.first?.masters ?? [])
        return masters.first(where: \.isServing) ?? masters.first
    }

    /// The first server that answers. It is asked what must not wait for a pool that the client may never use.
    var answeringServer: UpstreamPool? { servers.first(where: \.isAnswering) }

    /// Returns the server to ask in place of one that is late, so that a stalled pool or shard holds up no client of the others.
    func substitute(for late: UpstreamPool) -> UpstreamPool? {
        let replicas = (late.readChoices?.replicas ?? []).map(\.node).filter(context.pools.indices.contains).map { context.pools[$0] }
        return (servers + replicas).first { $0 !== late && $0.isAnswering && !$0.pace.isLate }
    }

    /// Whether its only master is gone, and replicas answer reads.
    public var isServedByReplicas: Bool { map.soleMaster != nil && !pool.server.isAnswering && substitute(for: pool.server) != nil }

    /// Whether all its masters are given up, and no replica answers reads.
    var isGivenUp: Bool {
        let members = members
        return !members.isEmpty && members.allSatisfy { $0.isGivenUp && ($0.serverGroup != nil || substitute(for: $0) == nil) }
    }

    /// Whether any shard of its cluster has been without a master for longer than the hold.
    var hasGivenUpShard: Bool { pool.hasOutlastedHold(vacancy) || servers.contains(where: \.isGivenUp) }

    var awaitsMaster: Bool { servers.contains { $0.lacksMaster && !$0.isGivenUp } }

    /// Returns the policy for requests to one of its pools, or to any for nil.
    func recovery(ofPool index: Int?) -> RecoveryPolicy {
        guard pool.hasRoute, let index, context.pools.indices.contains(index) else { return pool.recovery }
        return context.pools[index].recovery
    }

    /// Returns whether a standalone route leads to `server`, so that its links stay in database 0.
    func hasTaggedDatabases(at server: UpstreamPool) -> Bool {
        guard map.hasStandaloneRoutes, let routes = map.routes else { return false }
        return routes.isStandalone(pool: (server.clusterPool ?? server).index)
            || routes.standaloneServers.contains { context.pools[$0.pool].readChoices?.replicas.contains { $0.node == server.index } == true }
    }

    /// Returns what a link to `server` carries for a client with `state`.
    func linkState(for state: SessionState, at server: UpstreamPool) -> SessionState {
        var carried = state
        if state.database != 0, hasTaggedDatabases(at: server) { carried.database = 0 }
        return carried
    }

    /// Returns whether Redis accepts links with `state`. If the spokesman is late, another node answers; another pool can only accept.
    func acceptance(of state: SessionState, slot: Int) -> SharedLinkAnswer {
        func ask(_ server: UpstreamPool) -> SharedLinkAnswer {
            let answer = server.acceptance(of: linkState(for: state, at: server), slot: slot)
            if case .waiting = answer { follow(server) }
            return answer
        }
        if map.hasStandaloneRoutes, !DatabaseTag.databases.contains(state.database) { return .refused(DatabaseTag.outOfRange) }
        guard let spokesman else { return .waiting }
        let answer = ask(spokesman)
        guard case .waiting = answer, spokesman.pace.isLate, let substitute = substitute(for: spokesman) else { return answer }
        let other = ask(substitute)
        return other.link != nil || substitute.isInCluster(with: spokesman) ? other : answer
    }

    /// Lets the clients that wait at the group's pool try again when those of `server` do.
    func follow(_ server: UpstreamPool) {
        guard server !== pool else { return }
        server.waiters.add(self)
    }

    public var goesFirst: Bool { true }

    public func masterMayBeReachable() {
        for pool in context.pools { pool.waiters.remove(self) }
        pool.waiters.wake()
    }

    public func giveUpWaiting(now: Int) {}

    /// Returns a master's reply to HELLO, as that of one server, or the error for the client. Nil while a link is opened to ask for it.
    public func greeting(for state: SessionState) -> ReplyValue? {
        guard var server = answeringServer ?? spokesman else { return nil }
        if server.pace.isLate, server.greetings.version == nil { server = substitute(for: server) ?? server }
        guard var pairs = (server.greetings.told(protocolVersion: 2) ?? server.greetings.told(protocolVersion: 3))?.elements else {
            let answer = server.acceptance(of: SessionState(identity: state.identity), slot: 0)
            if answer.link == nil { follow(server) }
            return answer.link == nil ? answer.refusal.map(ReplyValue.error) : .error("ERR unknown command 'HELLO'")
        }
        for index in stride(from: 0, to: pairs.count - 1, by: 2) {
            if let text = ["mode": "standalone", "role": "master"][pairs[index].text] { pairs[index + 1] = .bulkString(Array(text.utf8)) }
        }
        return .map(pairs)
    }

    /// Returns what any master says to a greeting. A cluster's READONLY is refused without one.
    public func answer(to greeting: LibraryGreeting, _ request: [UInt8], as identity: Int) -> GreetingReplies.Answer {
        guard greeting != .replicaReads || map.isRouted, var server = answeringServer ?? spokesman else { return .unshared }
        if server.pace.isLate { server = substitute(for: server) ?? server }
        let answer = server.greetingReplies.answer(to: greeting, request, as: identity, isForGroup: true)
        if answer == .awaited { follow(server) }
        return answer
    }

    // MARK: What all clients share

    /// Returns the token for what `client`, which has no lasting connection, has written; nil if all reads go to the master.
    public func syncToken(of client: RequestLedger.Owner) -> [UInt8]? {
        map.hasReplicas ? SyncToken.text(wroteAt: context.reads[client].wroteAt) : nil
    }

    /// Notes what `client` has written over other connections.
    public func heed(syncToken: [UInt8], of client: RequestLedger.Owner) {
        lastRead = nil
        if map.hasReplicas { context.reads[client].wrote(at: SyncToken.time(syncToken, now: MonotonicClock.nowMilliseconds())) }
    }

    /// Sends `count` requests to the mirror `node`.
    func mirror(
        _ requests: UnsafeRawBufferPointer, count: Int, of sender: MirrorCopy.Sender, to node: ClusterMap.Node, _ comparison: ReplyComparison?
    ) {
        if sender.credentials == nil, let last = lastMirror, last.node == node {
            return last.link.send(requests, count: count, database: sender.database, comparison)
        }
        guard context.pools.indices.contains(node) else { return }
        let mirror = context.pools[node]
        let identity = sender.credentials.map { mirror.users.identity(user: $0.user, password: $0.password) } ?? 0
        if mirrors[node]?[identity] == nil {
            let known = (members + [pool]).flatMap(\.scripts.known)
            mirrors[node, default: [:]][identity] = MirrorLink(mirror, context, identity: identity, scripts: known)
        }
        if identity == 0 { lastMirror = mirrors[node]?[0].map { (node, $0) } }
        mirrors[node]?[identity]?.send(requests, count: count, database: sender.database, comparison)
    }

    func hasMirrorLink(of identity: Int) -> Bool { mirrors.values.contains { $0[identity] != nil } }

    func stopMirrorLinks(of identity: Int, where condition: (MirrorLink) -> Bool) {
        for (node, links) in mirrors {
            guard let link = links[identity], condition(link) else { continue }
            link.stop()
            mirrors[node]?[identity] = nil
        }
    }

    /// The copies that are on their way to its mirrors.
    var owedCopyCount: Int { mirrors.values.flatMap(\.values).reduce(0) { $0 + $1.owedCount } }

    var hasMirrors: Bool { !mirrors.isEmpty }
    func sweepMirrors(now: Int) { for links in mirrors.values { for link in links.values { link.sweep(now: now) } } }

    func clientGotCrossSlot() {
        let second = context.loop.nowMilliseconds / 1000
        guard map.hasClusters, exchange(&crossSlotSecond, with: second) != second else { return }
        context.events?.clientGotCrossSlot(at: pool)
    }

    /// Takes over what the nodes of its cluster report, also for the routes that lead there.
    public func clusterChanged(_ next: ClusterMap) {
        for node in Set(clusterMap.masters).subtracting(next.masters) where context.pools.indices.contains(node) {
            context.pools[node].links.term.masterChanged()
            guard let successor = next.successor(of: node, in: clusterMap), context.pools.indices.contains(successor) else { continue }
            context.pools[successor].dedicatedLinks.forgetLosses()
            context.pools[successor].dedicatedLinks.predecessor = context.pools[node].dedicatedLinks
        }
        noteOutages(in: next)
        let hasOtherMasters = next.masters != clusterMap.masters || next.channelMaster != clusterMap.channelMaster
        if hasOtherMasters { masterChangeCount += 1 }
        clusterMap = next
        for group in context.pools.compactMap(\.serverGroup) where group.map.cluster(ofPool: pool.index) != nil { group.renewMap() }
        pool.forgetHeldClientsIfServed()
        guard hasOtherMasters else { return }
        pool.census.loopSawMasterChange()
        if haveAllLoopsItsMasters { context.releaseCommandsOnAllLoops() }
    }

    /// Every loop gets the same maps in the same order.
    var haveAllLoopsItsMasters: Bool { pool.census.masterChangeSightings >= masterChangeCount * context.loopCount }

    private func noteOutages(in next: ClusterMap) {
        let now = context.loop.nowMilliseconds
        if next.hasUnownedSlots { vacancy.routeClosed(now: now) } else { vacancy.routeOpened(isToAnotherMaster: true, now: now) }
        for master in pools(next.masters) {
            if !clusterMap.masters.contains(master.index) { master.expectMasterAnew() }
            let state = next.states[master.index]
            master.outage.watchReported(isGone: state?.isUnreachable == true || state?.isLoading == true, now: now)
        }
    }

    /// Takes over other routes, mirrors or faults.
    public func rulesChanged(_ next: RoutingRules) {
        guard next !== rules else { return }
        rules = next
        for (node, links) in mirrors where !next.routes.mirrors.contains(node) {
            for link in links.values { link.stop() }
            mirrors[node] = nil
        }
        routeTally.routesChanged(next.routes)
        renewMap()
    }

    private func renewMap() {
        let former = map
        map = rules.map { ShardMap($0) { context.pools[$0].serverGroup?.clusterMap } } ?? ShardMap(clusterMap, pool: pool.index)
        pool.caches.mastersChanged()
        scripts.routesChanged(from: former)
        for router in routers.values.sorted(by: { $0.arrival < $1.arrival }) { router.mapChanged(map) }
        pool.waiters.wake()
    }

    /// Asks for a new map, because `node` has refused what the current one gives it.
    public func mapIsDoubted(by node: ClusterMap.Node) {
        guard context.pools.indices.contains(node), let cluster = context.pools[node].clusterPool else { return }
        context.events?.linkFailed(context.pools[node].settings.isClusterNode ? context.pools[node] : cluster)
    }

    /// Calls `done` once the masters have been asked anew, and the map has their answers.
    func checkMap(_ done: @escaping () -> Void) {
        mapChecks.next.append(done)
        if mapChecks.running.isEmpty { mapWasChecked() }
    }

    /// Ends the check that is under way, and begins the next one.
    public func mapWasChecked() {
        let finished = exchange(&mapChecks, with: (mapChecks.next, [])).running
        if !mapChecks.running.isEmpty { context.events?.checkMap(of: pool) }
        for done in finished { done() }
    }
}
