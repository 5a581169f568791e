/// How long the sentinels need to notice that the master is dead (`down-after-milliseconds`), and so how long commands must be able to wait
/// for the next master.
package struct NoticingTime {
    /// What the vote and the promotion may take afterwards, in milliseconds.
    private static let promotionMilliseconds = 10_000
    /// The longest wait, whatever the sentinels say, in milliseconds.
    package static let mostMilliseconds = 120_000

    private var told: [SentinelID: Int] = [:]

    package init() {}

    /// Forgets what all others have said.
    package mutating func keep(_ sentinels: Set<SentinelID>) { told = told.filter { sentinels.contains($0.key) } }

    package mutating func said(_ milliseconds: Int, by sentinel: SentinelID) { told[sentinel] = milliseconds }

    /// What most sentinels say, in milliseconds; nil if none has said anything. A few liars change it little.
    package var milliseconds: Int? { told.isEmpty ? nil : told.values.sorted()[(told.count - 1) / 2] }

    /// How long an unplanned failover may take, in milliseconds; nil if no sentinel has said anything.
    package var needed: Int? {
        milliseconds.map { min(Self.mostMilliseconds, max(0, min($0, Self.mostMilliseconds)) + Self.promotionMilliseconds) }
    }
}
