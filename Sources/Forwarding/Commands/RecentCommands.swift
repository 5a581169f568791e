/// The rows and kinds of recent commands with short names, by their spelling. Clients repeat a few commands, and the table of all takes five
/// times as long to search.
struct RecentCommands {
    struct Entry {
        var spelling: UInt64 = 0
        var row: Int32 = 0
        var kind = CommandKind.unknown
    }

    private static let placeBits: UInt64 = 6

    private var entries = [Entry](repeating: Entry(), count: 1 << placeBits)

    /// Returns the name at `range` in one word, with its length; nil unless it has 1 to 7 bytes.
    @inline(__always) static func spelling(of range: Range<Int>, in request: Span<UInt8>) -> UInt64? {
        let count = range.upperBound &- range.lowerBound
        // The two headers of a request have eight bytes or more, so one load ends with the name.
        guard count > 0, count < 8, range.upperBound >= 8, range.upperBound <= request.count else { return nil }
        let word = UInt64(littleEndian: request.bytes.unsafeLoadUnaligned(fromUncheckedByteOffset: range.upperBound &- 8, as: UInt64.self))
        return word &>> UInt64(truncatingIfNeeded: 64 &- 8 &* count) | UInt64(truncatingIfNeeded: count) &<< 56
    }

    @inline(__always) subscript(spelling: UInt64) -> Entry? {
        let entry = entries[Self.place(of: spelling)]
        return entry.spelling == spelling ? entry : nil
    }

    mutating func note(_ entry: Entry) { entries[Self.place(of: entry.spelling)] = entry }

    private static func place(of spelling: UInt64) -> Int { Int(truncatingIfNeeded: (spelling &* 0x9E37_79B9_7F4A_7C15) &>> (64 - placeBits)) }
}
