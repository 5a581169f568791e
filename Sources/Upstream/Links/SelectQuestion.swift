import EventLoop
import Forwarding
import RESP

/// Lets Redis decide whether a client's own user may select a database. The SELECT goes over that user's shared link to the very database,
/// where it changes nothing.
public final class SelectQuestion: InternalClient {
    public enum Outcome {
        case awaited
        case reply([UInt8])
        case lost
    }

    public private(set) var outcome: Outcome = .awaited
    public let pool: UpstreamPool
    private let owner: RequestLedger.Owner
    private let answered: () -> Void
    private var reply: [UInt8] = []

    /// Returns nil where writes are confirmed: after a SELECT, a link needs a script for each of its markers.
    public init?(on link: SharedLink, answered: @escaping () -> Void) {
        guard !link.pool.settings.confirmsWrites else { return nil }
        self.answered = answered
        pool = link.pool
        owner = pool.context.clients.reserve(countsAsClient: false)
        pool.context.clients.fill(owner, self)
        pool.links.handshakes[ObjectIdentifier(self)] = pool.loop.nowMilliseconds
        CommandWriter.encode("SELECT", String(link.state.database)).withUnsafeBytes { link.submit($0, count: 1, onlyReads: true, for: owner) }
    }

    /// Gives up the question. A reply that still comes is discarded.
    public func end() {
        pool.links.handshakes[ObjectIdentifier(self)] = nil
        _ = pool.context.clients.remove(owner)
    }

    public func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        reply += bytes
        guard count > 0 else { return }
        outcome = .reply(reply)
        end()
        answered()
    }

    public func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {
        outcome = .lost
        end()
    }

    public var replyTaking: ReplyTaking { .singly }
    public var heldBytes: Int { 0 }
}
