/// UTF-8 validation (Unicode 15, table 3-7).
public enum UTF8Scan {
    public static func isValid(_ bytes: Span<UInt8>) -> Bool { (try? UTF8Span(validating: bytes)) != nil }

    /// Returns the length of the sequence at `index`, which must be a byte above 127. For an invalid sequence it is the length of
    /// the maximal invalid part, which Unicode recommends replacing with one U+FFFD.
    @inlinable @inline(__always)
    public static func sequence(at index: Int, in bytes: UnsafeRawBufferPointer) -> (length: Int, isValid: Bool) {
        let lead = bytes[index]
        if lead < 0xE0 { return lead >= 0xC2 && isFollowing(index &+ 1, in: bytes) ? (2, true) : (1, false) }
        guard lead < 0xF5, index &+ 1 < bytes.count else { return (1, false) }
        // Only the range of the second byte depends on the first: it excludes overlong forms, surrogates and everything above
        // U+10FFFF.
        let second = bytes[index &+ 1]
        let lower: UInt8 = lead == 0xE0 ? 0xA0 : lead == 0xF0 ? 0x90 : 0x80
        let upper: UInt8 = lead == 0xED ? 0x9F : lead == 0xF4 ? 0x8F : 0xBF
        guard second >= lower, second <= upper else { return (1, false) }
        guard isFollowing(index &+ 2, in: bytes) else { return (2, false) }
        if lead < 0xF0 { return (3, true) }
        return isFollowing(index &+ 3, in: bytes) ? (4, true) : (3, false)
    }

    @inlinable @inline(__always)
    static func isFollowing(_ index: Int, in bytes: UnsafeRawBufferPointer) -> Bool {
        index < bytes.count && bytes[index] & 0xC0 == 0x80
    }
}
