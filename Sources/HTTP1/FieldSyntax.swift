import Bytes

/// Character classes of RFC 9110 (section 5.6) and RFC 3986, as bit sets over ASCII.
package enum FieldSyntax {
    /// Returns whether `byte` is a `tchar`, as used in methods and field names.
    static func isToken(_ byte: UInt8) -> Bool { isMember(byte, low: 0x03ff_6cfa_0000_0000, high: 0x57ff_ffff_c7ff_fffe) }

    /// Returns whether `byte` may appear in a `Host` value: `uri-host [ ":" port ]`.
    static func isHost(_ byte: UInt8) -> Bool { isMember(byte, low: 0x2fff_7ff2_0000_0000, high: 0x47ff_fffe_afff_fffe) }

    /// Returns whether `byte` may appear in a request target: any visible ASCII. RFC 3986 allows less, but browsers and curl send
    /// more.
    static func isTarget(_ byte: UInt8) -> Bool { byte &- 0x21 < 0x5E }

    /// Returns the end of the request target that starts at the beginning of `range`.
    static func targetEnd(in bytes: Span<UInt8>, _ range: Range<Int>) -> Int {
        bytes.withUnsafeBytes { buffer in
            var index = range.lowerBound
            while range.upperBound &- index >= 8 {
                let word = UInt64(littleEndian: buffer.loadUnaligned(fromByteOffset: index, as: UInt64.self))
                // The lowest set bit marks the first byte outside `!` to `~`. Higher bits may be false positives.
                let low = (word &- 0x2121_2121_2121_2121) & ~word
                let delete = word ^ 0x7F7F_7F7F_7F7F_7F7F
                let found = (low | (delete &- 0x0101_0101_0101_0101) & ~delete | word) & 0x8080_8080_8080_8080
                if found != 0 { return index &+ found.trailingZeroBitCount &>> 3 }
                index &+= 8
            }
            while index < range.upperBound, isTarget(buffer[index]) { index &+= 1 }
            return index
        }
    }

    package static func isBlank(_ byte: UInt8) -> Bool { byte == ASCII.space || byte == 0x09 }

    /// Returns whether `bytes` may be a field value: no control characters except tabs. Bytes above 127 are opaque (`obs-text`).
    static func isValue(_ bytes: Span<UInt8>) -> Bool {
        bytes.withUnsafeBytes { buffer in
            var index = 0
            while buffer.count &- index >= 8 {
                let word = buffer.loadUnaligned(fromByteOffset: index, as: UInt64.self)
                let belowSpace = (word &- 0x2020_2020_2020_2020) & ~word & 0x8080_8080_8080_8080
                let delete = word ^ 0x7F7F_7F7F_7F7F_7F7F
                let isDelete = (delete &- 0x0101_0101_0101_0101) & ~delete & 0x8080_8080_8080_8080
                // This may be a false positive, because borrows spread upwards and tabs are allowed, so check the bytes.
                if belowSpace | isDelete != 0 {
                    for byte in buffer[index..<(index &+ 8)] where !isValue(byte) { return false }
                }
                index &+= 8
            }
            while index < buffer.count {
                if !isValue(buffer[index]) { return false }
                index &+= 1
            }
            return true
        }
    }

    private static func isValue(_ byte: UInt8) -> Bool { byte >= 0x20 && byte != 0x7F || byte == 0x09 }

    private static func isMember(_ byte: UInt8, low: UInt64, high: UInt64) -> Bool {
        byte < 128 && (byte < 64 ? low : high) &>> UInt64(byte & 63) & 1 != 0
    }

    /// Returns `range` without leading and trailing blanks.
    package static func trimmed(_ range: Range<Int>, in bytes: Span<UInt8>) -> Range<Int> {
        var lower = range.lowerBound
        var upper = range.upperBound
        while lower < upper, isBlank(bytes[lower]) { lower &+= 1 }
        while upper > lower, isBlank(bytes[upper &- 1]) { upper &-= 1 }
        return lower..<upper
    }

    /// Returns the next element of the comma-separated list in `range` (RFC 9110, section 5.6.1) and the remaining range; nil at
    /// the end. Elements can be empty.
    static func nextElement(of range: Range<Int>, in bytes: Span<UInt8>) -> (element: Range<Int>, rest: Range<Int>)? {
        guard !range.isEmpty else { return nil }
        var end = range.lowerBound
        while end < range.upperBound, bytes[end] != UInt8(ascii: ",") { end &+= 1 }
        let rest = min(end + 1, range.upperBound)..<range.upperBound
        return (trimmed(range.lowerBound..<end, in: bytes), rest)
    }
}
