import Bytes
import EventLoop
import Fanout
import Forwarding
import RESP
import Routing

/// Runs those requests of one client behind routes or a cluster that no single server takes verbatim. It is called with requests that are
/// classified already, and gives its ``RouterClient`` one reply or ``RequestFailure`` for each, in the order sent.
///
///     request ──▶ CommandLookup ──▶ faults ──┬─▶ ClusterSession ──▶ RouterLinks ──▶ servers
///                                            └─▶ ConnectionState          │
///     client ◀── RouterOutput ◀── in order, merged ◀──────────────────────┘
///
/// It never calls its client back at once.
public final class Router: MasterWaiter {
    /// What is known of requests besides their bytes.
    public struct Manner {
        /// Whether they have been at a server before, and whether they lost their link there and may have caused that.
        public var (isRepeat, isRerun) = (false, false)
        /// Whether the client has sent further requests.
        public var hasMore = false
        /// Whether their replies should hold up no other client.
        public var needsOwnLinks = false
        /// Whether the client has had their replies before.
        fileprivate var isSilent = false
        /// What to change in the reply to the only request.
        public var translation: ReplyTranslation?

        public init() {}
    }

    /// How often requests that wait are tried again, in milliseconds.
    private static let retryMilliseconds = 10
    /// The same while they wait for links, which report when they are ready. Thousands of clients may do so for a whole failover.
    private static let linkRetryMilliseconds = 100
    /// The number of waiting requests from which on no more are taken: each has a record, and each retry looks at all of them.
    private static let waitingMax = 1024
    /// The same while memory is short.
    private static let sparingWaitingMax: Int = 32
    /// How long a router without state is kept for the next request of a frontend.
    private static let idleMilliseconds = 2000

    private(set) var group: ServerGroup
    let context: LoopContext
    var pool: UpstreamPool { group.pool }
    /// The client of a frontend for which it works; nil if it works for the proxy itself.
    let client: RequestLedger.Owner?
    /// The number by which other clients can name its client.
    let number: ClientNumber
    let links: RouterLinks
    let session: ClusterSession
    private let output: RouterOutput
    private var lookup = CommandLookup()
    private lazy var directory = ScriptDirectory(self)
    /// Nil until the client uses a command about its connection.
    private(set) var connection: ConnectionState?
    private var streamed: StreamedRequest?
    /// Requests that wait for an earlier one.
    private var postponed = FirstInFirstOut<(bytes: [UInt8], request: Request, manner: Manner)>()
    private var postponedBytes = 0 { didSet { heldPostponed.change(toLarge: postponedBytes) } }
    private var heldPostponed: HeldBytes = HeldBytes()
    /// Why the client is disconnected after the last reply; nil if it stays.
    private var ending: CloseReason?
    private var isEnding: Bool { ending != nil }
    private(set) var isClosed = false
    /// Since when any request has been unanswered, or when the last one came; in monotonic milliseconds.
    private var busySince = 0
    /// The order of that time among the routers of its group.
    private(set) var arrival = 0
    /// The place of the oldest unanswered request, and since when the one before it is answered.
    private var progress = (place: 0, since: 0)
    /// The row of the last command in the table; nil if it is not listed.
    private var lastRow: Int?
    /// The last command that may block, as the client has sent it.
    private var blockingRequest: [UInt8] = []
    /// The place of the first request that a fault leaves unanswered.
    private var withheldPlace: Int?
    private var retryTimer: LoopTimer?

    init(_ group: ServerGroup, for receiver: any RouterClient, client: RequestLedger.Owner?) {
        (self.group, self.client, context) = (group, client, group.context)
        links = RouterLinks(group.pool)
        output = RouterOutput(group.pool, receiver, client: client)
        session = ClusterSession(links, output, group.map, crossSlotBytesMax: group.pool.settings.redis.crossSlotBytesMax)
        let holder = client ?? links.owner
        number = ClientNumber(loop: context.index, holder)
        busySince = context.loop.nowMilliseconds
        session.scripts = group.scripts.wrapped
        links.served = self
        group.add(self)
        context.routers[holder] = self
    }

    // MARK: What the client must know

    /// What it keeps for the client. While there is any, it must get all of the client's requests.
    public var state: Binding.Held {
        var state = connection?.state ?? []
        if session.isInTransaction { state.insert(.transaction) }
        if session.isWatching || isEnding || links.keepsUnknownState { state.insert(.other) }
        return state
    }

    public var isSubscribed: Bool { connection?.isSubscribed ?? false }
    /// Whether it takes more requests. If not, some are unanswered.
    public var hasRoom: Bool {
        postponed.isEmpty && !isHeldUp && session.waitingBytes <= pool.settings.redis.linkBufferBytes && !isQueueFull
    }
    private var isQueueFull: Bool {
        session.waitingCount >= Self.sparingWaitingMax && (session.waitingCount >= Self.waitingMax || context.memory.isShort)
    }
    /// Whether a command is in flight that may block.
    public var isBlocking: Bool { output.awaitsBlockingCommand }
    /// Whether the client gets messages, or no replies, so that it is never idle.
    public var isListening: Bool { connection?.isListening == true }
    /// Whether requests wait for a master that is not there.
    public var awaitsAbsentMaster: Bool {
        guard session.holdsRequests || streamed?.takesInput == false else { return false }
        return !pool.hasRoute || links.awaitedServer.map { !$0.isAnswering || $0.clusterPool?.hasRoute == false } == true
    }
    /// Whether requests wait for something else than a redirection, a handshake or earlier replies.
    var isHeld: Bool {
        guard session.holdsRequests || lookup.isWaiting || streamed?.needsRetry ?? false else { return false }
        guard pool.hasRoute else { return true }
        guard context.loop.nowMilliseconds - max(busySince, progress.since) > pool.pace.graceMilliseconds else { return false }
        guard links.ending != .doubted else { return awaitsAbsentMaster }
        let awaitsHandshake = pool.pace.isAwaited && group.servers.allSatisfy(\.isServing)
        return awaitsAbsentMaster || !awaitsHandshake && links.busyLinks.isEmpty
    }
    /// Whether requests that no link has taken yet may be more than reads.
    public var hasBacklogWithWrites: Bool {
        backlogBytes > 0 && !(isBlocking && session.unansweredCount == 1) && (links.mayWrite || !postponed.isEmpty)
    }
    /// Whether a reply will come although nothing more is sent.
    var owesReply: Bool { !links.busyLinks.isEmpty || output.hasUndelivered }
    /// Whether the client has got a part of its next reply, or will get one.
    var hasBegunReply: Bool { output.hasBegunReply }
    /// The verdicts on the client's last requests if it is closed now.
    var verdictsIfClosed: [ReturnedRequest] {
        let taken: [ReturnedRequest] = session.verdictsIfStopped
        // A request that the session has given no place would shift the others.
        return (taken.count == output.awaitedCount ? taken : []) + Array(repeating: .notExecuted, count: postponed.count)
    }
    /// Whether the client has had all replies that it will ever get.
    var withholdsNextReply: Bool { withheldPlace == session.nextAnsweredPlace }
    /// Bytes of requests that no link has taken yet.
    var backlogBytes: Int { session.waitingBytes + postponedBytes }
    /// The memory that it holds for the client, in bytes.
    var heldBytes: Int {
        let requests = postponedBytes + session.heldRequestBytes + session.queuedBytes + (streamed?.heldBytes ?? 0)
        return requests + links.ownBytes + session.heldReplyBytes + output.byteCount
    }
    var awaitsNothing: Bool { output.isIdle && postponed.isEmpty }
    var lastAnswerWasError: Bool { output.lastWasError }
    var receiver: (any RouterClient)? { output.receiver }

    /// Nothing is sent behind a blocking command: Redis would not run it yet, and the command could not be taken back alone.
    private var isHeldUp: Bool {
        isEnding || isBlocking || streamed != nil || session.holdsUpRequests || session.awaitsMovingSlot || connection?.holdsUpRequests == true
    }

    /// Sets the user, database and protocol of the next requests. Nothing may be in flight if they change.
    public func adopt(_ state: SessionState) { links.adopt(state.shared) }

    /// Notes a reply that the frontend gives itself, with nothing in flight. Returns whether the client wants it.
    public func passes(ownReply reply: [UInt8]) -> Bool {
        if reply.first == UInt8(ascii: "-") { session.abortTransaction() }
        return connection?.takeSilence() != true
    }

    /// Notes that the frontend has answered the command that a CLIENT CACHING was meant for.
    public func forgetCaching() { connection?.activeTracking?.caching = nil }

    /// Whether the client wants no reply to its next command only.
    public var skipsNextReply: Bool { connection?.silence == .nextCommand }

    /// Makes the servers wait for a client that does not read: even for others' replies if it is above its limit.
    public func clientIsSlow(isOverLimit: Bool) { links.waitForClient(isOverLimit: isOverLimit) }
    public func clientDrained() { links.clientDrained() }

    /// Tells the client which keys have changed, for another one that has redirected that to it.
    func invalidate(_ keys: [UInt8]) {
        connection = connection ?? ConnectionState(self)
        connection?.invalidate(keys)
    }

    /// Messages that wait behind a reply count as unread output: no server can be made to hold them back.
    func limitHeldMessages() {
        if session.heldMessageBytes > context.outputLimitBytes { disconnect(.outputLimit) }
    }

    /// Returns a link on which the client listens to `node`, however long that has no master.
    func makeListener(at node: ClusterMap.Node) -> SubscriberLink {
        var state = links.state
        state.database = 0
        let listener = SubscriberLink(context.pools[node], as: state)
        listener.link.gaveUp = { [weak listener] in listener?.flush() }
        listener.missedMessages = { [weak self] in self?.receiver?.missedMessages() }
        return listener
    }

    /// Adds the state that the client has here.
    func describe(_ client: inout ListedClient) {
        connection?.describe(&client)
        if session.isInTransaction { client.queuedCount = session.queuedCount }
        if client.command == nil || !awaitsNothing { client.command = lastRow.flatMap { session.commands.table.name(at: $0) } }
    }

    // MARK: Requests

    /// Takes the requests of `run`, which are all of `bytes`.
    public func submit(_ bytes: Span<UInt8>, _ run: RequestRun, _ manner: Manner = Manner()) {
        begin()
        var (manner, start) = (manner, 0)
        let hasMore = manner.hasMore
        let tally = pool.tally
        for request in run.requests {
            let end = start &+ request.frame.byteCount
            manner.hasMore = hasMore || end < bytes.count
            take(bytes.extracting(start..<end), request, manner, tally)
            start = end
        }
        sent()
    }

    /// Answers a SELECT that changes nothing, behind the requests in flight. Returns false if these must be answered first.
    public func selectPresentDatabase() -> Bool {
        let bytes: [UInt8] = CommandWriter.encode("SELECT", String(links.state.database))
        guard hasRoom, state.isSubset(of: .other), let request = Request(in: bytes.span, context.kinds) else { return false }
        output.expect(bytes.span, request, isSilent: false, isQueued: false)
        forgetCaching()
        session.answer(LocalReply.ok)
        return true
    }

    /// Takes a SELECT of another database behind requests in flight. Returns false if these must be answered first.
    public func selectInPipeline(_ database: Int) -> Bool {
        var wanted = links.state
        wanted.database = database
        // Every master must have accepted the database for this very user, because the next commands follow at once.
        func accepts(_ master: UpstreamPool) -> Bool {
            !master.settings.confirmsWrites && master.acceptance(of: wanted, slot: Int(links.owner.slot)).link != nil
        }
        let bytes = CommandWriter.encode("SELECT", String(database))
        let isAccepted =
            group.map.hasStandaloneRoutes
            ? group.map.routes?.areAllStandalone == true && DatabaseTag.databases.contains(database)
            : !group.map.hasClusters && group.servers.allSatisfy(accepts)
        guard hasRoom, state.isEmpty, wanted.identity == 0, isAccepted,
            let request = Request(in: bytes.span, context.kinds)
        else { return false }
        output.expect(bytes.span, request, isSilent: false, isQueued: false)
        links.selectInPipeline(database)
        session.select(database)
        if session.isIdle { links.releaseOwn() }
        return true
    }

    /// Takes whole requests that the proxy has written itself.
    func submit(_ bytes: UnsafeRawBufferPointer) {
        // The loop's own run may be in use further up.
        let run = RequestRun()
        run.read(bytes.bindMemory(to: UInt8.self).span, context.kinds)
        submit(bytes.bindMemory(to: UInt8.self).span, run)
    }

    private func begin() {
        if group.map.hasStandaloneRoutes, postponed.isEmpty { directory.forgetAbsences() }
        if session.unansweredCount == 0 {
            busySince = context.loop.nowMilliseconds
            arrival = group.nextArrival()
            links.mayWrite = false
        }
        if group.map.hasReplicas, let client { session.reads = context.reads[client] }
    }

    @inline(__always) private func take(_ bytes: Span<UInt8>, _ request: Request, _ manner: Manner, _ tally: CommandTally) {
        guard !postponed.isEmpty || isHeldUp || !run(bytes, request, manner, tally) else { return }
        postponed.append(([UInt8](bytes), request, manner))
        postponedBytes += bytes.count
    }

    /// Returns false if the request must wait: until the masters have described its command, or have the client's subscriptions again.
    private func run(_ bytes: Span<UInt8>, _ classified: Request, _ manner: Manner, _ tally: CommandTally) -> Bool {
        guard manner.isSilent || connection?.delays(bytes, classified) != true else { return false }
        if classified.kind == .scan, delaysScan(bytes, classified) { return false }
        if group.map.hasStandaloneRoutes, directory.delays(bytes, classified) { return false }
        var request = classified
        let verdict = lookup.verdict(on: &request, bytes, for: self)
        guard verdict != .awaited else { return false }
        let kind = request.kind
        output.expect(bytes, request, isSilent: manner.isSilent || connection?.silences(bytes, request) == true, isQueued: session.isInTransaction)
        lastRow = request.row
        if isBlocking { blockingRequest = [UInt8](bytes) }
        if !manner.isRepeat {
            tally.count(kind)
            if let row = request.row, group.map.isRouted { group.routeTally.count(bytes, request.frame, at: row, session.commands) }
        }
        var options = SubmitOptions()
        options.isRerun = manner.isRerun
        options.hasMoreInput = manner.hasMore
        if verdict == .keysUnknown {
            session.refuse(ClusterReply.unknownKeys, afterMilliseconds: 0)
        } else if !group.map.hasFaults || !injectFault(bytes, request, &options) {
            if manner.needsOwnLinks { links.prefersOwn = true }
            let isPlain = (kind == .read || kind == .plain) && connection == nil && !session.isInTransaction && manner.translation == nil
            options.isPlain = isPlain && !manner.needsOwnLinks && bytes.count <= ReturnedRequest.largeBytes
            if isPlain { send(bytes, request, &options) } else { runUnusual(bytes, request, manner.translation, &options) }
        }
        return true
    }

    @inline(never) private func delaysScan(_ bytes: Span<UInt8>, _ request: Request) -> Bool {
        !pool.isOverdue(since: busySince) && ScanMarks(group, bytes, request).areAwaited(links.state, slot: Int(links.owner.slot))
    }

    @inline(never) private func runUnusual(_ bytes: Span<UInt8>, _ request: Request, _ translation: ReplyTranslation?, _ options: inout SubmitOptions)
    {
        let kind = request.kind
        if let refusal = UncountedRequest.refusal(bytes, request, isCluster: !group.map.isRouted) {
            return session.refuse(refusal, afterMilliseconds: 0)
        }
        if session.isInTransaction {
            // It would ask only the pool of the transaction.
            if kind == .waitsForReplicas, group.map.isRouted, let standIn = ReplicaWait.standIn(for: bytes),
                let other = Request(in: standIn.span, context.kinds)
            {
                return send(standIn.span, other, &options)
            }
        } else {
            if links.state.identity == 0, kind != .read, kind != .plain, kind != .auth, group.spokesman?.access.isKnownToWantPassword() == true {
                return session.answer(Array("-\(RedisUsers.wantsPassword)\r\n".utf8))
            }
            if connection == nil, ConnectionState.concerns(bytes, request) { connection = ConnectionState(self) }
            if connection?.take(bytes, request) == true { return }
        }
        if let event = ScriptEvent(kind, bytes) {
            if pool.settings.keepsClients { context.noteScriptEvent(event, pool) }
            if group.map.hasStandaloneRoutes, kind != .eval { directory.note(event) }
        }
        if kind == .unknown, context.kinds.setsConnectionState(bytes), client.flatMap({ context.clients[$0] })?.front == .resp {
            output.ifLastSucceeds { [links] in links.keepOwnForUnknownState() }
        }
        if let tracking = connection?.activeTracking, tracking.missesFlush(request) {
            output.ifLastSucceeds(tracking.reportFlush)
        }
        // A server does not keep the script of an EVAL whose number of keys is wrong.
        if kind == .eval, CommandKeys.all(of: bytes) != nil { group.scripts.evaluates([UInt8](bytes.extracting(request.frame.second))) }
        if kind == .scan, session.isInTransaction { return queueScan(bytes, request, &options) }
        guard let translation, !session.isInTransaction else { return send(bytes, request, &options) }
        let translator: ReplyTranslator =
            translation == .cursor
            ? ScanMarks(group, bytes, request).translator(for: client ?? links.owner, links.state, slot: Int(links.owner.slot))
            : ReplyTranslator(translation, pool)
        guard let sent = translator.request([UInt8](bytes)), let other = Request(in: sent.span, context.kinds) else {
            return session.answer(ScanCursor.staleReply)
        }
        output.translateLast(by: translator)
        send(sent.span, other, &options)
    }

    private func queueScan(_ bytes: Span<UInt8>, _ request: Request, _ options: inout SubmitOptions) {
        let marks: ScanMarks = ScanMarks(group, bytes, request)
        guard let sent = marks.queued([UInt8](bytes), for: client ?? links.owner, links.state, slot: Int(links.owner.slot)),
            let other = Request(in: sent.span, context.kinds)
        else { return session.refuse(ScanCursor.staleReply, afterMilliseconds: 0) }
        send(sent.span, other, &options)
    }

    @inline(always) private func send(_ bytes: Span<UInt8>, _ request: Request, _ options: inout SubmitOptions) {
        if request.kind != .read, group.scripts.mayNeedLoads { loadScripts(for: bytes, request) }
        if let tracking = connection?.activeTracking {
            tracking.noteKeys(of: bytes)
            options.companion = tracking.caching(for: request)
        }
        links.choose(for: bytes, request, isQueued: session.isInTransaction)
        session.submit(bytes, request, options, now: context.loop.nowMilliseconds)
        if options.companion != nil, !session.isInTransaction { forgetCaching() }
    }

    /// Gives all masters the scripts that the request names, if only one of them has seen these.
    func loadScripts(for bytes: Span<UInt8>, _ request: Request) {
        guard request.kind != .eval else { return }
        for load in group.scripts.loads(for: bytes, request) { session.submitSilently(load, now: context.loop.nowMilliseconds) }
    }

    /// Lets a fault hit the request, if one is due. Returns whether the request must not run.
    @inline(never) private func injectFault(_ bytes: Span<UInt8>, _ request: Request, _ options: inout SubmitOptions) -> Bool {
        let facts = { [context, client] in client.flatMap { context.clients[$0] }?.facts(now: context.loop.nowMilliseconds) }
        let name = request.row.flatMap { session.commands.table.name(at: $0) } ?? ""
        let fault = group.map.faults?.fault(for: name, draw: session.dice.draw()) { scope in
            (!scope.isAboutKeys || session.commands.keys(of: bytes)?.contains { scope.includes(bytes.extracting($0), group.map) } == true)
                && scope.includes(client: facts().map { ($0.user, $0.address) })
        }
        guard let fault else { return false }
        pool.counters.hitsByFault[fault.index, default: 0] += 1
        switch fault.kind {
        case .delay: options.delayMilliseconds = fault.delayMilliseconds
        case .error: session.refuse(FaultPlan.reply, afterMilliseconds: fault.delayMilliseconds)
        case .reset: endAfterReplies(.injectedFault)
        case .blackhole:
            let place = session.expect()
            withheldPlace = withheldPlace ?? place
        }
        return fault.kind != .delay
    }

    // MARK: Requests in pieces

    /// Returns whether it takes the request that begins with `bytes` in pieces. Nothing may be in flight.
    ///
    /// - Parameter byteCount: its least length.
    public func beginPieces(_ bytes: Span<UInt8>, head: RequestFrame, byteCount: Int) -> Bool {
        // Its link has none of the state on the client's other links.
        guard state.isEmpty, hasRoom else { return false }
        let request = Request(head, in: bytes, context.kinds)
        streamed = StreamedRequest(bytes, request, byteCount: byteCount, self)
        guard let streamed else { return false }
        begin()
        output.expect(Span(), request, isSilent: false, isQueued: false)
        pool.tally.count(request.kind)
        streamed.proceed()
        sent()
        return true
    }

    /// Whether the next piece is wanted. If not, the client is told when it is.
    public var takesPiece: Bool { streamed?.takesInput ?? true }

    public func pass(piece: UnsafeRawBufferPointer, isLast: Bool) {
        streamed?.take(piece, isLast: isLast)
        if isLast { finishStreamed() }
    }

    /// Takes a large request that is whole, without copying it if it can pass in pieces. Nothing may be in flight.
    public func submit(large bytes: [UInt8], _ run: RequestRun, _ manner: Manner) {
        guard let head = run.requests.first?.frame, run.requests.count == 1, !manner.isRepeat,
            beginPieces(bytes.span, head: head, byteCount: bytes.count)
        else { return submit(bytes.span, run, manner) }
        streamed?.pass(whole: bytes)
    }

    private func finishStreamed() {
        guard streamed?.finish() == true else { return }
        streamed = nil
        if group.map.hasReplicas { session.reads.wrote(at: MonotonicClock.nowMilliseconds()) }
    }

    // MARK: Waiting

    /// Continues after something has changed that requests may wait for.
    func proceed() {
        guard !isClosed else { return }
        let now = context.loop.nowMilliseconds
        guard !dropsHeldRequests() else { return }
        if receiver?.mayHaveLeftUnseen() == true { return proceedLater() }
        session.usualReplyMilliseconds = pool.pace.usualReplyMilliseconds
        connection?.proceed()
        session.pump(now: now)
        connection?.proceed()
        if let streamed {
            streamed.proceed()
            if streamed.takesInput { output.reportRoom() }
            finishStreamed()
        }
        while !isHeldUp, !isQueueFull, let next = postponed.first, run(next.bytes.span, next.request, next.manner, pool.tally) {
            postponedBytes -= next.bytes.count
            postponed.dropFirst()
        }
        sent()
    }

    /// Notes what the end of the client's input means. The time of a doubt is no wait for a master.
    func inputEnded(as ending: Departure.Stage) {
        if exchange(&links.ending, with: ending) == .doubted, ending == .resumed {
            progress.since = context.loop.nowMilliseconds
        }
    }

    func sendTail() {
        links.liftLimits()
        proceed()
    }

    /// Nothing that was held runs for a client that has left. Returns whether that is the case.
    private func dropsHeldRequests() -> Bool {
        guard links.hasEnded, isHeld else { return false }
        output.disconnect(.leftInHold)
        return true
    }

    public func masterWasLost() { _ = dropsHeldRequests() }

    /// Continues after an own link has settled or failed, for which the next attempt was put off.
    func linkOpeningEnded(isReady: Bool) {
        retryTimer = nil
        if isReady, let client { pool.shortScripts.linkBecameReady(for: client, now: context.loop.turnStamp) }
        if isReady { proceed() } else { proceedLater() }
    }

    /// Continues after a moment, so that what has just failed is not tried again at once.
    func proceedLater() {
        guard retryTimer == nil, !isClosed else { return }
        let pause = links.isOpening || links.isInLine ? Self.linkRetryMilliseconds : Self.retryMilliseconds
        retryTimer = LoopTimer(context.loop, milliseconds: session.holdsWokenAnswer ? 1 : pause) { [unowned self] in
            retryTimer = nil
            proceed()
        }
    }

    /// Sends what was submitted, and comes back to what could not be sent.
    func sent() {
        session.flush()
        if session.isWaiting || !postponed.isEmpty && !isBlocking || connection?.needsRetry == true || streamed?.needsRetry == true { proceedLater() }
        if let ending, session.unansweredCount == 0 { output.disconnect(ending) }
        if isBlocking, links.hasEnded {
            links.halfCloseBlocked()
        }
    }

    func repliesArrived() {
        guard !isClosed else { return endUnlessMirrorsWait() }
        if progress.place != session.nextAnsweredPlace {
            progress = (session.nextAnsweredPlace, context.loop.nowMilliseconds)
        }
        if session.isWaiting || session.hasFormerPlans || isHeldUp || !postponed.isEmpty { proceed() }
        if session.isIdle, state.isEmpty { links.releaseOwn() }
    }

    func mapChanged(_ map: ShardMap) {
        guard !isClosed else { return }
        let former = session.map
        if !map.hasRoutes(of: former) {
            let blocked = blockingRequest
            links.recall(endsBlocking: isBlocking && !map.treats(blocked.span, like: former))
            streamed?.routesChanged()
        }
        session.mapChanged(map, now: context.loop.nowMilliseconds)
        connection?.mapChanged(from: former)
        proceed()
    }

    /// Goes on with the servers of another pool, with all that it holds.
    public func move(to pool: UpstreamPool) {
        guard pool !== self.pool else { return }
        group.ended(self)
        group = pool.group
        group.add(self)
        session.scripts = group.scripts.wrapped
        links.move(to: pool)
        output.pool = pool
        mapChanged(group.map)
    }

    /// Takes over the state that the client had on its own link.
    ///
    /// - Parameters:
    ///   - link: that link, if it still stands and has nothing but subscriptions.
    ///   - lost: its pool and its server, if it was lost.
    public func restore(_ state: LinkState, on link: UpstreamLink?, after lost: (pool: Int, server: ServerTrace)?) {
        connection = connection ?? ConnectionState(self)
        connection?.restore(state, on: link, after: lost)
        proceed()
    }

    /// Queues the transaction that was open on that link. Returns the number of its requests, whose replies are empty.
    public func queueAgain(_ transaction: [UInt8]) -> Int {
        let run = RequestRun()
        run.read(transaction.span, context.kinds)
        var manner = Manner()
        manner.isRepeat = true
        manner.hasMore = true
        manner.isSilent = true
        submit(transaction.span, run, manner)
        return run.requests.count
    }

    public var waitingClient: RequestLedger.Owner? { client }

    public func masterMayBeReachable() {
        stopWaiting()
        retryTimer = nil
        proceed()
    }

    private func stopWaiting() {
        links.isInLine = false
        for pool in context.pools { pool.waiters.remove(self) }
    }

    public func giveUpWaiting(now: Int) {}

    func sweep(now: Int) {
        if isClosed { return now - busySince > pool.holdMilliseconds ? end() : () }
        connection?.sweep()
        let isNeeded = !awaitsNothing || !session.isIdle || !state.isEmpty || connection?.isNumberKnown == true
        if !isNeeded, now - busySince > Self.idleMilliseconds, receiver is any FrontConnection { close() }
    }

    // MARK: The end

    /// Disconnects the client once every request before is answered.
    func endAfterReplies(_ reason: CloseReason) { ending = reason }

    /// Disconnects the client after the replies that are complete.
    func disconnect(_ reason: CloseReason) { output.disconnect(reason) }

    /// Forgets the client, which has left or discards its state. Nothing more is run for it.
    public func close() {
        guard !isClosed else { return }
        (isClosed, retryTimer) = (true, nil)
        output.stop()
        context.routers[client ?? links.owner] = nil
        streamed.take()?.stop()
        connection?.stop()
        endUnlessMirrorsWait()
    }

    /// The links that no other client uses.
    var ownLinks: [UpstreamLink] { links.own + [streamed?.link].compactMap { $0 } }

    /// Frees the requests of a client that is evicted now, and not only at the end of the turn.
    func dropRequests() {
        close()
        end()
        session.dropWaiting()
        postponed.releaseMemory()
        postponedBytes = 0
    }

    /// Ends once the replies are in that tell what the mirrors get.
    private func endUnlessMirrorsWait() { if !session.hasCopies || session.holdsRequests || links.mayBeBlocked { end() } }

    func end() {
        guard links.end() else { return }
        stopWaiting()
        // The caller may be the session itself.
        context.loop.atTurnEnd { [self] in group.ended(self) }
    }
}
