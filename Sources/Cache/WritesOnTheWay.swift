import Bytes

/// The writes of all clients on one shared link whose replies are not here yet. Before a client gets the reply to its write, what is
/// remembered of the keys must be outdated. Pure.
public struct WritesOnTheWay {
    /// Each key, and the value of ``answeredCount`` at which its write is answered.
    private var writes = FirstInFirstOut<(key: TouchedKey, answeredAt: Int)>()
    /// Replies that have arrived while there were writes.
    private var answeredCount = 0
    /// How many of the next replies may answer a write to any key.
    private var overlookedCount = 0

    public init() {}

    public var isEmpty: Bool { writes.isEmpty && overlookedCount == 0 }

    /// Notes requests with `count` replies that were sent after others, `before` of which are unanswered.
    public mutating func sent(_ requests: Span<UInt8>, count: Int, after before: Int, _ watched: WatchedKeys, _ versions: KeyVersions) {
        watched.sent(requests, versions) { key, request in writes.append((key, answeredCount + before + min(request, count - 1) + 1)) }
    }

    /// Notes that nothing is known of the `count` unanswered requests.
    public mutating func overlooked(_ count: Int) { overlookedCount = count }

    /// Notes that `count` more replies have arrived, which nobody has received yet.
    public mutating func answered(_ count: Int, _ versions: KeyVersions) {
        if overlookedCount > 0 { versions.changed(.any) }
        overlookedCount = max(0, overlookedCount - count)
        answeredCount += count
        while let first = writes.first, first.answeredAt <= answeredCount {
            versions.changed(first.key)
            writes.dropFirst()
        }
    }

    /// Notes that no more replies will come. The writes may have happened.
    public mutating func lost(_ versions: KeyVersions) {
        if overlookedCount > 0 { versions.changed(.any) }
        for write in writes.all { versions.changed(write.key) }
        self = WritesOnTheWay()
    }
}
