import Bytes
import RESP

/// Requests of a pinned client. They all go over its own link in the order sent, except for those that the proxy answers.
extension ClientSession {
    mutating func nextPinned(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding) -> Step {
        guard let box = pinBox else { return .wait }
        // What is on another link is answered first. Only scans can join each other there.
        guard inFlight == 0 else { return nextScan(bytes, from: start, box) }
        if box.session.isEnding { return .wait }
        if let failure = box.failure { return closeWhenAnswered(failure, from: start, box) }
        if hasLostTransaction { return nextUnusual(bytes, from: start, box, binding) }
        if binding.isPlanned, let step = nextReads(bytes, from: start, box, binding) { return step }
        var end = start
        let (kinds, limits) = (rules.kinds, rules.limits)
        let awaitedMax = rules.allowance < ownWindow ? min(ownWindow, box.session.awaited.count + rules.allowance) : ownWindow
        while partial == nil, hasRoom(box, awaitedMax: awaitedMax) {
            let rest = bytes.extracting(end..<bytes.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: limits) else { break }
            let kind = Request(frame, in: rest, kinds).kind
            let request = rest.extracting(0..<frame.byteCount)
            guard kind.translation(of: request) == nil, kind != .waitsForReplicas, !isHandledHere(kind, box), !box.session.mustWait(kind) else {
                break
            }
            if binding.isPlanned, kind == .spending || kind == .namesClient || kind == .read && end > start && readsElsewhere(box, binding) { break }
            if kind == .readBlocksWhenTold, kind.blocks(request) { break }
            if kind.isReadWhole {
                guard let whole = ClientRequest(frame, rest, kinds: kinds) else { break }
                note(whole, request, box)
            } else {
                noteSent(kind, argumentCount: frame.argumentCount, blocks: kind.blocks(request), arguments: [], request, box)
            }
            end &+= frame.byteCount
        }
        return end > start ? .forward(end: end) : nextUnusual(bytes, from: start, box, binding)
    }

    /// Returns whether the next read leaves the own link for a replica. Waiting for the link's replies would cost a round trip.
    private func readsElsewhere(_ box: PinnedBox, _ binding: Binding) -> Bool {
        guard box.session.isIndifferentToReads, box.session.runsNextCommand(protocolVersion: state.protocolVersion) else { return false }
        return binding == .oneMaster(.onlyReplicas) || binding == .oneMaster(.preferablyReplicas) && box.session.awaited.isEmpty
    }

    /// Returns the step for reads that replicas may answer; nil if the next request is for the own link.
    private mutating func nextReads(_ bytes: Span<UInt8>, from start: Int, _ box: PinnedBox, _ binding: Binding) -> Step? {
        guard !box.session.isStreaming, readsElsewhere(box, binding) else { return nil }
        var end = start
        var count = 0
        rules.run.removeAll()
        while count < min(window(binding), rules.allowance),
            let frame = RequestScanner.wholeRequest(bytes.extracting(end..<bytes.count), limits: rules.limits)
        {
            let request = Request(frame, in: bytes.extracting(end..<bytes.count), rules.kinds)
            guard request.kind == .read else { break }
            rules.run.append(request)
            end += frame.byteCount
            count += 1
        }
        guard count > 0 else { return nil }
        partial = nil
        return mayAnswer(box) && !isMessageBegun ? .share(end: end, count: count, reads: count) : .wait
    }

    /// Adds the state that the client has on its own link.
    public func describe(_ client: inout ListedClient) {
        guard let box = pinBox else { return }
        client.subscriptions = box.session.subscriptions
        client.queuedCount = box.session.isInTransaction ? box.session.queuedCount : nil
        client.isMonitor = box.session.isMonitoring
        client.isTracking = box.session.options.contains(.tracking)
        client.tracksBroadcast = client.isTracking && box.tracking?.isBroadcast == true
        client.isNotEvicted = box.session.options.contains(.noEvict)
        client.isNotTouching = box.session.options.contains(.noTouch)
        client.redirection = listener?.value
    }

    private func nextScan(_ bytes: Span<UInt8>, from start: Int, _ box: PinnedBox) -> Step {
        let rest = bytes.extracting(start..<bytes.count)
        guard partial == nil, inFlight < window(.oneServer), box.session.tie == .none,
            let frame = RequestScanner.wholeRequest(rest, limits: rules.limits),
            Request(frame, in: rest, rules.kinds).kind == .scan
        else { return .wait }
        return .translate(.cursor, nil, end: start + frame.byteCount)
    }

    /// Whether the next reply on the own link is that to INFO.
    public var awaitsInformation: Bool { pinBox?.session.awaited.first == .information }

    /// Returns the next reply on the own link as a ``RedirectionReply``; nil if it is none.
    public func withListenerNumber(_ reply: Span<UInt8>) -> [UInt8]? {
        guard let box = pinBox, let listener = box.tracking?.listener, let linkID = box.tracking?.linkID else { return nil }
        return RedirectionReply.renumbered(reply, to: box.sent.firstRequest, linkID: linkID, listener: listener)
    }

    /// Returns whether the own link takes another request. A long pipeline goes on only while its requests can be kept for a failover.
    private func hasRoom(_ box: PinnedBox, awaitedMax: Int) -> Bool {
        let count = box.session.awaited.count
        return count < awaitedMax && (count < rules.inFlightMax || box.sent.totalBytes < rules.clientMemoryBytes / 4 * 3)
    }

    private mutating func nextUnusual(_ bytes: Span<UInt8>, from start: Int, _ box: PinnedBox, _ binding: Binding) -> Step {
        let rest = bytes.extracting(start..<bytes.count)
        let outcome = scan(rest)
        if box.session.isStreaming { return streamed(outcome, rest, from: start, box) }
        switch outcome {
        case .incomplete: return beginStreaming(rest, from: start, box)
        case .nothing(let count): return .skip(end: start + count)
        case .malformed(let error):
            partial = nil
            return closeWhenAnswered(error, from: start, box)
        case .complete(let frame):
            guard let request = ClientRequest(frame, rest, kinds: rules.kinds) else {
                return closeWhenAnswered(RequestError(.unbalancedQuotes, at: 0), from: start, box)
            }
            let end = start + frame.byteCount
            if request.isEmpty { return .skip(end: end) }
            if hasLostTransaction {
                guard mayAnswer(box), !isMessageBegun || box.session.isEndless else { return .wait }
                if let reply = replyAfterLoss(to: request) { return .answer(reply, end: end) }
            }
            if binding.isPlanned, box.session.runsNextCommand(protocolVersion: state.protocolVersion) {
                noteForPlan(request, frame, rest)
                if rules.run.requests.first?.isAboutClients == true {
                    return mayAnswer(box) && !isMessageBegun ? .route(request.encoded, end: end) : .wait
                }
            }
            if let translation = request.translation, let step = translate(translation, request, rest.extracting(0..<frame.byteCount), end: end, box)
            {
                return step
            }
            if isHandledHere(request.kind, box) {
                guard mayAnswer(box) else { return .wait }
                if let step = answer(request, end: end, box) { return step }
            }
            if box.session.mustWait(request.kind) || !hasRoom(box, awaitedMax: ownWindow) { return .wait }
            if request.kind == .waitsForReplicas, let step = waitForReplicas(request, rest.extracting(0..<frame.byteCount), end: end, box) {
                return step
            }
            if request.kind == .readBlocksWhenTold, let step = readNewEntries(request, rest.extracting(0..<frame.byteCount), end: end, box) {
                return step
            }
            let sent = request.redirected(rules.knownLinkIDs)
            note(sent, rest.extracting(0..<frame.byteCount), box)
            return sent.encoded.map { .forwardRewritten($0, end: end) } ?? .forward(end: end)
        }
    }

    /// Returns the step for a request whose reply is translated, on a link for itself; nil if it should go over the own link.
    private mutating func translate(_ translation: ReplyTranslation, _ request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ box: PinnedBox)
        -> Step?
    {
        if box.session.isEndless || box.session.silence != .none { return nil }
        guard mayAnswer(box) else { return .wait }
        let staysHere = box.session.isInTransaction || box.session.isSentMessages
        guard translation == .cursor else { return staysHere ? nil : .translate(translation, request.encoded, end: end) }
        let (isMarked, continuesScan) =
            if let encoded = request.encoded { (ScanCursor.isMarked(encoded.span), ScanCursor.continuesScan(encoded.span)) } else {
                (ScanCursor.isMarked(bytes), ScanCursor.continuesScan(bytes))
            }
        // What a scan finds can depend on what the client has settled on its link, such as Valkey's CLIENT IMPORT-SOURCE.
        guard staysHere || (box.session.tie != .none && !isMarked) else { return .translate(translation, request.encoded, end: end) }
        if !continuesScan { hasLostScans = false }
        return isMarked || (continuesScan && hasLostScans) ? refuse(.cursor, isSilent: false, end: end, box) : nil
    }

    /// Returns the step for a WAIT; nil if the client gets no number for it, or none that the proxy can find.
    private mutating func waitForReplicas(_ request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ box: PinnedBox) -> Step? {
        if box.session.isEndless || box.session.silence != .none { return nil }
        // Only the replies tell whether a transaction is open, or the client subscribed.
        guard box.session.awaited.isEmpty, !isMessageBegun else { return .wait }
        if box.session.isSubscribed, state.protocolVersion == 2 { return nil }
        let isQueued = box.session.isInTransaction
        note(request, bytes, box)
        return .waitForReplicas(request.encoded ?? [UInt8](bytes), isQueued: isQueued, end: end)
    }

    /// Returns the step for an XREAD; nil unless it will wait for the entries after `$`.
    private mutating func readNewEntries(_ request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ box: PinnedBox) -> Step? {
        let read = request.encoded ?? [UInt8](bytes)
        guard rules.keepsClients, !box.session.isEndless, box.session.silence == .none, StreamEnds(read.span) != nil else {
            return nil
        }
        // Only the replies tell whether a transaction is open, or the client subscribed.
        guard box.session.awaited.isEmpty, !isMessageBegun else { return .wait }
        if box.session.isInTransaction || box.session.isSubscribed && state.protocolVersion == 2 { return nil }
        note(request, bytes, box)
        return .readNewEntries(read, end: end)
    }

    /// Returns whether the proxy checks or answers the command itself, even for a pinned client.
    private func isHandledHere(_ kind: CommandKind, _ box: PinnedBox) -> Bool {
        switch kind {
        // If replies are not counted, only Redis can put its own in the right place.
        case .quit: !box.session.isEndless
        case .reset: true
        case .clusterQuestion: !box.session.isEndless
        case .auth, .hello: rules.authentication != nil
        // These are checked before they are sent, if at all.
        case .crossProtocol, .sentinelHello, .clientTracking, .scriptDebug, .disguised: true
        default: false
        }
    }

    /// Returns whether an answer of the proxy would be in the right place now.
    private func mayAnswer(_ box: PinnedBox) -> Bool {
        box.session.awaited.isEmpty || box.session.isEndless
    }

    /// Returns nil if the request must be sent to Redis after all.
    private mutating func answer(_ request: ClientRequest, end: Int, _ box: PinnedBox) -> Step? {
        let isSilent = box.session.silence != .none
        if let refusal = RefusedRequest.refusal(request, rules.knownLinkIDs) { return refuse(refusal, isSilent: isSilent, end: end, box) }
        switch request.kind {
        case .quit: return .close(isSilent ? [] : LocalReply.ok)
        case .crossProtocol: return .closeCrossProtocol
        case .clusterQuestion:
            // Redis knows what to say in these states.
            if isSilent || box.session.isInTransaction || box.session.isSubscribed && state.protocolVersion == 2 { return nil }
            return isMessageBegun ? .wait : .describeCluster(request.arguments, end: end)
        case .clientTracking, .scriptDebug, .disguised: return nil
        case .reset where request.argumentCount > 1: return nil
        case .reset:
            if box.session.skipsNextReply { return .reset([], end: end) }
            if box.session.isEndless {
                // Earlier requests may be unanswered. The server itself puts its reply in the right place.
                box.session.sentQuit()
                return .forwardRewritten(CommandWriter.encode("RESET") + CommandWriter.encode("QUIT"), end: end)
            }
            guard box.session.isUnconfirmed else { return .reset(LocalReply.reset, end: end) }
            // Earlier commands without replies must have run before anything goes over another link.
            box.session.sentReset()
            if rules.keepsClients {
                let bytes = request.encoded ?? Array("*1\r\n$5\r\nRESET\r\n".utf8)
                box.sent.append(bytes.span, request.kind, at: box.nowMilliseconds, isRerun: isRerunning)
            }
            return request.encoded.map { .forwardRewritten($0, end: end) } ?? .forward(end: end)
        default: break
        }
        guard let authentication = rules.authentication else { return .wait }
        let verdict =
            request.kind == .auth
            ? authentication.auth(request.arguments) : authentication.hello(request.arguments, isAuthenticated: isAuthenticated)
        switch verdict {
        case .accepted: return .answer(LocalReply.ok, end: end)
        case .refused(let reply): return .answer(reply, end: end)
        case .acceptedHello(let kept):
            let output = CommandWriter.encode(kept)
            let awaitedBefore = box.session.awaited.count
            box.session.sent(.hello, argumentCount: kept.count, blocks: false, arguments: kept)
            if rules.keepsClients, box.session.awaited.count > awaitedBefore {
                box.sent.append(output.span, .hello, at: box.nowMilliseconds, isRerun: isRerunning)
            }
            return .forwardRewritten(output, end: end)
        }
    }

    /// Refuses a request. Within a transaction, Redis gets an unknown command in its place, so that EXEC aborts.
    private func refuse(_ refusal: RefusedRequest, isSilent: Bool, end: Int, _ box: PinnedBox) -> Step {
        guard box.session.isInTransaction, !isSilent, !box.session.isEndless else {
            return isSilent ? .skip(end: end) : .answer(refusal.reply, end: end)
        }
        let standIn = refusal.standIn
        box.session.sent(.plain, argumentCount: 2, blocks: false, arguments: [])
        if rules.keepsClients { box.sent.append(standIn.span, .plain, at: box.nowMilliseconds, isRerun: isRerunning) }
        return .forwardRewritten(standIn, end: end)
    }

    /// - Parameter bytes: the request as the client sent it.
    private mutating func note(_ request: ClientRequest, _ bytes: Span<UInt8>, _ box: PinnedBox) {
        let (kind, count, blocks, arguments) = (request.kind, request.argumentCount, request.blocks, request.arguments)
        if kind == .clientSetInfo, count == 4, !box.session.isInTransaction { _ = setInfo(arguments) }
        if let encoded = request.encoded {
            noteSent(kind, argumentCount: count, blocks: blocks, arguments: arguments, encoded.span, box)
        } else {
            noteSent(kind, argumentCount: count, blocks: blocks, arguments: arguments, bytes, box)
        }
    }

    /// - Parameter bytes: the request as it is sent to Redis.
    private mutating func noteSent(
        _ kind: CommandKind, argumentCount: Int, blocks: Bool, arguments: [[UInt8]], _ bytes: Span<UInt8>, _ box: PinnedBox
    ) {
        if kind == .clientID { noteLinkIDKnown() }
        if kind == .unknown { box.noteUnknownCommand(bytes) }
        if rules.keepsClients, let event = ScriptEvent(kind, bytes) { box.scripts.append(event) }
        let awaitedBefore = box.session.awaited.count
        box.session.sent(kind, argumentCount: argumentCount, blocks: blocks, arguments: arguments)
        guard box.session.awaited.count > awaitedBefore else { return }
        rules.tally.count(kind)
        if rules.keepsClients { box.sent.append(bytes, kind, at: box.nowMilliseconds, isRerun: isRerunning) }
    }

    /// Whether the client's own link, whose replies pass unread, is about to end. Then call ``forgotAll()``, or close the client with
    /// ``failure``.
    public var isLinkEnding: Bool { pinBox?.session.isEnding ?? false }
    /// What was wrong with the client's last request, so that nothing after it can be read.
    public var failure: RequestError? { pinBox?.failure }

    // MARK: Large requests

    private mutating func beginStreaming(_ rest: Span<UInt8>, from start: Int, _ box: PinnedBox) -> Step {
        guard rest.count >= Self.streamedRequestBytes else { return .needInput }
        guard let head = partial?.scanner.incompleteHead, let request = ClientRequest(head, rest, kinds: rules.kinds, isComplete: false)
        else { return rest.count < 2 * Self.streamedRequestBytes ? .needInput : tooLong(box) }
        if !request.mayBeLong { return tooLong(box) }
        if let reply = replyAfterLoss(to: request) {
            aftermath?.isSkipping = true
            aftermath?.replyToSkipped = reply
            return .skip(end: start)
        }
        if box.session.mustWait(request.kind) || box.session.awaited.count >= rules.inFlightMax { return .wait }
        let awaitedBefore = box.session.awaited.count
        if request.kind == .clientID { noteLinkIDKnown() }
        box.session.sent(request.kind, argumentCount: request.argumentCount, blocks: request.blocks, arguments: request.arguments)
        rules.tally.count(request.kind)
        box.countsPieces = rules.keepsClients && box.session.awaited.count > awaitedBefore
        if box.countsPieces { box.sent.appendBegun(request.kind, at: box.nowMilliseconds) }
        box.session.isStreaming = true
        return passOn(rest, from: start)
    }

    private func tooLong(_ box: PinnedBox) -> Step {
        mayAnswer(box) ? .close(RequestError(.invalidBulkLength, at: 0).reply) : .wait
    }

    private mutating func streamed(_ outcome: RequestScanner.Outcome, _ rest: Span<UInt8>, from start: Int, _ box: PinnedBox) -> Step {
        switch outcome {
        case .incomplete: return passOn(rest, from: start)
        case .complete(let frame):
            box.session.isStreaming = false
            if box.countsPieces { box.sent.pieceSent(frame.byteCount) }
            return .forward(end: start + frame.byteCount)
        case .malformed(let error): return closeWhenAnswered(error, from: start, box)
        case .nothing: return closeWhenAnswered(RequestError(.invalidBulkLength, at: 0), from: start, box)
        }
    }

    /// Closes once everything before the request is answered. Redis never answers one that is incomplete.
    private func closeWhenAnswered(_ error: RequestError, from start: Int, _ box: PinnedBox) -> Step {
        box.failure = error
        guard !box.session.isEndless || box.session.isStreaming else {
            box.session.sentQuit()
            return .forwardRewritten(CommandWriter.encode("QUIT"), end: start)
        }
        return box.session.awaited.count <= (box.session.isStreaming ? 1 : 0) || box.session.isEndless ? .close(error.reply) : .wait
    }

    private mutating func passOn(_ rest: Span<UInt8>, from start: Int) -> Step {
        guard let count = passPiece(of: rest) else { return .needInput }
        if let pinBox, pinBox.countsPieces { pinBox.sent.pieceSent(count) }
        return .forward(end: start + count)
    }

    /// Continues the scan of the request that `rest` begins with.
    mutating func scan(_ rest: Span<UInt8>) -> RequestScanner.Outcome {
        if let partial {
            let outcome = partial.scanner.scan(rest, limits: rules.limits, isAuthenticated: isAuthenticated)
            if outcome != .incomplete { self.partial = nil }
            return outcome
        }
        var scanner = RequestScanner()
        let outcome = scanner.scan(rest, limits: rules.limits, isAuthenticated: isAuthenticated)
        if outcome == .incomplete, rest.count > 0 { partial = PartialRequest(scanner) }
        return outcome
    }
}
