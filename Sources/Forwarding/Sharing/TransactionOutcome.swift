import Bytes
import RESP

/// What a server has made of a transaction that it got whole, told by its replies from MULTI to EXEC.
///
/// Source: https://redis.io/docs/latest/develop/interact/transactions/
struct TransactionOutcome: Sendable {
    /// Why nothing of it ran, although another server may run it.
    enum Refusal: Sendable {
        case denied(isReadOnly: Bool)
        case lacksReplicas
        /// A node of a cluster does not serve its slot now.
        case redirected
    }

    private var replyCount = 0
    private var firstRefusal: Refusal?
    private var isOpened = false
    private var hasOnlyErrors = true
    private(set) var hasError = false
    private var endsInError = false
    /// Whether the server has ended the transaction, so that the next command on the link runs on its own.
    private(set) var isOver = false

    init() {}

    /// Reads `count` whole replies.
    init(_ replies: Span<UInt8>, count: Int) {
        var (framer, start) = (ReplyFramer(), 0)
        for _ in 0..<count {
            guard start < replies.count, case .reply(_, let end) = framer.advance(replies, from: start) else { return }
            add(replies.extracting(start..<end))
            start = end
        }
    }

    mutating func add(_ reply: Span<UInt8>) {
        guard reply.count > 0 else { return }
        endsInError = reply[0] == UInt8(ascii: "-")
        if replyCount == 0 { isOpened = !endsInError }
        replyCount += 1
        guard endsInError else {
            hasOnlyErrors = false
            isOver = reply[0] == UInt8(ascii: "*") || reply[0] == UInt8(ascii: "_")
            return
        }
        hasError = true
        isOver = Self.ends.contains { reply.begins(with: $0) } || NotMasterReply.isRedirection(reply)
        guard firstRefusal == nil else { return }
        var error = [UInt8](reply)
        if reply.begins(with: Self.refusedExec) { error.removeSubrange(1..<Self.refusedExec.utf8CodeUnitCount) }
        if NotMasterReply.matches(error.span) { firstRefusal = .denied(isReadOnly: NotMasterReply.isReadOnly(error.span)) }
        if NotMasterReply.wantsReplicas(error.span) { firstRefusal = .lacksReplicas }
        if NotMasterReply.isRedirection(error.span) { firstRefusal = .redirected }
    }

    /// What stands before the reason if EXEC itself is refused.
    private static let refusedExec: StaticString = "-EXECABORT Transaction discarded because of: "

    /// Errors of EXEC with which a transaction is over: the second is the answer if MULTI was refused, the third one of Redis 5.
    private static let ends: [StaticString] = ["-EXECABORT ", "-ERR EXEC without MULTI", "-ERR Transaction contains write commands", "-CROSSSLOT "]

    /// The refusal, once all replies were added; nil if there was none, or a part may have run. If MULTI itself was refused, the commands
    /// after it were no transaction.
    var refusal: Refusal? { endsInError && isOver && (isOpened || hasOnlyErrors) ? firstRefusal : nil }
}
