import Bytes
import RESP

/// Decides about the requests of a pinned client. They all go over its own link in the order sent, except for those that the proxy answers,
/// translates, or lets a replica answer.
struct PinnedRequests {
    private let record: ClientRecord
    private let rules: SessionRules
    private let binding: Binding
    private let protocolVersion: Int
    private let isRerunning: Bool
    private let writesWait: Bool
    private let window: PipelineWindow
    private var pin: Pin { Pin(record: record) }

    init(_ record: ClientRecord, of session: borrowing ClientSession, _ binding: Binding) {
        self.record = record
        self.binding = binding
        rules = session.rules
        protocolVersion = session.state.protocolVersion
        isRerunning = session.isRerunning
        writesWait = session.writesWait
        window = session.window
    }

    /// Whether Redis refuses nearly all commands, as it does for a subscriber with version 2 of the protocol.
    var isOnlyListening: Bool { record.standing.isSubscribed && protocolVersion == 2 }
    /// The rest of the memory is for the request that crosses this line.
    private var keptBytesMax: Int { rules.clientMemoryBytes / 4 * 3 }
    private var canKeepMore: Bool { record.link.sent.totalBytes < keptBytesMax }
    private var mayQueueNext: Bool { record.transaction.isOpen || record.link.asksForTransaction }
    /// Whether Redis would run the next command at once, and answer it.
    private var runsNext: Bool { record.link.answersNext && !record.link.isUnconfirmed && !mayQueueNext && !isOnlyListening }

    // MARK: Many requests at once

    /// Returns the step for the next whole requests that need no closer look; nil if there are none.
    func nextRun(_ bytes: Span<UInt8>, from start: Int, _ session: inout ClientSession) -> SessionStep? {
        if binding.isPlanned, readsElsewhere, let step = nextReads(bytes, from: start) {
            return step
        }
        guard record.partial == nil else { return nil }
        let kinds = rules.kinds
        let limits = rules.limits
        let ownMax = window.ownMax(rules)
        let awaitedMax = min(ownMax, pin.awaitedCount + min(ownMax, rules.allowance))
        var end = start
        while hasRoom(awaitedMax: awaitedMax), let frame = RequestScanner.wholeRequest(bytes.extracting(end..<bytes.count), limits: limits) {
            let request = bytes.extracting(end..<(end &+ frame.byteCount))
            let kind = Request(frame, in: request, kinds).kind
            guard joinsRun(kind, request), !mustWait(kind, byteCount: frame.byteCount) else { break }
            if kind.isReadWhole || kind == .clientID, let whole = ClientRequest(frame, request, kinds: kinds) {
                note(whole, request, &session)
            } else {
                note(kind, argumentCount: frame.argumentCount, blocks: kind.blocks(request), request)
            }
            end &+= frame.byteCount
            if end < bytes.count, kind == .plain || kind == .read {
                end = notePlainRequests(bytes, from: end, countMax: awaitedMax - pin.awaitedCount, kinds)
            }
        }
        return end > start ? .forward(end: end) : nil
    }

    /// Notes the plain reads and writes behind one that has passed the checks. They change nothing that the checks read. Returns their end.
    private func notePlainRequests(_ bytes: Span<UInt8>, from start: Int, countMax: Int, _ kinds: CommandKinds) -> Int {
        guard pin.areRepliesCounted, !isRerunning, !binding.isPlanned || !readsElsewhere else { return start }
        let limits = rules.limits
        let keeps = rules.keepsClients
        let now = record.link.nowMilliseconds
        let endMax = min(bytes.count, start + max(0, min(keptBytesMax, record.link.sent.bytesMax) - record.link.sent.totalBytes))
        var end = start
        var count = 0
        var reads = 0
        while count < countMax, let frame = RequestScanner.wholeRequest(bytes.extracting(end..<endMax), limits: limits) {
            let kind = Request(frame, in: bytes.extracting(end..<endMax), kinds).kind
            guard kind == .read || kind == .plain else { break }
            if keeps {
                record.link.sent.announce(kind, byteCount: frame.byteCount, at: now)
            }
            reads &+= kind == .read ? 1 : 0
            count &+= 1
            end &+= frame.byteCount
        }
        if keeps {
            record.link.sent.keep(bytes.extracting(start..<end))
        }
        record.link.expectPlain(count, reads: reads)
        rules.tally.sentRun(count, reads: reads)
        return end
    }

    private func joinsRun(_ kind: CommandKind, _ request: Span<UInt8>) -> Bool {
        switch kind {
        case .plain: true
        case .read: !binding.isPlanned || !readsElsewhere
        case .waitsForReplicas, .changesRole: false
        case .readBlocksWhenTold: !kind.blocks(request)
        case .spending, .namesClient: !binding.isPlanned && kind.translation(of: request) == nil
        default: kind.translation == nil && !isCheckedByProxy(kind)
        }
    }

    /// Whether the next read leaves the own link for a replica. Waiting for the link's replies would cost a round trip.
    private var readsElsewhere: Bool {
        let needsLink = record.transaction.isWatching || record.standing.tracking != nil || record.standing.options.isNotTouching
        guard !needsLink, record.link.tie == .none, runsNext else { return false }
        return binding == .oneMaster(.onlyReplicas) || binding == .oneMaster(.preferablyReplicas) && pin.awaitedCount == 0
    }

    private func nextReads(_ bytes: Span<UInt8>, from start: Int) -> SessionStep? {
        let countMax = min(window.sharedMax(rules, binding), rules.allowance)
        var end = start
        var count = 0
        rules.run.removeAll()
        while count < countMax, let frame = RequestScanner.wholeRequest(bytes.extracting(end..<bytes.count), limits: rules.limits) {
            let request = Request(frame, in: bytes.extracting(end..<bytes.count), rules.kinds)
            guard request.kind == .read else { break }
            rules.run.append(request)
            end += frame.byteCount
            count += 1
        }
        guard count > 0 else { return nil }
        record.partial = nil
        return pin.isBetweenReplies ? .share(end: end, count: count, reads: count) : .wait
    }

    /// Returns the step while `inFlight` requests are on another link. Only scans can join each other there.
    func nextScan(_ bytes: Span<UInt8>, from start: Int, inFlight: Int) -> SessionStep {
        let rest = bytes.extracting(start..<bytes.count)
        guard record.partial == nil, inFlight < window.sharedMax(rules, .oneServer), record.link.tie == .none,
            let frame = RequestScanner.wholeRequest(rest, limits: rules.limits), Request(frame, in: rest, rules.kinds).kind == .scan
        else { return .wait }
        return .translate(.cursor, nil, end: start + frame.byteCount)
    }

    /// A long pipeline goes on only while its requests can be kept for a failover. So does every pipeline during a pause: a failover often
    /// follows, and the server would not run more anyway. The rest waits for the paused requests, so that the limit ends after one round trip.
    private func hasRoom(awaitedMax: Int) -> Bool {
        let count = record.link.awaited.count
        guard count < awaitedMax else { return false }
        guard record.link.isBehindPause else { return count < rules.inFlightMax || canKeepMore || window.isLifted }
        return count == 0 || writesWait && canKeepMore
    }

    /// Returns whether a request must wait for the replies in flight.
    private func mustWait(_ kind: CommandKind, byteCount: Int) -> Bool {
        guard !record.link.isEndless, let first = record.link.awaited.first else { return false }
        // It would run after the blocking command, perhaps on a server that is being replaced just then.
        if pin.isBlocking {
            return true
        }
        if record.link.awaited.last == .monitor || record.link.awaited.last == .reset || record.link.awaited.asksForLogin {
            return true
        }
        // Only as pushes can confirmations be told from other replies. Without pushes, either all awaited replies are confirmations, or none is.
        let confirmsByPush: Bool = protocolVersion == 3
        if SubscriptionKind.change(by: kind) != nil {
            // The next link gets the subscription from the kept request.
            let isKept: Bool = byteCount <= rules.clientMemoryBytes - record.link.sent.totalBytes
            let mayFollow: Bool = confirmsByPush ? !first.mayChangeLaterReplies : first.isConfirmation
            return mayQueueNext || !isKept || !mayFollow
        }
        if first.isConfirmation, !confirmsByPush {
            return true
        }
        switch kind {
        case .spending, .mayAnswerTwice: return false
        // The effect of these depends on whether a transaction has begun.
        case .select, .clientSetInfo, .clientSetName, .clientGetName: return mayQueueNext
        default: return !kind.leavesLinkClean
        }
    }

    // MARK: One request

    /// - Parameter bytes: the request as an array of bulk strings.
    func step(for request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ session: inout ClientSession) -> SessionStep {
        if binding.isPlanned, runsNext, let planned = rules.run.requests.first, planned.isAboutClients {
            return pin.isBetweenReplies ? .route(request.encoded, end: end) : .wait
        }
        if isCheckedByProxy(request.kind) {
            guard pin.isBetweenReplies else { return .wait }
            if let step = answer(request, bytes, end: end) {
                return step
            }
        }
        if request.kind == .changesRole, let step = checkRoleChange(request, by: session.state.name, end: end) {
            return step
        }
        let readsNewEntries = request.kind == .readBlocksWhenTold && rules.keepsClients && StreamEnds(bytes) != nil
        if record.link.answersNext, readsNewEntries || request.kind == .waitsForReplicas || request.translation != nil {
            // Only the replies tell whether a transaction is open, or the client subscribed.
            guard pin.isBetweenReplies else { return .wait }
            if let step = rewrite(request, bytes, end: end, &session) {
                return step
            }
        }
        guard !mustWait(request.kind, byteCount: bytes.count), hasRoom(awaitedMax: window.ownMax(rules)) else { return .wait }
        let sent = request.redirected(rules.knownLinkIDs)
        guard let encoded = sent.encoded else {
            note(sent, bytes, &session)
            return .forward(end: end)
        }
        note(sent, encoded.span, &session)
        return .forwardRewritten(encoded, end: end)
    }

    /// Returns the step for a WAIT, an XREAD with `$`, or a request whose reply is translated; nil if it goes over the link as it is.
    private func rewrite(_ request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ session: inout ClientSession) -> SessionStep? {
        guard let translation = request.translation else {
            let isWait = request.kind == .waitsForReplicas
            guard !isOnlyListening, isWait || !mayQueueNext else { return nil }
            note(request, bytes, &session)
            return isWait ? .waitForReplicas([UInt8](bytes), isQueued: mayQueueNext, end: end) : .readNewEntries([UInt8](bytes), end: end)
        }
        let needsLink = mayQueueNext || record.standing.isSubscribed || record.standing.tracking != nil
        let isScan = translation == .cursor
        // What a scan finds can depend on what the client has set on its link, such as Valkey's CLIENT IMPORT-SOURCE.
        let scansLink = isScan && record.link.tie != .none
        guard needsLink || scansLink else { return .translate(translation, request.encoded, end: end) }
        return isScan ? .checkScan([UInt8](bytes), end: end) : nil
    }

    /// - Parameter request: nil if the cursor is another server's.
    func step(forCheckedScan request: [UInt8]?, end: Int) -> SessionStep {
        guard let request else { return refuse(.staleCursor, end: end) }
        return send(request, as: .scan, end: end)
    }

    /// Begins to send a large request in pieces. Returns false if it must wait.
    func beginStreaming(_ request: ClientRequest) -> Bool {
        guard !mustWait(request.kind, byteCount: .max), hasRoom(awaitedMax: rules.inFlightMax) else { return false }
        if expect(request.kind, argumentCount: request.argumentCount, blocks: request.blocks, arguments: []), rules.keepsClients {
            record.link.sent.appendBegun(request.kind, at: record.link.nowMilliseconds)
        }
        return true
    }

    /// Closes once everything before the malformed request is answered. Redis never answers one that is incomplete.
    func close(for error: RequestError, at start: Int) -> SessionStep {
        record.link.failure = error
        guard !pin.isEndless || pin.isStreaming else { return quit(after: [], end: start) }
        return pin.isEndless || pin.awaitedCount <= (pin.isStreaming ? 1 : 0) ? .close(error.reply, CloseReason(error)) : .wait
    }

    // MARK: Answers of the proxy

    private func isCheckedByProxy(_ kind: CommandKind) -> Bool {
        switch kind {
        // If replies are not counted, only Redis can put its own in the right place.
        case .quit, .clusterQuestion: !record.link.isEndless
        case .auth, .hello: rules.authentication != nil
        case .reset, .crossProtocol, .sentinelHello, .clientTracking, .scriptDebug, .disguised: true
        default: kind.callsScript && record.expectsDebugger
        }
    }

    /// Returns nil if the request must be sent to Redis after all.
    private func answer(_ request: ClientRequest, _ bytes: Span<UInt8>, end: Int) -> SessionStep? {
        if let refusal = RefusedRequest.refusal(request, rules.knownLinkIDs, expectsDebugger: record.expectsDebugger) {
            return refuse(refusal, end: end)
        }
        switch request.kind {
        case .quit: return .close(record.link.answersNext ? LocalReply.ok : [], .requested)
        case .clusterQuestion where record.link.answersNext && !mayQueueNext && !isOnlyListening:
            return .describeCluster(request.arguments, end: end)
        case .reset where request.argumentCount == 1: return reset(bytes, isInline: request.encoded != nil, end: end)
        case .auth: return rules.authentication.map { step(after: $0.auth(request.arguments), end: end) }
        case .hello: return rules.authentication.map { step(after: $0.hello(request.arguments, isAuthenticated: true), end: end) }
        default: return nil
        }
    }

    /// Returns nil if the request may be sent.
    private func checkRoleChange(_ request: ClientRequest, by clientName: [UInt8], end: Int) -> SessionStep? {
        guard pin.isBetweenReplies else { return .wait }
        // The target may be the next master, so no other link may continue the transaction.
        if pin.isInTransaction {
            pin.spoilTransaction()
        }
        return RoleChange.step(for: request, by: clientName, rules) { refuse($0, end: end) }
    }

    private func step(after login: ClientAuthentication.Verdict, end: Int) -> SessionStep {
        switch login {
        case .accepted: give(LocalReply.ok, end: end)
        case .refused(let reply): give(reply, end: end)
        case .acceptedHello(let arguments): send(CommandWriter.encode(arguments), as: .hello, end: end)
        }
    }

    private func reset(_ bytes: Span<UInt8>, isInline: Bool, end: Int) -> SessionStep {
        if pin.isEndless {
            return quit(after: [UInt8](bytes), end: end)
        }
        if record.link.silence == .nextCommand {
            return .reset([], end: end)
        }
        guard record.link.isUnconfirmed else { return .reset(LocalReply.reset, end: end) }
        // Earlier commands without replies must have run before anything goes over another link.
        record.link.expectReset()
        keep(bytes, .reset)
        return isInline ? .forwardRewritten([UInt8](bytes), end: end) : .forward(end: end)
    }

    /// Ends a link whose replies are not counted. Only its end shows that Redis has answered all.
    private func quit(after request: [UInt8], end: Int) -> SessionStep {
        record.link.isEnding = true
        return .forwardRewritten(request + CommandWriter.encode("QUIT"), end: end)
    }

    /// Gives the proxy's own reply, unless the client has turned replies off. Redis must then count a command all the same.
    func give(_ reply: [UInt8], end: Int) -> SessionStep {
        let isSilenced = record.link.silence != .none && !pin.isEndless && !mayQueueNext
        return isSilenced ? send(CommandWriter.encode("PING"), as: .plain, end: end) : .answer(reply, end: end)
    }

    /// Refuses a request. Where Redis must abort a transaction or place the reply, it gets an unknown command instead.
    private func refuse(_ refusal: RefusedRequest, end: Int) -> SessionStep {
        record.link.answersNext && !mayQueueNext ? .answer(refusal.reply, end: end) : send(refusal.standIn, as: .plain, end: end)
    }

    // MARK: Noting what is sent

    /// Sends a request of the proxy in place of the client's.
    private func send(_ request: [UInt8], as kind: CommandKind, end: Int) -> SessionStep {
        let arguments = RequestArguments.all(of: request.span)
        note(kind, argumentCount: arguments.count, blocks: false, arguments: arguments, request.span)
        return .forwardRewritten(request, end: end)
    }

    private func note(_ request: ClientRequest, _ bytes: Span<UInt8>, _ session: inout ClientSession) {
        if request.kind == .clientID {
            session.keepsLink = true
        }
        if request.kind == .clientSetInfo, request.argumentCount == 4, !record.transaction.isOpen {
            _ = rules.libraries.setInfo(request.arguments, of: &session.library)
        }
        note(request.kind, argumentCount: request.argumentCount, blocks: request.blocks, arguments: request.arguments, bytes)
    }

    private func note(_ kind: CommandKind, argumentCount: Int, blocks: Bool, arguments: [[UInt8]] = [], _ bytes: Span<UInt8>) {
        if kind == .unknown {
            record.link.noteUnknownCommand(bytes)
        }
        if rules.keepsClients, let event = ScriptEvent(kind, bytes) {
            record.link.scripts.append(event)
        }
        if expect(kind, argumentCount: argumentCount, blocks: blocks, arguments: arguments) {
            keep(bytes, kind)
        }
    }

    private func expect(_ kind: CommandKind, argumentCount: Int, blocks: Bool, arguments: [[UInt8]]) -> Bool {
        let isRestricted = kind == .clientReply && (mayQueueNext || record.standing.isSubscribed)
        guard record.link.expect(kind, argumentCount: argumentCount, blocks: blocks, arguments: arguments, isRestricted: isRestricted) else {
            return false
        }
        rules.tally.count(kind)
        return true
    }

    private func keep(_ request: Span<UInt8>, _ kind: CommandKind) {
        if rules.keepsClients {
            record.link.sent.append(request, kind, at: record.link.nowMilliseconds, isRerun: isRerunning)
        }
    }
}
