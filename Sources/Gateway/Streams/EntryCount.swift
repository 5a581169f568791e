/// How much a follower's next XREAD asks for. It follows the size of the replies, because Redis counts entries for each stream, and not bytes.
struct EntryCount: Equatable {
    private static let entriesMax: Int = 1000
    private static let wantedBytes: Int = 512 << 10
    private static let growthMax: Int = 8
    /// Small entries may be followed by large ones. A reply beyond this is given up, and asked for again.
    private static let replyBytesMax: Int = 8 << 20

    private(set) var value: Int = 1
    /// The only stream that is asked next, while one entry of each is too much for one reply. The streams then take turns.
    private(set) var turn: Int?
    private var roundBytes: Int = 0
    private let limit: Int
    private let streamCount: Int

    /// - Parameter asked: the client's COUNT. To Redis, one below 1 means no limit.
    init(asked: Int?, streamCount: Int) {
        limit = asked.flatMap { $0 > 0 ? min($0, Self.entriesMax) : nil } ?? Self.entriesMax
        self.streamCount = streamCount
    }

    /// - Parameter entryCount: the most entries that one stream has in the reply.
    mutating func replyArrived(byteCount: Int, entryCount: Int) {
        if let turn {
            roundBytes = (turn == 0 ? 0 : roundBytes) + byteCount
            let areAllSmall: Bool = turn + 1 == streamCount && roundBytes < Self.replyBytesMax / 2
            self.turn = areAllSmall ? nil : (turn + 1) % streamCount
            return
        }
        let fitting: Int = entryCount * Self.wantedBytes / max(1, byteCount)
        value = max(1, min(limit, fitting, entryCount * Self.growthMax))
    }

    mutating func givesUpReply(atBytes byteCount: Int) -> Bool {
        let canAskForLess: Bool = value > 1 || streamCount > 1 && turn == nil
        guard canAskForLess, byteCount > Self.replyBytesMax else { return false }
        turn = value > 1 ? nil : 0
        value = 1
        return true
    }
}
