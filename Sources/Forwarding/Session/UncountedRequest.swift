import RESP

/// A request after which a server may send no reply, or several. Before one master, the client's own link passes on whatever comes. A router
/// must count replies, so it refuses these.
public enum UncountedRequest {
    /// Returns the error for a whole request; nil if it gets exactly one reply.
    public static func refusal(_ bytes: Span<UInt8>, _ request: Request, isCluster: Bool) -> [UInt8]? {
        reason(bytes, request, isCluster: isCluster).map { Array("-ERR \($0)\r\n".utf8) }
    }

    private static func reason(_ bytes: Span<UInt8>, _ request: Request, isCluster: Bool) -> StaticString? {
        switch request.kind {
        // Whether Redis reads the word only up to there depends on the seed of its hash function.
        case .disguised where RequestArguments.all(of: bytes).prefix(request.row == nil ? 1 : 2).contains { $0.contains(0) }:
            request.row == nil ? "unknown command: its name has a zero byte" : "unknown subcommand: its name has a zero byte"
        case .scriptDebug where RequestArguments.all(of: bytes).contains { CommandWord.equals($0, "SYNC") }, .endless, .stays:
            isCluster
                ? "this command is about one server; behind this address there is a cluster"
                : "this command is about one server; behind this address there are routes, mirrors, faults or replicas"
        default: nil
        }
    }
}
