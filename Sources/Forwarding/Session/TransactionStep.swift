/// What a request means between MULTI and EXEC, wherever the proxy answers in place of Redis.
///
/// Source: https://redis.io/docs/latest/develop/interact/transactions/
public enum TransactionStep: Equatable {
    /// A command for the queue.
    case queue
    case execute
    /// The transaction ends with this reply, and nothing of it runs.
    case discard([UInt8])
    /// The request gets this error, and the transaction goes on.
    case refuse([UInt8])

    public static let queued = Array("+QUEUED\r\n".utf8)

    public init(_ kind: CommandKind, argumentCount: Int) {
        self =
            switch kind {
            case .exec where argumentCount == 1: .execute
            case .exec: .discard(Array("-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command\r\n".utf8))
            case .discard where argumentCount == 1: .discard(LocalReply.ok)
            case .multi where argumentCount == 1: .refuse(Array("-ERR MULTI calls can not be nested\r\n".utf8))
            case .watch where argumentCount > 1: .refuse(Array("-ERR WATCH inside MULTI is not allowed\r\n".utf8))
            default: .queue
            }
    }
}
