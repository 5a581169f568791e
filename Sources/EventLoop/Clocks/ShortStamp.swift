/// A moment of ``EventLoop/nowMilliseconds`` in four bytes, for what is kept once per client.
///
/// The time since then is right for up to 49 days, and begins anew after that.
public struct ShortStamp: Sendable {
    private let lowBits: UInt32

    public init(_ milliseconds: Int) { lowBits = UInt32(truncatingIfNeeded: milliseconds) }

    public func milliseconds(until now: Int) -> Int { Int(UInt32(truncatingIfNeeded: now) &- lowBits) }
}
