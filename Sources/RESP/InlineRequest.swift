import Bytes

/// Splits an inline request into words by the quoting rules of Redis (`sdssplitargs`): double quotes with the escapes `\n \r \t
/// \b \a \xHH`, and single quotes with `\'`. A closing quote must be followed by white space or the end of the line.
public enum InlineRequest {
    /// Returns the words of `line`; nil if a quote is not closed or not followed by white space.
    public static func arguments(of line: Span<UInt8>) -> [[UInt8]]? {
        var words: [[UInt8]] = []
        var index = 0
        while true {
            while index < line.count, isSpace(line[index]) { index += 1 }
            guard index < line.count else { return words }
            guard let word = word(in: line, at: &index) else { return nil }
            words.append(word)
        }
    }

    private static func word(in line: Span<UInt8>, at index: inout Int) -> [UInt8]? {
        var word: [UInt8] = []
        while index < line.count, !endsWord(line[index]) {
            let byte: UInt8 = line[index]
            index += 1
            if byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") {
                guard appendQuoted(line, byte, at: &index, to: &word) else { return nil }
                return index == line.count || isSpace(line[index]) ? word : nil
            }
            word.append(byte)
        }
        return word
    }

    /// Reads up to and including the closing `quote`; returns false if there is none.
    private static func appendQuoted(_ line: Span<UInt8>, _ quote: UInt8, at index: inout Int, to word: inout [UInt8]) -> Bool {
        while index < line.count {
            let byte: UInt8 = line[index]
            index += 1
            if byte == quote { return true }
            let beginsEscape: Bool = byte == UInt8(ascii: "\\") && index < line.count && (quote == UInt8(ascii: "\"") || line[index] == quote)
            word.append(beginsEscape ? takeEscaped(line, at: &index) : byte)
        }
        return false
    }

    /// Reads what follows a backslash, and returns the byte that it stands for.
    private static func takeEscaped(_ line: Span<UInt8>, at index: inout Int) -> UInt8 {
        let byte: UInt8 = line[index]
        index += 1
        guard byte == UInt8(ascii: "x"), index + 1 < line.count, let high = ASCII.hexValue(line[index]), let low = ASCII.hexValue(line[index + 1])
        else { return unescaped(byte) }
        index += 2
        return high << 4 | low
    }

    private static func unescaped(_ byte: UInt8) -> UInt8 {
        switch byte {
        case UInt8(ascii: "n"): 0x0A
        case UInt8(ascii: "r"): 0x0D
        case UInt8(ascii: "t"): 0x09
        case UInt8(ascii: "b"): 0x08
        case UInt8(ascii: "a"): 0x07
        default: byte
        }
    }

    /// Redis skips a vertical tab and a form feed between words, but keeps them within one.
    private static func endsWord(_ byte: UInt8) -> Bool { isSpace(byte) && byte != 0x0B && byte != 0x0C }

    private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte &- 9 < 5 || byte == 0 }
}
