/// The least recent time in which a server has answered: how long a reply takes that costs the server nothing.
public struct RoundTripTime {
    /// A sample counts for one or two periods, so that the estimate follows a server that becomes slow.
    private static let periodMilliseconds = 5000

    private var leastOfPeriod = Int.max
    private var leastOfFormerPeriod = Int.max
    private var periodEnd = 0

    public init() {}

    /// 0 until the server has answered.
    public var microseconds: Int {
        let least = min(leastOfPeriod, leastOfFormerPeriod)
        return least == .max ? 0 : least
    }

    public mutating func replyArrived(afterMicroseconds elapsed: Int) { leastOfPeriod = min(leastOfPeriod, max(0, elapsed)) }

    /// - Parameter now: monotonic milliseconds.
    public mutating func timePassed(now: Int) {
        guard now >= periodEnd, leastOfPeriod < .max else { return }
        leastOfFormerPeriod = exchange(&leastOfPeriod, with: .max)
        periodEnd = now + Self.periodMilliseconds
    }
}
