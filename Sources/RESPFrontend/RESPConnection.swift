import Bytes
import EventLoop
import Forwarding
import Observability
import RESP
import Upstream

/// One RESP client's socket: it reads requests, lets the ``ClientSession`` decide about each, and passes the replies on.
///
///     input ──session──┬─▶ RequestSender ──▶ shared link, or router ──┐
///                      ├─▶ OwnLink ───────────────────────────────────┼──▶ socket
///                      └─▶ ConnectionCommands ────────────────────────┘
///
/// Without a link, input is buffered, and reading stops once the buffer is full. After the hold time, each waiting command is
/// answered with an error: it was not executed.
final class RESPConnection: StreamSocketDelegate, MasterWaiter, FrontConnection, RouterClient, RetryingClient {
    enum StepResult {
        case done
        /// The client's link or user has changed: ask the session again.
        case again
        /// The step must wait, and will be tried again.
        case waits
    }

    private enum Flag: UInt8 {
        case knowsNumber, hasAskedInformation, hasLeft, awaitsOwnLink, triesPop
        /// Requests are being read further up in the stack, and a callee has asked that reader to begin again.
        case isProcessing, isDueAgain
    }

    private(set) var pool: UpstreamPool
    let owner: RequestLedger.Owner
    /// The socket, until it is closed.
    private var connection: StreamSocket?
    var dispatcher = Dispatcher()
    private(set) var slowPath: SlowPathState?
    // From here on the order is such that an idle client takes no memory for gaps.
    var session: ClientSession
    private var serviceNumber: UInt16
    private var flags = Flags<Flag>()
    private var access: ClientAccess
    /// See ``ClientWait/Peer/silentMilliseconds``.
    private var lastActivity: ShortStamp
    private let connectedAt: ShortStamp

    /// - Parameter service: index into the loop's services.
    fileprivate init(_ context: LoopContext, _ accepted: AcceptedSocket, _ service: Int, _ owner: RequestLedger.Owner) {
        serviceNumber = UInt16(clamping: service)
        pool = context.services[service].pool
        self.owner = owner
        session = Self.newSession(context.services[service])
        connectedAt = ShortStamp(context.loop.nowMilliseconds)
        lastActivity = connectedAt
        access = ClientAccess(pool)
        let socket = accepted.socket(on: context.loop, delegate: self)
        // Low enough to report the end of every wait, even while memory is short.
        socket.watermarkBytes = min(pool.settings.redis.linkBufferBytes, MemoryBounds.smallBytes)
        socket.gatherInput()
        connection = socket
    }

    private static func newSession(_ service: LoopService) -> ClientSession {
        // Injected delays run at the same time only for commands that are sent at once.
        ClientSession(service.sessionRules, isProven: service.pool.serverGroup?.hasFaults == true)
    }

    var context: LoopContext { pool.context }
    var service: Int { Int(serviceNumber) }
    /// The client's socket; nil once its service has ended.
    var socket: StreamSocket? { flags[.hasLeft] ? nil : connection }
    /// Whether the client has closed its side.
    var hasEnded: Bool { dispatcher.departure.hasEnded }
    var number: ClientNumber { ClientNumber(loop: context.index, owner) }
    /// Nil before one master, and while a client behind several needs none.
    var router: Router? { pool.context.routers[owner] }

    /// The servers for which its requests are planned; nil if they are not.
    @inline(__always) var group: ServerGroup? { pool.serverGroup ?? (router?.state.isEmpty == false ? pool.group : nil) }
    var own: OwnLink? {
        get { slowPath?.own }
        set { if newValue !== own { begunSlowPath.own = newValue } }
    }

    /// Whether the client was told its number, which is its id from then on.
    var knowsNumber: Bool {
        get { flags[.knowsNumber] }
        set { flags[.knowsNumber] = newValue }
    }

    /// Whether its one request in flight is the trial of a pop (``WorkerPops``), of which no reply has arrived.
    var triesPop: Bool {
        get { flags[.triesPop] }
        set { flags[.triesPop] = newValue }
    }

    /// Returns the translation for this client. The Sentinel port names the same address as master and as replica.
    func fitting(_ translation: ReplyTranslation) -> ReplyTranslation {
        let isCheck = translation == .information && !flags[.hasAskedInformation] && session.library?.checksRole == true
        return isCheck && context.settings.listen.sentinelAddress != nil ? .readyCheck : translation
    }

    func sent(_ translation: ReplyTranslation) { if translation.kind == .information { flags[.hasAskedInformation] = true } }

    var begunSlowPath: SlowPathState {
        let begun = slowPath ?? SlowPathState()
        slowPath = begun
        return begun
    }

    private var sender: RequestSender { RequestSender(client: self) }
    private var waiting: WaitReview { WaitReview(client: self) }
    /// Whether the client's next request can go over its own link now.
    var usesOwnLink: Bool { session.isPinned && !session.needsRestoration && own?.takesRequests ?? false }
    var silentMilliseconds: Int { lastActivity.milliseconds(until: context.loop.nowMilliseconds) }
    var loggedOutMilliseconds: Int { (slowPath?.loggedOutAt.map(ShortStamp.init) ?? connectedAt).milliseconds(until: context.loop.nowMilliseconds) }
    /// Bytes of input that have not been handled yet.
    var pendingBytes: Int { slowPath?.input.count ?? 0 }
    var hasReturnedRequests: Bool { slowPath?.retries?.isEmpty == false }
    var hasPendingRequests: Bool { pendingBytes > 0 || hasReturnedRequests }
    private var isBlocking: Bool { session.isBlocking || router?.isBlocking == true }
    /// The identity that the client has logged in with, as the pool counts it; 0 for none.
    var heldIdentity: Int { flags[.hasLeft] ? 0 : max(0, session.state.identity) }

    // MARK: The client's side

    /// Lets the client choose a service by the server name of TLS, where the port has none.
    func streamOpened(_ socket: StreamSocket) {
        guard service == 0, let name = socket.serverName, let number = context.choosable.number(name) else { return }
        guard let index = context.service(chosen: number) else {
            socket.send(Array("-ERR the service \(name) is gone, or has no password and so needs a port of its own; see listen.address\r\n".utf8))
            return close(.refused)
        }
        let former = pool
        (serviceNumber, pool) = (UInt16(clamping: index), context.services[index].pool)
        context.moveClient(from: former, to: pool)
        session = Self.newSession(context.services[index])
        access = ClientAccess(pool)
    }

    func stream(_ socket: StreamSocket, received bytes: UnsafeRawBufferPointer) {
        receive(bytes, from: socket, at: pool)
    }

    // Each use of a variable reference would count it. The caller vouches for a parameter, and so for its constants too.
    @inline(never) private func receive(_ bytes: UnsafeRawBufferPointer, from socket: StreamSocket, at pool: UpstreamPool) {
        if session.inFlight == 0 && slowPath == nil || !awaitsServer {
            noteActivity(in: pool.context)
        }
        pool.context.countBytes(bytes.count, from: owner)
        defer { if dispatcher.wait == .link { refuseIfMasterIsGivenUp() } }
        guard !hasPendingRequests, !session.needsRestoration else {
            keepWaiting(bytes)
            return processPending()
        }
        flags[.isProcessing] = true
        let used = process(bytes, at: pool)
        flags[.isProcessing] = false
        if used < bytes.count, !flags[.hasLeft] { keepWaiting(UnsafeRawBufferPointer(rebasing: bytes[used...])) }
        if flags[.isDueAgain] { return processPending() }
        // Without waiting input and output, reading goes on.
        if slowPath != nil || socket.unsentBytes > 0 || !socket.isReadingWanted { balanceReading() }
    }

    private func keepWaiting(_ bytes: UnsafeRawBufferPointer) {
        begunSlowPath.input.append(bytes)
        guard let caller = ImpatientCaller(self) else { return }
        caller.arrived(bytes.count)
        caller.noteWait()
    }

    func streamReachedEnd(_ socket: StreamSocket) {
        dispatcher.departure.inputEnded()
        inputEnded()
    }

    private func inputEnded() {
        closeWhenSettled()
        if hasPendingRequests || router?.hasBacklogWithWrites == true {
            dispatcher.reviewAtStall(owner, at: pool)
        }
    }

    func streamDrained(_ socket: StreamSocket) {
        noteActivity()
        resumeReplies()
        balanceReading()
    }

    private func resumeReplies() {
        own?.clientDrained()
        dispatcher.clientDrained(owner, at: pool)
    }

    /// Whether links go on reading the client's replies.
    var takesReplies: Bool {
        guard let socket, socket.unsentBytes > context.comfortableOutputBytes else { return true }
        return dispatcher.readsReplies(for: owner, at: pool, unreadBytes: socket.unsentBytes, isUrgent: !socket.isReadingWanted)
    }

    func streamClosed(_ socket: StreamSocket, reason: StreamCloseReason) {
        if case .connectFailed(let error) = reason { context.handshakeFailed(.resp, error) }
        guard !flags[.hasLeft], waiting.hasUnfinishedWrites else {
            dispatcher.departure.inputEnded()
            close(CloseReason(reason))
            return leaveLoop()
        }
        dispatcher.noteDeparture(of: owner, in: context) { $0.socketFailedBeforeWrites(wasReset: CloseReason(reason) == .networkError) }
        inputEnded()
        // The socket has dropped its output by then.
        context.loop.atTurnEnd { [self] in resumeReplies() }
    }

    private func leaveLoop() {
        connection = nil
        context.remove(self, owner)
    }

    /// Whether more input is no progress. Otherwise a client that never pauses would never seem to wait.
    private var awaitsServer: Bool { (session.awaitedCount > 0 && !session.isMidRequest || isWaiting) && bufferedBytes == 0 }

    func noteActivity() { noteActivity(in: context) }
    private func noteActivity(in context: LoopContext) { lastActivity = ShortStamp(context.loop.nowMilliseconds) }

    /// Gives the proxy's own reply to the next request.
    func answer(_ reply: [UInt8]) {
        guard router?.passes(ownReply: reply) != false else { return }
        if reply.first == UInt8(ascii: "-") { context.traffic.sawError(reply.span, for: owner) }
        reply.withUnsafeBytes(send)
    }

    /// Gives the proxy's error about a lost or missing master to the next request, or ends the connection in its place.
    func fail(with error: [UInt8], awaitsData: Bool) {
        if let reason = disconnectionInPlaceOfError(awaitsData: awaitsData) {
            context.traffic.sawError(error.span, for: owner)
            return close(reason)
        }
        answer(error)
        // Redis knows nothing of the failed request, and would run the transaction without it.
        if let pin = session.pin, pin.isInTransaction {
            pin.spoilTransaction()
            own?.giveUp()
        }
    }

    func disconnectionInPlaceOfError(awaitsData: Bool) -> CloseReason? { pool.recovery.disconnectionInPlaceOfError(awaitsData: awaitsData) }

    func send(_ bytes: UnsafeRawBufferPointer) {
        noteActivity()
        context.countBytes(bytes.count, to: owner)
        socket?.send(bytes)
    }

    /// Reads from the client as long as waiting input and output stay within their limits.
    func balanceReading() {
        guard let socket, !hasEnded else { return }
        // Checked separately, because the link reports that it has drained only if it was above the limit itself.
        let waiting = pendingBytes
        let isFull =
            waiting > pool.settings.redis.linkBufferBytes
            && waiting > max(IncompleteRequests.inputBytesMin(for: session), dispatcher.checkedInputBytesMax(of: owner, in: context))
            || (own?.unsentBytes ?? 0) > pool.settings.redis.linkBufferBytes
        let waitsForMemory = waiting > MemoryBounds.smallBytes && context.memory.isShort
        slowPath?.waitsForMemory = waitsForMemory
        // Many clients write a whole pipeline before they read, so requests are accepted while replies are waiting.
        guard isFull || waitsForMemory || socket.unsentBytes > context.outputLimitBytes else { return socket.resumeReading() }
        socket.pauseReading()
        if self.waiting.wait.lacksMaster {
            dispatcher.beginDepartureCheck(of: owner, in: context)
        }
        if takesReplies {
            resumeReplies()
        }
    }

    // MARK: Requests

    /// Continues with what is waiting, and reads more from the client if that has made room.
    func processPending() {
        // A nested call would read the same requests again, or overtake them.
        guard !flags[.isProcessing] else {
            flags[.isDueAgain] = true
            return
        }
        var wasInterrupted = exchange(&flags[.isDueAgain], with: false)
        flags[.isProcessing] = true
        processPendingOnce()
        while exchange(&flags[.isDueAgain], with: false) {
            wasInterrupted = true
            processPendingOnce()
        }
        flags[.isProcessing] = false
        // Reading may have been paused for a link that is lost by now, and that no longer reports anything.
        balanceReading()
        if wasInterrupted { closeWhenSettled() }
    }

    private func processPendingOnce() {
        if session.needsRestoration || slowPath?.subscriberTicket != nil { StateRestorer(client: self).holdBackPublishers() }
        if mayHaveLeftUnseen() { return }
        if let byteCount = ImpatientCaller(self)?.abandonedBytes() {
            // The errors must follow the replies that are awaited.
            guard session.awaitedCount == 0 else { return }
            refuseAbandoned(byteCount)
            if flags[.isDueAgain] { return }
        }
        if session.needsRestoration, socket != nil, !isRefusing, !givesUpRestoration(), !StateRestorer(client: self).restore() { return }
        defer { if !hasPendingRequests, !session.needsRestoration, !session.isPinned || own?.isReady == true { stopWaiting() } }
        processWaiting(inputBytesMax: .max)
    }

    private func refuseAbandoned(_ byteCount: Int) {
        if session.isPinned {
            own?.giveUp()
        }
        slowPath?.refusal = .abandoned
        processWaiting(inputBytesMax: byteCount)
        slowPath?.refusal = nil
    }

    private func processWaiting(inputBytesMax: Int) {
        guard !hasReturnedRequests || processReturned(), let slowPath, !slowPath.input.isEmpty else { return }
        var input = slowPath.input.takeAll()
        let used = input.withUnsafeBytes { process(UnsafeRawBufferPointer(rebasing: $0.prefix(inputBytesMax)), at: pool) }
        input.consume(used)
        guard let reason = slowPath.closeReason else { return slowPath.input.putBack(input) }
        // The end of the connection could not see this input.
        var rest: UnansweredRequests = session.unansweredRequests()
        context.noteDropped(input.withSpan { rest.add(input: $0) }, reason)
    }

    /// Continues with what is waiting, and closes if that was the last thing to do.
    func proceed() {
        processPending()
        closeWhenSettled()
    }

    /// Stops waiting for a link if the next request discards the state that it would restore. Returns whether it does.
    private func givesUpRestoration() -> Bool {
        guard !hasReturnedRequests, own?.replies.restoration == nil, let slowPath, slowPath.input.withSpan(discardsState) else { return false }
        own?.drop()
        return true
    }

    /// Returns whether `input` begins with QUIT or RESET, which need no master.
    private func discardsState(_ input: Span<UInt8>) -> Bool {
        guard session.isAtRequest, input.count > 0, let next = Request(in: input, context.kinds) else { return false }
        return next.frame.argumentCount == 1 && (next.kind == .quit || next.kind == .reset)
    }

    /// Returns whether the next request of a pinned client must stay in its `input`.
    private func awaitsOwnLink(before input: Span<UInt8>) -> Bool {
        guard let own, let pin = session.pin else { return true }
        pin.update(now: context.loop.nowMilliseconds, isMessageBegun: !own.replies.isClean)
        guard !usesOwnLink else {
            if flags[.awaitsOwnLink] {
                stopWaiting()
            }
            return false
        }
        guard own.isHeld, session.awaitedCount == 0 || pin.isEndless else { return true }
        if pin.areRepliesCounted, !session.needsRestoration, discardsState(input) {
            return false
        }
        waitForOwnLink()
        return true
    }

    /// Puts the beginning of the request that is arriving back, after its link was lost.
    func putBeforeInput(_ beginning: [UInt8]) {
        guard !beginning.isEmpty else { return }
        guard !flags[.isProcessing] else { return close(.stateLost) }
        let rest = begunSlowPath.input.takeAll()
        begunSlowPath.input.append(beginning)
        rest.withUnsafeBytes { begunSlowPath.input.append($0) }
    }

    /// Carries out what the session decides about `bytes`. Returns how many of them were handled.
    private func process(_ bytes: UnsafeRawBufferPointer, at pool: UpstreamPool) -> Int {
        let span = bytes.bindMemory(to: UInt8.self).span
        let context = pool.context
        var offset = 0
        if session.library === nil { session.recognizeLibrary(in: span) }
        (session.writesWait, session.isOverdue) = (pool.writesWait, slowPath?.refusal != nil)
        let (ownBefore, isWhole) = (session.ownAwaitedCount, !session.isMidRequest)
        defer {
            context.rates?.chargeSent(to: owner, upTo: context.counters.commands &+ session.ownAwaitedCount, now: context.loop.nowMilliseconds)
            slowPath?.own?.balanceMessages()
            if session.ownAwaitedCount > ownBefore { countOwn(session.ownAwaitedCount - ownBefore, in: isWhole ? bytes : nil) }
        }
        while offset < bytes.count, socket != nil, slowPath?.isKilled != true {
            // Requests may have returned from a link meanwhile, and those come first.
            if flags[.isDueAgain] || flags[.triesPop] || dispatcher.departure.stopsRequests { return offset }
            if !access.isKnown, !checkAccess() { return offset }
            if session.isPinned ? awaitsOwnLink(before: span.extracting(droppingFirst: offset)) : session.isMidRequest && router?.takesPiece == false
            {
                return offset
            }
            let binding = pool.binding(of: owner)
            let refusedBefore = isRefusing ? pool.counters.refusedNoMaster : .max
            let (next, result): (Int, StepResult) =
                switch context.rates == nil
                    ? session.next(span, from: offset, binding) : StepRunner(client: self).nextLimited(span, from: offset, binding)
                {
                case .share(let end, let count, let reads): sender.share(bytes, offset..<end, count: count, reads: reads, at: pool, binding)
                case let step: StepRunner(client: self).carryOut(step, bytes, from: offset)
                }
            if refusedBefore != .max, pool.counters.refusedNoMaster > refusedBefore, router == nil || session.inFlight == 0 {
                context.traffic.failed(span.extracting(offset..<(next > offset ? next : bytes.count)), .noMaster, of: owner)
            }
            switch result {
            case .done: offset = next
            case .again: continue
            case .waits: return offset
            }
        }
        return offset
    }

    /// Counts commands that were sent over the client's own link.
    private func countOwn(_ count: Int, in requests: UnsafeRawBufferPointer?) {
        context.countCommands(count, of: owner)
        if let requests { context.offer(requests, count: count, of: owner) }
    }

    // MARK: The client's user

    /// Returns false if the client must wait to learn whether Redis serves it without a password.
    private func checkAccess() -> Bool {
        if access.check(&session, at: pool, connectedMilliseconds: connectedAt.milliseconds(until: context.loop.nowMilliseconds)) { return true }
        if !isRefusing { waitForLink() }
        return isRefusing
    }

    /// Whether the client has waited too long for its access or its state. A shared link would run its requests without either.
    var refusesDespiteLink: Bool { isRefusing && (!access.isKnown || session.needsRestoration || refusal == .abandoned) }

    /// Notes a login that Redis has accepted.
    func loggedIn(as identity: Int) {
        pool.server.users.note(session.state.identity, before: identity)
        pool.users.clientChanged(from: heldIdentity, to: max(0, identity))
        session.state.identity = identity
    }

    /// Discards the client's links and state, as if it had just connected.
    func forgetAll() {
        dropLinks()
        pool.users.clientChanged(from: heldIdentity, to: 0)
        // A stranger's RESET must not prolong its time to log in.
        if session.isAuthenticated, !session.asksRedis {
            begunSlowPath.loggedOutAt = context.loop.nowMilliseconds
        }
        session.forgotAll()
        access = ClientAccess()
    }

    // MARK: Replies

    var replyTaking: ReplyTaking { .together }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard link === dispatcher.link else { return }
        if flags[.triesPop] { return receivedTrial(bytes, completing: count, from: link) }
        if link.separatesRefusals, count > 0, let reason = disconnection(inPlaceOf: bytes, from: link) { return close(reason) }
        dispatcher.repliesArrived(in: link.context, for: owner)
        pass(bytes, completing: count, atOnce: link.session.ledger.isEmpty, link.context)
        if isRefusedAsStranger(in: bytes) { close(.protocolError, .lingering) }
    }

    @inline(never) private func receivedTrial(_ replies: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        guard let result = WorkerPops(client: self).result(in: replies) else { return }
        pass(result, completing: count, atOnce: link.session.ledger.isEmpty, link.context)
    }

    /// Sends a pop whose trial has taken nothing.
    func sendOnOwnLink(_ pop: [UInt8]) {
        session.sharedLinkLost(1)
        begunSlowPath.begunRetries.add([.resend(pop)], countingAt: nil)
        ImpatientCaller(self)?.returned([.resend(pop)])
        proceed()
    }

    /// Returns nil unless `reply` is a ``WriteRefusal`` that ends the connection.
    @inline(never) private func disconnection(inPlaceOf reply: UnsafeRawBufferPointer, from link: SharedLink) -> CloseReason? {
        guard let refusal = WriteRefusal(reply: reply) else { return nil }
        return disconnectionInPlaceOfError(awaitsData: refusal == .cutOff && link.isDedicated && session.unsharedKind.mayAwaitData)
    }

    /// Returns whether Redis has refused a request as too long for a client without a login. Redis then closes the connection.
    @inline(__always) func isRefusedAsStranger(in replies: UnsafeRawBufferPointer) -> Bool {
        session.state.identity == SessionState.unauthenticated && replies.contains("-ERR Protocol error: unauthenticated".utf8)
    }

    func receivedRouted(_ bytes: UnsafeRawBufferPointer, completing count: Int) {
        session.window.repliesArrivedApart(count)
        pass(bytes, completing: count, atOnce: false, context)
    }

    func requestFailed(_ failure: RequestFailure) { failure.reply.withUnsafeBytes { pass($0, completing: 1, atOnce: false, context) } }

    @inline(__always) private func pass(_ bytes: UnsafeRawBufferPointer, completing count: Int, atOnce: Bool, _ context: LoopContext) {
        guard let socket else { return }
        context.countBytes(bytes.count, to: owner)
        noteActivity(in: context)
        session.repliesArrived(count, bytes: bytes.count)
        pool.timeScripts(bytes, completing: count, for: owner)
        if atOnce { socket.sendNow(bytes) } else { socket.sendSoon(bytes) }
        if socket.unsentBytes > context.comfortableOutputBytes {
            session.window.sawLargeReply()
            balanceReading()
            if !takesReplies {
                dispatcher.clientIsSlow(owner, at: pool, isOverLimit: socket.unsentBytes > context.outputLimitBytes)
            }
        }
        if let slowPath, count > 0 {
            slowPath.retries?.replyArrived()
            slowPath.own?.balanceMessages()
            if hasPendingRequests || session.needsRestoration { processPending() }
        }
        if hasEnded || slowPath != nil { closeWhenSettled() }
    }

    /// No server can be made to wait with messages, so a client that does not read them is disconnected, as by Redis.
    func receivedMessages(_ bytes: UnsafeRawBufferPointer) {
        send(bytes)
        if bufferedBytes > context.outputLimitBytes { close(.outputLimit) }
    }

    func receivesLargeReply(from link: SharedLink) { if link === dispatcher.link { session.window.sawLargeReply() } }
    func receivesLargeReply() { session.window.sawLargeReply() }
    func socketForSplicing(from link: SharedLink) -> StreamSocket? { link === dispatcher.link ? socket : nil }

    func noteSpliced(_ count: Int) {
        session.window.replyBytesPassed(count)
        context.countBytes(count, to: owner)
        noteActivity()
    }

    func writesWereOverlooked() {
        dispatcher.link?.writesWereOverlooked()
        own?.writesWereOverlooked()
    }

    // MARK: Requests that return

    func requestsReturned(_ verdicts: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        guard link === dispatcher.link, socket != nil else { return }
        let wasPop: Bool = triesPop
        let requests: [ReturnedRequest] = wasPop ? [WorkerPops(client: self).verdict(from: verdicts)] : verdicts
        if let reason = replyHasBegun ? .replyCutShort : pool.recovery.disconnection(after: requests, wasBlocked: wasPop) {
            session.sharedLinkLost(requests.count)
            pool.counters.unknownOutcomes += requests.count
            return close(reason)
        }
        leaveSharedLink(returning: requests.count)
        requeue(requests, lostAt: pool.serverGroup == nil ? link.pool : nil)
    }

    func readsHandedOver(_ reads: [ReturnedRequest], from link: SharedLink) {
        guard link === dispatcher.link, socket != nil else { return }
        leaveSharedLink(returning: reads.count)
        runAgain(reads, after: pool.serverGroup == nil ? link.pool : nil)
    }

    private func leaveSharedLink(returning count: Int) {
        session.sharedLinkLost(count)
        dispatcher.linkWasLost(at: pool, for: owner)
    }

    /// Sends all requests in flight to where a server has redirected them, even for a client that has closed its side.
    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard link === dispatcher.link, socket != nil else { return }
        let requests = dispatcher.recover(refused: request, inFlight: session.inFlight, at: pool, for: owner)
        session.sharedLinkLost(requests.count)
        begunSlowPath.begunRetries.add(requests, countingAt: nil)
        proceed()
    }

    /// Puts `requests` before everything that the client has sent since, and continues with them.
    ///
    /// - Parameter server: the pool that has lost the link; nil if a router gets the requests, which paces itself.
    func requeue(_ requests: [ReturnedRequest], lostAt server: UpstreamPool?) {
        // Nothing runs again for a client that has left.
        guard hasEnded, !requests.isEmpty else { return runAgain(requests, after: server) }
        begunSlowPath.begunRetries.add(requests, countingAt: nil)
        writeWasDropped()
        closeWhenSettled()
    }

    private func runAgain(_ requests: [ReturnedRequest], after server: UpstreamPool?) {
        begunSlowPath.begunRetries.add(requests, countingAt: pool)
        ImpatientCaller(self)?.returned(requests)
        // A lost master is not tried again at once: the pool notifies the client.
        if server === pool.server, pool.server.hasRoute, !isWaiting, requests.contains(where: \.isToRun) { waitForLink() } else { proceed() }
    }

    /// Returns false while some of the returned requests must wait.
    private func processReturned() -> Bool {
        let partial = session.replacePartial(with: nil)
        defer { session.replacePartial(with: partial) }
        return slowPath?.retries?.run(for: self, owner, at: pool, isOverdue: isRefusing) ?? true
    }

    var awaitsReplies: Bool { session.awaitedCount > 0 || own?.replies.partialBytes ?? 0 > 0 }
    func answerReturned(with reply: [UInt8]) { answer(reply) }
    func answerReturned(with failure: RequestFailure, awaitsData: Bool) { fail(with: failure.reply, awaitsData: awaitsData) }

    func sendAgain(_ requests: [UInt8], isRerun: Bool) -> Int {
        session.isRerunning = isRerun
        defer { session.isRerunning = false }
        return requests.withUnsafeBytes { process($0, at: pool) }
    }

    func forgetsBegunReply() -> Bool { false }
    func routerTakesPiece() { proceed() }
    func routerDisconnects(_ reason: CloseReason) { close(reason, .lingering) }

    // MARK: Waiting

    /// Whether the pool must notify the client once there is a link, or room on it.
    private var isWaiting: Bool { dispatcher.wait != .none }
    /// Why requests are refused during the current call; nil if they are not.
    var refusal: SlowPathState.Refusal? { slowPath?.refusal }
    /// Whether that is because they have waited too long.
    var isRefusing: Bool { slowPath.map { $0.refusal == .overdue || $0.refusal == .abandoned } ?? false }
    var patienceMilliseconds: Int? { session.library?.patienceMilliseconds.flatMap { context.settings.failover.isHoldDefault ? $0 : nil } }

    func hasGivenUp(afterMilliseconds waited: Int) -> Bool { patienceMilliseconds.map { waited >= $0 } ?? false }

    func waitForLink() {
        dispatcher.wait(for: .link, at: pool, self)
        ImpatientCaller(self)?.noteWait()
    }

    func awaitOwnLink() { flags[.awaitsOwnLink] = true }

    func waitForOwnLink() {
        awaitOwnLink()
        waitForLink()
    }

    func stopWaiting() {
        flags[.awaitsOwnLink] = false
        if isWaiting { dispatcher.stopWaiting(at: pool, self) }
    }

    /// A link ends the wait only once it has the client's state. Otherwise each try at a busy server would begin the hold anew.
    func stopWaitingIfRestored() {
        if !session.needsRestoration {
            stopWaiting()
        }
    }

    var goesFirst: Bool { session.needsRestoration }
    var waitingClient: RequestLedger.Owner? { owner }
    func masterMayBeReachable() { proceed() }

    func masterWasLost() {
        ImpatientCaller(self)?.lackedMaster()
        closeWhenSettled()
    }

    func searchEnded() { proceed() }

    func mayHaveLeftUnseen() -> Bool { dispatcher.departure.isChecked && waiting.checksDeparture() }

    private var needsMaster: Bool { flags[.awaitsOwnLink] || session.isPinned || session.needsRestoration }

    @inline(never) private func refuseIfMasterIsGivenUp() {
        if (needsMaster ? pool.awaited : pool).isGivenUp { giveUpWaiting(now: context.loop.nowMilliseconds) }
    }

    func giveUpWaiting(now: Int) {
        let caller: ImpatientCaller? = ImpatientCaller(self)
        caller?.noteWait()
        if !flags[.isProcessing], caller?.abandonedBytes() != nil { processPending() }
        closeWhenSettled()
        // Restoring state has no time limit, and uses up none of the next request's, because nobody is waiting for it.
        guard hasPendingRequests || !session.needsRestoration else { return dispatcher.restartWait(now: now) }
        guard dispatcher.isOverdue(at: pool, needsMaster: needsMaster, now: now) else { return }
        if !usesOwnLink {
            own?.giveUp()
        }
        // The rest of an incomplete request cannot be told from a new one.
        if session.isMidRequest { return close(.noMaster) }
        refusePending(.overdue)
        if session.needsRestoration, socket != nil { waitForLink() }
    }

    /// Goes on without the link that the client has waited for.
    func refusePending(_ refusal: SlowPathState.Refusal) {
        stopWaiting()
        if !usesOwnLink {
            own?.drop()
        }
        let state = begunSlowPath
        let former = exchange(&state.refusal, with: refusal)
        processPending()
        state.refusal = former
        closeWhenSettled()
    }

    func follow(_ move: ServiceMove) {
        pool = move.pool
        guard socket != nil else { return }
        session.follow(context.services[service].sessionRules)
        slowPath?.login = nil
        slowPath?.selection = nil
        dispatcher.follow(move, self)
        router?.move(to: pool)
        own?.follow(move)
        proceed()
    }

    // MARK: Time

    func sweep(now: Int) {
        if let socket, socket.unsentBytes > 0, socket.takeProgress() {
            noteActivity()
        }
        session.pin?.reviewUnknownCommand(context.kinds)
        waiting.review()
        guard let socket else { return }
        waiting.reviewPausedInput(socket, now: now)
        if socket.unsentBytes > 0, takesReplies {
            resumeReplies()
        }
        if dispatcher.departure.isChecked, !waiting.wait.lacksMaster { proceed() }
        guard let slowPath else { return }
        slowPath.own?.sweep(now: now)
        if session.isAuthenticated {
            slowPath.loggedOutAt = nil
        }
        if slowPath.isOver, !session.needsRestoration { self.slowPath = nil }
    }

    // MARK: Facts for the loop

    var front: Front? { .resp }
    var userName: String { pool.users.name(of: session.state.identity) }
    var bufferedBytes: Int { socket?.unsentBytes ?? 0 }
    var heldBytes: Int {
        let inFlight = session.keptBytes + dispatcher.heldBytes(for: owner, in: context)
        return (connection?.unsentBytes ?? 0) + (slowPath?.heldBytes ?? 0) + inFlight
    }
    /// A router counts for itself.
    var inFlightWhileHeld: Int {
        session.isBlocking || !session.isMatched ? 0 : session.ownAwaitedCount + (dispatcher.link == nil ? 0 : session.inFlight)
    }
    var inFlightAtHeldPools: [(pool: Int, count: Int)] {
        guard let server = own?.pool, session.ownAwaitedCount > 0 else { return dispatcher.inFlightAtHeldServers(session.inFlight, of: pool) }
        return server === pool || server.hasRoute ? [] : [(server.index, inFlightWhileHeld)]
    }

    var blockedLink: UpstreamLink? { session.isBlocking ? own?.link : nil }
    func disclosedLinkID() -> Int? { session.isPinned ? own?.discloseID() : nil }

    var origin: ClientOrigin? {
        socket.map { ClientOrigin(front: "RESP", peer: $0.peer, name: String(decoding: session.state.name, as: UTF8.self), user: userName) }
    }

    func facts(now: Int) -> ClientFacts? {
        guard var facts = origin?.facts(idleMilliseconds: lastActivity.milliseconds(until: now), heldBytes: heldBytes) else { return nil }
        (facts.database, facts.isWaiting) = (session.state.database, isWaiting)
        return facts
    }

    func listing(now: Int) -> ListedClient? {
        guard slowPath?.isKilled != true, let facts = facts(now: now) else { return nil }
        var client = ListedClient(id: number.value)
        (client.address, client.localAddress, client.name) = (facts.address, socket?.localAddress.map { "\($0)" } ?? "", facts.name)
        client.user = facts.user.isEmpty ? pool.users.ownName : facts.user
        (client.ageSeconds, client.idleSeconds) = (connectedAt.milliseconds(until: now) / 1000, facts.idleMilliseconds / 1000)
        (client.database, client.protocolVersion, client.isBlocked) = (session.state.database, session.state.protocolVersion, isBlocking)
        (client.inputBytes, client.outputBytes, client.heldBytes) = (pendingBytes, bufferedBytes, heldBytes)
        client.library = (
            String(decoding: session.library?.name ?? [], as: UTF8.self), String(decoding: session.library?.version ?? [], as: UTF8.self)
        )
        client.command = session.isPinned ? own?.lastRow.flatMap(CommandTable.standard.name) : nil
        session.pin?.describe(&client)
        return client
    }

    // MARK: The end

    /// Closes once nothing is in flight.
    func drain() {
        begunSlowPath.isDraining = true
        closeWhenSettled()
    }

    func closeWhenSettled() {
        guard hasEnded || slowPath?.isDraining == true else { return }
        // Only the reader of the input knows what is left of it.
        guard !flags[.isProcessing] else {
            flags[.isDueAgain] = true
            return
        }
        waiting.review()
    }

    func cut() { close(.shutdown) }

    func kill(_ reason: CloseReason) {
        begunSlowPath.isKilled = true
        context.loop.atTurnEnd { [self] in close(reason) }
    }

    func linkGaveUpWaiting(_ link: SharedLink) { close(.outputLimit) }
    func writeWasDropped() { dispatcher.noteDeparture(of: owner, in: context) { $0.requestWasDropped() } }

    func evict() {
        let requests = dispatcher.eviction(of: owner, ownLink: own?.link, in: context)
        defer { requests.drop() }
        guard !waiting.hasOnlyUnsentRequests else { return waiting.refuseForMemory() }
        close(.memoryLimit)
        connection?.abortDroppingOutput()
    }

    /// Closes after the reply to QUIT or to a malformed request.
    func close(_ reason: CloseReason, with reply: [UInt8]) {
        if reason != .requested, reason != .stateLost {
            context.counters.protocolErrors += 1
        }
        answer(reply)
        close(reason)
    }

    /// The one way to end the connection. Requests that a link has accepted still reach the master.
    func close(_ reason: CloseReason, _ manner: ClientClosing.Manner? = nil) {
        guard let socket else { return }
        slowPath?.closeReason = reason
        let unanswered: UnansweredRequests? = waiting.dropRequests(reason)
        let farewell: Farewell? = socket.isOpen ? unanswered.map { Farewell(to: self, $0, reason, hasInputEnded: hasEnded) } : nil
        ClientClosing(reason, farewell == nil ? manner : .deferred).close(self, socket, name: session.state.name, release: releaseAll)
        farewell?.begin(on: socket)
        if dispatcher.departure.isOrphan {
            context.loop.atTurnEnd { [self] in leaveLoop() }
        }
    }

    private func releaseAll() {
        context.accounts.close(self, owner)
        pool.users.clientChanged(from: heldIdentity, to: 0)
        flags[.hasLeft] = true
        dispatcher.departure.inputEnded()
        dispatcher.endDepartureCheck(of: owner, in: context)
        dropLinks()
        slowPath?.input.removeAll()
        slowPath?.retries?.removeAll()
        slowPath?.login = nil
        slowPath?.selection = nil
        stopWaiting()
        if !context.searches.isEmpty { context.searches[owner] = nil }
    }

    func dropSharedLink() { dispatcher.detach()?.clientLeft(owner) }

    private func dropLinks() {
        slowPath?.subscriberTicket = nil
        slowPath?.lostServer = nil
        own?.drop()
        if triesPop { WorkerPops(client: self).abandon() }
        dropSharedLink()
        router?.close()
    }
}

extension LoopContext {
    /// Creates the connection of an accepted RESP client.
    ///
    /// - Parameter service: index into the loop's services.
    package func respConnection(_ accepted: AcceptedSocket, service: Int, _ owner: RequestLedger.Owner) -> any FrontConnection {
        RESPConnection(self, accepted, service, owner)
    }
}
