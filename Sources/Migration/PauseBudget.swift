/// What fits into the longest pause that the operator allows.
package struct PauseBudget: Sendable {
    /// About how much of a collection's memory DUMP and RESTORE get through in a quarter of a millisecond.
    private static let bytesPerMillisecond = 8 << 10

    package let pauseMilliseconds: Int

    package init(pauseMilliseconds: Int) { self.pauseMilliseconds = pauseMilliseconds }

    /// The fence is possible for this long, which ends well before writes go on.
    package var leaseMilliseconds: Int { pauseMilliseconds * 7 / 9 }
    /// The longest rehearsed round after which a cutover is tried.
    package var roundMilliseconds: Int { leaseMilliseconds / 3 }
    /// A larger key takes up a whole round.
    package var hotKeyBytesMax: Int { pauseMilliseconds * Self.bytesPerMillisecond }

    package static func pauseSeconds(forHotKeyOf bytes: Int) -> Int { bytes / bytesPerMillisecond / 1000 + 1 }
}
