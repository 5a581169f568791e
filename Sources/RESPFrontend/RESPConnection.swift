import Bytes
import EventLoop
import Forwarding
import RESP
import Upstream

/// One RESP client: its socket and its protocol state. Its commands go over a shared link, or over one of its own.
///
///     input ──session──▶ shared link ──▶ replies, straight to the socket
///                 │ └──▶ own link    ──▶ replies, counted, with back-pressure
///                 └────▶ the proxy's own answers
///
/// Without a link, input is buffered, and reading stops once the buffer is full. After the hold time, each waiting command is
/// answered with an error: it was not executed.
final class RESPConnection: StreamSocketDelegate, UpstreamLinkOwner, MasterWaiter, FrontConnection {
    var context: LoopContext { pool.context }
    private(set) var pool: UpstreamPool
    let owner: RequestLedger.Owner
    /// The socket, until it is closed.
    var connection: StreamSocket?
    /// The session counts the requests in flight on its link.
    var dispatcher = Dispatcher()
    /// Nil while all is well.
    var setbacks: Setbacks?
    // From here on the order is such that an idle client takes no memory for gaps.
    var session: ClientSession
    private var serviceNumber: UInt16
    var flags = Flags<Flag>()
    var isAbandoned: Bool { hasEnded }
    var client: RequestLedger.Owner? { owner }
    /// When something was last received from the client, or sent to it.
    var lastActivity: ShortStamp
    private let connectedAt: ShortStamp

    /// The identity that the client has logged in with, as the pool counts it; 0 for none.
    var heldIdentity: Int { hasLeft ? 0 : max(0, session.state.identity) }

    /// - Parameter service: index into the loop's services.
    init(_ context: LoopContext, _ service: Int, _ owner: RequestLedger.Owner) {
        serviceNumber = UInt16(clamping: service)
        pool = context.services[service].pool
        self.owner = owner
        session = Self.newSession(context.services[service])
        connectedAt = ShortStamp(context.loop.nowMilliseconds)
        lastActivity = connectedAt
        cameWhileServed = pool.access.servesWithoutPassword
    }

    /// Begins to serve the client on `socket`.
    func attach(_ socket: StreamSocket) {
        // Low enough to report the end of every wait, even while memory is short.
        socket.watermarkBytes = min(pool.bufferBytes, MemoryBounds.smallBytes)
        socket.gatherInput()
        connection = socket
    }

    private static func newSession(_ service: LoopService) -> ClientSession {
        // Injected delays run at the same time only for commands that are sent at once.
        ClientSession(service.sessionRules, isProven: service.pool.cluster?.hasFaults == true)
    }

    /// The client's socket; nil once its service has ended.
    var socket: StreamSocket? { hasLeft ? nil : connection }

    func idleMilliseconds(now: Int) -> Int { lastActivity.milliseconds(until: now) }
    func noteActivity() { lastActivity = ShortStamp(context.loop.nowMilliseconds) }

    var service: Int { Int(serviceNumber) }

    /// Returns how long the client has been connected.
    func connectedMilliseconds(now: Int) -> Int { connectedAt.milliseconds(until: now) }

    var replyTaking: ReplyTaking { .together }

    // MARK: The client's side

    /// Lets the client choose a service by the server name of TLS, where the port has none.
    func streamOpened(_ socket: StreamSocket) {
        guard service == 0, let name = socket.serverName, let number = context.serviceNumber(serverName: name) else { return }
        guard let index = context.service(chosen: number) else {
            socket.send(Array("-ERR the service \(name) is gone, or has no password and so needs a port of its own; see listen.address\r\n".utf8))
            return leave()
        }
        let former = pool
        (serviceNumber, pool) = (UInt16(clamping: index), context.services[index].pool)
        context.moveClient(from: former, to: pool)
        session = Self.newSession(context.services[index])
        cameWhileServed = pool.access.servesWithoutPassword
    }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        noteActivity()
        context.counters.bytesFromClients &+= bytes.count
        if pendingBytes == 0, !hasReturnedRequests {
            let used = process(bytes)
            if used < bytes.count { begunSetbacks.input.append(UnsafeRawBufferPointer(rebasing: bytes[used...])) }
        } else {
            begunSetbacks.input.append(bytes)
            return processPending()
        }
        balanceReading()
    }

    func streamReachedEnd(_ socket: StreamSocket) {
        hasEnded = true
        closeWhenSettled()
    }

    func streamDrained(_ socket: StreamSocket) {
        own?.link.resumeReading()
        dispatcher.link?.clientDrained(owner)
        balanceReading()
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        if case .connectFailed(let error) = reason { context.handshakeFailed(.resp, error) }
        leave()
        connection = nil
        context.remove(self, owner)
    }

    /// Continues with what is waiting, and reads more from the client if that has made room.
    func processPending() {
        // Reading may have been paused for a link that is lost by now, and that no longer reports anything.
        defer { balanceReading() }
        if session.needsRestoration, !isRefusing, !restoreOwnLink() { return }
        defer { if isWaiting, !isAwaitingLink { stopWaiting() } }
        guard !hasReturnedRequests || processReturned(), let setbacks, !setbacks.input.isEmpty else { return }
        let used = process(setbacks.input.readable)
        setbacks.input.consume(min(used, setbacks.input.count))
    }

    /// Whether anything still needs a link.
    private var isAwaitingLink: Bool {
        pendingBytes > 0 || hasReturnedRequests || session.needsRestoration || (session.isPinned && own?.link.isReady != true)
    }

    /// Carries out what the session decides about `bytes`. Returns how many of them were handled.
    func process(_ bytes: UnsafeRawBufferPointer) -> Int {
        let span = bytes.bindMemory(to: UInt8.self).span
        var offset = 0
        (session.serverIsPaused, session.isOverdue) = (pool.serverIsPaused, refusalInProgress != nil)
        session.isMessageBegun = own?.replies.isClean == false
        session.timePassed(now: context.loop.nowMilliseconds)
        let ownBefore = session.ownAwaitedCount
        defer { processed(ownBefore: ownBefore) }
        while socket != nil, !isKilled, offset < bytes.count {
            if !isAccessKnown, !checkAccess() { return offset }
            // The session may already rely on a link that is not settled, but nothing can be sent there yet.
            if session.isPinned, own?.link.isReady != true || own?.replies.restoration != nil { return offset }
            var next = offset
            let progress: StepResult
            switch nextStep(span, from: offset) {
            case .needInput, .wait: return offset
            case .skip(let end): (next, progress) = (end, .done)
            case .share(let end, let count, let reads):
                (next, progress) = share(bytes, offset..<end, count: count, reads: reads)
            case .shareTransaction(let end, let count, let reads):
                next = end
                progress = share(UnsafeRawBufferPointer(rebasing: bytes[offset..<end]), .transaction(count), reads: reads)
            case .callScript(let name, let kind, let end): (next, progress) = (end, call(name, kind, .init(rebasing: bytes[offset..<end])))
            case .shareRewritten(let request, let end, let reads):
                (next, progress) = (end, request.withUnsafeBytes { share($0, .commands(1), reads: reads) })
            case .translate(let translation, let rewritten, let end):
                next = end
                progress = translate(translation, rewritten ?? Array(bytes[offset..<end]))
            case .forward(let end):
                next = end
                progress = forward(UnsafeRawBufferPointer(rebasing: bytes[offset..<end]), atOnce: true)
            case .forwardRewritten(let request, let end):
                next = end
                progress = request.withUnsafeBytes { forward($0, atOnce: false) }
            case .needLink(let end):
                next = end ?? offset
                progress = useOwnLink(endsHere: end != nil)
            case .waitForReplicas(let request, let isQueued, let end): (next, progress) = (end, waitForReplicas(request, isQueued: isQueued))
            case .select(let database, let end): (next, progress) = (end, answerSelect(database))
            case .greet(let version, let name, let end): (next, progress) = (end, answerHello(version, name))
            case .answer(let reply, let end):
                next = end
                progress = answer(reply, to: span.extracting(offset..<end))
            case .describeCluster(let arguments, let end):
                answer(presentedCluster.reply(to: arguments, protocolVersion: session.state.protocolVersion))
                (next, progress) = (end, .done)
            case .name(let reply, let end):
                guard nameChanged() else { return offset }
                stopWaiting()
                answer(reply)
                (next, progress) = (end, .done)
            case .reset(let reply, let end):
                reset(reply)
                (next, progress) = (end, .done)
            case .close(let reply):
                close(reply)
                return bytes.count
            case .closeCrossProtocol:
                closeCrossProtocol()
                return bytes.count
            }
            switch progress {
            case .done: offset = next
            case .again: continue
            case .waits: return offset
            }
        }
        return bytes.count
    }

    @inline(__always) private func nextStep(_ bytes: Span<UInt8>, from start: Int) -> ClientSession.Step {
        context.rates == nil ? session.next(bytes, from: start) : nextLimited(bytes, from: start)
    }

    func answer(_ bytes: [UInt8]) { bytes.withUnsafeBytes { send($0) } }

    func send(_ bytes: UnsafeRawBufferPointer) {
        context.counters.bytesToClients &+= bytes.count
        socket?.send(bytes)
    }

    /// Reads from the client as long as waiting input and output stay within their limits.
    func balanceReading() {
        guard let socket, !hasEnded else { return }
        // Checked separately, because the link reports that it has drained only if it was above the limit itself.
        let waiting = pendingBytes
        let isFull = waiting > pool.bufferBytes && waiting > session.inputBytesMin || (own?.link.unsentBytes ?? 0) > pool.bufferBytes
        waitsForMemory = context.memory.isShort && waiting > MemoryBounds.smallBytes
        // Many clients write a whole pipeline before they read, so requests are accepted while replies are waiting.
        if isFull || waitsForMemory || socket.unsentBytes > context.outputLimitBytes { socket.pauseReading() } else { socket.resumeReading() }
    }

    // MARK: Waiting

    /// Makes the client wait for a link, or refuses `count` commands that have waited too long.
    func refuseIfOverdue(_ count: Int) -> StepResult {
        guard isRefusing else {
            waitForLink()
            return .waits
        }
        pool.counters.refusedNoMaster += count
        for _ in 0..<count { answer(refusal) }
        return .done
    }

    /// Whether the pool must notify the client once there is a link, or room on it.
    var isWaiting: Bool { dispatcher.wait != .none }

    func waitForLink() { dispatcher.wait(for: .link, at: pool, self) }

    func stopWaiting() { if isWaiting { dispatcher.stopWaiting(at: pool, self) } }

    func masterMayBeReachable() {
        processPending()
        if hasEnded { closeWhenSettled() }
    }

    func giveUpWaiting(now: Int) {
        guard dispatcher.isOverdue(at: pool, now: now) else { return }
        stopWaiting()
        dropOwnLink()
        let isCut = session.isMidRequest
        session.unpinned()
        // The rest of an incomplete request cannot be told from a new one.
        if isCut { return leave() }
        refusing { processPending() }
        // Restoring state has no time limit, because nobody is waiting for it.
        if session.needsRestoration { waitForLink() }
        if hasEnded { closeWhenSettled() }
    }

    // MARK: Time

    /// Disconnects silent clients, and drained ones.
    func sweep(now: Int) {
        if !session.isAuthenticated, connectedMilliseconds(now: now) > context.settings.client.loginTimeoutMilliseconds { return leave() }
        let idleLimit = context.settings.listen.idleTimeoutMilliseconds
        if idleLimit > 0, session.awaitedCount == 0, !hasReturnedRequests, session.isMatched, idleMilliseconds(now: now) > idleLimit { leave() }
        if session.isBlocking, socket?.hasPeerLeftUnread == true { leave() }
        if isDraining { closeWhenSettled() }
        if waitsForMemory { sweepWaitForMemory(now: now) }
        if setbacks?.areOver == true { setbacks = nil }
    }

    /// Reads on once there is memory again. Refuses the beginning of a request that has waited for it too long.
    private func sweepWaitForMemory(now: Int) {
        balanceReading()
        guard waitsForMemory, session.awaitedCount == 0, !hasReturnedRequests, !isWaiting,
            idleMilliseconds(now: now) > context.memory.waitMilliseconds
        else { return }
        context.counters.memoryRefusals += 1
        answer(Array("-OOM the proxy is above memory.max; the command was not executed\r\n".utf8))
        leave(lingering: true)
    }

    /// Closes once nothing is in flight.
    func drain() {
        isDraining = true
        closeWhenSettled()
    }

    func closeWhenSettled() {
        if hasEnded {
            // A blocking command would take an element for nobody, and requests are not kept for a later master.
            if session.isBlocking || !session.isMatched || (isWaiting && !pool.isServing) { return leave() }
            if isWaiting || context.searches[owner] != nil { return }
            // An incomplete request is never answered.
            if session.awaitedCount <= (session.isMidRequest ? 1 : 0), !hasReturnedRequests { leave() }
        } else if isDraining, session.awaitedCount == 0 || !session.isMatched, pendingBytes == 0, !hasReturnedRequests {
            leave()
        }
    }

    // MARK: The end

    func dropOwnLink() {
        guard let own else { return }
        self.own = nil
        if session.isLinkSpent { own.link.isSpent = true }
        if session.linkMayOweReplies { own.link.mayOweReplies = true }
        let isGood = session.isOwnLinkClean && own.link.isReady && own.replies.isClean
        if own.showsName, isGood { pool.recycle(own.link) } else { own.link.release() }
        if own.showsName { pool.dedicatedLinks.namedLinkEnded() }
    }

    /// Ends the service. Pending output is still sent, and accepted requests still reach the master. The loop counts the
    /// connection until its socket has closed.
    func leave(lingering: Bool = false) {
        guard let socket = end() else { return }
        socket.finish(lingering: lingering)
    }

    /// Ends the service at once, without sending pending output.
    func cutOff() {
        guard let socket = end() else { return }
        socket.abort()
    }

    func end() -> StreamSocket? {
        dropOwnLink()
        setbacks?.input.removeAll()
        setbacks?.returnedRequests = []
        stopWaiting()
        if !context.searches.isEmpty { context.searches[owner] = nil }
        dropSharedLink()
        pool.identityChanged(from: heldIdentity, to: 0)
        defer { hasLeft = true }
        return socket
    }
}
