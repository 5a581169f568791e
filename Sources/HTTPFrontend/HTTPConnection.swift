import Bytes
import EventLoop
import Forwarding
import Gateway
import HTTP1
import HTTP2
import Observability
import Upstream

/// One HTTP client's socket, or one stream of HTTP/2: requests are read, begun and answered in the order sent.
///
///     input ──HTTPIntake──▶ backlog ──CommandRunner──▶ in flight ──ReplyAssembly──▶ Responder ──▶ socket
///
/// Pipelined commands are sent together if they are for the same database on a shared link. A command that needs its own link or
/// another database, or that the gateway answers itself, waits until everything before it is answered.
final class HTTPConnection: StreamSocketDelegate, MasterWaiter, FrontConnection, RouterClient {
    /// How the client is connected.
    enum Transport {
        case accepted(AcceptedSocket)
        /// One stream of an HTTP/2 connection, which is the client then; or a request without a socket.
        case carried(any StreamCarrier, peer: SocketAddress?)
    }

    private enum Flag: UInt8 {
        /// The client has a socket, but its version of HTTP is not known yet.
        case mayBeHTTP2
        case isCarried, hasLeft, isDraining, isPumping
    }

    let http: HTTPLoopState
    /// That of ``http``. Reaching it through another object would count a reference each time.
    let context: LoopContext
    private(set) var pool: UpstreamPool
    let owner: RequestLedger.Owner
    /// The socket, until it is closed.
    private var connection: StreamSocket?
    var dispatcher = Dispatcher()
    private(set) var unfinished: UnfinishedWork?
    // The rest is ordered by size, so that an idle client takes no memory for gaps.
    /// How to present the awaited replies, oldest first.
    var inFlight = FirstInFirstOut<ReplyPresentation>()
    private var intake = HTTPIntake()
    private var flags = Flags<Flag>()
    var sending = CommandRunner.State()
    /// Replies of usual size since the last large one, as far as they are counted.
    var usualReplies: UInt8 = 0
    private var serviceNumber: UInt16
    private var replySizes = ReplySizes()
    /// See ``ClientWait/Peer/silentMilliseconds``.
    private var lastActivity: ShortStamp

    /// - Parameter service: index into the loop's services.
    init(_ http: HTTPLoopState, _ service: Int, _ transport: Transport, _ owner: RequestLedger.Owner) {
        (self.http, self.owner, serviceNumber) = (http, owner, UInt16(clamping: service))
        context = http.context
        pool = http.context.services[service].pool
        lastActivity = ShortStamp(http.context.loop.nowMilliseconds)
        switch transport {
        case .accepted(let accepted):
            flags[.mayBeHTTP2] = context.settings.http.speaksHTTP2
            connection = accepted.socket(on: context.loop, delegate: self)
        case .carried(let carrier, let peer):
            flags[.isCarried] = true
            connection = StreamSocket(context.loop, carrier: carrier, peer: peer, delegate: self)
        }
        // Low enough to report the end of every wait, even while memory is short.
        connection?.watermarkBytes = min(pool.settings.redis.linkBufferBytes, MemoryBounds.smallBytes)
        connection?.gatherInput()
    }

    var service: Int { Int(serviceNumber) }
    var rules: GatewayRules { http.rules[service] }
    /// The client's socket; nil once its service has ended.
    var socket: StreamSocket? { flags[.hasLeft] ? nil : connection }
    /// Nil unless it serves a stream of HTTP/2.
    var http2: HTTP2Stream? { flags[.isCarried] ? socket?.carrier as? HTTP2Stream : nil }
    /// Whether the client has closed its side.
    var hasEnded: Bool { dispatcher.departure.hasEnded }
    var stream: HTTPStream? { unfinished?.stream }
    var webSocket: WebSocketSession? { unfinished?.webSocket }
    var sender: CommandRunner { CommandRunner(client: self) }
    var responder: Responder { Responder(client: self) }
    private var waiting: HTTPWaitReview { HTTPWaitReview(client: self) }
    var silentMilliseconds: Int { lastActivity.milliseconds(until: context.loop.nowMilliseconds) }
    var isInBody: Bool { intake.isInBody }

    /// The unfinished work, created if there is none.
    var begunWork: UnfinishedWork {
        let begun = unfinished ?? UnfinishedWork()
        unfinished = begun
        return begun
    }

    /// Whether a command is in flight that may block.
    var isBlocked: Bool { unfinished?.blocked != nil && dispatcher.isDedicated && !inFlight.isEmpty }
    private var awaitsLink: Bool { dispatcher.wait == .link }
    /// Whether more input is no progress. Otherwise a client that never pauses would never seem to wait.
    @inline(__always) private var awaitsServer: Bool { (!inFlight.isEmpty || awaitsLink) && bufferedBytes == 0 }
    var hasBacklog: Bool { unfinished?.hasBacklog ?? false }
    var isAllAnswered: Bool { inFlight.isEmpty && !hasBacklog }
    /// Whether another request may be read.
    @inline(always) var hasRoom: Bool { !hasBacklog && inFlight.count < pipelineMax && hasRoomForReplies }
    /// Whether the client has read enough to be sent more.
    var hasRoomForReplies: Bool { bufferedBytes <= context.comfortableOutputBytes }

    /// The most commands that may be in flight.
    var pipelineMax: Int { window(countMax: http.pipelineMax) }
    /// The same for the commands of a batch, which is one request.
    var batchWindow: Int { window(countMax: context.settings.listen.maxPipeline) }

    @inline(__always) private func window(countMax: Int) -> Int {
        guard !dispatcher.departure.sendsTail else { return .max }
        // Responses are rendered whole, so a client that does not read costs more here than over RESP.
        let window = min(countMax, replySizes.window(bytesMax: ReplySizes.apartBytesMax / 2))
        if hasRepliesOfUsualSize || replySizes.areKnown { return window }
        return min(window, replySizes.isEmpty ? context.newcomers.size : NewcomerWindow.usualMax)
    }

    func noteActivity() { lastActivity = ShortStamp(context.loop.nowMilliseconds) }

    // MARK: Input

    /// Input that has just arrived, if nothing waits before it. Valid only during the call that delivered it.
    private var arriving: UnsafeRawBufferPointer? {
        get { http.arriving.owner == owner ? http.arriving.bytes : nil }
        set { http.arriving = (owner, newValue) }
    }

    /// Unprocessed bytes from the client.
    var inputCount: Int { arriving?.count ?? unfinished?.input.count ?? 0 }

    func streamOpened(_ socket: StreamSocket) { if flags[.mayBeHTTP2], socket.hasAgreedOnHTTP2 { speakHTTP2(socket) } }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        if !awaitsServer {
            noteActivity()
        }
        if flags[.mayBeHTTP2], beginsHTTP2(bytes, socket) { return }
        context.countBytes(bytes.count, from: owner)
        if let unfinished, !unfinished.input.isEmpty {
            unfinished.input.append(bytes)
            return pump()
        }
        // Input that can be handled at once is not copied.
        arriving = bytes
        pump()
        if let rest = arriving, !rest.isEmpty, !flags[.hasLeft] { begunWork.input.append(rest) }
        arriving = nil
    }

    /// Takes the head of the request of a stream of HTTP/2. Its body is the socket's input, up to ``bodyEnded()``.
    func take(_ head: AssembledHead) {
        context.countBytes(head.listBytes, from: owner)
        intake.take(head)
        pump()
    }

    func bodyEnded() {
        intake.endBody()
        pump()
    }

    /// Returns whether the connection's first bytes were handled: as the beginning of HTTP/2, or of what may become it.
    private func beginsHTTP2(_ bytes: UnsafeRawBufferPointer, _ socket: StreamSocket) -> Bool {
        func take(_ whole: UnsafeRawBufferPointer) -> Bool {
            switch HTTP2Preface.match(whole) {
            case .other:
                flags[.mayBeHTTP2] = false
                return false
            case .partial:
                begunWork.input.append(bytes)
                begunWork.headStartedAt = begunWork.headStartedAt ?? context.loop.nowMilliseconds
            case .whole: speakHTTP2(socket)?.stream(socket, received: whole)
            }
            return true
        }
        guard let earlier = unfinished?.input.withSpan({ [UInt8]($0) }) else { return take(bytes) }
        return (earlier + bytes).withUnsafeBytes(take)
    }

    /// Hands the socket over to an ``HTTP2Connection``. Returns nil if there is no memory for one.
    @discardableResult private func speakHTTP2(_ socket: StreamSocket) -> HTTP2Connection? {
        guard let successor = HTTP2Connection(http, service, socket, owner, isDraining: flags[.isDraining]) else {
            close(.memoryLimit)
            return nil
        }
        socket.handOver(to: successor)
        context.clients.fill(owner, successor)
        (connection, flags[.hasLeft]) = (nil, true)
        // The caller still uses this object.
        context.loop.atTurnEnd { withExtendedLifetime(self) {} }
        return successor
    }

    func streamReachedEnd(_ socket: StreamSocket) {
        dispatcher.departure.inputEnded()
        pump()
        if self.socket != nil, hasBacklog || inputCount > 0 {
            dispatcher.reviewAtStall(owner, at: pool)
        }
    }

    func streamDrained(_ socket: StreamSocket) {
        noteActivity()
        unfinished?.replies?.clientDrained()
        resumeReplies()
        stream?.clientDrained()
        pump()
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        if case .connectFailed(let error) = reason { context.handshakeFailed(.http, error) }
        // Unlike a Redis client, one of HTTP cancels its requests by a reset.
        let isCancelled: Bool = !hasEnded || flags[.isCarried]
        guard !isCancelled, !flags[.hasLeft], waiting.hasUnfinishedWrites else {
            close(CloseReason(reason))
            return leaveLoop()
        }
        dispatcher.noteDeparture(of: owner, in: context) { $0.socketFailedBeforeWrites(wasReset: false) }
        // The socket has dropped its output by then.
        context.loop.atTurnEnd { [self] in streamDrained(socket) }
    }

    private func leaveLoop() {
        connection = nil
        context.remove(self, owner)
    }

    /// Lets `read` use the beginning of the client's input. It only parses, and must not call out.
    @inline(__always) func readInput<Result>(_ read: (Span<UInt8>) -> (Result, used: Int)) -> Result {
        guard let bytes = arriving else {
            let (result, used) = unfinished?.input.withSpan(read) ?? read(Span())
            unfinished?.input.consume(used, retainedBytesMax: 0)
            return result
        }
        let (result, used) = read(bytes.bindMemory(to: UInt8.self).span)
        arriving = UnsafeRawBufferPointer(rebasing: bytes[used...])
        return result
    }

    /// Returns whether more input may be added to an incomplete request that holds `held` bytes. If not, reading pauses until there is memory.
    @inline(__always) func mayTakeIn(_ held: Int, isUnfinished: Bool) -> Bool {
        guard isUnfinished, !context.memory.mayGrow(held, by: inputCount) else {
            unfinished?.memorySince = nil
            return true
        }
        begunWork.memorySince = begunWork.memorySince ?? context.loop.nowMilliseconds
        return false
    }

    /// Returns whether a large request must wait for the loop's next turn.
    private func isPostponed(_ inputCount: Int) -> Bool {
        guard inputCount > PostponedWork.largeBytes, unfinished?.isPostponed == true || context.isTurnLong else { return false }
        guard !exchange(&begunWork.isPostponed, with: true) else { return true }
        context.postpone { [weak self] in
            self?.unfinished?.isPostponed = false
            self?.pump()
        }
        return true
    }

    // MARK: Requests

    /// Calls ``pump()`` after a reply, but only if there is something to do, which is rare.
    func pumpAfterReply() {
        if unfinished?.hasWaitingRequests ?? false || inputCount > 0 || hasEnded || flags[.isDraining] || socket?.isReadingWanted != true { pump() }
    }

    /// Calls ``pump()`` at the end of the turn, because the caller may be within it.
    func pumpLater() { context.loop.atTurnEnd { [self] in pump() } }

    /// Starts what can start, reads more while there is room, and closes once everything is done.
    func pump() {
        guard !flags[.isPumping] else { return }
        flags[.isPumping] = true
        defer { flags[.isPumping] = false }
        let before = context.unaccountedHTTPCommands
        if !mayHaveLeftUnseen() { startRequests() }
        if awaitsLink, pool.isGivenUp { refuseRequests() }
        unfinished?.webSocket?.readAhead(upTo: waiting.inputBytesMax)
        context.accountHTTPCommands(since: before, to: owner)
        if hasEnded {
            waiting.review()
        }
        guard socket != nil, !flags[.isDraining] || !waiting.endsForShutdown(isMidRequest: intake.isMidRequest) else { return }
        let readsOn = inputCount == 0 && unfinished == nil || waiting.takesMoreInput
        if !readsOn { socket?.pauseReading() } else if flags[.isCarried] || socket?.isReadingWanted == false { socket?.resumeReading() }
    }

    @inline(__always) private func startRequests() {
        guard !dispatcher.departure.isDoubted else { return }
        var served: Int
        repeat {
            // The rules are read once, unless a request names another service.
            served = service
            let rules = rules
            while service == served, socket != nil, unfinished == nil ? inputCount > 0 || intake.isMidRequest : beginBacklog(), readRequest(rules) {}
        } while service != served
    }

    /// Starts the steps that are planned. Returns false if nothing more may be read now.
    @inline(never) private func beginBacklog() -> Bool {
        while let work = unfinished, socket != nil, work.stream == nil, work.webSocket?.isChangingSubscriptions != true {
            guard work.returned?.run() != false, socket != nil else { return false }
            guard let step = work.backlog.first else { return true }
            guard begin(step) else { return false }
            work.backlog.dropFirst()
        }
        return false
    }

    /// Reads the next step of a request. Returns false if nothing more can be read now.
    private func readRequest(_ rules: GatewayRules) -> Bool {
        if let webSocket { return webSocket.takeMessage() }
        let count = inputCount
        guard count > 0 || intake.isMidRequest && intake.hasStep, hasRoom, !isPostponed(count) else { return false }
        guard intake.isMidRequest ? mayTakeIn(intake.bodyBytes, isUnfinished: intake.isInBody) : mayTakeIn(0, isUnfinished: false) else {
            return false
        }
        let slot = http.freeCommandSlot.take() ?? CommandSlot()
        let readsOn = readStep(into: slot, rules, http)
        http.freeCommandSlot = consume slot
        return readsOn
    }

    private func readStep(into slot: CommandSlot, _ rules: GatewayRules, _ http: HTTPLoopState) -> Bool {
        let peer = rules.asksForPeer ? socket?.peer?.ip : nil
        if rules.namesUsers { http.fieldMemo.wantsUser = !context.accounts.knowsUser(of: carrier ?? owner) }
        var step = readInput { intake.next($0, rules, peer: peer, &http.fieldMemo, into: &slot.command) }
        if http.fieldMemo.wantsUser { http.meter.noteUser(step, &http.fieldMemo, of: carrier ?? owner) }
        if context.rates != nil || context.accessLog != nil { step = http.meter.watched(step, slot.command, of: self, by: http.fieldMemo.sender) }
        switch consume step {
        case .needInput:
            if !intake.isMidRequest, inputCount == 0 {
                unfinished?.headStartedAt = nil
            } else if unfinished?.headStartedAt == nil, !intake.isInBody {
                begunWork.headStartedAt = context.loop.nowMilliseconds
            }
            return false
        case .elsewhere(let number): return moveToService(number)
        // Earlier responses must be sent first.
        case .bodyBegins(let expectsContinue): if expectsContinue { begunWork.backlog.append(.proceed) }
        case .large(let request): SidePlanning(client: self).plan(request)
        case .plan(.run) where !slot.command.hasPreface:
            if isLastRequest() { slot.command.endConnection() }
            if inFlight.isEmpty, case .single = slot.command.kind { http.meter.beginTiming(owner) }
            // A command that can start at once is not stored.
            if !sender.run(inPlace: &slot.command) { begunWork.backlog.append(.run(slot.command.waiting())) }
        case .plan(let plan): add(plan, slot.command)
        }
        unfinished?.headStartedAt = nil
        return true
    }

    /// Adds the plan for a large request, which was made elsewhere.
    func planned(_ plan: GatewayPlan, _ command: GatewayCommand) {
        intake.took(plan, command)
        add(plan, command)
    }

    /// Adds the plan for the request that was read last.
    @inline(never) private func add(_ plan: GatewayPlan, _ command: GatewayCommand) {
        let (isLast, work) = (isLastRequest(), begunWork)
        var command = command.waiting()
        if isLast { command.endConnection() }
        switch plan {
        case .respond(let answer, let framing): work.backlog.append(.respond(answer, isLast ? framing.closing : framing))
        case .health(let question, let framing):
            let isReady: Bool = question == .hasMasterOrHolds ? pool.servesOrHolds : pool.isServing
            let answer: GatewayAnswer = question == .isRunning ? .alive : context.awaitsDocuments ? .documentsUnknown : isReady ? .ready : .notReady
            work.backlog.append(.respond(answer, isLast ? framing.closing : framing))
        case .upgrade(let start): work.backlog.append(.upgrade(start))
        case .reply(let reply): work.backlog.append(.reply(command.presentation, reply))
        case .batch(let batch):
            if isLast { batch.answer.endConnection() }
            work.backlog.append(.batch(batch))
        case .run:
            for preface in command.prefaces { work.backlog.append(.run(preface)) }
            work.backlog.append(.run(command))
        }
    }

    /// Returns whether the request that was just read is the connection's last, because the client should reconnect. Requests
    /// that it has already sent are still read.
    private func isLastRequest() -> Bool {
        guard context.isEnding, inputCount == 0 else { return false }
        intake.end()
        return true
    }

    /// Starts `step`. Returns false if it must wait.
    private func begin(_ step: UnfinishedWork.Step) -> Bool {
        switch step {
        case .run(let command): return sender.run(command)
        case .batch(let batch): return BatchRunner(client: self).run(batch)
        case _ where !inFlight.isEmpty: return false
        case .subscription(let subscription, let command): return webSocket?.change(subscription, command) ?? true
        case .respond(let answer, let framing): responder.respond(answer, framing)
        case .proceed: socket?.send(ResponseHead.continuing(http2 == nil ? .http11 : .http2))
        case .reply(let shown, let reply): responder.respond(shown, reply: reply.span)
        case .upgrade(let start):
            begunWork.webSocket = WebSocketSession(start, on: self)
            context.counters.countResponse(status: 101, .own)
            socket?.send(start.response)
        case .refuseAfterSubscription: webSocket?.send { WebSocketAnswer.append(text: "Command not allowed after subscribe", to: &$0) }
        }
        return true
    }

    /// Serves the next request by the service that it names. Returns false while earlier ones are unanswered.
    @inline(never) private func moveToService(_ number: Int?) -> Bool {
        guard isAllAnswered else { return false }
        guard let index = context.service(chosen: number) else {
            intake.end()
            begunWork.backlog.append(.respond(.closedService, ResponseFraming().closing))
            return true
        }
        sender.dropLink(closingRouter: true)
        let former = pool
        (serviceNumber, pool, sending) = (UInt16(clamping: index), context.services[index].pool, CommandRunner.State())
        if front != nil { context.moveClient(from: former, to: pool) }
        return true
    }

    func follow(_ move: ServiceMove) {
        pool = move.pool
        guard socket != nil else { return }
        dispatcher.follow(move, self)
        context.routers[owner]?.move(to: pool)
        stream?.follow(move)
        pump()
    }

    // MARK: Replies

    var replyTaking: ReplyTaking { .singly }
    var hasRepliesOfUsualSize: Bool { usualReplies >= NewcomerWindow.usualMax }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard link === dispatcher.link else { return }
        dispatcher.repliesArrived(in: link.context, for: owner)
        receivedRouted(bytes, completing: count)
    }

    /// Receives the reply to the oldest command in flight, or a part of it.
    func receivedRouted(_ bytes: UnsafeRawBufferPointer, completing count: Int) {
        guard !inFlight.isEmpty else { return }
        unfinished?.returned?.replyArrived()
        pool.timeScripts(bytes, completing: count, for: owner)
        replySizes.add(bytes: bytes.count, completed: count)
        if count > 0, usualReplies < NewcomerWindow.usualMax { usualReplies &+= 1 }
        if count > 0, let refusal = WriteRefusal(reply: bytes), unfinished?.replies?.hasPart != true {
            return replies.fail(refusal == .cutOff ? .masterIsCutOff : .noReplica)
        }
        if count > 0, unfinished?.replies?.isEmpty != false {
            responder.respondToOldest(bytes, http)
        } else {
            replies.take(bytes, isWhole: count > 0)
        }
    }

    private var replies: ReplyAssembly {
        let begun = unfinished?.replies ?? ReplyAssembly(self)
        begunWork.replies = begun
        return begun
    }

    func takeLeading(_ bytes: Span<UInt8>, countMax: Int, from link: SharedLink) -> (count: Int, byteCount: Int) {
        guard link === dispatcher.link, hasRepliesOfUsualSize, unfinished?.replies?.isEmpty != false, webSocket == nil, !pool.shortScripts.isTiming
        else { return (0, 0) }
        let taken = responder.respondToLeading(bytes, countMax: min(countMax, inFlight.count - 1))
        replySizes.add(bytes: taken.byteCount, completed: taken.count)
        return taken
    }

    func receivesLargeReply(from link: SharedLink) { receivesLargeReply() }

    /// A reply is needed whole to render the response, so a large one stays on its link.
    func receivesLargeReply() {
        usualReplies = 0
        http2?.receivesLargeReply()
    }

    func requestFailed(_ failure: RequestFailure) { if !inFlight.isEmpty { replies.fail(GatewayAnswer(failure)) } }
    func receivedMessages(_ bytes: UnsafeRawBufferPointer) {}
    func writesWereOverlooked() { dispatcher.link?.writesWereOverlooked() }

    func forgetsBegunReply() -> Bool {
        unfinished?.replies?.forgetPart()
        return true
    }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        guard link === dispatcher.link else { return }
        guard !link.endedHalfClosed else { return close(.clientClosed) }
        // Nothing runs again for a client that has left.
        guard !hasEnded else { return dropCommands(.leftInHold, returned: requests) }
        readsHandedOver(requests, from: link)
    }

    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) {
        guard link === dispatcher.link else { return }
        dispatcher.linkWasLost(at: pool, for: owner)
        ReturnedCommands.takeBack(reads, of: self, database: link.state.database, isRedirection: false)
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard link === dispatcher.link else { return }
        let verdicts = dispatcher.recover(
            refused: request, inFlight: inFlight.count - (unfinished?.replies?.answeredCount ?? 0), at: pool, for: owner)
        ReturnedCommands.takeBack(verdicts, of: self, database: link.state.database, isRedirection: true)
    }

    // MARK: Output

    /// Bytes that the client has not read, rendered or not.
    var owedBytes: Int { bufferedBytes + (unfinished?.replies?.owedBytes ?? 0) }

    /// Makes the servers wait for a client that does not read: replies in flight would arrive nevertheless.
    func noteUnsent() {
        let owed = owedBytes
        guard socket != nil, !dispatcher.isDedicated || unfinished?.replies?.takesResults == true, !inFlight.isEmpty,
            !waiting.readsReplies(unreadBytes: owed)
        else { return }
        dispatcher.clientIsSlow(owner, at: pool, isOverLimit: owed > context.outputLimitBytes)
    }

    func resumeReplies() {
        guard waiting.readsReplies(unreadBytes: owedBytes) else { return }
        dispatcher.clientDrained(owner, at: pool)
    }

    /// Sends frames or events, which the client cannot slow down by asking for less. One that does not read them is disconnected, at no cost to
    /// the others.
    ///
    /// - Parameter isPaced: whether they were fetched only because the client had room, so that no limit applies.
    func sendUnrequested(_ bytes: [UInt8], isPaced: Bool = false) {
        guard let socket else { return }
        let heldCount = unfinished?.replies?.holdWhileSending(bytes)
        if heldCount == nil {
            noteActivity()
            context.countBytes(bytes.count, to: owner)
            bytes.withUnsafeBytes(socket.sendSoon)
        }
        if !isPaced, socket.unsentBytes + (heldCount ?? 0) > context.outputLimitBytes { close(.outputLimit) }
    }

    // MARK: Waiting, and time

    var waitingClient: RequestLedger.Owner? { owner }
    func masterMayBeReachable() { pump() }
    func masterWasLost() { waiting.review() }

    @inline(__always) func mayHaveLeftUnseen() -> Bool { dispatcher.departure.isChecked && waiting.checksDeparture() }

    func giveUpWaiting(now: Int) {
        waiting.review()
        guard !pool.waiters.copies.holdsUp(self) else { return }
        guard dispatcher.isOverdue(at: pool, now: now), !exchange(&flags[.isPumping], with: true) else { return }
        refuseRequests()
        flags[.isPumping] = false
        pump()
    }

    /// Refuses all requests that have arrived and find no link.
    @inline(never) private func refuseRequests() {
        sender.stopWaiting()
        begunWork.isOverdue = true
        startRequests()
        begunWork.isOverdue = false
    }

    func sweep(now: Int) {
        guard let socket else { return }
        waiting.sweep(socket, now: now)
        if inFlight.isEmpty { inFlight.returnMemory(to: &http.presentationReserve) }
        if unfinished?.isEmpty == true, !dispatcher.isDedicated, inFlight.isEmpty || !sending.isSharedTransaction { unfinished = nil }
    }

    func refuseForMemory() {
        context.counters.memoryRefusals += 1
        if let webSocket { return webSocket.close(1013, "The proxy is short of memory.", .memoryLimit) }
        refuseBegunRequest(.outOfMemory, .memoryLimit)
    }

    func refuseBegunRequest(_ answer: GatewayAnswer, _ reason: CloseReason) {
        responder.respond(answer, intake.awaitedFraming(rules).closing, reason)
    }

    // MARK: Facts for the loop

    var front: Front? { flags[.isCarried] ? nil : .http }
    var carrier: RequestLedger.Owner? { http2?.connectionOwner }
    var bufferedBytes: Int { socket?.unsentBytes ?? 0 }
    var heldBytes: Int {
        let unsent = (connection?.unsentBytes ?? 0) + (unfinished?.replies?.owedBytes ?? 0)
        return unsent + intake.heldBytes + (unfinished?.heldBytes ?? 0) + dispatcher.heldBytes(for: owner, in: context)
    }
    var inFlightAtHeldPools: [(pool: Int, count: Int)] { dispatcher.inFlightAtHeldServers(inFlight.count, of: pool) }
    /// A router counts for itself.
    var inFlightWhileHeld: Int { dispatcher.link == nil || isBlocked ? 0 : inFlight.count }
    func gatewayRulesChanged() { LastingRights(client: self).check() }

    var origin: ClientOrigin? { socket.map { ClientOrigin(front: "HTTP", peer: $0.peer) } }

    func facts(now: Int) -> ClientFacts? { origin?.facts(idleMilliseconds: lastActivity.milliseconds(until: now), heldBytes: heldBytes) }

    // MARK: The end

    func drain() {
        flags[.isDraining] = true
        pump()
    }

    func cut() { close(.shutdown) }

    /// Gives up the link and the router of a client that has closed its sending side. Each of its requests then gets an error.
    ///
    /// - Parameter returned: the verdicts on the commands in flight, if their link has given some.
    func dropCommands(_ reason: CloseReason, returned: [ReturnedRequest]? = nil) {
        guard socket != nil, !dispatcher.departure.hasLeftServers else { return }
        let verdicts: [ReturnedRequest] = returned ?? verdictsInFlight
        dispatcher.noteDeparture(of: owner, in: context) { $0.leftServers(for: reason) }
        sender.dropLink(closingRouter: true)
        dispatcher.stopWaiting(at: pool, self)
        dispatcher.endDepartureCheck(of: owner, in: context)
        noteActivity()
        if !verdicts.isEmpty {
            ReturnedCommands.takeBack(verdicts, of: self, database: 0, isRedirection: false)
        }
        pumpLater()
    }

    private var verdictsInFlight: [ReturnedRequest] {
        dispatcher.verdictsIfLeft(count: inFlight.count - (unfinished?.replies?.answeredCount ?? 0), of: owner, in: context)
    }

    /// The one way to end the connection.
    func close(_ given: CloseReason, _ manner: ClientClosing.Manner? = nil) {
        guard let socket else { return }
        let hasAsked = webSocket?.answerClose(on: socket) ?? false
        let isUsualEnd: Bool = [.clientClosed, .requested, .networkError].contains(given)
        let departure: Departure = dispatcher.departure
        let wishedReason: CloseReason = hasAsked && given == .clientClosed ? .requested : given
        let reason: CloseReason = departure.hasLeftServers && isUsualEnd ? departure.dropReason : wishedReason
        if !isAllAnswered {
            context.noteDropped(verdictsInFlight.count { $0 == .notExecuted } + (unfinished?.unsentCount ?? 0), reason)
        }
        ClientClosing(reason, manner).close(self, socket, release: releaseAll)
        if departure.isOrphan { context.loop.atTurnEnd { [self] in leaveLoop() } }
    }

    /// Closes after the last response, which is complete.
    func closeAfterResponse(_ reason: CloseReason, _ manner: ClientClosing.Manner) {
        http2?.responseIsComplete()
        close(reason, manner)
    }

    func evict() {
        if socket != nil, inFlight.isEmpty, bufferedBytes == 0 {
            if !hasBacklog, isInBody { return refuseForMemory() }
            if let framing = unfinished?.unstartedFraming {
                context.counters.memoryRefusals += 1
                return responder.respond(.outOfMemory, framing.closing, .memoryLimit)
            }
        }
        let requests = dispatcher.eviction(of: owner, in: context)
        close(.memoryLimit)
        requests.drop()
        connection?.abortDroppingOutput()
    }

    func routerDisconnects(_ reason: CloseReason) {
        guard !reason.needsErrors else { return dropCommands(reason) }
        close(reason, reason == .clientClosed ? .finishing : .aborting)
    }

    func linkGaveUpWaiting(_ link: SharedLink) { close(.outputLimit) }
    func writeWasDropped() { dispatcher.noteDeparture(of: owner, in: context) { $0.requestWasDropped() } }

    private func releaseAll() {
        http.meter.forget(owner)
        if let http2 {
            context.accounts.move(owner, to: http2.connectionOwner)
        } else {
            context.accounts.close(self, owner)
        }
        flags[.hasLeft] = true
        dispatcher.endDepartureCheck(of: owner, in: context)
        sender.dropLink(closingRouter: true)
        sender.stopWaiting()
        unfinished?.end()
        intake.end()
        inFlight.removeAll()
        inFlight.returnMemory(to: &http.presentationReserve)
    }
}
