/// A sentinel's quorum. A migration disarms the sentinel with one that cannot be reached, and that still tells the former value.
package struct SentinelQuorum {
    package static let surcharge = 1000

    private let value: Int

    package init(_ value: Int) { self.value = value }

    package var isDisarmed: Bool { value > Self.surcharge }
    package var armed: Int { isDisarmed ? value - Self.surcharge : value }
    package var disarmed: Int { armed + Self.surcharge }
}
