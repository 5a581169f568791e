/// Estimates how many bytes a new request would wait behind on a shared link.
///
/// Redis reads about 16 KB of a connection in each turn, and writes about 64 KB. So a link with more than that makes its clients wait for
/// further turns, which they would not do on connections of their own.
public struct LinkBacklog {
    private static let requestBytesMax: Int = 16 << 10
    private static let replyBytesMax: Int = 64 << 10
    /// One huge reply must not count for long.
    private static let meanBytesMax: Int = 256 << 10

    private var meanReplyBytes: Int = 0
    /// The known length of the reply that has begun.
    private var unfinishedBytes: Int = 0
    /// The number of awaited replies that fill the link.
    private var countMax: Int = .max

    public init() {}

    /// Creates the estimate for a new link, whose clients come from the link of `other`.
    public init(like other: LinkBacklog) {
        meanReplyBytes = other.meanReplyBytes
        replyIsUnfinished(knownBytes: 0)
    }

    /// Notes `count` complete replies of `byteCount` bytes in all. Call ``replyIsUnfinished(knownBytes:)`` afterwards.
    @inline(__always) public mutating func repliesArrived(_ count: Int, byteCount: Int) {
        guard count > 0 else { return }
        meanReplyBytes = (3 &* meanReplyBytes &+ min(max(0, byteCount) / count, Self.meanBytesMax)) / 4
    }

    /// - Parameter knownBytes: 0 between two replies.
    @inline(__always) public mutating func replyIsUnfinished(knownBytes: Int) {
        unfinishedBytes = knownBytes
        countMax = max(0, Self.replyBytesMax &- knownBytes &- 1) / max(1, meanReplyBytes) &+ 1
    }

    @inline(__always) public func isFull(_ ledger: borrowing RequestLedger) -> Bool {
        ledger.count >= countMax || ledger.keptBytes >= Self.requestBytesMax
    }

    /// Returns the backlog in bytes of replies. Requests count by the turns that they take.
    @inline(__always) public func bytes(_ ledger: borrowing RequestLedger) -> Int {
        max(ledger.keptBytes &* (Self.replyBytesMax / Self.requestBytesMax), ledger.count &* meanReplyBytes &+ unfinishedBytes)
    }
}
