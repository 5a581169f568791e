import Bytes

/// The names, strings and symbols of a Lua 5.1 text, without its comments. Any text can be read; the server judges its syntax.
///
/// Source: https://www.lua.org/manual/5.1/manual.html#2.1
struct LuaTokens: Sequence, IteratorProtocol {
    enum Kind { case word, string, symbol }

    struct Token {
        let kind: Kind
        /// A slice of the whole text. That of a string lacks the quotes.
        let text: ArraySlice<UInt8>

        func isCode(_ code: String) -> Bool { kind != .string && text.elementsEqual(code.utf8) }
    }

    var rest: ArraySlice<UInt8>

    mutating func next() -> Token? {
        skipSpaceAndComments()
        guard let first = rest.first else { return nil }
        if let text = takeLongString() { return Token(kind: .string, text: text) }
        if first == UInt8(ascii: "'") || first == UInt8(ascii: "\"") { return Token(kind: .string, text: takeQuoted()) }
        let word = rest.prefix(while: Self.isOfWord)
        let text = word.isEmpty ? rest.prefix(1) : word
        rest = rest[text.endIndex...]
        return Token(kind: word.isEmpty ? .symbol : .word, text: text)
    }

    private static func isOfWord(_ byte: UInt8) -> Bool {
        ASCII.isDigit(byte) || byte == UInt8(ascii: "_") || ASCII.lowercased(byte) != ASCII.uppercased(byte)
    }

    private mutating func skipSpaceAndComments() {
        rest = rest.drop { $0 <= UInt8(ascii: " ") }
        while rest.starts(with: "--".utf8) {
            rest = rest.dropFirst(2)
            if takeLongString() == nil { rest = rest.drop { $0 != ASCII.lineFeed && $0 != ASCII.carriageReturn } }
            rest = rest.drop { $0 <= UInt8(ascii: " ") }
        }
    }

    private mutating func takeQuoted() -> ArraySlice<UInt8> {
        let quote = rest.removeFirst()
        var end = rest.startIndex
        while end < rest.endIndex, rest[end] != quote { end += rest[end] == UInt8(ascii: "\\") ? 2 : 1 }
        let text = rest[..<Swift.min(end, rest.endIndex)]
        rest = rest.dropFirst(text.count + 1)
        return text
    }

    /// Returns nil unless `[[`, `[=[` or the like comes next.
    private mutating func takeLongString() -> ArraySlice<UInt8>? {
        guard rest.first == UInt8(ascii: "[") else { return nil }
        let level = rest.dropFirst().prefix { $0 == UInt8(ascii: "=") }
        guard rest[level.endIndex...].first == UInt8(ascii: "[") else { return nil }
        let closing = [UInt8(ascii: "]")] + level + [UInt8(ascii: "]")]
        let content = rest.dropFirst(closing.count)
        let end = content.indices.first { content[$0...].starts(with: closing) } ?? content.endIndex
        rest = content[end...].dropFirst(closing.count)
        return content[..<end]
    }
}
