import RESP

/// Chooses the way for a request of a client that is not pinned, if the request is not part of a ``SharedRun``.
struct SharedRequests {
    let rules: SessionRules
    let binding: Binding

    /// Returns the step for a transaction, script or other frequent request whose arguments need no reading; nil for any other request.
    func quickStep(for request: Request, _ bytes: Span<UInt8>, from start: Int, countMax: Int, _ session: inout ClientSession) -> SessionStep? {
        let kind = request.kind
        let end = start &+ request.frame.byteCount
        let isFirstTry = !session.isRerunning && !session.isOverdue
        session.unsharedKind = kind
        if kind == .multi, isFirstTry, !session.writesWait, rules.transactions.includes(session.state.identity),
            let whole = WholeTransaction(
                bytes.extracting(start..<bytes.count), rules.kinds, limits: rules.limits, countMax: countMax, run: binding.isPlanned ? rules.run : nil
            )
        {
            return .shareTransaction(end: start + whole.byteCount, count: whole.commandCount, reads: whole.readCount)
        }
        if !binding.isPlanned, let translation = kind.translation(of: bytes.extracting(start..<end)) {
            return session.inFlight == 0 || translation == .cursor ? .translate(translation, nil, end: end) : .wait
        }
        // A shared link has one database, so each SELECT within a pipeline would wait for the replies before it.
        if kind == .select, session.inFlight > 0, end < bytes.count, !binding.isPlanned {
            _ = session.leavesSharedLink()
        }
        guard kind.needsOwnLinkAsItIs else { return nil }
        if binding.isPlanned {
            rules.run.set(request)
        }
        if kind.callsScript, rules.scripts.limitMicroseconds > 0, isFirstTry, binding.held.isEmpty,
            let name = ShortScripts.Name(bytes.extracting(start..<end).extracting(request.frame.second))
        {
            return .callScript(name, kind, end: end)
        }
        return binding.routes(request, blocks: true) ? .route(nil, end: end) : session.afterReplies(.needLink(end: end))
    }

    /// - Parameter bytes: the request as an array of bulk strings.
    func step(for request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ session: inout ClientSession) -> SessionStep {
        if request.kind.isShareable(blocks: request.blocks, writesWait: session.writesWait), !session.window.expectsLargeReplies {
            let reads = request.kind.commandClass == .read ? 1 : 0
            return request.encoded.map { .shareRewritten($0, end: end, reads: reads) } ?? .share(end: end, count: 1, reads: reads)
        }
        if let refusal = RefusedRequest.refusal(request, rules.knownLinkIDs, expectsDebugger: session.record?.expectsDebugger == true) {
            return session.afterReplies(.answer(refusal.reply, end: end))
        }
        session.unsharedKind = request.kind
        if binding.isPlanned {
            let isServed = session.state.identity != SessionState.unauthenticated
            guard binding.leavesToSession(request, checksPasswords: !session.asksRedis, isServed: isServed) else {
                return route(request, bytes, end: end, session)
            }
            if request.kind == .select, let database = request.database {
                return .select(database, end: end)
            }
        }
        guard session.inFlight == 0 || request.kind == .scan else { return .wait }
        if request.kind == .changesRole,
            let step = RoleChange.step(for: request, by: session.state.name, rules, refuse: { .answer($0.reply, end: end) })
        {
            return step
        }
        if let translation = request.translation {
            return .translate(translation, request.encoded, end: end)
        }
        return LocalCommands(request: request, end: end, binding: binding).step(&session)
    }

    private func route(_ request: ClientRequest, _ bytes: Span<UInt8>, end: Int, _ session: borrowing ClientSession) -> SessionStep {
        guard let planned = rules.run.requests.first, binding.routes(planned, blocks: request.blocks) else {
            return session.afterReplies(.needLink(end: end))
        }
        if request.kind == .scan, binding.held.contains(.transaction), ScanCursor.isMarked(bytes) {
            return session.afterReplies(.answer(RefusedRequest.markedCursor.reply, end: end))
        }
        return .route(request.encoded, end: end)
    }
}
