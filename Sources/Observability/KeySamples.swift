/// The keys that are read most often, of a sample. They may be worth answering from memory (`cache.keys`). Pure.
///
/// Only the most frequent keys are counted exactly enough. A key that is not counted yet takes the place of others bit by bit, so the memory
/// has a bound, and a key with more than 1/``countedMax`` of all reads is always found.
///
/// Source: J. Misra and D. Gries, "Finding repeated elements", 1982
package struct KeySamples: Sendable {
    package struct Key: Sendable, Equatable {
        /// The beginning of the key.
        package var text: String
        /// Its part of all sampled reads, in percent.
        package var percent: Int
    }

    static let countedMax = 64
    /// The older half of the samples stops to count once there are as many.
    static let samplesMax = 8192
    /// Fewer samples say nothing.
    static let samplesMin = 200
    /// The smallest part of all reads that is worth showing, in percent.
    static let percentMin = 3

    private var counts = [String: Int](minimumCapacity: countedMax)
    private var total = 0
    private var sampleCount = 0

    /// Counts a sample that stands for `weight` reads of `key`.
    mutating func note(_ key: String, weight: Int) {
        (total, sampleCount) = (total + weight, sampleCount + 1)
        counts[key, default: 0] += weight
        if counts.count > Self.countedMax, let least = counts.values.min() { counts = counts.compactMapValues { $0 > least ? $0 - least : nil } }
        guard sampleCount >= Self.samplesMax else { return }
        (total, sampleCount) = (total / 2, sampleCount / 2)
        counts = counts.compactMapValues { $0 > 1 ? $0 / 2 : nil }
    }

    /// The keys that are worth showing, most frequent first.
    package var frequent: [Key] {
        guard sampleCount >= Self.samplesMin else { return [] }
        return counts.map { (key: $0.key, percent: $0.value * 100 / total) }.filter { $0.percent >= Self.percentMin }
            .sorted { ($1.percent, $0.key) < ($0.percent, $1.key) }.prefix(10).map {
                Key(text: ShownKey.beginning($0.key), percent: $0.percent)
            }
    }

    mutating func add(_ other: KeySamples) {
        (total, sampleCount) = (total + other.total, sampleCount + other.sampleCount)
        counts.merge(other.counts, uniquingKeysWith: +)
    }
}
