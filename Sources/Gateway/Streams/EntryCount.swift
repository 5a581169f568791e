/// The COUNT of a follower's next XREAD. It follows the size of the replies, because Redis counts entries for each stream, and not bytes.
struct EntryCount: Equatable {
    private static let entriesMax: Int = 1000
    private static let wantedBytes: Int = 512 << 10
    private static let growthMax: Int = 8
    /// Small entries may be followed by large ones. A reply beyond this is given up, and asked for again.
    private static let replyBytesMax: Int = 8 << 20

    private(set) var value: Int = 1
    private let limit: Int

    /// - Parameter asked: the client's COUNT. To Redis, one below 1 means no limit.
    init(asked: Int?) { limit = asked.flatMap { $0 > 0 ? min($0, Self.entriesMax) : nil } ?? Self.entriesMax }

    /// - Parameter entryCount: the most entries that one stream has in the reply.
    mutating func replyArrived(byteCount: Int, entryCount: Int) {
        let fitting: Int = entryCount * Self.wantedBytes / max(1, byteCount)
        value = max(1, min(limit, fitting, entryCount * Self.growthMax))
    }

    /// Returns whether a reply of which `byteCount` bytes have arrived is given up.
    mutating func givesUpReply(atBytes byteCount: Int) -> Bool {
        guard value > 1, byteCount > Self.replyBytesMax else { return false }
        value = 1
        return true
    }
}
