import Bytes
import RESP

/// Limits on the rate of commands.
extension ClientSession {
    /// Lets the next step take no more than `count` requests.
    public func allow(_ count: Int) { rules.allowance = count }

    /// Refuses the next request, because the client has sent too many. Returns nil if it must be taken nevertheless.
    ///
    /// A refused MULTI succeeds, to be aborted by its EXEC: otherwise the commands after it would run one by one.
    public mutating func refuseNext(_ bytes: Span<UInt8>, from start: Int, with refusal: [UInt8], _ binding: Binding = .oneServer) -> Step? {
        guard isAuthenticated, !isMidRequest, aftermath?.decidesNext != true, !isEndless, binding.held.isDisjoint(with: [.transaction, .silent])
        else {
            return nil
        }
        if let box = pinBox, box.session.isInTransaction || box.session.isSilent { return nil }
        let rest = bytes.extracting(start..<bytes.count)
        var scanner = RequestScanner()
        // A request that does not arrive at once is too large to be one of many.
        guard case .complete(let frame) = scanner.scan(rest, limits: rules.limits, isAuthenticated: true),
            let request = ClientRequest(frame, rest, kinds: rules.kinds), !request.isEmpty
        else { return nil }
        switch request.kind {
        case .quit, .reset, .auth, .hello, .crossProtocol: return nil
        case .multi where isPinned || !binding.held.isEmpty: return nil
        default: break
        }
        guard awaitedCount == 0 else { return .wait }
        unsharedKind = request.kind
        return .answer(refused(refusal), end: start + frame.byteCount)
    }
}
