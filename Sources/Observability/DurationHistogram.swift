/// A histogram of durations with buckets that double in size. Recording costs one addition and no memory. For one loop; its
/// values are read as ``DurationCounts``.
package final class DurationHistogram {
    package private(set) var counts = DurationCounts()

    package init() {}

    package func record(_ microseconds: Int) { counts.record(microseconds) }
}

/// The buckets of a duration histogram. They can be added up over loops.
package struct DurationCounts: Sendable, Equatable {
    /// Upper bounds of all buckets but the last, which has none: from 64 µs to 67 s, doubling, to cover both a loop's turn and a
    /// failover.
    package static let boundsMicroseconds: [Int] = (6...26).map { 1 << $0 }

    /// Number of durations in each bucket.
    package private(set) var buckets = [Int](repeating: 0, count: boundsMicroseconds.count + 1)
    package private(set) var sumMicroseconds = 0

    package init() {}

    package mutating func record(_ microseconds: Int) {
        let value = max(0, microseconds)
        // A bucket includes its upper bound, which is a power of two.
        let index = value <= 64 ? 0 : min(buckets.count - 1, Int.bitWidth - (value - 1).leadingZeroBitCount - 6)
        buckets[index] &+= 1
        sumMicroseconds &+= value
    }

    package mutating func add(_ other: DurationCounts) {
        for index in buckets.indices { buckets[index] &+= other.buckets[index] }
        sumMicroseconds &+= other.sumMicroseconds
    }

    package var count: Int { buckets.reduce(0, +) }
}
