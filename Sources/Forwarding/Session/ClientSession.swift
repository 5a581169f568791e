import Access
import Bytes
import RESP

/// The protocol state of one RESP client. It decides which commands go over a shared link, which over the client's own link, and
/// which the proxy answers itself.
///
///     unauthenticated ──AUTH, HELLO … AUTH──▶ shared ──a command that leaves state behind, or may block──────▶ pinned
///                                               ▲ ▲                                                             │  │
///                                         RESET │ └──────────────── nothing keeps the client there ─────────────┘  │
///                                               └──────────────────────────────────────────────────────────────────┘
///
/// Replies stay in order: a change between the shared and the own link waits for all replies on the former one, and an answer of
/// the proxy waits for the replies before it (``Step/wait``).
///
/// Where the ``Binding`` fans out, nobody is pinned: the client's router keeps what an own link would (``Step/route(_:end:)``).
public struct ClientSession: ~Copyable {
    /// Size from which on an incomplete request is forwarded in pieces instead of being collected, in bytes.
    static let streamedRequestBytes = 64 << 10
    /// The same behind routes or a cluster, where only a whole request can be sent again; and the most that is collected there.
    public static let routedInPiecesBytes = 8 << 20
    private static let collectedBytesMax = 1 << 30

    private(set) var rules: SessionRules
    var detour = Detour.none
    public internal(set) var library: ClientLibrary?
    public var state = SessionState()
    // Every idle client has these, so the small ones are declared together.
    var flags = Flags<Flag>()
    /// Replies to wait for until the client may use the shared link again, because one was large, or a pipeline did not fit there.
    var largeCountdown: UInt8 = 0
    /// The kind of the command that caused the last ``Step/needLink(end:)``.
    var unsharedKind = CommandKind.plain
    private var inFlightNumber: Int32 = 0
    var replySizes: ReplySizes

    /// Unanswered requests on the shared link, or at the router.
    public internal(set) var inFlight: Int {
        get { Int(inFlightNumber) }
        set { inFlightNumber = Int32(clamping: newValue) }
    }

    /// - Parameter isProven: whether the client may send as many commands at once as one whose replies are known to be small.
    public init(_ rules: SessionRules, isProven: Bool = false) {
        self.rules = rules
        replySizes = ReplySizes(areKnown: isProven)
        isAuthenticated = rules.authentication == nil
    }

    // MARK: State

    /// Whether Redis checks passwords, not the proxy.
    public var asksRedis: Bool { rules.authentication == nil }
    /// Whether the client has its own link.
    public var isPinned: Bool { pinBox != nil }
    /// Unanswered requests on all links.
    public var awaitedCount: Int { inFlight + (pinBox?.session.awaited.count ?? 0) }
    /// Unanswered requests on the own link.
    public var ownAwaitedCount: Int { pinBox?.session.awaited.count ?? 0 }
    /// Whether a blocking command is in flight.
    public var isBlocking: Bool { pinBox?.session.isBlocking ?? false }
    /// Whether every reply answers a request, and every request gets a reply.
    public var isMatched: Bool {
        guard let pinBox else { return true }
        return !pinBox.session.isEndless && !pinBox.session.isSubscribed && !pinBox.session.isSilent
    }
    /// Whether the own link's bytes are passed on unread.
    public var isEndless: Bool { pinBox?.session.isEndless ?? false }
    /// Whether those are lines of MONITOR.
    public var isMonitoring: Bool { pinBox?.session.isMonitoring ?? false }
    /// How much of the next reply on the own link is needed.
    public var replyReading: ReplyReading { pinBox?.session.replyReading ?? .nothing }
    /// Whether the server may send pushes on the own link. Otherwise they belong to somebody else, and must not be read.
    public var mayReceivePushes: Bool { pinBox?.session.mayReceivePushes ?? false }
    /// Whether an error as the next reply on the own link would be the server's own, not a script's.
    public var isNextAnsweredByServer: Bool { pinBox?.sent.firstKind?.isAnsweredByServer ?? false }
    public var isNextScript: Bool { pinBox?.sent.firstKind?.callsScript ?? false }
    /// Whether the client awaits one reply on its own link, and has no state there.
    public var awaitsOneReplyAlone: Bool { pinBox.map { $0.session.awaited.count == 1 && $0.session.leavesNothing } ?? false }
    /// Whether a part of an incomplete request was sent to Redis.
    public var isMidRequest: Bool { pinBox?.session.isStreaming ?? partial?.isPassing ?? false }
    /// Whether recent replies were so large or so many that the next ones should not hold up other clients.
    public var expectsLargeReplies: Bool { largeCountdown > 0 }
    /// Whether a transaction is open on the own link.
    public var isInTransaction: Bool { pinBox?.session.isInTransaction ?? false }
    /// Whether all that was sent on the own link has certainly run.
    public var hasAllRun: Bool { pinBox?.session.hasAllRun ?? true }
    /// Whether a reply will tell that the last request on the own link has run.
    public var areOwnRepliesCounted: Bool { pinBox?.session.isUnconfirmed != true && !isEndless }
    /// Notes that a router, not the own link, keeps the client's large replies apart from other clients.
    public mutating func forgetLargeReplies() { largeCountdown = 0 }

    /// Whether nothing keeps the client on its own link any longer.
    public var isPinOver: Bool { (pinBox?.session.isOver ?? false) && largeCountdown == 0 }
    /// Whether the client has neither state nor requests in flight on its own link.
    public var isOwnLinkClean: Bool { pinBox.map { $0.session.isOver } ?? true }
    /// Whether no other client may use the own link afterwards. A reply that a script has made up may hide that keys are watched.
    public var isLinkSpent: Bool {
        pinBox.map { $0.session.isSpent || !$0.session.isOver || $0.session.hasSent.watchAfterScript && linkMayOweReplies } ?? false
    }

    /// Memory held for unanswered requests and subscriptions on the own link, in bytes.
    public var keptBytes: Int { pinBox.map { $0.sent.keptBytes + $0.link.keptBytes + $0.queued.count } ?? 0 }

    /// The smallest input buffer that every request can be processed with, in bytes.
    public var inputBytesMin: Int {
        if partial?.isCollected == true { return Self.collectedBytesMax }
        return isAuthenticated ? max(2 * Self.streamedRequestBytes, rules.limits.inlineBytesMax) + 1024 : unauthenticatedBytesMax + 1024
    }

    /// Whether the command that needs a link begins a transaction, or watches keys for one.
    public var needsLinkForTransaction: Bool { unsharedKind == .multi || unsharedKind == .watch }
    /// Whether it is one that the table lacks.
    public var needsLinkForUnknownCommand: Bool { unsharedKind == .unknown }
    public var needsLinkToAwaitData: Bool { unsharedKind.mayAwaitData }
    public var needsLinkForSubscription: Bool { SubscriptionKind.change(by: unsharedKind)?.isNew == true }

    /// Whether it is a CLIENT ID that was planned.
    public var needsLinkForID: Bool { unsharedKind == .clientID && rules.run.requests.first?.frame.argumentCount == 2 }

    // MARK: Events

    /// Takes over the rules of a service that has moved. A client that has logged in stays so.
    public mutating func follow(_ next: SessionRules) {
        rules = next
        largeCountdown = 0
        if next.authentication == nil { isAuthenticated = true }
    }

    /// Notes that `count` requests were sent over the shared link.
    public mutating func shared(_ count: Int) { inFlight += count }

    /// Notes that the router takes the incomplete request in pieces.
    public mutating func beganPassing() {
        inFlight += 1
        partial?.isCollected = false
        partial?.isPassing = true
    }

    /// Notes that the client now has its own link.
    ///
    /// - Parameter now: monotonic milliseconds, as in ``timePassed(now:)``.
    public mutating func pinned(now: Int = 0) {
        pinBox = rules.boxReserve.take() ?? PinnedBox(bytesMax: rules.clientMemoryBytes)
        pinBox?.nowMilliseconds = now
        // A link for a login has neither the client's user nor its database, so nothing else may keep the client there.
        if needsLinkForLogin { largeCountdown = 0 }
    }

    /// Sets the time at which the next requests are sent.
    public mutating func timePassed(now: Int) { pinBox?.nowMilliseconds = now }

    /// Notes that the client no longer has its own link. Returns how many of its requests were unanswered.
    @discardableResult
    public mutating func unpinned() -> Int {
        let box = takePin()
        defer { if let box { rules.boxReserve.recycle(box) } }
        return box?.session.awaited.count ?? 0
    }

    /// Does the same, and returns the state of the link.
    mutating func takePin() -> PinnedBox? {
        // The rest of a request that was passing in pieces is data, and must never be read as commands.
        if isMidRequest { beginningRefused() }
        defer {
            pinBox = nil
            forgetPartial()
            largeCountdown = 0
        }
        return pinBox
    }

    /// Restarts the scan of an incomplete request, unless that is being skipped: its beginning is gone.
    mutating func forgetPartial() { if aftermath?.isSkipping != true { partial = nil } }

    public mutating func forgetLinkID() { keepsLink = false }

    /// Notes that Redis accepted the database, and returns the reply.
    public mutating func selected(_ database: Int) -> [UInt8] {
        state.database = database
        return LocalReply.ok
    }

    /// Notes that Redis accepted the protocol version, and the name.
    public mutating func greeted(_ version: Int, name: [UInt8]?) {
        state.protocolVersion = version
        if let name { state.name = name }
    }

    /// Discards the client's state, as RESET does.
    public mutating func forgotAll() {
        unpinned()
        aftermath = nil
        state = SessionState()
        keepsLink = false
        isAuthenticated = rules.authentication == nil
    }

    /// Notes that the own link's replies can no longer be told apart.
    public mutating func repliesUnreadable() { pinBox?.session.becameUnreadable() }

    /// Returns the changes to the server's scripts since the last call.
    public mutating func takeScripts() -> [ScriptEvent] {
        guard let box = pinBox, !box.scripts.isEmpty else { return [] }
        defer { box.scripts = [] }
        return box.scripts
    }

    // MARK: Requests

    /// Returns what to do with the client's bytes from `start` on. Call it until it returns ``Step/needInput``, ``Step/wait`` or
    /// ``Step/close(_:)``, each time from the end of the last step.
    public mutating func next(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding = .oneServer) -> Step {
        // A link for a login has the proxy's own user, so no step but that of the login may take one.
        needsLinkForLogin = false
        if !detour.isNone {
            if aftermath?.isSkipping == true { return skipRequest(bytes, from: start) }
            if pinBox != nil { return nextPinned(bytes, from: start, binding) }
            if partial?.isPassing == true { return nextPiece(bytes, from: start) }
        }
        guard isAuthenticated, detour.isNone, largeCountdown == 0 || binding.isPlanned else { return nextUnusual(bytes, from: start, nil, binding) }
        let room = window(binding) &- inFlight
        let allowed = min(room, rules.allowance)
        let run = SharedRun(bytes, from: start, countMax: allowed, isPlanned: binding.isPlanned, serverIsPaused: serverIsPaused, rules)
        if let request = run.unshareableFirst { return nextUnshareable(request, bytes, from: start, countMax: allowed, binding) }
        // In parts, a long pipeline would take a round trip for each.
        if run.count >= room, run.end < bytes.count, replySizes.areKnown, leavesSharedLink() { return next(bytes, from: start, binding) }
        return run.count > 0 ? .share(end: run.end, count: run.count, reads: run.reads) : nextUnusual(bytes, from: start, nil, binding)
    }

    /// Returns what to do with the request at `start`, after its ``Step/checkRights(_:end:)``.
    public mutating func nextPermitted(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding) -> Step {
        nextUnusual(bytes, from: start, nil, binding, isPermitted: true)
    }

    /// Handles a whole request that is no plain read or write.
    private mutating func nextUnshareable(_ request: Request, _ bytes: Span<UInt8>, from start: Int, countMax: Int, _ binding: Binding) -> Step {
        let (kind, end) = (request.kind, start &+ request.frame.byteCount)
        unsharedKind = kind
        if kind == .multi, let transaction = wholeTransaction(bytes, from: start, countMax: countMax, binding) { return transaction }
        if !binding.isPlanned, let translation = kind.translation(of: bytes.extracting(start..<end)) {
            return inFlight == 0 || translation == .cursor ? .translate(translation, nil, end: end) : .wait
        }
        // A shared link has one database, so each SELECT within a pipeline would wait for the replies before it.
        if kind == .select, inFlight > 0, end < bytes.count, !binding.isPlanned { _ = leavesSharedLink() }
        guard kind.needsOwnLinkAsItIs else { return nextUnusual(bytes, from: start, request.frame, binding) }
        if binding.isPlanned { rules.run.set(request) }
        if kind.callsScript, rules.scripts.limitMicroseconds > 0, !isRerunning, !isOverdue, binding.held.isEmpty,
            let name = ShortScripts.Name(bytes.extracting(start..<end).extracting(request.frame.second))
        {
            return .callScript(name, kind, end: end)
        }
        return binding.routes(request, blocks: true) ? .route(nil, end: end) : inFlight == 0 ? .needLink(end: end) : .wait
    }

    /// Handles everything else.
    ///
    /// - Parameter known: the request at `start`, if it has already been parsed.
    private mutating func nextUnusual(_ bytes: Span<UInt8>, from start: Int, _ known: RequestFrame?, _ binding: Binding, isPermitted: Bool = false)
        -> Step
    {
        let rest = bytes.extracting(start..<bytes.count)
        switch known.map(RequestScanner.Outcome.complete) ?? scan(rest) {
        case .incomplete: return incomplete(rest, from: start, binding)
        case .nothing(let count): return .skip(end: start + count)
        case .malformed(let error): return inFlight > 0 ? .wait : .close(error.reply)
        case .complete(let frame):
            guard inFlight < window(binding) else { return .wait }
            let end = start + frame.byteCount
            // The server is not asked about the words of a stranger.
            guard let request = ClientRequest(frame, rest, kinds: isAuthenticated ? rules.kinds : rules.builtInKinds) else {
                return inFlight > 0 ? .wait : .close(RequestError(.unbalancedQuotes, at: 0).reply)
            }
            if request.isEmpty { return .skip(end: end) }
            if request.kind == .crossProtocol { return inFlight > 0 ? .wait : .closeCrossProtocol }
            guard isAuthenticated else { return inFlight > 0 ? .wait : unauthenticated(request, end: end, binding) }
            if aftermath != nil {
                if inFlight > 0 { return .wait }
                if let reply = replyAfterLoss(to: request) { return .answer(reply, end: end) }
            }
            if binding.isPlanned, state.identity > 0, !isPermitted, let question = RightsQuestion(request, binding) {
                return .checkRights(question, end: end)
            }
            if binding.isPlanned { noteForPlan(request, frame, rest) }
            if request.kind.isShareable(blocks: request.blocks, serverIsPaused: serverIsPaused), largeCountdown == 0 {
                let reads = request.kind.commandClass == .read ? 1 : 0
                return request.encoded.map { .shareRewritten($0, end: end, reads: reads) } ?? .share(end: end, count: 1, reads: reads)
            }
            if binding.isPlanned, let step = route(request, rest.extracting(0..<frame.byteCount), end: end, binding) { return step }
            if binding.isPlanned, request.kind == .select, let database = request.database { return .select(database, end: end) }
            if !binding.isPlanned, request.kind == .scan { return .translate(.cursor, request.encoded, end: end) }
            return inFlight > 0 ? .wait : unshared(request, end: end, binding)
        }
    }

    func noteForPlan(_ request: ClientRequest, _ frame: RequestFrame, _ bytes: Span<UInt8>) {
        if let encoded = request.encoded { rules.run.read(encoded.span, rules.kinds) } else { rules.run.set(Request(frame, in: bytes, rules.kinds)) }
    }

    /// Returns the step for a request that is planned; nil if the session answers it.
    private mutating func route(_ request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ binding: Binding) -> Step? {
        let isServed = state.identity != SessionState.unauthenticated
        guard !binding.leavesToSession(request, checksPasswords: !asksRedis, isServed: isServed),
            RefusedRequest.refusal(request, rules.knownLinkIDs) == nil
        else { return nil }
        unsharedKind = request.kind
        guard let known = rules.run.requests.first, binding.routes(known, blocks: request.blocks) else {
            return inFlight > 0 ? .wait : .needLink(end: end)
        }
        if request.kind == .scan, binding.held.contains(.transaction),
            request.encoded.map({ ScanCursor.isMarked($0.span) }) ?? ScanCursor.isMarked(bytes)
        {
            return inFlight > 0 ? .wait : .answer(RefusedRequest.cursor.reply, end: end)
        }
        return .route(request.encoded, end: end)
    }

    /// Returns the next piece of a request that passes to the router.
    private mutating func nextPiece(_ bytes: Span<UInt8>, from start: Int) -> Step {
        let rest = bytes.extracting(start..<bytes.count)
        switch scan(rest) {
        case .incomplete: return passPiece(of: rest).map { .routePiece(end: start + $0, isLast: false) } ?? .needInput
        case .complete(let frame): return .routePiece(end: start + frame.byteCount, isLast: true)
        case .malformed(let error): return .close(error.reply)
        case .nothing: return .close(RequestError(.invalidBulkLength, at: 0).reply)
        }
    }

    /// Takes what can be passed on of the incomplete request that goes on in `rest`. Returns its length; nil if there is nothing.
    func passPiece(of rest: Span<UInt8>) -> Int? {
        guard let count = partial?.scanner.passableBytes(of: rest.count), count > 0 else { return nil }
        partial?.scanner.passed(count)
        return count
    }

    /// The longest request before authentication, in bytes: a HELLO with the longest password, a user and a name.
    private var unauthenticatedBytesMax: Int { rules.limits.unauthenticatedBulkBytesMax + 4096 }

    private mutating func incomplete(_ rest: Span<UInt8>, from start: Int, _ binding: Binding) -> Step {
        if !isAuthenticated, rest.count > unauthenticatedBytesMax { return .close(ClientAuthentication.requestTooLong) }
        guard isAuthenticated, rest.count >= Self.streamedRequestBytes else { return .needInput }
        let head = partial?.scanner.incompleteHead
        // No command name is that long. Waiting for its end would only fill the buffer.
        if head == nil, rest.count < 2 * Self.streamedRequestBytes { return .needInput }
        let request = head.flatMap { ClientRequest($0, rest, kinds: rules.kinds, isComplete: false) }
        if request?.kind == .scan {
            guard inFlight == 0 else { return .wait }
            // The cursor must be checked, so the request is needed whole. No valid pattern is that long.
            aftermath = aftermath ?? Aftermath()
            aftermath?.isSkipping = true
            aftermath?.replyToSkipped = LocalReply.scanTooLong
            return .skip(end: start)
        }
        guard let request, request.mayBeLong else {
            return inFlight > 0 ? .wait : .close(RequestError(.invalidBulkLength, at: 0).reply)
        }
        if inFlight == 0, let reply = replyAfterLoss(to: request) {
            aftermath?.isSkipping = true
            aftermath?.replyToSkipped = reply
            return .skip(end: start)
        }
        unsharedKind = request.kind
        guard binding.isPlanned, let partial, let head else { return inFlight > 0 ? .wait : .needLink(end: nil) }
        let announcedBytes = partial.scanner.announcedBytes
        partial.isCollected = announcedBytes < Self.routedInPiecesBytes || inFlight == 0
        guard announcedBytes >= Self.routedInPiecesBytes else { return .needInput }
        guard inFlight == 0 else { return .wait }
        return rest.count < Self.collectedBytesMax
            ? .routeBeginning(head, announcedBytes: announcedBytes) : .close(RequestError(.invalidBulkLength, at: 0).reply)
    }

    /// Handles a request that cannot use the shared link, with nothing in flight before it.
    private mutating func unshared(_ request: ClientRequest, end: Int, _ binding: Binding) -> Step {
        unsharedKind = request.kind
        needsLinkForLogin =
            (request.kind == .auth && (2...3).contains(request.argumentCount))
            || (request.kind == .hello && HelloRequest(request.arguments).password != nil)
        if let translation = request.translation { return .translate(translation, request.encoded, end: end) }
        if let refusal = RefusedRequest.refusal(request, rules.knownLinkIDs) { return .answer(refusal.reply, end: end) }
        // Redis decides what a client's own user may do.
        let isRedisToSay =
            state.identity != 0 && !binding.isPlanned && request.kind != .quit && request.kind != .reset && request.kind != .clusterQuestion
        if isRedisToSay, request.kind != .auth || rules.authentication == nil {
            return .needLink(end: end)
        }
        switch request.kind {
        case .clusterQuestion: return .describeCluster(request.arguments, end: end)
        case .quit: return .close(LocalReply.ok)
        case .reset: return request.argumentCount == 1 ? .reset(LocalReply.reset, end: end) : .answer(LocalReply.wrongCount("reset"), end: end)
        case .select where largeCountdown > 0 && !binding.isPlanned: return .needLink(end: end)
        case .select: return request.database.map { .select($0, end: end) } ?? .needLink(end: end)
        case .hello: return hello(request, end: end, binding)
        case .auth:
            if let authentication = rules.authentication { return verdict(authentication.auth(request.arguments), end: end) }
            guard binding.isPlanned, let password = request.arguments.last else { return .needLink(end: end) }
            return .logIn(user: request.argumentCount == 3 ? request.arguments[1] : nil, password: password, version: nil, name: nil, end: end)
        case .clientSetName where request.argumentCount == 3:
            guard LocalReply.isName(request.arguments[2]) else { return .answer(LocalReply.invalidName, end: end) }
            state.name = request.arguments[2]
            return .name(LocalReply.ok, end: end)
        case .clientGetName where request.argumentCount == 2:
            let reply = state.name.isEmpty ? LocalReply.null(protocolVersion: state.protocolVersion) : LocalReply.bulk(state.name)
            return .answer(reply, end: end)
        case .clientSetInfo where request.argumentCount == 4:
            return .name(setInfo(request.arguments), end: end)
        default: return .needLink(end: end)
        }
    }

    mutating func unauthenticated(_ request: ClientRequest, end: Int, _ binding: Binding) -> Step {
        switch request.kind {
        case .quit: return .close(LocalReply.ok)
        case .reset: return request.argumentCount == 1 ? .reset(LocalReply.reset, end: end) : .answer(LocalReply.wrongCount("reset"), end: end)
        case .hello: return hello(request, end: end, binding)
        case .auth:
            guard let authentication = rules.authentication else { return .answer(ClientAuthentication.required, end: end) }
            return verdict(authentication.auth(request.arguments), end: end)
        default: return .answer(ClientAuthentication.required, end: end)
        }
    }

    private mutating func verdict(_ verdict: ClientAuthentication.Verdict, end: Int) -> Step {
        switch verdict {
        case .accepted, .acceptedHello:
            isAuthenticated = true
            return .answer(LocalReply.ok, end: end)
        case .refused(let reply): return .answer(reply, end: end)
        }
    }

    /// Answers HELLO with what the server replied on a shared link. Redis itself answers if there are credentials for it, or if
    /// it would refuse the request; behind routes or a cluster, no link of the client's own is there for that.
    private mutating func hello(_ request: ClientRequest, end: Int, _ binding: Binding) -> Step {
        var arguments = request.arguments
        if let authentication = rules.authentication {
            switch authentication.hello(arguments, isAuthenticated: isAuthenticated) {
            case .refused(let reply): return .answer(reply, end: end)
            case .accepted: break
            case .acceptedHello(let kept): arguments = kept
            }
            isAuthenticated = true
        }
        guard arguments.count > 1 else { return .greet(version: state.protocolVersion, name: nil, end: end) }
        let hello = HelloRequest(arguments)
        guard let version = hello.version, version == 2 || version == 3, hello.isWellFormed else {
            guard binding.fansOut else { return .needLink(end: end) }
            return .answer(hello.version == 2 || hello.version == 3 ? LocalReply.invalidHello : LocalReply.unsupportedProtocol, end: end)
        }
        guard binding.isPlanned || arguments.count == (hello.name == nil ? 2 : 4) else { return .needLink(end: end) }
        if let name = hello.name, !LocalReply.isName(name) { return .answer(LocalReply.invalidName, end: end) }
        return hello.password.map { .logIn(user: hello.user, password: $0, version: version, name: hello.name, end: end) }
            ?? .greet(version: version, name: hello.name, end: end)
    }

    /// Notes that the client was told its own link's id.
    mutating func noteLinkIDKnown() { keepsLink = true }
}
