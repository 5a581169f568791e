import Bytes
import Durability
import Forwarding

/// Asks the master for its replication offset right behind the writes on a shared link, in the same system call. The watch's own questions
/// would miss the last writes before a crash, which are the likeliest to be lost.
final class OffsetSampler: InternalClient {
    /// The least time between two questions.
    private static let intervalMicroseconds = 250
    private static let question = OwnCommand.encode("ROLE")

    unowned let pool: UpstreamPool
    let owner: RequestLedger.Owner
    private var askedAt = 0
    /// The last answer that the watch has not been told, and the route that it is about.
    private var last: (offset: UInt64, generation: UInt64)?
    private var isRefused = false

    init(_ pool: UpstreamPool) {
        (self.pool, owner) = (pool, pool.context.clients.reserve(countsAsClient: false))
        pool.context.clients.fill(owner, self)
    }

    /// Whether the next writes should be followed by a question.
    var isDue: Bool { !isRefused && pool.loop.turnStamp &- askedAt >= Self.intervalMicroseconds }

    func ask(on link: SharedLink) {
        askedAt = pool.loop.turnStamp
        Self.question.withUnsafeBytes { link.submit($0, count: 1, onlyReads: true, for: owner) }
    }

    /// Tells the watch the last offset, because the master may be gone.
    func report() { if let (offset, generation) = last.take() { pool.confirmation.ask(.acknowledged(offset: offset, generation: generation)) } }

    func received(_ bytes: UnsafeRawBufferPointer, completing count: Int, from link: SharedLink) {
        let (span, head): (Span<UInt8>, StaticString) = (bytes.bindMemory(to: UInt8.self).span, "*3\r\n$6\r\nmaster\r\n:")
        if span.begins(with: "-NOPERM") || span.begins(with: "-ERR") { isRefused = true }
        guard span.begins(with: head), let end = ByteSearch.firstIndex(of: ASCII.carriageReturn, in: span, from: head.utf8CodeUnitCount),
            let offset = Decimal.parse(span.extracting(head.utf8CodeUnitCount..<end)), offset > 0, let generation = link.link?.generation
        else { return }
        last = (UInt64(offset), generation)
    }

    func requestsReturned(_ requests: [ReturnedRequest], replyHasBegun: Bool, from link: SharedLink) {}
    var replyTaking: ReplyTaking { .singly }
    var heldBytes: Int { 0 }
}
