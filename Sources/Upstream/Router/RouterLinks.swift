import EventLoop
import Fanout
import Forwarding
import Observability
import RESP
import Routing

/// The links of a ``Router`` to its nodes. They are shared with other clients, until a command needs links of its own.
final class RouterLinks: ClusterLinks, FrontConnection {
    private struct Entry {
        let node: ClusterMap.Node
        var link: SharedLink
        /// Whether nobody else uses it.
        let isOwn: Bool
        let number: Int
        var database: Int
        /// Whether it has another user, database or protocol than the client has now.
        var isOutdated = false
        var options = LinkOptions()
        /// Whether those are known to be the client's.
        var hasClientOptions = false

        var isTracking: Bool { options.tracking != nil }
    }

    private(set) var pool: UpstreamPool
    let owner: RequestLedger.Owner
    private let context: LoopContext
    /// The group keeps the router until after ``end()``.
    unowned var served: Router?
    private var entries: [Entry] = []
    private var lastNumber = 0
    private let replyEnds = ReplyEnds()
    /// The client's user, database and protocol.
    private(set) var state = SessionState()
    private var usesOwn = false
    /// Whether own links are wanted only to spare other clients, so that shared ones serve where no more can be opened.
    var prefersOwn = false
    /// Whether the next own link must be a new one: idle links may have ended together with the one that was lost.
    private var hasLostLink = false
    /// Whether it has own links because a read runs again.
    private var isRerunning = false
    /// Whether commands may have left something on the own links, which nobody gets afterwards.
    private var leavesTraces = false
    /// Whether scripts were sent over them, and whether in a transaction.
    private var sentScripts = (any: false, inTransaction: false)
    /// Whether short scripts were submitted since the router was idle. They share a link only to a server that cannot forge replies.
    private var sharesScripts = false
    /// Whether anything but reads was submitted since the router was idle.
    var mayWrite = false
    /// What the end of the client's input means.
    var ending: Departure.Stage = .unseen
    private var sendsTail: Bool = false
    /// The own links on which a command has set state that cannot be restored.
    private var irreplaceable: [SharedLink] = []
    /// The server for which the last link was wanted.
    var awaitedServer: UpstreamPool?
    /// Whether that server had no link, and wakes the router when it has one.
    var isInLine: Bool = false

    init(_ pool: UpstreamPool) {
        (self.pool, context) = (pool, pool.context)
        owner = context.clients.reserve(countsAsClient: false)
        context.clients.fill(owner, self)
    }

    var router: Router {
        guard let served else { preconditionFailure("Cannot use links without their router") }
        return served
    }

    private var session: ClusterSession { router.session }
    private var tracking: RoutedTracking? { router.connection?.activeTracking }

    /// Holds at the end of each event. Only a build with assertions evaluates any of it.
    @inline(__always) private func assertInvariants() {
        assert(entries.indices.allSatisfy { index(of: entries[$0].node) == $0 }, "The replies of one node could overtake each other on two links")
        assert(entries.allSatisfy { $0.link.pool.index == $0.node }, "A link leads to another node than its entry")
        assert(entries.allSatisfy { $0.link.role.isOwn ? $0.isOwn : $0.link.role.isShared && !$0.isOwn }, "A link has another role than its entry")
        assert(!isRerunning || usesOwn, "A read that may end its link would run on a shared one")
    }

    func move(to pool: UpstreamPool) {
        endRerun()
        self.pool = pool
    }

    /// Takes back what has not run; see ``LinkRecall``.
    func recall(endsBlocking: Bool) {
        // A route that is standalone now, or no longer, needs its links in another database.
        for index in entries.indices where !entries[index].isOwn && state.database != 0 { entries[index].isOutdated = true }
        for entry in entries { if let link = entry.link.link { link.pool.recall.add(link, endsBlocking: endsBlocking && entry.isOwn) } }
    }

    // MARK: Which links

    /// Decides which links the next request needs.
    @inline(__always) func choose(for bytes: Span<UInt8>, _ request: Request, isQueued: Bool) {
        let kind = request.kind
        if bytes.count > ReturnedRequest.largeBytes { useOwn(leavingTraces: true) }
        guard kind != .read else { return }
        mayWrite = true
        // The session keeps these to itself, and says when it sends a transaction.
        guard kind != .multi, kind != .exec, kind != .discard else { return }
        if kind.callsScript, !isQueued, let script = ShortScripts.Name(bytes.extracting(request.frame.second)),
            pool.mayShare(script, as: state.identity)
        {
            sharesScripts = true
        } else if !kind.isShareable(blocks: kind.blocks(bytes), writesWait: pool.writesWait) {
            useOwn(leavingTraces: !kind.leavesLinkClean)
        }
        if kind.mayForgeReplies { sentScripts = (true, sentScripts.inTransaction || isQueued) }
    }

    func useOwn(leavingTraces: Bool) { (usesOwn, leavesTraces) = (true, leavesTraces || leavingTraces) }

    /// Lets the tail of a client that has left take the links that are there. A stalled server finishes no handshake.
    func liftLimits() {
        sendsTail = true
        guard !usesOwn else { return }
        for entry in entries where entry.isOwn && !entry.link.isReady {
            release(entry)
        }
        entries.removeAll { $0.isOwn && $0.link.isGone }
    }

    var keepsUnknownState: Bool { !irreplaceable.isEmpty }

    /// Keeps the present own links for the client, which is disconnected with any of them.
    func keepOwnForUnknownState() { irreplaceable = entries.filter { $0.isOwn && !$0.link.pool.settings.isReplica }.map(\.link) }

    private func hasLostUnknownState() -> Bool {
        guard irreplaceable.contains(where: { $0.isGone || !session.map.masters.contains($0.pool.index) }) else { return false }
        router.disconnect(.stateLost)
        return true
    }

    /// Returns the own links. Nothing may tie the client to them any longer.
    func releaseOwn() {
        guard usesOwn || prefersOwn || sharesScripts else { return }
        prefersOwn = false
        sharesScripts = false
        for entry in entries where entry.isOwn { release(entry) }
        entries.removeAll(where: \.isOwn)
        (usesOwn, leavesTraces, sentScripts) = (false, false, (false, false))
        endRerun()
    }

    private func endRerun() { if exchange(&isRerunning, with: false) { pool.dedicatedLinks.rerunLinkEnded() } }

    /// Takes over another state. Own links of the same user stay, because they may watch or track keys.
    func adopt(_ next: SessionState) {
        guard !next.agrees(with: state) else { return }
        let former = exchange(&state, with: next)
        (session.protocolVersion, session.sender.database) = (next.protocolVersion, next.database)
        session.sender.credentials = pool.users.credentials(of: next.identity)
        for (index, entry) in entries.enumerated() {
            guard entry.isOwn, entry.link.isReady, !entry.isOutdated, former.identity == next.identity || logsIn(on: entry) else {
                entries[index].isOutdated = true
                continue
            }
            leavesTraces = true
            // A cluster may lack a database that the first pool has, which the next link tells the client.
            let database = router.group.linkState(for: next, at: entry.link.pool).database
            if database != entry.database, database != 0, nestedCluster(of: entry.link.pool) != nil {
                entries[index].isOutdated = true
                continue
            }
            entry.link.listener = owner
            select(next.database, at: index)
            if next.protocolVersion != former.protocolVersion {
                session.prepare(entry.node, by: CommandWriter.encode("HELLO", String(next.protocolVersion)))
            }
        }
        router.sent()
    }

    /// Gives the client's new user to a link that may watch keys, which no other link could do for it. Returns whether it does.
    private func logsIn(on entry: Entry) -> Bool {
        let own = entry.link.pool.users.login.shown
        let credentials = pool.users.credentials(of: state.identity)
        guard session.watchingNode == entry.node, let password = state.identity == 0 ? own.password : credentials?.password else { return false }
        var login: [UInt8] = []
        CommandWriter.appendAuthentication(user: state.identity == 0 ? own.user : credentials?.user, password: password, to: &login)
        session.setUp(entry.node, by: login)
        entry.link.link?.carried.identity = state.identity
        return true
    }

    /// Takes over another database while requests may be in flight. Each own link follows when it is next used.
    func selectInPipeline(_ database: Int) {
        state.database = database
        guard session.map.routes?.areAllStandalone != true else { return }
        useOwn(leavingTraces: true)
        for index in entries.indices where !entries[index].isOwn { entries[index].isOutdated = true }
    }

    private func select(_ wanted: Int, at index: Int) {
        let database = wanted != 0 && router.group.hasTaggedDatabases(at: entries[index].link.pool) ? 0 : wanted
        guard entries[index].database != database else { return }
        entries[index].database = database
        leavesTraces = true
        session.setUp(entries[index].node, by: OwnCommand.encode("SELECT", String(database)))
    }

    func setupWasRefused(by node: ClusterMap.Node) {
        context.restorationWasRefused(by: context.pools[node])
        router.disconnect(.restorationRefused)
    }

    /// Lets each link compare its options with the client's before its next request.
    func optionsChanged() { for index in entries.indices { entries[index].hasClientOptions = false } }

    /// Notes what the client's own CLIENT TRACKING has left on the link to `node`.
    func noteTracking(_ requests: TrackingRequests?, at node: ClusterMap.Node) {
        if let index = index(of: node) { entries[index].options.tracking = requests }
    }

    /// Whether an own link has still to settle.
    var isOpening: Bool { entries.contains { $0.isOwn && !$0.link.isReady && !$0.link.isGone } }
    var mayBeBlocked: Bool { entries.contains { $0.isOwn && $0.link.mayBeBlocked } }
    var blockedLink: UpstreamLink? { entries.first { $0.isOwn && $0.link.mayBeBlocked }?.link.link }
    var own: [UpstreamLink] { entries.filter(\.isOwn).compactMap(\.link.link) }
    /// The memory of the requests on those links, in bytes.
    var ownBytes: Int { entries.reduce(0) { $0 + ($1.isOwn ? $1.link.heldBytes : 0) } }
    /// The links on which replies are awaited.
    var busyLinks: [UpstreamLink] { entries.filter { session.awaitedCount(of: $0.node) > 0 }.compactMap(\.link.link) }

    func giveUpOverdueOwnLinks(now: Int) {
        for entry in entries where entry.isOwn {
            entry.link.giveUpIfOverdue(now: now)
        }
    }

    func halfCloseBlocked() {
        for entry in entries where entry.isOwn && entry.link.mayBeBlocked {
            entry.link.link?.halfClose()
        }
    }

    func waitForClient(isOverLimit: Bool) { for entry in entries { entry.link.waitForClient(owner, isOverLimit: isOverLimit) } }
    func clientDrained() { for entry in entries { entry.link.clientDrained(owner) } }

    private func release(_ entry: Entry) {
        let link = entry.link
        guard entry.isOwn else {
            return entry.link.clientLeft(owner)
        }
        if leavesTraces || tracking != nil || session.mayLeaveWatchedKeys { link.spend() }
        if sentScripts.any { link.noteScripts(inTransaction: sentScripts.inTransaction) }
        link.release()
    }

    /// Gives up all links. Returns false if it has done so before.
    func end() -> Bool {
        guard context.clients.remove(owner) else { return false }
        for entry in exchange(&entries, with: []) { release(entry) }
        endRerun()
        return true
    }

    private func index(of node: ClusterMap.Node) -> Int? {
        // The array's own subscript would copy each entry.
        entries.withUnsafeBufferPointer { all in all.indices.first { all[$0].node == node } }
    }

    private func server(_ node: ClusterMap.Node) -> UpstreamPool? { context.pools.indices.contains(node) ? context.pools[node] : nil }

    /// Returns the pool of the cluster behind routes that `server` is a node of.
    private func nestedCluster(of server: UpstreamPool) -> UpstreamPool? { server.clusterPool === pool ? nil : server.clusterPool }

    // MARK: ClusterLinks

    func canSend(to node: ClusterMap.Node) -> Bool {
        guard pool.hasRoute, !ending.stopsRequests, irreplaceable.isEmpty || !hasLostUnknownState() else { return false }
        if let cluster = session.map.hasClusters ? server(node)?.clusterPool : nil, !cluster.hasRoute { return false }
        if sharesScripts, !usesOwn, !mayShareScripts(at: node) { useOwn(leavingTraces: false) }
        guard let index = index(of: node), !entries[index].isOutdated else { return relink(node) }
        if !entries[index].link.isFirstChoice, !entries[index].isOwn { chooseAgain(at: index) }
        let link = entries[index].link
        guard entries[index].isOwn ? link.link?.isUnblocking == false : !takesOwnLink(to: link.pool) && link.isAccepting else { return relink(node) }
        let hasRoom: Bool = link.hasRoom || sendsTail && link.canKeepMore
        if link.isReady, hasRoom, link.pool.hasRoute, !entries[index].isOwn || link.link?.isDrainingForLogin != true {
            if entries[index].isOwn { select(session.databases.ofSentRequest ?? state.database, at: index) }
            return router.connection == nil || giveOptions(toEntry: index)
        }
        awaitedServer = link.pool
        if link.isReady { server(node)?.waiters.add(router) }
        return false
    }

    func mayCopy(byteCount: Int, to node: ClusterMap.Node) -> Bool {
        guard let link = index(of: node).map({ entries[$0].link }) else { return true }
        return link.pool.waiters.copies.mayCopy(byteCount: byteCount, to: link, for: router)
    }

    /// Takes the node's least busy shared link, unless a reply there could overtake an awaited one.
    @inline(never) private func chooseAgain(at index: Int) {
        let former = entries[index].link
        guard session.awaitedCount(of: entries[index].node) == 0, former.isAccepting else { return }
        entries[index].link = former.choice(for: owner)
    }

    /// A master that has taken the channels over has had its links for long.
    func mayPublish(at node: ClusterMap.Node) -> Bool {
        guard let server = server(node), server.hasRoute, !server.links.isLost, server.subscribers.holdBackCommands() else { return true }
        server.waiters.add(router)
        return false
    }

    @inline(__always) private func takesOwnLink(to server: @autoclosure () -> UpstreamPool) -> Bool {
        usesOwn || prefersOwn && !sendsTail && server().links.allowOptionalLink(as: state.identity)
    }

    private func mayShareScripts(at node: ClusterMap.Node) -> Bool { server(node)?.scripts.areShared(as: state.identity) == true }

    /// Takes a link to `node`, in place of one that cannot be used any longer. Returns whether it takes a request now.
    @inline(never) private func relink(_ node: ClusterMap.Node) -> Bool {
        guard let server = server(node) else { return false }
        awaitedServer = server
        // A new map sends what waits without a look at the client.
        if server.isAnswering, router.receiver?.mayHaveLeftUnseen() == true { return false }
        if let index = index(of: node) {
            let entry = entries[index]
            // A reply on another link could overtake the awaited ones.
            guard session.awaitedCount(of: node) == 0 else { return false }
            assert(!entry.link.session.ledger.awaits(owner), "A reply is awaited on a link that its router gives up")
            // It may watch keys.
            if entry.isOwn { entry.link.spend() }
            tracking?.linkWasLost(hasTracked: entry.isTracking)
            release(entries.remove(at: index))
        }
        let isOwn = takesOwnLink(to: server)
        let found: SharedLink? = newLink(to: server, isOwn: isOwn)
        isInLine = found == nil
        guard let link = found else {
            server.countAsHeld(router.client)
            server.waiters.add(router)
            return false
        }
        server.waiters.remove(router)
        lastNumber += 1
        entries.append(Entry(node: node, link: link, isOwn: isOwn, number: lastNumber, database: link.state.database))
        assertInvariants()
        return link.isReady && canSend(to: node)
    }

    /// Gives a link the state of the client's connection. Returns false while that is not possible.
    private func giveOptions(toEntry index: Int) -> Bool {
        guard let connection = router.connection, !entries[index].hasClientOptions else { return true }
        guard let wanted = connection.options(at: entries[index].node) else { return false }
        entries[index].hasClientOptions = true
        for request in wanted.requests(from: exchange(&entries[index].options, with: wanted)) { session.setUp(entries[index].node, by: request) }
        return true
    }

    private func newLink(to server: UpstreamPool, isOwn: Bool) -> SharedLink? {
        guard server.hasRoute else { return nil }
        let state = router.group.linkState(for: state, at: server)
        guard isOwn else { return server.sharedLinks.link(carrying: state, slot: Int(owner.slot)).link }
        let link = SharedLink(server, state: state, role: .own, isNew: hasLostLink)
        if link != nil { hasLostLink = false }
        link?.waiter = router
        if tracking != nil || state.protocolVersion == 3 { link?.listener = owner }
        return link
    }

    func refusal(by node: ClusterMap.Node) -> [UInt8]? {
        guard let server = server(node) else { return nil }
        if usesOwn, state.identity == 0, server.access.refusesWithoutPassword { return Array("-\(RedisUsers.wantsPassword)\r\n".utf8) }
        return server.acceptance(of: router.group.linkState(for: state, at: server), slot: Int(owner.slot)).refusal.map { Array("-\($0)\r\n".utf8) }
    }

    func recovery(ofPool pool: Int?) -> RecoveryPolicy { router.group.recovery(ofPool: pool) }

    func isAbandoned(_ request: [UInt8], afterMilliseconds waited: Int) -> Bool {
        hasGivenUp(afterMilliseconds: waited) && context.kinds.isPromptWrite(request.span)
    }

    func requestsInFlight(at node: ClusterMap.Node) -> [UInt8] { index(of: node).map { entries[$0].link.session.ledger.requests(of: owner) } ?? [] }

    func isServing(_ node: ClusterMap.Node) -> Bool { server(node)?.isServing == true }
    var awaitsSlowReader: Bool { !router.awaitsAbsentMaster && busyLinks.contains { $0.isReady && !$0.isReading } }
    var awaitsCopies: Bool { !router.awaitsAbsentMaster && entries.contains { $0.link.pool.waiters.copies.holdsUp(router) } }
    func isGivenUp(_ node: ClusterMap.Node) -> Bool { !pool.topology.isPaused && server(node)?.isGivenUp == true }

    func hasGivenUpShard(inPool index: Int) -> Bool {
        guard !pool.topology.isPaused, let member = server(index) else { return false }
        return member.isGivenUp || member.serverGroup?.hasGivenUpShard == true
    }

    var isOutOfFiles: Bool { pool.isOutOfFiles }
    func isLoading(_ node: ClusterMap.Node) -> Bool { server(node)?.topology.masterState == .loading }
    func linkNumber(of node: ClusterMap.Node) -> Int { entries.first { $0.node == node && !$0.link.isGone }?.number ?? 0 }

    func send(_ requests: UnsafeRawBufferPointer, count: Int, to node: ClusterMap.Node) {
        guard let link = index(of: node).map({ entries[$0].link }), link.isReady else { return router.disconnect(.stateLost) }
        let server = link.pool
        if server !== pool { server.tally.sentRun(count, reads: mayWrite ? 0 : count) }
        if mayWrite, let client = router.client { context.writes.sent(requests, of: client, to: server) }
        link.submit(requests, count: count, isTransaction: false, onlyReads: !mayWrite, for: owner)
        assertInvariants()
    }

    func hasWritten(to node: ClusterMap.Node) -> Bool { router.client.map { context.writes[$0].pools.contains(node) } ?? false }

    func isBetweenReplies(_ node: ClusterMap.Node) -> Bool { index(of: node).map { entries[$0].link.session.isBetweenReplies } ?? false }

    func sendWait(_ request: [UInt8], to node: ClusterMap.Node) {
        guard let link = index(of: node).map({ entries[$0].link }), link.isReady else { return router.disconnect(.stateLost) }
        link.pool.tally.count(.waitsForReplicas)
        request.withUnsafeBytes { link.submitWait($0, about: router.client ?? owner, for: owner) }
    }

    var isMonitored: Bool { router.group.servers.contains(where: \.census.isMonitored) }

    func mirror(
        _ requests: UnsafeRawBufferPointer, count: Int, of sender: MirrorCopy.Sender, to pool: ClusterMap.Node, _ comparison: ReplyComparison?
    ) {
        router.group.mirror(requests, count: count, of: sender, to: pool, comparison)
    }

    func comparison(of name: Span<UInt8>, at node: ClusterMap.Node) -> ReplyComparison? {
        guard let mirror = server(node), !session.commands.table.traits(of: name, second: Span()).flags.contains(.nondeterministic) else {
            return nil
        }
        return ReplyComparison(name) { isSame, comparison in
            mirror.counters.mirrorCompared += 1
            guard !isSame else { return }
            mirror.counters.mirrorDiffering += 1
            mirror.context.notice("a mirror's reply differs", ["mirror": "\(mirror.topology.masterName)", "command": "\(comparison.name)"])
        }
    }

    func count(_ verdict: ReturnedRequest) { pool.count(verdict) }

    /// The other parts of a write may have run.
    func foundNoMaster(for request: [UInt8], isPart: Bool) {
        context.traffic.failed(request.span, isPart && context.kinds.mayWrite(request.span) ? .unknown : .noMaster, of: router.client)
    }
    var restartsScans: Bool { context.settings.failover.restartsScans }
    /// What is sent for no client is a mirror's copy, which would be lost otherwise.
    func splitsTransactions(inPool pool: Int) -> Bool { server(pool)?.settings.redis.splitsTransactions == true || router.client == nil }
    var abortsNestedTransactions: Bool { router.group.servers.contains(where: \.greetings.abortsNestedTransactions) }
    var writesShortScores: Bool? { router.group.servers.lazy.compactMap(\.greetings.version).first.map { !$0.lexicographicallyPrecedes([7, 2]) } }
    var takesSeveralPatterns: Bool {
        let versions: [[Int]] = router.group.servers.filter(\.settings.isClusterNode).compactMap(\.greetings.version)
        return !versions.isEmpty && !versions.contains { $0.lexicographicallyPrecedes([7]) }
    }
    func missedScript(_ node: ClusterMap.Node) { server(node)?.scripts.serverMayBeEmpty() }
    func mapIsDoubted(by node: ClusterMap.Node) { router.group.mapIsDoubted(by: node) }
    func checkMap(ofPool pool: Int, _ done: @escaping () -> Void) {
        server(pool)?.serverGroup?.checkMap { [weak router] in
            guard let router, !router.isClosed else { return }
            done()
            router.repliesArrived()
        }
    }
    /// A replica does not track keys for the client, nor has it any other state.
    var mayAskReplicas: Bool { tracking == nil && irreplaceable.isEmpty }
    func readServers(of master: ClusterMap.Node) -> ReadServers? { server(master)?.readChoices }
    func readCheck(at replica: ClusterMap.Node, of master: ClusterMap.Node) -> ReadCheck? { context.readCheck(at: replica, of: master) }
    func nextTurn(at master: ClusterMap.Node) -> Int { context.pools[master].nextReadTurn() }

    func prepareRerun(of request: [UInt8], at node: ClusterMap.Node?) -> Bool {
        guard node.flatMap(server)?.dedicatedLinks.mayRerun != false else {
            context.traffic.failed(request.span, .unknown, of: router.client)
            return false
        }
        // A blocking read has own links in any case, and would keep its place within the bound for long.
        guard !KeptRequest.kind(of: request.span, context.kinds).blocks(request.span) else { return true }
        // The read that has ended a link was the first one there, so those beyond the bound can share.
        if !isRerunning, pool.dedicatedLinks.beginRerun(at: router.group.servers) { (isRerunning, usesOwn, hasLostLink) = (true, true, true) }
        return true
    }

    func useOwnLinks() { useOwn(leavingTraces: false) }
    func trialPassed(at node: ClusterMap.Node) {
        if state.identity == 0, !leavesTraces, !sentScripts.any { server(node)?.transactions.discards = true }
    }
    func sharesTrials(at node: ClusterMap.Node) -> Bool { state.identity == 0 && server(node)?.transactions.discards == true }

    func transactionRan(at node: ClusterMap.Node) {
        // A script can make up the result.
        guard state.identity == 0, !leavesTraces, !sentScripts.any else { return }
        for trusted in [pool, server(node)] { trusted?.transactions.transactionRan(as: 0) }
    }

    // MARK: What the nodes answer

    /// The time of the turn may be from before the master ran what it has answered.
    private func noteAnswer(by node: ClusterMap.Node) {
        if session.map.hasReplicas { session.answered(by: node, at: MonotonicClock.nowMilliseconds()) }
    }

    private func uses(_ link: SharedLink) -> Bool { index(of: link.pool.index).map { entries[$0].link === link } == true }

    var replyTaking: ReplyTaking { .marked(replyEnds) }
    func receivesLargeReply(from link: SharedLink) { router.receiver?.receivesLargeReply() }
    func linkGaveUpWaiting(_ link: SharedLink) { router.client.flatMap { context.clients[$0] }?.linkGaveUpWaiting(link) }
    func writeWasDropped() { router.client.flatMap { context.clients[$0] }?.writeWasDropped() }
    func hasGivenUp(afterMilliseconds waited: Int) -> Bool { router.receiver?.patienceMilliseconds.map { waited >= $0 } ?? false }
    func receivedPush(_ message: Span<UInt8>, from link: SharedLink) {
        if router.connection?.tracking.take(message, from: link.pool.index) != true { session.push(message) }
    }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard uses(link) else { return }
        let (node, ends) = (link.pool.index, replyEnds.offsets)
        session.received(bytes, ends: ends, from: node)
        noteAnswer(by: node)
        if !ends.isEmpty { router.repliesArrived() }
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard uses(link) else { return }
        // Nothing runs again for a client that has left.
        guard !router.isClosed else { return router.end() }
        session.refused(request, by: error.span, from: link.pool.index, now: context.loop.nowMilliseconds)
        router.sent()
    }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        let recovery = (link.pool.clusterPool ?? link.pool).recovery
        let isOfMaster = !requests.isEmpty && !link.pool.settings.isReplica
        let closing = isOfMaster ? recovery.disconnection(after: requests, wasBlocked: link.endedBlocked) : nil
        // Nothing runs again for a client that has left.
        if uses(link), isOfMaster, !router.isClosed, link.endedHalfClosed || hasEnded && requests.contains(where: \.isToRun) {
            return router.disconnect(link.endedHalfClosed ? .clientClosed : .leftInHold)
        }
        // Those settings are about Redis clients.
        guard uses(link), let closing, router.client.flatMap({ context.clients[$0] })?.front == .resp else {
            return takeBack(requests, replyHasBegun: replyHasBegun, from: link)
        }
        pool.counters.unknownOutcomes += requests.count
        mapIsDoubted(by: link.pool.index)
        router.disconnect(closing)
    }

    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) { takeBack(reads, replyHasBegun: false, from: link) }

    private func takeBack(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        guard let index = entries.firstIndex(where: { $0.link === link }) else { return }
        let entry = entries.remove(at: index)
        hasLostLink = true
        guard !router.isClosed else { return router.end() }
        for request in requests where request.isToRun { nestedCluster(of: link.pool)?.count(request) }
        // A write may have run although its reply is lost.
        noteAnswer(by: entry.node)
        tracking?.linkWasLost(hasTracked: entry.isTracking)
        session.returned(requests, replyHasBegun: replyHasBegun, from: entry.node, now: context.loop.nowMilliseconds)
        mapIsDoubted(by: link.pool.index)
        router.sent()
        assertInvariants()
    }

    // MARK: In the loop's table

    var hasEnded: Bool { router.receiver?.hasEnded ?? true }
    /// A client that is still there is charged itself.
    var heldBytes: Int { router.client == nil || router.isClosed ? router.heldBytes : 0 }
    func sweep(now: Int) { router.sweep(now: now) }
    func evict() { if router.isClosed { router.dropRequests() } else { router.disconnect(.memoryLimit) } }

    private var inFlight: [(pool: Int, count: Int)] {
        entries.filter { !($0.isOwn && $0.link.mayBeBlocked) }.map { ($0.node, session.awaitedCount(of: $0.node)) }
    }

    var inFlightWhileHeld: Int { inFlight.reduce(0) { $0 + $1.count } }
    var inFlightAtHeldPools: [(pool: Int, count: Int)] {
        let atClusters = inFlight.compactMap { node, count in nestedCluster(of: context.pools[node]).map { (pool: $0.index, count: count) } }
        return (inFlight + atClusters).filter { !context.pools[$0.pool].hasRoute }
    }
}

extension LoopContext {
    /// Returns the router whose links have the slot of `owner`; nil once it has ended.
    func router(_ owner: RequestLedger.Owner) -> Router? { (clients[owner] as? RouterLinks)?.router }
}
