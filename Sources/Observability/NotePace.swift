/// Bounds how many events of one kind are examined in a period. Beyond the bound, only one that is twice as large as all before gets in.
package struct NotePace: Sendable {
    private let countMax: Int
    private let sizeMin: Int
    private var count = 0
    private var largest = 0
    /// The smallest event that is wanted now.
    package private(set) var threshold: Int

    package init(countMax: Int, sizeMin: Int) { (self.countMax, self.sizeMin, threshold) = (countMax, sizeMin, sizeMin) }

    package mutating func takes(_ size: Int) -> Bool {
        guard size >= threshold else { return false }
        (count, largest) = (count + 1, max(largest, size))
        if count >= countMax { threshold = 2 * largest }
        return true
    }

    package mutating func beginPeriod() { (count, largest, threshold) = (0, 0, sizeMin) }
}
