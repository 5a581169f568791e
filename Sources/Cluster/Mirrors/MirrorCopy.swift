import Bytes
import Forwarding
import RESP
import Routing

/// What the mirrors of a route get of one request. It waits for the pool's answer, because a mirror gets only what has run.
public struct MirrorCopy {
    /// The client, as it was when it sent the request.
    public struct Sender {
        public var database = 0
        /// What it has logged in with; nil for the proxy's own user.
        public var credentials: UpstreamHandshake.Client?

        public init() {}
    }

    enum Content {
        case command([UInt8])
        /// The call of a script, which may write and then fail.
        case script([UInt8])
        case blocking(BlockingEffect)
        /// From MULTI to EXEC.
        case transaction([UInt8])
    }

    /// The place of the request.
    let place: Int
    let content: Content
    let sender: Sender
    let mirrors: [KeyRoutes.Mirror]
    /// The name of the command if the replies can be compared; otherwise empty.
    var comparedName: [UInt8] = []
    /// Whether the request may be woken by another client's write.
    var mayBlock = false

    /// Whether a ``ReplyOutline`` does not tell enough.
    var needsWholeReply: Bool { mayBlock || !comparedName.isEmpty && mirrors.contains(where: \.comparesReplies) }

    /// Returns what has run according to `answer`; nil if nothing has, or nobody can tell.
    func requests(after answer: GatheredAnswer) -> (bytes: [UInt8], count: Int)? {
        switch content {
        case .command(let request): answer.isSuccess ? (request, 1) : nil
        case .script(let request): answer.isSuccess || ErrorOrigin.isOfScript(answer.reply) ? (request, 1) : nil
        case .blocking(let effect): effect.request(for: answer.reply).map { ($0, 1) }
        case .transaction(let requests): Self.commandsThatRan(in: requests, reply: answer.reply)
        }
    }

    /// Returns the transaction without the commands that have failed; nil if it was not executed.
    private static func commandsThatRan(in transaction: [UInt8], reply: [UInt8]) -> (bytes: [UInt8], count: Int)? {
        guard reply.first == UInt8(ascii: "*"), !reply.starts(with: ClusterReply.nullArray) else { return nil }
        let (requests, results) = (KeptRequest.all(in: transaction.span), ReplyMerge.elements(reply))
        let ran = zip(requests.dropFirst(), results).filter { request, result in
            result.first != UInt8(ascii: "-") || KeptRequest.kind(of: request.span, .standard).callsScript && ErrorOrigin.isOfScript(Array(result))
        }
        return (Array((requests.prefix(1) + ran.map(\.0) + requests.suffix(1)).joined()), ran.count + 2)
    }
}
