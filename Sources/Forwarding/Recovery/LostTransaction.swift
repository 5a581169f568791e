/// A transaction or watched keys that were lost with their master. The proxy answers the rest of the transaction itself, so that
/// none of it runs.
///
///     none ──a watch is lost──▶ watchLost ──MULTI──▶ open(watchLost) ──EXEC──▶ none, answered with null
///       │                          └──UNWATCH, RESET──▶ none
///       └──a transaction is lost──▶ open(aborted) ──EXEC──▶ none, answered with -EXECABORT
///
/// Source: https://redis.io/docs/latest/develop/interact/transactions/
public enum LostTransaction: Equatable {
    public enum Verdict: Equatable {
        /// EXEC gets null, as if a watched key had changed.
        case watchLost
        /// EXEC gets `-EXECABORT`: no command of the transaction has run.
        case aborted
        /// The same, because MULTI itself was refused.
        case refused
    }

    case none
    case watchLost
    case open(Verdict)

    var isOpen: Bool { self != .none && self != .watchLost }

    /// Returns the reply to a request; nil if the request is sent to Redis as usual.
    mutating func answer(_ kind: CommandKind, argumentCount: Int, protocolVersion: Int) -> [UInt8]? {
        switch self {
        case .none: return nil
        case .watchLost:
            switch kind {
            // More watched keys make no difference, because the transaction will fail anyway.
            case .watch where argumentCount > 1: return LocalReply.ok
            case .unwatch where argumentCount == 1:
                self = .none
                return LocalReply.ok
            case .multi where argumentCount == 1:
                self = .open(.watchLost)
                return LocalReply.ok
            default: return nil
            }
        case .open(let verdict):
            if kind == .quit || kind == .reset { return nil }
            switch TransactionStep(kind, argumentCount: argumentCount) {
            case .execute:
                self = .none
                return switch verdict {
                case .aborted: Self.aborted
                case .refused: Self.refused
                case .watchLost: Self.replyAfterLostWatch(protocolVersion: protocolVersion)
                }
            case .discard(let reply):
                self = .none
                return reply
            case .refuse(let reply): return reply
            case .queue: return Self.queued
            }
        }
    }

    static let queued = TransactionStep.queued
    static let aborted = Array("-EXECABORT the master was lost, or held for too long, before EXEC; nothing of the transaction was executed\r\n".utf8)
    private static let refused = Array("-EXECABORT the transaction was refused at its MULTI; nothing of it was executed\r\n".utf8)
    /// The reply to an EXEC whose keys may have changed while nobody watched.
    public static func replyAfterLostWatch(protocolVersion: Int) -> [UInt8] { Array((protocolVersion == 3 ? "_\r\n" : "*-1\r\n").utf8) }
}
