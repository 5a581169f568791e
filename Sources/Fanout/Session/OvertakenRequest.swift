import Forwarding
import RESP

/// A node whose slot moves refuses a request that names a missing key, and may run the next one, which names only the others. A retry of the
/// first would then undo the second, or see it.
enum OvertakenRequest {
    /// Redis 6.2 says ASK where later versions say this.
    private static let refusal: [UInt8] = Array("-TRYAGAIN Multiple keys request during rehashing of slot\r\n".utf8)

    /// Returns the client's error if the refused `request` must not be sent again; nil if it may.
    ///
    /// - Parameter later: the client's requests behind it at the same node.
    static func error(for request: Span<UInt8>, refusedBy error: Span<UInt8>, later: @autoclosure () -> [UInt8], _ table: CommandTable) -> [UInt8]? {
        let isAsk: Bool = if case .ask = Redirection(error) { true } else { false }
        guard isAsk || Redirection(error) == .tryAgain, let first = Use(request, table), first.keys.count > 1 else { return nil }
        // A script can return the words of any redirection.
        guard !isAsk || !first.isScript else { return nil }
        let isOvertaken: Bool = KeptRequest.all(in: later().span).contains { Use($0.span, table)?.mayOvertake(first) == true }
        return isOvertaken ? isAsk ? refusal : [UInt8](error) : nil
    }

    private struct Use {
        var keys: Set<[UInt8]> = []
        let mayWrite: Bool
        let isScript: Bool

        init?(_ request: Span<UInt8>, _ table: CommandTable) {
            guard let reach = KeyReach(request, table) else { return nil }
            mayWrite = reach.mayWrite
            isScript = reach.isScript
            var found: Set<[UInt8]> = []
            guard reach.forEachKey(in: request, scriptsDeclareKeys: true, { found.insert([UInt8]($0)) }) else { return nil }
            keys = found
        }

        /// A request with all keys of the refused one names the missing key too, and is refused as well.
        func mayOvertake(_ refused: Use) -> Bool {
            (mayWrite || refused.mayWrite) && !keys.isDisjoint(with: refused.keys) && !keys.isSuperset(of: refused.keys)
        }
    }
}
