import Bytes
import RESP

/// The protocol state of one RESP client. It reads the client's requests, checks each against the client's state, and says what to do with it.
///
///     input ──▶ no record, or nothing lost ──▶ many plain requests at once: SharedRun, or PinnedRequests
///         └───▶ one request ──▶ checkState ──▶ SharedRequests, PinnedRequests, or IncompleteRequests
///
/// Replies stay in order: a change between the shared and the own link waits for all replies on the former one, and an answer of
/// the proxy waits for the replies before it. Where the ``Binding`` fans out, nobody is pinned: the client's router keeps what an own link would.
public struct ClientSession: ~Copyable {
    private enum Flag: UInt8 {
        case isAuthenticated, keepsLink, hasRestartedRequest, needsLinkForLogin, isRerunning, isOverdue, writesWait
    }

    // Every idle client has these, so they are ordered to leave no gaps.
    private(set) var rules: SessionRules
    private(set) var record: ClientRecord?
    /// Nil until the client has named one, or has sent its first command.
    public internal(set) var library: ClientLibrary?
    public var state = SessionState()
    private var flags = Flags<Flag>()
    public var window: PipelineWindow
    /// The kind of the last command that could not share a link.
    public internal(set) var unsharedKind: CommandKind = .plain
    private var inFlightNumber: Int32 = 0

    /// - Parameter isProven: whether the client may send as many commands at once as one whose replies are known to be small.
    public init(_ rules: SessionRules, isProven: Bool = false) {
        self.rules = rules
        window = PipelineWindow(isProven: isProven)
        isAuthenticated = asksRedis
    }

    // MARK: Requests

    /// Returns what to do with the client's bytes from `start` on. Call it until it returns ``SessionStep/needInput``, ``SessionStep/wait`` or
    /// ``SessionStep/close(_:_:)``, each time from the end of the last step.
    public mutating func next(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding = .oneServer) -> SessionStep {
        // A link for a login has the proxy's own user, so no step but that of the login may take one.
        needsLinkForLogin = false
        if let record {
            return next(bytes, from: start, binding, record)
        }
        guard isAuthenticated, !window.expectsLargeReplies || binding.isPlanned else { return nextSingle(bytes, from: start, binding) }
        let room = window.sharedMax(rules, binding) &- inFlight
        let allowed = min(room, rules.allowance, binding.isPlanned ? PipelineWindow.plannedRunMax : .max)
        let run = SharedRun(bytes, from: start, countMax: allowed, isPlanned: binding.isPlanned, writesWait: writesWait, rules)
        if let request = run.unshareableFirst {
            let step = SharedRequests(rules: rules, binding: binding).quickStep(for: request, bytes, from: start, countMax: allowed, &self)
            return step ?? nextSingle(bytes, from: start, binding)
        }
        // In parts, a long pipeline would take a round trip for each.
        if run.count >= room, run.end < bytes.count, window.sizes.areKnown, leavesSharedLink() {
            return next(bytes, from: start, binding)
        }
        return run.count > 0 ? .share(end: run.end, count: run.count, reads: run.reads) : nextSingle(bytes, from: start, binding)
    }

    @inline(never) private mutating func next(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding, _ record: ClientRecord) -> SessionStep {
        record.assertInvariants()
        guard !record.link.isEnding else { return .wait }
        if let failure = record.link.failure {
            return close(for: failure, at: start, binding)
        }
        if let partial = record.partial, !partial.isInInput {
            defer { releaseRecordIfEmpty() }
            return IncompleteRequests(record: record, binding: binding, start: start).goOn(bytes.extracting(start..<bytes.count), &self)
        }
        if record.isPinned {
            Pin(record: record).notePause(writesWait, isOnlyForPause: isPinOver)
            let pinned = PinnedRequests(record, of: self, binding)
            guard inFlight == 0 else { return pinned.nextScan(bytes, from: start, inFlight: inFlight) }
            if record.transaction.lost == .none, !record.expectsDebugger, let step = pinned.nextRun(bytes, from: start, &self) {
                return step
            }
        }
        return nextSingle(bytes, from: start, binding)
    }

    /// Returns what to do with the one request at `start`.
    ///
    /// - Parameter isPermitted: whether the request has passed its ``SessionStep/checkRights(_:end:)``.
    @inline(never) public mutating func nextSingle(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding, isPermitted: Bool = false)
        -> SessionStep
    {
        guard start < bytes.count else { return .needInput }
        defer { releaseRecordIfEmpty() }
        let rest = bytes.extracting(start..<bytes.count)
        var scanner = record?.partial.take()?.scanner ?? RequestScanner()
        switch scanner.scan(rest, limits: rules.limits, isAuthenticated: isAuthenticated) {
        case .nothing(let count): return .skip(end: start + count)
        case .malformed(let error): return close(for: error, at: start, binding)
        case .incomplete:
            let record = begunRecord()
            record.partial = PartialRequest(scanner: scanner)
            return IncompleteRequests(record: record, binding: binding, start: start).begin(rest, &self)
        case .complete(let frame):
            guard inFlight < window.sharedMax(rules, binding) else { return .wait }
            hasRestartedRequest = false
            // The server is not asked about the words of a stranger.
            guard let request = ClientRequest(frame, rest, kinds: isAuthenticated ? rules.kinds : rules.builtInKinds) else {
                return close(for: RequestError(.unbalancedQuotes, at: 0), at: start, binding)
            }
            let end = start + frame.byteCount
            if let encoded = request.encoded {
                return step(for: request, encoded.span, end: end, binding, isPermitted: isPermitted)
            }
            return step(for: request, bytes.extracting(start..<end), end: end, binding, isPermitted: isPermitted)
        }
    }

    /// Returns the step that follows ``SessionStep/checkScan(_:end:)``.
    ///
    /// - Parameter request: what is to be sent; nil if the cursor is another server's.
    public mutating func scanWasChecked(_ request: [UInt8]?, end: Int, _ binding: Binding) -> SessionStep {
        guard let pin else { return .wait }
        return PinnedRequests(pin.record, of: self, binding).step(forCheckedScan: request, end: end)
    }

    private mutating func step(for request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ binding: Binding, isPermitted: Bool) -> SessionStep {
        guard !request.isEmpty else { return .skip(end: end) }
        guard request.kind != .crossProtocol else { return afterReplies(.close([], .wrongProtocol)) }
        guard isAuthenticated else { return LocalCommands(request: request, end: end, binding: binding).stepBeforeLogin(&self) }
        if let step = checkState(for: request, binding, answer: { $1.give($0, end: end, binding) }) {
            return step
        }
        if request.kind == .scriptDebug, let expectsDebugger = RefusedRequest.expectsDebugger(after: request) {
            begunRecord().expectsDebugger = expectsDebugger
        }
        if binding.isPlanned {
            rules.run.read(bytes, rules.kinds)
        }
        if let pin {
            return PinnedRequests(pin.record, of: self, binding).step(for: request, bytes, end: end, &self)
        }
        let isAnsweredForUser = binding.isPlanned || request.kind == .clientSetInfo && isAnonymous
        if isAnsweredForUser, state.identity > 0, !isPermitted, let question = RightsQuestion(request, binding) {
            return .checkRights(question, end: end)
        }
        return SharedRequests(rules: rules, binding: binding).step(for: request, bytes, end: end, &self)
    }

    /// The one check of a request against a lost WATCH or MULTI, before any link is chosen. Returns nil if the request may go on.
    ///
    /// - Parameter answer: returns the step that gives the proxy's reply instead.
    func checkState(for request: ClientRequest, _ binding: Binding, answer: ([UInt8], borrowing ClientSession) -> SessionStep) -> SessionStep? {
        guard let record else { return nil }
        var lost = record.transaction.lost
        guard let reply = lost.answer(request.kind, argumentCount: request.argumentCount, protocolVersion: state.protocolVersion) else { return nil }
        guard isBetweenReplies else { return .wait }
        // Only Redis could put the reply in its place, and Redis would run the transaction.
        guard !record.link.isEndless else { return .close([], .stateLost) }
        // Redis refuses WATCH and MULTI then.
        let isOnlyListening = binding.held.contains(.onlyListening) || record.isPinned && PinnedRequests(record, of: self, binding).isOnlyListening
        guard record.transaction.lost.isOpen || !isOnlyListening else { return nil }
        record.transaction.lost = lost
        record.transaction.forgetQueued()
        return answer(reply, self)
    }

    func give(_ reply: [UInt8], end: Int, _ binding: Binding) -> SessionStep {
        guard let pin else { return .answer(reply, end: end) }
        return PinnedRequests(pin.record, of: self, binding).give(reply, end: end)
    }

    func afterReplies(_ step: SessionStep) -> SessionStep { isBetweenReplies ? step : .wait }

    private func close(for error: RequestError, at start: Int, _ binding: Binding) -> SessionStep {
        guard let pin else { return afterReplies(.close(error.reply, CloseReason(error))) }
        return PinnedRequests(pin.record, of: self, binding).close(for: error, at: start)
    }

    /// Lets the rest of a pipeline use own links. Returns false if it does so already, or if links are scarce.
    @inline(never) mutating func leavesSharedLink() -> Bool {
        guard !window.expectsLargeReplies, !window.isLifted, !isOverdue, !isRerunning, rules.hasRoomForLinks(state.identity) else { return false }
        window.sawLargeReply()
        return true
    }

    /// Refuses the last request that could not share a link. Returns the reply to the client, usually `refusal`.
    ///
    /// MULTI succeeds nevertheless, to be aborted by its EXEC: otherwise the commands after it would run outside a transaction. A
    /// refused WATCH counts as lost.
    ///
    /// - Parameter isWhole: false if the rest of the request has still to arrive. That rest is skipped.
    public mutating func refused(_ refusal: [UInt8], isWhole: Bool = true) -> [UInt8] {
        if !isWhole {
            record?.partial?.fate = .refused([])
        }
        if unsharedKind == .watch {
            begunRecord().transaction.loseWatch()
        }
        guard unsharedKind == .multi, isWhole else { return refusal }
        begunRecord().transaction.lost = .open(.refused)
        return LocalReply.ok
    }

    /// Exchanges the incomplete request, so that returned requests can be processed before it.
    @discardableResult public mutating func replacePartial(with other: PartialRequest?) -> PartialRequest? {
        defer { releaseRecordIfEmpty() }
        return exchange(&begunRecord().partial, with: other)
    }

    /// Returns what counts the requests of the client's input, once none of them will run.
    public func unansweredRequests() -> UnansweredRequests { UnansweredRequests(limits: rules.limits, within: record?.partial) }

    // MARK: The shared link and the router

    /// Notes that `count` requests were sent there.
    public mutating func shared(_ count: Int) {
        assert(ownAwaitedCount == 0, "Cannot use another link with requests in flight on the own one")
        inFlight += count
    }

    /// Notes that the router takes the incomplete request in pieces.
    public mutating func beganPassing() {
        shared(1)
        record?.partial?.fate = .routed
    }

    /// Notes `count` complete replies, of `bytes` bytes in total.
    public mutating func repliesArrived(_ count: Int, bytes: Int = 0) {
        inFlight = max(0, inFlight &- count)
        window.sizes.add(bytes: bytes, completed: count)
    }

    /// Notes that `count` requests have returned to the connection without a reply.
    public mutating func sharedLinkLost(_ count: Int) { inFlight = max(0, inFlight - count) }

    // MARK: The own link

    /// - Parameter now: monotonic milliseconds.
    public mutating func pinned(now: Int = 0) {
        assert(inFlight == 0, "Cannot pin a client with requests in flight")
        assert(isAuthenticated, "Cannot pin a client that has not logged in")
        begunRecord().linkBegan(now: now)
        pin?.notePause(writesWait, isOnlyForPause: isPinOver)
        // A link for a login has neither the client's user nor its database, so nothing else should keep the client there.
        if needsLinkForLogin {
            window.forgetLargeReplies()
        }
    }

    /// Notes that the client has left its own link. Whatever it had there is restored on the next link, or reported as lost.
    public mutating func unpinned() {
        pin?.record.linkEnded()
        window.forgetLargeReplies()
        releaseRecordIfEmpty()
    }

    /// Notes a complete reply on the own link. Returns what it changed, for the connection to deal with.
    public mutating func ownReplyArrived(marker: UInt8, edges: ReplyEdges) -> OwnReplyEffect {
        guard let pin else { return .none }
        window.repliesArrivedApart(1)
        window.sizes.add(bytes: 0, completed: 1)
        let effect = PinnedReplies(record: pin.record, rules: rules).arrived(marker: marker, edges: edges, state)
        effect.change?.apply(to: &state)
        return effect
    }

    /// Does the same for the whole replies from `start` on that change nothing, and have at most `bytesMax` bytes each. Returns their end.
    public mutating func plainOwnRepliesArrived(_ bytes: Span<UInt8>, from start: Int, bytesMax: Int) -> Int {
        guard let pin else { return start }
        let (count, end) = PinnedReplies(record: pin.record, rules: rules).plainRepliesArrived(bytes, from: start, bytesMax: bytesMax)
        window.repliesArrivedApart(count)
        window.sizes.add(bytes: 0, completed: count)
        return end
    }

    /// Notes that another client has redirected its invalidations to this one, which needs its own link from now on.
    public mutating func becameRedirectionTarget() { begunRecord().standing.isRedirectionTarget = true }

    // MARK: Other events

    /// Looks for the library of a client that has named none yet.
    @inline(never) public mutating func recognizeLibrary(in input: Span<UInt8>) {
        library = isAtRequest ? rules.libraries.unnamed(sending: input) : nil
    }

    /// Takes over the rules of a service that has moved. A client that has logged in stays so.
    public mutating func follow(_ next: SessionRules) {
        rules = next
        window.forgetLargeReplies()
        isAuthenticated = isAuthenticated || asksRedis
    }

    /// Discards the client's state, as RESET does.
    public mutating func forgotAll() {
        record = nil
        state = SessionState()
        window.forgetLargeReplies()
        keepsLink = false
        isAuthenticated = asksRedis
    }

    private mutating func begunRecord() -> ClientRecord {
        let begun = record ?? rules.records.take(bytesMax: rules.clientMemoryBytes)
        record = begun
        return begun
    }

    private mutating func releaseRecordIfEmpty() {
        guard let released = record, released.isEmpty else { return }
        record = nil
        rules.records.recycle(released)
    }

    // MARK: State

    /// Nil unless the client's requests go over its own link.
    @inline(__always) public var pin: Pin? { isPinned ? record.map(Pin.init) : nil }
    @inline(__always) public var isPinned: Bool { record?.isPinned ?? false }
    /// Nil unless the client needs a link for its state, even if it sends nothing.
    public var restoration: Restoration? {
        guard let record, record.needsRestoration else { return nil }
        return Restoration(record: record, knownLinkIDs: rules.knownLinkIDs)
    }
    @inline(__always) public var needsRestoration: Bool { record?.needsRestoration ?? false }

    /// Unanswered requests on the shared link, or at the router.
    public private(set) var inFlight: Int {
        get { Int(inFlightNumber) }
        set { inFlightNumber = Int32(clamping: newValue) }
    }
    @inline(__always) public var ownAwaitedCount: Int { record?.link.awaited.count ?? 0 }
    public var awaitedCount: Int { inFlight + ownAwaitedCount }
    /// Whether an answer of the proxy would be in the right place now.
    public var isBetweenReplies: Bool { inFlight == 0 && pin?.isBetweenReplies ?? true }
    public var isBlocking: Bool { pin?.isBlocking ?? false }
    /// Whether a part of an incomplete request was sent to Redis.
    @inline(__always) public var isMidRequest: Bool { record?.partial?.isPassing ?? false }
    /// Whether the client's input begins with a request, and not within one.
    public var isAtRequest: Bool { record?.partial?.isInInput ?? true }
    public var isSubscribed: Bool { record?.standing.isSubscribed ?? false }
    /// Whether every reply answers a request, and every request gets a reply.
    public var isMatched: Bool { record.map { Pin(record: $0).isMatched && !$0.standing.options.isMonitoring } ?? true }
    /// Whether nothing keeps the client on its own link any longer.
    public var isPinOver: Bool { !window.expectsLargeReplies && pin?.isOver ?? false }
    /// Whether the client could go on without its own link, and would not notice.
    public var canLoseOwnLink: Bool { !isPinned || !keepsLink && pin?.isReplaceable(rules.kinds) ?? true }
    /// Whether the client that gets this one's invalidations has got another link, so that they go nowhere.
    public var hasListenerMoved: Bool { !needsRestoration && record?.standing.tracking?.isOutdated(rules.knownLinkIDs) ?? false }
    /// Whether no link stands for the client by its name or its id, so that any link may check what the client asks for.
    var isAnonymous: Bool { !keepsLink && state.name.isEmpty }
    public var isProven: Bool { window.isProven(rules) }
    /// Whether Redis checks passwords, not the proxy.
    public var asksRedis: Bool { rules.authentication == nil }
    /// Memory held for unanswered requests and subscriptions, in bytes.
    public var keptBytes: Int { record?.keptBytes ?? 0 }

    public internal(set) var isAuthenticated: Bool {
        get { flags[.isAuthenticated] }
        set { flags[.isAuthenticated] = newValue }
    }

    /// Whether the client knows its own link's id (CLIENT ID), so that it must keep that link.
    public var keepsLink: Bool {
        get { flags[.keepsLink] }
        set { flags[.keepsLink] = newValue }
    }

    /// Whether the large request that is arriving has lost a link before.
    var hasRestartedRequest: Bool {
        get { flags[.hasRestartedRequest] }
        set { flags[.hasRestartedRequest] = newValue }
    }

    /// Whether the command that needs a link is a login, so that the link need not carry the client's state.
    public internal(set) var needsLinkForLogin: Bool {
        get { flags[.needsLinkForLogin] && !needsRestoration }
        set { flags[.needsLinkForLogin] = newValue }
    }

    /// Whether the request being sent has lost a link before.
    public var isRerunning: Bool {
        get { flags[.isRerunning] }
        set { flags[.isRerunning] = newValue }
    }

    /// Whether the client's requests are refused, because they have waited too long. Those of a transaction are then answered one by one.
    public var isOverdue: Bool {
        get { flags[.isOverdue] }
        set { flags[.isOverdue] = newValue }
    }

    /// Whether CLIENT PAUSE blocks writes, so that none may hold up others on a shared link.
    public var writesWait: Bool {
        get { flags[.writesWait] }
        set { flags[.writesWait] = newValue }
    }
}
