/// Limits how many clients may move their reads away from a link that another client's bytes hold up.
///
/// Redis has built the abandoned replies already, and their size is unknown. So one client moves first, and more follow only while the
/// replies of those before them are small. Each large one doubles the pause before the next try.
public struct ReadMoves {
    private static let growthFactor: Int = 4
    private static let pauseMillisecondsRange: ClosedRange<Int> = 50...10_000
    /// After so long without a move, the next blockage has nothing to do with the last one.
    private static let memoryMilliseconds: Int = 1000

    private var moved: Set<RequestLedger.Owner> = []
    private var pauseMilliseconds: Int = 0
    private var resumesAt: Int = 0

    public init() {}

    /// Returns how many clients may move now.
    public mutating func allowance(now: Int) -> Int {
        if now - resumesAt > Self.memoryMilliseconds {
            self = ReadMoves()
        }
        return now < resumesAt ? 0 : max(1, moved.count * Self.growthFactor)
    }

    public mutating func clientsMoved(_ clients: [RequestLedger.Owner], now: Int) {
        moved.formUnion(clients)
        resumesAt = max(resumesAt, now)
    }

    /// Notes that no reads wait any longer, so that the next blockage begins with one client again.
    public mutating func blockagesEnded() { moved = [] }

    public mutating func sawLargeReplies(for client: RequestLedger.Owner, now: Int) {
        guard moved.contains(client) else { return }
        moved = []
        pauseMilliseconds = min(max(2 * pauseMilliseconds, Self.pauseMillisecondsRange.lowerBound), Self.pauseMillisecondsRange.upperBound)
        resumesAt = now + pauseMilliseconds
    }
}
