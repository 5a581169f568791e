import Bytes

/// What people and their tools leave around a value: blanks, quotes, and placeholders that nobody filled in.
enum InputText {
    /// Characters that look like a space, or like nothing, and come with text that is copied from a page or a chat.
    private static let invisibles: [Unicode.Scalar: String] = [
        "\u{A0}": "a no-break space (U+00A0)", "\u{2007}": "a no-break space (U+2007)", "\u{202F}": "a no-break space (U+202F)",
        "\u{200B}": "a zero-width space (U+200B)", "\u{3000}": "a wide space (U+3000)", "\u{FEFF}": "a byte order mark (U+FEFF)",
    ]

    private static let keywords: Set<String> = [
        "true", "yes", "on", "enable", "enabled", "false", "no", "off", "disable", "disabled", "none", "null", "nil", "undefined", "unset", "nopass",
        "n/a", "~", "[]", "{}", "<nil>", "<none>", "<no value>", "(null)", "(nil)", "(none)",
    ]

    static func isBlank(_ byte: UInt8) -> Bool { byte == ASCII.space || (0x09...0x0D).contains(byte) }

    static func isInvisible(_ scalar: Unicode.Scalar) -> Bool { !scalar.isASCII && invisibles[scalar] != nil }

    /// Returns the name of the first such character; nil if there is none.
    static func invisible(in text: String) -> String? { text.unicodeScalars.first(where: isInvisible).flatMap { invisibles[$0] } }

    /// Returns `text` without leading and trailing blanks.
    static func trimmed(_ text: String) -> String {
        let bytes = Array(text.utf8)
        guard let first = bytes.firstIndex(where: { !isBlank($0) }), let last = bytes.lastIndex(where: { !isBlank($0) }) else { return "" }
        return String(decoding: bytes[first...last], as: UTF8.self)
    }

    /// Returns what stands in a pair of quotes, which `docker run --env-file` keeps; nil if `text` is more than that.
    static func unquoted(_ text: String) -> String? {
        let bytes = Array(trimmed(text).utf8)
        guard bytes.count >= 2, let quote = bytes.first, "\"'".utf8.contains(quote), bytes.dropFirst().firstIndex(of: quote) == bytes.count - 1
        else { return nil }
        return String(decoding: bytes.dropFirst().dropLast(), as: UTF8.self)
    }

    /// Returns where `text` has `${NAME}`, `${NAME:-default}` or `$(NAME)`, in bytes.
    static func placeholder(in text: String) -> Range<Int>? {
        let bytes = Array(text.utf8)
        for start in bytes.indices.dropLast(3) where bytes[start] == UInt8(ascii: "$") {
            guard "{(".utf8.contains(bytes[start + 1]) else { continue }
            let closing = UInt8(ascii: bytes[start + 1] == UInt8(ascii: "{") ? "}" : ")")
            let name = bytes[(start + 2)...].prefix(while: isOfName)
            guard !name.isEmpty, name.endIndex < bytes.count else { continue }
            if bytes[name.endIndex] == closing { return start..<(name.endIndex + 1) }
            guard ":-?".utf8.contains(bytes[name.endIndex]) else { continue }
            return bytes[name.endIndex...].firstIndex(of: closing).map { start..<($0 + 1) }
        }
        return nil
    }

    /// Returns NAME if `text` is `$NAME` in capitals.
    static func variable(_ text: String) -> String? {
        let name = text.utf8.dropFirst()
        return text.hasPrefix("$") && !name.isEmpty && name.allSatisfy { isOfName($0) && ASCII.uppercased($0) == $0 } ? String(name) : nil
    }

    private static func isOfName(_ byte: UInt8) -> Bool { (0x61...0x7A).contains(byte | 0x20) || ASCII.isDigit(byte) || byte == UInt8(ascii: "_") }

    /// Returns what is amiss with a value that is no secret, although it may be valid; nil if nothing is.
    static func flaw(of text: String) -> String? {
        if let name = invisible(in: text) { return "holds \(name); type it again" }
        return placeholder(in: text).map { _ in "holds a placeholder such as ${NAME} that nobody has filled in; Mastergate fills in none" }
    }

    /// Returns the one of `words` that `text` is, in any case, and with `-` for `_`.
    static func word(_ text: String, among words: [String]) -> String? {
        let plain = { (word: String) in word.utf8.map { $0 == UInt8(ascii: "-") ? UInt8(ascii: "_") : ASCII.lowercased($0) } }
        return words.first { plain($0) == plain(text) }
    }

    /// Returns whether `text` is a word that switches something on or off, or what a template prints for a missing value.
    static func isKeyword(_ text: String) -> Bool { keywords.contains(text.lowercased()) }

    static func boolean(_ text: String) -> Bool? {
        switch text.lowercased() {
        case "true", "yes", "on", "1": true
        case "false", "no", "off", "0": false
        default: nil
        }
    }
}
