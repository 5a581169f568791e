import RESP

/// How many commands a client with a limited rate may send now.
public struct RateAllowance {
    private let count: Int

    public init(_ count: Int) { self.count = count }

    /// Returns the session's next step, with no more requests than are allowed, but at least one.
    public func next(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding, _ session: inout ClientSession) -> SessionStep {
        session.rules.allowance = max(1, count)
        defer { session.rules.allowance = .max }
        return session.next(bytes, from: start, binding)
    }

    /// Returns the step that refuses the next request; nil if it is allowed, or must be taken nevertheless.
    public func refusal(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding, _ session: inout ClientSession) -> SessionStep? {
        guard count == 0, session.isAuthenticated, binding.held.isDisjoint(with: [.transaction, .silent]) else { return nil }
        if let record = session.record {
            let isInTransaction = record.transaction.isOpen || record.transaction.lost.isOpen
            guard session.isAtRequest, !isInTransaction, !record.needsRestoration, !record.link.isEndless, record.link.silence != .all else {
                return nil
            }
        }
        let rest = bytes.extracting(start..<bytes.count)
        var scanner = RequestScanner()
        // A request that does not arrive at once is too large to be one of many.
        guard case .complete(let frame) = scanner.scan(rest, limits: session.rules.limits, isAuthenticated: true),
            let request = ClientRequest(frame, rest, kinds: session.rules.kinds), !request.isEmpty
        else { return nil }
        switch request.kind {
        case .quit, .reset, .auth, .hello, .crossProtocol: return nil
        case .multi where session.isPinned || !binding.held.isEmpty: return nil
        default: break
        }
        guard session.isBetweenReplies else { return .wait }
        session.replacePartial(with: nil)
        session.unsharedKind = request.kind
        let reply = session.refused(LocalReply.tooManyCommands)
        return session.give(reply, end: start + frame.byteCount, binding)
    }
}
