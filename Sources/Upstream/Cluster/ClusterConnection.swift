import Bytes
import Cluster
import EventLoop
import Forwarding
import Observability
import RESP
import Routing

/// One connection to a ``ClusterServer``. It answers like a single server: what is about the connection itself, it answers on its
/// own; all else goes to the nodes, as the ``ClusterSession`` decides.
///
/// Its links to the nodes are shared with others, until a command needs links of its own.
final class ClusterConnection: StreamCarrier, TurnEndWorker, MasterWaiter {
    /// How often requests that wait are tried again, in milliseconds.
    private static let retryMilliseconds = 10
    /// How long a new link or a redirection may take for a client that has closed its side.
    private static let usualWaitMilliseconds = 200

    let server: ClusterServer
    let pool: UpstreamPool
    let context: LoopContext
    /// Its id, as CLIENT ID tells it.
    let number: Int
    private(set) var owner = RequestLedger.Owner(slot: 0, generation: 0)
    // Both are nil once the socket is closed. Weak references would make every use of these objects slower.
    var socket: StreamSocket?
    var link: UpstreamLink?
    private(set) lazy var session = ClusterSession(
        self, server.map, holdMilliseconds: pool.holdMilliseconds, crossSlotBytesMax: pool.crossSlotBytesMax)
    var nodeLinks: [NodeLink] = []
    var lastLinkNumber = 0
    let replyEnds = ReplyEnds()
    /// Whether the client's commands need links that nobody else uses.
    var usesOwnLinks = false
    /// Whether the next of these must be a new one: idle links may have ended together with the one that was lost.
    var hasLostLink = false
    /// Whether its commands may have left something on its own links, which nobody gets afterwards.
    var leavesTraces = false
    /// Whether it has sent scripts over them, and whether in a transaction.
    var sentScripts = (any: false, inTransaction: false)
    /// Whether anything but reads was submitted since the session was idle.
    var mayWrite = false
    /// What the client has logged in with; nil for the proxy's own user. Links of the former user are not used any longer.
    var credentials: UpstreamHandshake.Client? {
        didSet { (stateNumber, session.sender.credentials) = (stateNumber + 1, credentials) }
    }
    /// The database of its keys. A Redis Cluster has only one.
    var database = 0 { didSet { session.sender.database = database } }
    /// Changes with the user, the protocol and the database that links must have.
    var stateNumber = 0
    var name: [UInt8] = []
    /// Number of the client's subscriptions.
    var subscriptionCount = 0
    private(set) lazy var subscriptions: ClusterSubscriptions = ClusterSubscriptions(self)
    /// Each CLIENT TRACKING ON of the client, which every link must know.
    var tracking: [[[UInt8]]] = []
    /// Passes the invalidations on if they are for another client.
    var relay: InvalidationRelay? { didSet { oldValue?.stop() } }
    /// Whether a master may not track for the client.
    var mustTrackAnew = false
    /// Whether tracking was lost, and does not stand everywhere yet.
    var hasTrackingGap = false
    /// Whether the client has sent CLIENT NO-TOUCH ON, which every link must know.
    var isNotTouching = false
    /// A node's answer to the question that the unfinished request needs.
    var answer: ReplyValue?
    var isAsking = false
    /// A request about the connection that waits for a node.
    var unfinished: ConnectionRequest?
    /// Whether the masters have not confirmed the last request about subscriptions.
    var awaitsConfirmation = false
    /// Since when the next request waits for what the masters say of its command, in monotonic milliseconds; nil if it does not.
    private var inquirySince: Int?
    /// Whether it is not tried again before ``proceed()``.
    private var awaitsInquiry = false
    /// Whether later requests wait for an earlier one.
    private var isHeldUp: Bool { unfinished != nil || awaitsInquiry || awaitsConfirmation || isQuitting || streamed?.takesInput == false }
    private var streamed: StreamedRequest?
    /// Whether the client has sent QUIT, so that the connection ends after the last reply.
    private var isQuitting = false
    /// The client that is to be disconnected then; nil for none. It may give the link back with its last reply.
    private var resetClient: RequestLedger.Owner?
    private var repeats = RepeatedRequests()
    private var input = ByteBuffer()
    private var scanner = RequestScanner()
    private var output = ByteBuffer()
    private var isOutputDue = false
    /// Whether nothing in ``output`` is an error or a message, so that its replies can be counted without reading them.
    private var isOutputPlain = true
    /// How many replies were delivered.
    private var deliveredCount = 0
    /// The last command that has no subcommands, by its name.
    private var recent: (name: [UInt8], place: Int, kind: CommandKind) = ([], 0, .unknown)
    /// The place of the last command in the table; nil if it is not listed.
    private(set) var lastPlace: Int?
    /// Whether the link has more than was taken.
    private var mustReportRoom = false
    /// Since when any request has been unanswered, in monotonic milliseconds.
    private(set) var busySince = 0
    private var retryTimer: LoopTimer?

    init(_ server: ClusterServer, _ pool: UpstreamPool, _ context: LoopContext, number: Int) {
        self.server = server
        self.pool = pool
        self.context = context
        self.number = number
        owner = context.clients.reserve(countsAsClient: false)
        context.clients.fill(owner, self)
    }

    /// The client that has sent last. If that is a connection to several pools, one of which is this cluster, it is the client of that.
    var client: RequestLedger.Owner? {
        guard let client = link?.client, let connection = context.clients[client] else { return nil }
        return connection.service == .max ? (connection as? ClusterConnection)?.client : client
    }

    // MARK: Requests

    func carry(_ bytes: UnsafeRawBufferPointer) -> Int {
        // The client waits with the rest, as it does for a slow server.
        guard !isFull else {
            mustReportRoom = true
            return 0
        }
        if session.unansweredCount == 0 { (busySince, mayWrite) = (context.loop.nowMilliseconds, false) }
        if server.map.hasReplicas, let client { session.reads = server.reads(of: client) }
        if let repeated = link?.takeRepeats(), repeated.count > 0 { repeats = repeated }
        if input.isEmpty, !isHeldUp {
            let used = process(bytes)
            if used < bytes.count { input.append(UnsafeRawBufferPointer(rebasing: bytes[used...])) }
        } else {
            input.append(bytes)
            processInput()
        }
        sent()
        return bytes.count
    }

    var heldBytes: Int { session.waitingBytes + session.heldReplyBytes + output.count + input.count }

    /// Whether so much waits that no more is taken. An incomplete request, however long, must be taken up to its end.
    private var isFull: Bool { session.waitingBytes + (isHeldUp ? input.count : 0) > pool.bufferBytes }

    private func processInput() {
        guard !isHeldUp, !input.isEmpty else { return }
        let used = process(input.readable)
        input.consume(used)
    }

    /// Handles all whole requests in `bytes`. Returns how many bytes they have.
    private func process(_ bytes: UnsafeRawBufferPointer) -> Int {
        let span = bytes.bindMemory(to: UInt8.self).span
        var offset = 0
        while offset < span.count, !isHeldUp {
            let rest = span.extracting(offset..<span.count)
            if let streamed {
                offset += streamed.take(UnsafeRawBufferPointer(rebasing: bytes[offset...]))
                guard finishStreamed() else { return offset }
                continue
            }
            if let frame = RequestScanner.wholeRequest(rest, limits: .checkedBefore) {
                scanner = RequestScanner()
                session.hasMoreInput = frame.byteCount < rest.count
                run(rest.extracting(0..<frame.byteCount), frame)
                if !awaitsInquiry { offset += frame.byteCount }
                continue
            }
            switch scanner.scan(rest, limits: .checkedBefore) {
            case .incomplete:
                guard beginStreaming(rest) else { return offset }
            case .nothing(let count): offset += count
            case .complete(let frame):
                run(rest.extracting(0..<frame.byteCount), frame)
                if !awaitsInquiry { offset += frame.byteCount }
            case .malformed:
                answerIsLost()
                return span.count
            }
        }
        return offset
    }

    /// Returns whether the incomplete request that begins with `bytes` passes in pieces. It has none of the state on the client's other links.
    private func beginStreaming(_ bytes: Span<UInt8>) -> Bool {
        guard !session.isInTransaction, subscriptionCount == 0, tracking.isEmpty, !isNotTouching else { return false }
        streamed = StreamedRequest(bytes, scanner, self)
        guard let streamed else { return false }
        scanner = RequestScanner()
        streamed.proceed()
        return true
    }

    /// Answers the request that passes in pieces, if it is over. Returns whether it is.
    @discardableResult private func finishStreamed() -> Bool {
        guard let place = streamed?.place, let outcome = streamed?.outcome else { return false }
        streamed = nil
        if server.map.hasReplicas { session.reads.wrote(at: MonotonicClock.nowMilliseconds()) }
        switch outcome {
        case .reply(let reply): session.complete(place, reply)
        case .failed(let verdict): session.fail(place, verdict)
        }
        return true
    }

    private func run(_ request: Span<UInt8>, _ frame: RequestFrame) {
        let (name, second) = (request.extracting(frame.name), request.extracting(frame.second))
        guard let (place, kind) = recentCommand(name) ?? command(request, name, second) else { return }
        let session = session
        if frame.byteCount > ClusterSession.largeRequestBytes { (usesOwnLinks, leavesTraces) = (true, true) }
        if kind == .plain, pool.serverIsPaused { usesOwnLinks = true }
        lastPlace = place
        if kind != .read { mayWrite = true }
        session.isRerun = repeats.count > 0 && repeats.wereLost
        if repeats.count > 0 {
            repeats.count -= 1
        } else if let place {
            server.routeTally.count(request, frame, at: place, session.commands)
        }
        if let faults = server.map.faults, injects(faults, request, frame, place) { return }
        if kind != .read, kind != .eval, !server.evaluatedScripts.isEmpty { loadNamedScripts(request, frame, kind) }
        if kind == .read || kind == .plain, subscriptionCount == 0, !session.isInTransaction, frame.argumentCount > 1 {
            return session.submit(request, frame, kind, at: place, now: context.loop.nowMilliseconds)
        }
        if !session.isInTransaction, let refusal = refusalWithoutPassword(kind, RequestArguments.all(of: request)) { return session.answer(refusal) }
        // These are never queued.
        if kind == .reset || kind == .quit, frame.argumentCount == 1 { session.reset() }
        if subscriptionCount > 0, session.protocolVersion == 2, !session.isInTransaction, let refusal = refusalWhileSubscribed(kind, request, frame) {
            return session.answer(refusal)
        }
        let answersPing = link?.isReady != true || subscriptionCount > 0
        if !session.isInTransaction, let wanted = ConnectionRequest(kind, request, frame, answersPing: answersPing, isListed: ownListing != nil) {
            unfinished = wanted
            return finishConnectionRequest()
        }
        if !tracking.isEmpty, !session.isInTransaction, decidesCaching(request, frame) { return }
        if !kind.isShareable(serverIsPaused: false) { usesOwnLinks = true }
        if kind.mayForgeReplies { sentScripts = (true, sentScripts.inTransaction || session.isInTransaction) }
        // It would ask only the pool of the transaction.
        if kind == .waitsForReplicas, session.isInTransaction, server.map.isAcrossPools, let standIn = ReplicaWait.standIn(for: request) {
            return standIn.withUnsafeBytes { _ = process($0) }
        }
        if !kind.leavesLinkClean { (usesOwnLinks, leavesTraces) = (true, true) }
        // A server does not keep the script of an EVAL whose number of keys is wrong.
        if kind == .eval, CommandKeys.all(of: request) != nil { server.evaluates([UInt8](request.extracting(frame.second))) }
        session.submit(request, frame, kind, now: context.loop.nowMilliseconds)
    }

    /// Returns the command's place in the table and its kind, if it is the last one again. Most clients repeat theirs.
    @inline(__always) private func recentCommand(_ name: Span<UInt8>) -> (place: Int?, kind: CommandKind)? {
        guard name.count == recent.name.count, name.count > 0 else { return nil }
        var index = 0
        while index < name.count, name[index] == recent.name[index] { index &+= 1 }
        return index == name.count ? (recent.place, recent.kind) : nil
    }

    /// Does the same for any command. Returns nil if the request waits for the masters to describe it, or was refused.
    private func command(_ request: Span<UInt8>, _ name: Span<UInt8>, _ second: Span<UInt8>) -> (place: Int?, kind: CommandKind)? {
        let catalog = context.commands.catalog
        let place = catalog.table.place(of: name, second: second)
        let kind = context.kinds.kind(at: place, name, second: second)
        if let question = catalog.question(about: name, at: place) {
            return inquire(about: question, isListed: place.map { !catalog.table.isContainer($0) } ?? false) ? (place, kind) : nil
        }
        inquirySince = nil
        guard let place else { return (nil, kind) }
        if catalog.table[place].flags.contains(.learned) {
            session.learned = context.commands.routes(isAcrossPools: server.map.isAcrossPools)
            return CommandKeys.all(of: request, in: .options, catalog.table) != nil || mayRunWithUnknownKeys() ? (place, kind) : nil
        }
        if kind == .read || kind == .plain, !catalog.table.isContainer(name), !context.kinds.dependsOnSecond(place) {
            recent.name.removeAll(keepingCapacity: true)
            recent.name.append(name)
            (recent.place, recent.kind) = (place, kind)
        }
        return (place, kind)
    }

    /// Asks the masters about a command. Returns whether it can be sent as the table has it.
    private func inquire(about name: String, isListed: Bool) -> Bool {
        // The master refuses this client whatever it sends.
        if credentials == nil, anyMaster?.access.isKnownToWantPassword() == true { return true }
        let (map, since) = (server.map, inquirySince ?? context.loop.nowMilliseconds)
        // The nodes of a cluster have the same commands, and redirect one that is not theirs.
        let asked = map.isAcrossPools ? map.masters : map.masters.first(where: isServing).map { [$0] } ?? []
        let pools = asked.filter(context.pools.indices.contains).map { context.pools[$0] }
        let verdict = context.commands.verdict(on: name, at: pools, since: since, holdMilliseconds: pool.holdMilliseconds) {
            state(at: $0)?.identity ?? 0
        }
        (awaitsInquiry, inquirySince) = verdict == .awaited ? (true, since) : (false, nil)
        return verdict == .absent || verdict == .untold && (isListed || mayRunWithUnknownKeys())
    }

    /// Refuses the request if its keys decide its pool. In the wrong one it would run without an error.
    private func mayRunWithUnknownKeys() -> Bool {
        guard server.map.routes?.hasPrefixes == true else { return true }
        session.refuse(ClusterReply.unknownKeys, afterMilliseconds: 0)
        return false
    }

    /// Returns Redis's error for a command that a subscribed client may not call with version 2 of the protocol; nil if it may, or if a
    /// server has to refuse it for another reason.
    private func refusalWhileSubscribed(_ kind: CommandKind, _ request: Span<UInt8>, _ frame: RequestFrame) -> [UInt8]? {
        switch kind {
        case .subscribe, .psubscribe, .ssubscribe, .unsubscribe, .punsubscribe, .sunsubscribe, .reset, .quit: return nil
        default: break
        }
        let table = CommandTable.standard
        guard let place = table.place(of: request.extracting(frame.name), second: request.extracting(frame.second)), let name = table.name(at: place),
            name != "ping", table[place].accepts(argumentCount: frame.argumentCount)
        else { return nil }
        return Array(
            "-ERR Can't execute '\(name)': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context\r\n".utf8)
    }

    /// Loads the ``EvaluatedScripts`` that an EVALSHA or SCRIPT EXISTS names into all masters.
    private func loadNamedScripts(_ request: Span<UInt8>, _ frame: RequestFrame, _ kind: CommandKind) {
        let asks =
            ASCII.equalsIgnoringCase(request.extracting(frame.name), "SCRIPT") && ASCII.equalsIgnoringCase(request.extracting(frame.second), "EXISTS")
        guard asks || kind.callsScript else { return }
        for digest in asks ? Array(RequestArguments.all(of: request).dropFirst(2)) : [[UInt8](request.extracting(frame.second))] {
            guard let script = server.evaluatedScripts.take(digest) else { continue }
            session.submitSilently(OwnCommand.encode("SCRIPT", [Array("LOAD".utf8), script]), now: context.loop.nowMilliseconds)
        }
    }

    /// Continues after something has changed that requests may wait for.
    func proceed() {
        guard let socket else { return }
        // Nothing that was held back runs for a client that has left.
        if session.holdsRequests || awaitsInquiry || streamed?.needsRetry == true,
            context.loop.nowMilliseconds - busySince > Self.usualWaitMilliseconds, link?.isAbandoned == true
        {
            return socket.carrierReachedEnd()
        }
        if unfinished != nil { finishConnectionRequest() }
        if mustTrackAnew { keepTracking() }
        session.pump(now: context.loop.nowMilliseconds)
        if unfinished != nil { finishConnectionRequest() }
        awaitsInquiry = false
        streamed?.proceed()
        finishStreamed()
        processInput()
        sent()
    }

    /// Does the same after a moment, so that what has just failed is not tried again at once.
    func proceedLater() {
        guard retryTimer == nil, socket != nil else { return }
        retryTimer = LoopTimer(context.loop, milliseconds: session.holdsWokenAnswer ? 1 : Self.retryMilliseconds) { [unowned self] in
            retryTimer = nil
            proceed()
        }
    }

    /// Sends what was submitted, and comes back to what could not be sent.
    func sent() {
        let session = session
        session.flush()
        if mustReportRoom, !isFull {
            mustReportRoom = false
            context.loop.atTurnEnd { [self] in socket?.carrierHasRoom() }
        }
        if session.isWaiting || unfinished != nil || awaitsInquiry || mustTrackAnew || streamed?.needsRetry == true { proceedLater() }
    }

    func mapChanged(_ map: ClusterMap) {
        guard socket != nil else { return }
        let keysMoved = session.map.routes != map.routes
        session.mapChanged(map, now: context.loop.nowMilliseconds)
        mustTrackAnew = !tracking.isEmpty
        if keysMoved, mustTrackAnew { trackElsewhere() }
        subscriptions.mapChanged()
        proceed()
    }

    func masterMayBeReachable() {
        stopWaiting()
        proceed()
    }

    private func stopWaiting() {
        for pool in context.pools { pool.removeWaiter(self) }
    }

    func giveUpWaiting(now: Int) {}

    // MARK: Replies

    /// Passes on replies at the end of the turn, all in one.
    func answer(_ bytes: UnsafeRawBufferPointer) {
        guard socket != nil else { return }
        if let first = bytes.first, first == UInt8(ascii: "-") || first == UInt8(ascii: ">") { isOutputPlain = false }
        output.append(bytes, &context.loop.outputReserve)
        outputIsDue()
    }

    private func outputIsDue() {
        guard !isOutputDue else { return }
        isOutputDue = true
        context.loop.atTurnEnd(self)
    }

    func turnEnds() {
        isOutputDue = false
        deliver()
    }

    /// Ends the connection once every request before is answered.
    ///
    /// - Parameter isReset: whether the client itself is disconnected.
    func quit(isReset: Bool = false) {
        (isQuitting, resetClient) = (true, isReset ? client : nil)
        outputIsDue()
    }

    private func endIfQuitting() {
        guard isQuitting, session.unansweredCount == 0, output.isEmpty else { return }
        guard let client = resetClient.flatMap({ context.clients[$0] }) else { return socket?.carrierReachedEnd() ?? () }
        if client.front == .resp { client.kill() } else { client.evict() }
    }

    private func deliver() {
        defer { endIfQuitting() }
        guard let socket, !output.isEmpty else { return }
        guard socket.takesInput else { return }
        let session = session
        let (count, isPlain) = (session.passedCount - deliveredCount, isOutputPlain && !session.isReplyBegun)
        (deliveredCount, isOutputPlain) = (session.passedCount, true)
        var replies = output.takeAll()
        // The link's owner may pause it between two deliveries, not within one.
        if isPlain && link?.receivedWhole(replies.readable, count: count) == true || socket.receive(carried: replies.readable) {
            replies.consume(replies.count, retainedBytesMax: ByteBufferReserve.blockBytesMax)
            replies.returnMemory(to: &context.loop.outputReserve)
        } else {
            let later = output.takeAll()
            output.append(replies.readable)
            output.append(later.readable)
        }
        balance()
    }

    /// Makes the nodes wait while the client does not read.
    private func balance() {
        guard output.count > context.comfortableOutputBytes else { return }
        for place in nodeLinks { place.link.waitFor(owner) }
    }

    func wantsInput() {
        for place in nodeLinks { place.link.clientDrained(owner) }
        if !output.isEmpty { outputIsDue() }
    }

    // MARK: The end

    func answerIsLost() {
        context.loop.atTurnEnd { [self] in
            deliver()
            socket?.carrierReachedEnd()
        }
    }

    func carriedClosed() {
        (socket, link) = (nil, nil)
        retryTimer = nil
        unfinished = nil
        streamed.take()?.stop()
        subscriptions.stop()
        relay = nil
        endUnlessMirrorsWait()
    }

    /// Ends a connection whose client has left, once the replies are in that tell what the mirrors get.
    func endUnlessMirrorsWait() {
        let mayBeBlocked = nodeLinks.contains { $0.isOwn && $0.link.session.mayBeBlocked }
        guard !session.hasCopies || session.holdsRequests || mayBeBlocked else { return }
        end()
    }

    func end() {
        guard context.clients[owner] != nil else { return }
        for place in nodeLinks { release(place) }
        nodeLinks = []
        stopWaiting()
        _ = context.clients.remove(owner)
        // The caller may be the session itself.
        context.loop.atTurnEnd { [self] in server.closed(self) }
    }
}
