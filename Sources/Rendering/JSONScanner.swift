import Bytes

/// A strict scanner for JSON (RFC 8259): it accepts nothing else, and no input can cause a trap.
///
/// It stores only its position. Every call must pass the same text.
package struct JSONScanner {
    /// Bytes of a string that are read for each reservation of output space.
    private static let chunkBytes: Int = 1024

    /// Offset of the next byte.
    package private(set) var index = 0
    /// Whether half of a surrogate pair becomes U+FFFD.
    private let replacesHalves: Bool

    package init(replacesHalves: Bool = false) { self.replacesHalves = replacesHalves }

    /// Consumes the byte order mark with which some editors begin a file.
    mutating func skipByteOrderMark(in text: Span<UInt8>) {
        if text.begins(with: "\u{FEFF}") { index = "\u{FEFF}".utf8.count }
    }

    /// Skips white space and returns the next byte without consuming it; nil at the end.
    package mutating func peek(in text: Span<UInt8>) -> UInt8? {
        while index < text.count {
            switch text[index] {
            case ASCII.space, 0x09, ASCII.lineFeed, ASCII.carriageReturn: index &+= 1
            default: return text[index]
            }
        }
        return nil
    }

    /// Consumes `byte` and any white space before it. Returns false if something else comes next.
    package mutating func take(_ byte: UInt8, in text: Span<UInt8>) -> Bool {
        guard peek(in: text) == byte else { return false }
        index &+= 1
        return true
    }

    /// Consumes the string that begins here if it is plain ASCII, and returns its place without the quotes.
    mutating func plainString(in text: Span<UInt8>) -> Range<Int>? {
        let start: Int = index &+ 1
        let end: Int = JSONText.cleanEnd(text, from: start)
        guard end < text.count, text[end] == UInt8(ascii: "\"") else { return nil }
        index = end &+ 1
        return start..<end
    }

    /// Consumes the string that begins here, and appends it without its escapes.
    package mutating func appendString(in text: Span<UInt8>, to output: inout [UInt8]) throws(JSONProblem) {
        let opening: Int = index
        index &+= 1
        var hasEnded: Bool = false
        while !hasEnded {
            guard index < text.count else { throw JSONProblem(offset: opening, reason: "a JSON string does not end") }
            let limit: Int = min(text.count, index &+ Self.chunkBytes)
            // No escape is shorter than its bytes. The last character may cross the limit, and eight bytes are stored at once.
            try output.append(atMost: limit &- index &+ 16) { (writer: inout RawWriter) throws(JSONProblem) in
                hasEnded = try unescape(text, upTo: limit, to: &writer)
            }
        }
    }

    /// Returns whether the string has ended before `limit`.
    private mutating func unescape(_ text: Span<UInt8>, upTo limit: Int, to target: inout RawWriter) throws(JSONProblem) -> Bool {
        var position: Int = index
        var writer: RawWriter = target
        defer { (index, target) = (position, writer) }
        while position < limit {
            switch text[position] {
            case UInt8(ascii: "\""):
                position &+= 1
                return true
            case UInt8(ascii: "\\"):
                let escape = try JSONEscape(at: position, in: text, replacesHalves: replacesHalves)
                writer.write(utf8: escape.scalar)
                position &+= escape.length
            case ..<0x20:
                throw JSONProblem(offset: position, reason: "a control character in a string has to be escaped")
            case ..<0x80:
                position &+= JSONText.copyCleanBytes(of: text, at: position, to: &writer)
            default:
                let end: Int = text.withUnsafeBytes { Self.endOfSequences(in: $0, position..<limit) }
                guard end > position else { throw JSONProblem(offset: position, reason: "a string is not UTF-8") }
                writer.write(text.extracting(position..<end))
                position = end
            }
        }
        return false
    }

    /// Returns the end of the valid characters beyond ASCII that begin in `range`.
    private static func endOfSequences(in bytes: UnsafeRawBufferPointer, _ range: Range<Int>) -> Int {
        var position: Int = range.lowerBound
        while position < range.upperBound, bytes[position] >= 0x80, case (let length, true) = UTF8Scan.sequence(at: position, in: bytes) {
            position &+= length
        }
        return position
    }

    /// Consumes the string that begins here.
    private mutating func skipString(in text: Span<UInt8>) throws(JSONProblem) {
        guard plainString(in: text) == nil else { return }
        var ignored: [UInt8] = []
        try appendString(in: text, to: &ignored)
    }

    /// Consumes the number that begins here.
    package mutating func number(in text: Span<UInt8>) throws(JSONProblem) -> Range<Int> {
        guard let end = JSONNumber.end(of: text, from: index) else { throw JSONProblem(offset: index, reason: "this is no value") }
        defer { index = end }
        return index..<end
    }

    /// Consumes `true`, `false` or `null`.
    package mutating func word(in text: Span<UInt8>) throws(JSONProblem) -> Range<Int> {
        let start = index
        for word in ["true", "false", "null"] as [StaticString] {
            let end = start + word.utf8CodeUnitCount
            guard end <= text.count, text.extracting(start..<end).spells(word) else { continue }
            index = end
            return start..<end
        }
        throw JSONProblem(offset: start, reason: "this is no value")
    }

    /// Consumes a value of any type, including white space before it.
    ///
    /// - Parameter depth: deepest nesting allowed within it.
    mutating func value(in text: Span<UInt8>, depth: Int) throws(JSONProblem) {
        switch peek(in: text) {
        case nil: throw JSONProblem(offset: index, reason: "the JSON ends early")
        case UInt8(ascii: "\""): try skipString(in: text)
        case UInt8(ascii: "["): try list(closing: UInt8(ascii: "]"), isObject: false, in: text, depth: depth)
        case UInt8(ascii: "{"): try list(closing: UInt8(ascii: "}"), isObject: true, in: text, depth: depth)
        case UInt8(ascii: "t"), UInt8(ascii: "f"), UInt8(ascii: "n"): _ = try word(in: text)
        default: _ = try number(in: text)
        }
    }

    private mutating func list(closing: UInt8, isObject: Bool, in text: Span<UInt8>, depth: Int) throws(JSONProblem) {
        guard depth > 0 else { throw JSONProblem(offset: index, reason: "the text nests too deep") }
        index &+= 1
        if take(closing, in: text) { return }
        repeat {
            if isObject {
                guard peek(in: text) == UInt8(ascii: "\"") else { throw JSONProblem(offset: index, reason: "a member begins with its name") }
                try skipString(in: text)
                guard take(UInt8(ascii: ":"), in: text) else { throw JSONProblem(offset: index, reason: "a colon is missing") }
            }
            try value(in: text, depth: depth - 1)
        } while take(UInt8(ascii: ","), in: text)
        try close(with: closing, in: text)
    }

    /// Consumes the closing bracket of an array or object.
    package mutating func close(with bracket: UInt8, in text: Span<UInt8>) throws(JSONProblem) {
        guard take(bracket, in: text) else {
            throw JSONProblem(offset: index, reason: index == text.count ? "the JSON ends early" : "a comma or a bracket is missing")
        }
    }

    /// Checks that only white space is left.
    package mutating func end(in text: Span<UInt8>) throws(JSONProblem) {
        guard peek(in: text) == nil else { throw JSONProblem(offset: index, reason: "something stands behind the JSON") }
    }
}
