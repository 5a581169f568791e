import Bytes
import EventLoop
import Forwarding
import Gateway
import HTTP1
import Upstream
import WebSocket

/// One HTTP client: requests are read, run and answered in the order sent.
///
///     head ──▶ body ──▶ plan ──▶ backlog ──link of the same kind and room──▶ in flight ──reply──▶ response
///                                   │ no master: held; hold time over: 503        └─link lost: sent again, or 504
///
/// Pipelined commands are sent together if they are for the same database on a shared link. A command that needs its own link or
/// another database, or that the gateway answers itself, waits until everything before it is answered.
final class HTTPConnection: StreamSocketDelegate, MasterWaiter, FrontConnection {
    let http: HTTPLoopState
    var pool: UpstreamPool
    let owner: RequestLedger.Owner
    /// The socket, until it is closed.
    var connection: StreamSocket?
    var dispatcher = Dispatcher()
    var unfinished: UnfinishedWork?
    // The rest is ordered by size, so that an idle client takes no memory for gaps.
    /// How to present the awaited replies on `link`, oldest first.
    var inFlight = FirstInFirstOut<ReplyPresentation>()
    private(set) var intake = HTTPIntake()
    /// How requests arrive.
    var wire: Wire
    /// Whether what is in flight, if anything, is a transaction on a shared link. Its replies arrive as one.
    var awaitsSharedTransaction = false
    /// Whether Redis is known to serve this client without a password. Matters if the proxy has none of its own.
    var isServedWithoutPassword = false
    /// Whether the command in flight on the exclusive link may block.
    var linkMayBlock = false
    /// Whether the client's service has ended. Pending output may still be sent.
    var hasLeft = false
    public var hasEnded = false
    /// Replies of usual size since the last large one, as far as they are counted.
    var usualReplies: UInt8 = 0
    private(set) var isDraining = false
    private var isPumping = false
    var serviceNumber: UInt16
    /// When something was last sent or received.
    var lastActivity: ShortStamp

    /// The client's socket; nil once its service has ended.
    var socket: StreamSocket? { hasLeft ? nil : connection }

    var link: SharedLink? { dispatcher.link }
    var isLinkExclusive: Bool { dispatcher.link?.isDedicated == true }
    /// Whether the client waits for a master.
    var isHeld: Bool { dispatcher.wait == .link }

    var context: LoopContext { http.context }
    var service: Int { Int(serviceNumber) }
    /// The gateway's current rules.
    var rules: GatewayRules { context.services[service].gatewayRules }

    private var isBacklogEmpty: Bool { unfinished.map { $0.backlog.isEmpty && $0.planning == nil } ?? true }

    /// Whether a command is in flight that may block.
    var isBlocked: Bool { isLinkExclusive && linkMayBlock && !inFlight.isEmpty }

    func idleMilliseconds(now: Int) -> Int { lastActivity.milliseconds(until: now) }
    func noteActivity() { lastActivity = ShortStamp(context.loop.nowMilliseconds) }

    /// The unfinished work, created if there is none.
    var begunWork: UnfinishedWork {
        if let unfinished { return unfinished }
        let begun = UnfinishedWork()
        unfinished = begun
        return begun
    }

    /// Input that has just arrived, if nothing waits before it. Valid only during the call that delivered it.
    private var arriving: UnsafeRawBufferPointer? {
        get { http.arriving.owner == owner ? http.arriving.bytes : nil }
        set { http.arriving = (owner, newValue) }
    }

    /// How the client is connected.
    enum Transport {
        case accepted(AcceptedSocket)
        case stream(any StreamCarrier, peer: SocketAddress?)
    }

    /// - Parameter service: index into the loop's services.
    init(_ http: HTTPLoopState, _ service: Int, _ transport: Transport, _ owner: RequestLedger.Owner) {
        self.http = http
        let context = http.context
        serviceNumber = UInt16(clamping: service)
        pool = context.services[service].pool
        self.owner = owner
        lastActivity = ShortStamp(context.loop.nowMilliseconds)
        switch transport {
        case .accepted(let accepted):
            wire = context.settings.http.speaksHTTP2 ? .unknown : .http1
            attach(accepted.socket(on: context.loop, delegate: self))
        case .stream(let carrier, let peer):
            wire = .stream
            attach(StreamSocket(context.loop, carrier: carrier, peer: peer, delegate: self))
        }
    }

    func attach(_ socket: StreamSocket) {
        // Low enough to report the end of every wait, even while memory is short.
        socket.watermarkBytes = min(pool.bufferBytes, MemoryBounds.smallBytes)
        socket.gatherInput()
        connection = socket
    }

    // MARK: Requests

    func streamOpened(_ socket: StreamSocket) {
        if wire == .unknown, socket.hasAgreedOnHTTP2 { speakHTTP2(socket) }
    }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        if wire == .unknown, beginsHTTP2(bytes, socket) { return }
        noteActivity()
        context.counters.bytesFromClients += bytes.count
        if let unfinished, !unfinished.input.isEmpty {
            unfinished.input.append(bytes)
            return pump()
        }
        // Input that can be handled at once is not copied.
        arriving = bytes
        pump()
        if let rest = arriving, !rest.isEmpty { begunWork.input.append(rest) }
        arriving = nil
    }

    func streamReachedEnd(_ socket: StreamSocket) {
        hasEnded = true
        // A blocking command would take an element for nobody, and requests are not kept for a later master.
        if stream != nil || isBlocked || (isHeld && !pool.isServing) { leave() } else { pump() }
    }

    func streamDrained(_ socket: StreamSocket) {
        noteActivity()
        if unfinished?.long != nil {
            if context.isTurnLong { context.postpone { [weak self] in self?.sendSlice() } } else { sendSlice() }
        }
        if owedBytes <= context.comfortableOutputBytes { link?.clientDrained(owner) }
        stream?.clientDrained()
        pump()
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        if case .connectFailed(let error) = reason { context.handshakeFailed(.http, error) }
        leave()
        connection = nil
        context.remove(self, owner)
    }

    /// Calls ``pump()`` after a reply, but only if there is something to do, which is rare.
    func pumpAfterReply() {
        if isBacklogEmpty, inputCount == 0, !hasEnded, !isDraining, socket?.isReadingWanted == true { return }
        pump()
    }

    /// Starts what can start, reads more while there is room, and closes once everything is done.
    func pump() {
        guard !isPumping else { return }
        isPumping = true
        defer { isPumping = false }
        while socket != nil, stream == nil, webSocket?.isChangingSubscriptions != true {
            if let step = unfinished?.backlog.first {
                guard begin(step) else { break }
                // A response may have been the connection's last.
                if let unfinished, !unfinished.backlog.isEmpty { _ = unfinished.backlog.removeFirst() }
            } else if !readRequest() {
                break
            }
        }
        guard let socket else { return }
        if let stream, isDraining { return stream.finish() }
        if let webSocket, isDraining, inFlight.isEmpty { return webSocket.close(WebSocketCloseCode.goingAway, "The server is going away.") }
        let isSettled = inFlight.isEmpty && isBacklogEmpty && stream == nil
        // Requests that were sent before the client closed its side wait for room like all others.
        if isSettled, hasEnded && (hasRoom || inputCount == 0) || (isDraining && !intake.isMidRequest && inputCount == 0) { return leave() }
        // While something is waiting, some more input is read, so that the client's end is noticed.
        let readsOn = (stream != nil || isBlocked || isHeld ? inputCount <= pool.bufferBytes : hasRoom) && unfinished?.memorySince == nil
        if readsOn { socket.resumeReading() } else { socket.pauseReading() }
    }

    var hasRoom: Bool {
        isBacklogEmpty && inFlight.count < pipelineMax && hasRoomForReplies
    }

    /// Reads the next step of a request. Returns false if nothing more can be read now.
    private func readRequest() -> Bool {
        if let webSocket { return webSocket.readFrame() }
        let count = inputCount
        guard count > 0, hasRoom, !isPostponed(count), mayTakeIn(intake.bodyBytes, isUnfinished: intake.isInBody) else { return false }
        let step = context.rates == nil && context.accessLog == nil ? nextStep().0 : watched(nextStep().0)
        switch step {
        case .needInput:
            if !intake.isMidRequest, inputCount == 0 {
                unfinished?.headStartedAt = nil
            } else if unfinished?.headStartedAt == nil, !intake.isInBody {
                begunWork.headStartedAt = context.loop.nowMilliseconds
            }
            return false
        case .bodyBegins(let expectsContinue):
            unfinished?.headStartedAt = nil
            // Earlier responses must be sent first.
            if expectsContinue { begunWork.backlog.append(.proceed) }
            return true
        case .elsewhere(let number): return moveToService(number)
        case .large(let request):
            unfinished?.headStartedAt = nil
            planElsewhere(request)
            return true
        case .plan(.run):
            unfinished?.headStartedAt = nil
            if isLastRequest() { http.commandSlot.command.endConnection() }
            if http.timedRequest.owner == 0, inFlight.isEmpty, isBacklogEmpty, case .single = http.commandSlot.command.kind {
                http.timedRequest = (owner.key, context.loop.turnStamp)
            }
            // A command that can start at once is not stored.
            withCommand { if $0.hasPreface { add($0) } else if !run($0) { begunWork.backlog.append(.run($0)) } }
            return true
        case .plan(let plan):
            unfinished?.headStartedAt = nil
            add(plan)
            return true
        }
    }

    /// Calls `body` with the command that was read last. Reading other requests meanwhile does not change it.
    private func withCommand(_ body: (inout GatewayCommand) -> Void) {
        let slot = http.commandSlot
        slot.isInUse = true
        body(&slot.command)
        slot.isInUse = false
        guard http.commandSlot !== slot else { return }
        slot.keepNext(http.commandSlot)
        http.commandSlot = slot
    }

    /// Adds the plan for the request that was read last, whose command is in the loop's slot.
    func add(_ plan: GatewayPlan) {
        let isLast = isLastRequest()
        let work = begunWork
        switch plan {
        case .respond(let answer, let framing): work.backlog.append(.respond(answer, isLast ? framing.closing : framing))
        case .health(let asksForMaster, let framing):
            let answer: GatewayAnswer = !asksForMaster ? .alive : context.awaitsDocuments ? .documentsUnknown : pool.isServing ? .ready : .notReady
            work.backlog.append(.respond(answer, isLast ? framing.closing : framing))
        case .upgrade(let start): work.backlog.append(.upgrade(start))
        case .reply(let reply):
            if isLast { http.commandSlot.command.endConnection() }
            work.backlog.append(.reply(http.commandSlot.command.presentation, reply))
        case .batch(let batch):
            if isLast { batch.answer.endConnection() }
            work.backlog.append(batch.answer.isTransaction ? .transaction(batch) : .batch(batch))
        case .run:
            if isLast { http.commandSlot.command.endConnection() }
            add(http.commandSlot.command)
        }
    }

    /// Adds a command, and its preface before it.
    private func add(_ command: GatewayCommand) {
        let work = begunWork
        if let preface = command.preface { work.backlog.append(.run(preface)) }
        work.backlog.append(.run(command))
    }

    /// Returns whether the request that was just read is the connection's last, because the client should reconnect. Requests
    /// that it has already sent are still read.
    private func isLastRequest() -> Bool {
        guard context.isEnding, inputCount == 0 else { return false }
        intake.end()
        return true
    }

    /// The client's address, if a rule needs it; nil over a Unix socket.
    private var peer: IPAddress? { rules.asksForPeer ? socket?.peer?.ip : nil }

    /// Unprocessed bytes from the client.
    var inputCount: Int { arriving?.count ?? unfinished?.input.count ?? 0 }

    /// The framing of the response to a request whose body is awaited.
    var awaitedFraming: ResponseFraming { intake.awaitedFraming(rules) }
    /// Notes the plan for the request that was read last.
    func noteTaken(_ plan: GatewayPlan) { intake.took(plan, http.commandSlot.command) }
    /// Reads no further requests.
    func endReading() { intake.end() }
    /// Bytes received of the awaited body.
    var bodyBytes: Int { intake.bodyBytes }
    /// Whether everything is answered.
    var isQuiet: Bool { inFlight.isEmpty && isBacklogEmpty }

    /// Reads one step of the client's input.
    private func nextStep() -> (HTTPIntake.Step, used: Int) {
        let http = http
        var slot = http.commandSlot
        if slot.isInUse {
            slot = slot.takeNext()
            http.commandSlot = slot
        }
        let rules = rules
        guard let bytes = arriving else {
            let work = begunWork
            let result = intake.next(work.input.readable.bindMemory(to: UInt8.self).span, rules, peer: peer, &http.fieldMemo, into: &slot.command)
            work.input.consume(result.used, retainedBytesMax: 0)
            return result
        }
        let result = intake.next(bytes.bindMemory(to: UInt8.self).span, rules, peer: peer, &http.fieldMemo, into: &slot.command)
        arriving = UnsafeRawBufferPointer(rebasing: bytes[result.used...])
        return result
    }

    /// Lets `read` use the beginning of the client's input.
    func readInput<Event>(_ read: (Span<UInt8>) -> (event: Event?, used: Int)) -> Event? {
        guard let bytes = arriving else {
            let work = begunWork
            let result = read(work.input.readable.bindMemory(to: UInt8.self).span)
            work.input.consume(result.used, retainedBytesMax: 0)
            return result.event
        }
        let result = read(bytes.bindMemory(to: UInt8.self).span)
        arriving = UnsafeRawBufferPointer(rebasing: bytes[result.used...])
        return result.event
    }

    /// Sends frames or events, which the client cannot slow down by asking for less.
    func sendUnrequested(_ bytes: [UInt8]) {
        guard let socket else { return }
        noteActivity()
        context.counters.bytesToClients += bytes.count
        bytes.withUnsafeBytes(socket.sendSoon)
        cutIfOverLimit()
    }

    /// Disconnects a client that does not read its messages, at no cost to the others.
    func cutIfOverLimit() {
        guard let socket, socket.unsentBytes + (unfinished?.long?.laterFrames.count ?? 0) > context.outputLimitBytes, let cut = end() else { return }
        context.cutsForOutput(cut)
        cut.abort()
    }

    // MARK: The end

    func drain() {
        isDraining = true
        pump()
    }

    /// Ends the service. Pending output is still sent. The loop counts the connection until its socket has closed.
    func leave(lingering: Bool = false) {
        guard let socket = end() else { return }
        socket.finish(lingering: lingering)
    }

    func end() -> StreamSocket? {
        http.forget(owner)
        dropLink()
        unfinished?.webSocket.take()?.end()
        stream?.end()
        inFlight.releaseMemory()
        unfinished?.backlog.releaseMemory()
        unfinished?.headStartedAt = nil
        unfinished?.long = nil
        unfinished?.planning = nil
        stopWaiting()
        defer { hasLeft = true }
        return socket
    }
}
