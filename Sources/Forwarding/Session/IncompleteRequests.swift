import RESP

/// Decides about a request that has not arrived whole. A small one waits for its rest. A large one passes in pieces, or is skipped in pieces.
public struct IncompleteRequests {
    /// Size from which on a request is forwarded in pieces, in bytes.
    static let streamedBytes: Int = 64 << 10
    /// The same behind routes or a cluster, where only a whole request can be sent again; and the most that is collected there.
    public static let routedInPiecesBytes: Int = 8 << 20
    private static let collectedBytesMax: Int = 1 << 30
    private static var tooLong: SessionStep { .close(RequestError(.invalidBulkLength, at: 0).reply, .protocolError) }

    let record: ClientRecord
    let binding: Binding
    /// Where the unhandled bytes of the request begin in the client's input.
    let start: Int

    /// Returns the smallest input buffer that every request of the client can be processed with, in bytes.
    public static func inputBytesMin(for session: borrowing ClientSession) -> Int {
        if session.record?.partial?.fate == .collected {
            return collectedBytesMax
        }
        let limits = session.rules.limits
        return (session.isAuthenticated ? max(2 * streamedBytes, limits.inlineBytesMax) : bytesMaxBeforeLogin(limits)) + 1024
    }

    /// Enough for a HELLO with the longest password, a user and a name.
    private static func bytesMaxBeforeLogin(_ limits: RESPLimits) -> Int { limits.unauthenticatedBulkBytesMax + 4096 }

    /// Returns the step for a request of which nothing has been handled yet.
    func begin(_ rest: Span<UInt8>, _ session: inout ClientSession) -> SessionStep {
        guard session.isAuthenticated else {
            let isTooLong = rest.count > Self.bytesMaxBeforeLogin(session.rules.limits)
            return isTooLong ? .close(ClientAuthentication.requestTooLong, .requestBeforeLogin) : .needInput
        }
        guard rest.count >= Self.streamedBytes, let scanner = record.partial?.scanner else { return .needInput }
        guard let head = scanner.incompleteHead, let request = ClientRequest(head, rest, kinds: session.rules.kinds, isComplete: false) else {
            // No command name is that long. Waiting for its end would only fill the buffer.
            return rest.count < 2 * Self.streamedBytes ? .needInput : session.afterReplies(Self.tooLong)
        }
        if let step = session.checkState(for: request, binding, answer: { reply, _ in skip(answering: reply) }) {
            return step
        }
        if request.kind.callsScript, record.expectsDebugger {
            guard session.isBetweenReplies else { return .wait }
            // Redis would run a transaction without the script.
            return record.transaction.isOpen
                ? .close(RefusedRequest.undebuggedScript.reply, .refused) : skip(answering: RefusedRequest.undebuggedScript.reply)
        }
        // The cursor must be checked, so a scan is needed whole. No valid pattern is that long.
        if request.kind == .scan, !record.isPinned {
            return session.isBetweenReplies ? skip(answering: LocalReply.scanTooLong) : .wait
        }
        guard request.mayBeLong else { return session.afterReplies(Self.tooLong) }
        if record.isPinned {
            guard PinnedRequests(record, of: session, binding).beginStreaming(request) else { return .wait }
            record.partial?.fate = .streamed
            record.partial?.kind = request.kind
            return goOn(rest, &session)
        }
        session.unsharedKind = request.kind
        guard binding.isPlanned else { return session.afterReplies(.needLink(end: nil)) }
        let needsPieces = scanner.announcedBytes >= Self.routedInPiecesBytes
        guard !needsPieces || session.inFlight == 0 else {
            record.partial?.fate = .waiting
            return .wait
        }
        record.partial?.fate = .collected
        guard needsPieces else { return .needInput }
        return rest.count < Self.collectedBytesMax ? .routeBeginning(head, announcedBytes: scanner.announcedBytes) : Self.tooLong
    }

    private func skip(answering reply: [UInt8]) -> SessionStep {
        record.partial?.fate = .refused(reply)
        return .skip(end: start)
    }

    /// Returns the step for the next piece of a request that passes or is skipped.
    func goOn(_ rest: Span<UInt8>, _ session: inout ClientSession) -> SessionStep {
        guard var partial = record.partial, partial.isPassing || session.isBetweenReplies else { return .wait }
        switch partial.scanner.scan(rest, limits: session.rules.limits) {
        case .incomplete:
            let announcedBytes = partial.scanner.announcedBytes
            let count = partial.takePiece(of: rest.count)
            record.partial = partial
            guard count > 0 else { return .needInput }
            guard partial.fate == .streamed else {
                return partial.fate == .routed ? .routePiece(end: start + count, isLast: false) : .skip(end: start + count)
            }
            // Without its names, a subscriber would be disconnected in a failover.
            let mayKeep = session.rules.hasRoomForCopies() || SubscriptionKind.change(by: partial.kind) != nil
            record.link.sent.pieceSent(rest.extracting(0..<count), restBytes: mayKeep ? announcedBytes - count : .max)
            return .forward(end: start + count)
        case .complete(let frame):
            record.partial = nil
            session.hasRestartedRequest = false
            return finish(partial, with: rest.extracting(0..<frame.byteCount), session)
        case .malformed(let error) where record.isPinned: return PinnedRequests(record, of: session, binding).close(for: error, at: start)
        case .malformed(let error): return .close(error.reply, CloseReason(error))
        case .nothing: return Self.tooLong
        }
    }

    private func finish(_ partial: PartialRequest, with piece: Span<UInt8>, _ session: borrowing ClientSession) -> SessionStep {
        let end = start + piece.count
        switch partial.fate {
        case .streamed:
            record.link.sent.pieceSent(piece, restBytes: 0)
            if let event = record.link.sent.completeBegun({ ScriptEvent(partial.kind, $0) }) {
                record.link.scripts.append(event)
            }
            return .forward(end: end)
        case .routed: return .routePiece(end: end, isLast: true)
        case .refused(let reply): return session.give(reply, end: end, binding)
        case .cutShort where record.transaction.lost.isOpen: return .answer(LostTransaction.queued, end: end)
        case .cutShort:
            if partial.kind == .watch {
                record.transaction.loseWatch()
            }
            return .fail(.cutShort, end: end)
        case .waiting, .collected: preconditionFailure("Cannot finish a request in pieces when all of it is in the input")
        }
    }
}
