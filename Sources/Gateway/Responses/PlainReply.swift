import Bytes
import RESP

/// A short string, status or number in a run of replies, whose text a ``PlainResponse`` can copy.
struct PlainReply {
    /// Longer texts gain nothing from being copied.
    private static let textBytesMax: Int = 4096

    private let marker: UInt8
    let text: Range<Int>

    /// Reads the reply at `start`, which is within `replies`. Returns nil if the reply is incomplete or of another kind.
    @inline(__always) init?(in replies: Span<UInt8>, from start: Int) {
        marker = replies[start]
        var position: Int = start
        let found: Range<Int>? =
            marker == UInt8(ascii: "$")
            ? RequestScanner.bulk(replies, &position, bytesMax: Self.textBytesMax) : Self.line(in: replies, from: start)
        guard let found else { return nil }
        text = found
    }

    /// Returns nil unless `reply` is exactly one such reply.
    @inline(__always) init?(whole reply: Span<UInt8>) {
        guard reply.count > 0 else { return nil }
        self.init(in: reply, from: 0)
        guard end == reply.count else { return nil }
    }

    /// Where the next reply starts.
    var end: Int { text.upperBound &+ 2 }

    var isBulk: Bool { marker == UInt8(ascii: "$") }

    /// The length of the JSON value.
    var valueCount: Int {
        switch marker {
        case UInt8(ascii: "$"): text.count + 2
        case UInt8(ascii: "+"): text.count + 9
        default: text.count
        }
    }

    /// Writes the JSON value. The text must need no escaping.
    @inline(__always) func writeValue(from replies: Span<UInt8>, by writer: inout RawWriter) {
        if marker == UInt8(ascii: "+") { writer.write("[true,") }
        if marker != UInt8(ascii: ":") { writer.write(UInt8(ascii: "\"")) }
        writer.write(replies.extracting(text))
        if marker != UInt8(ascii: ":") { writer.write(UInt8(ascii: "\"")) }
        if marker == UInt8(ascii: "+") { writer.write(UInt8(ascii: "]")) }
    }

    /// Returns the text of the status or canonical integer at `start`.
    private static func line(in replies: Span<UInt8>, from start: Int) -> Range<Int>? {
        let isInteger: Bool = replies[start] == UInt8(ascii: ":")
        guard isInteger || replies[start] == UInt8(ascii: "+"),
            let lineFeed = ByteSearch.firstIndex(of: ASCII.lineFeed, in: replies, from: start), (3...textBytesMax).contains(lineFeed - start)
        else { return nil }
        let text: Range<Int> = (start + 1)..<(lineFeed - 1)
        return !isInteger || isCanonical(replies.extracting(text)) ? text : nil
    }

    /// Returns whether an integer is written canonically, so that its digits can be copied.
    private static func isCanonical(_ number: Span<UInt8>) -> Bool {
        let isNegative: Bool = number[0] == UInt8(ascii: "-")
        let digits: Range<Int> = (isNegative ? 1 : 0)..<number.count
        guard !digits.isEmpty, digits.count < 19 else { return false }
        for index in digits where !ASCII.isDigit(number[index]) { return false }
        return number[digits.lowerBound] != ASCII.zero || (digits.count == 1 && !isNegative)
    }
}
