/// Untrusted text made safe for a terminal: characters that move the cursor, change colours or reverse the text direction are
/// escaped, for example as `\u001B`.
///
/// These are C0, DEL and C1 (ECMA-48), the marks and overrides of bidirectional text (Unicode Standard Annex 9), and the line and
/// paragraph separators. Within a JSON string the escaped text means the same.
public enum VisibleText {
    /// Returns `text` with these characters escaped.
    ///
    /// - Parameter keepingLines: whether to keep tabs and line ends (LF and CRLF), for text of several lines.
    public static func escaped(_ text: String, keepingLines: Bool = false) -> String {
        let bytes = Array(text.utf8)
        guard needsEscape(bytes, keepingLines) else { return text }
        return String(decoding: escaped(bytes, keepingLines: keepingLines), as: UTF8.self)
    }

    /// Returns the UTF-8 text `bytes` with these characters escaped.
    public static func escaped(_ bytes: [UInt8], keepingLines: Bool = false) -> [UInt8] {
        guard needsEscape(bytes, keepingLines) else { return bytes }
        var output: [UInt8] = []
        output.reserveCapacity(bytes.count + 32)
        let scalars = Array(String(decoding: bytes, as: UTF8.self).unicodeScalars)
        for (index, scalar) in scalars.enumerated() {
            let endsLine = keepingLines && scalar == "\r" && index + 1 < scalars.count && scalars[index + 1] == "\n"
            let isEscaped: Bool = !endsLine && isHidden(scalar.value, keepingLines)
            output.append(utf8: isEscaped ? "\\u" + String(hexadecimal: scalar.value, digits: 4).uppercased() : String(scalar))
        }
        return output
    }

    /// Returns whether `scalar` must be escaped.
    public static func isHidden(_ scalar: UInt32, _ keepingLines: Bool = false) -> Bool {
        switch scalar {
        case 0x09, 0x0A: !keepingLines
        case 0..<0x20, 0x7F...0x9F, 0x061C, 0x200E, 0x200F, 0x2028...0x202E, 0x2066...0x2069: true
        default: false
        }
    }

    /// Returns whether `bytes` might contain such a character. Most text passes this check and is returned as it is.
    private static func needsEscape(_ bytes: [UInt8], _ keepingLines: Bool) -> Bool {
        bytes.contains { byte in
            byte < 0x20 && !(keepingLines && (byte == 0x09 || byte == 0x0A)) || byte == 0x7F || byte == 0xC2 || byte == 0xD8 || byte == 0xE2
        }
    }
}
