import FoundationEssentials

/// Takes the encoding off a text file, as editors and shells on any system write it.
enum TextEncoding {
    static let lacksMark: String = "has NUL bytes, like UTF-16 without a byte order mark; save it as UTF-8"

    /// Foundation heeds a mark only where it opens the file itself, and ours may be a pipe or a field of a Secret.
    private static let marks: [(bytes: [UInt8], encoding: String.Encoding, unitBytes: Int)] = [
        ([0xFF, 0xFE, 0, 0], .utf32LittleEndian, 4), ([0, 0, 0xFE, 0xFF], .utf32BigEndian, 4), ([0xFF, 0xFE], .utf16LittleEndian, 2),
        ([0xFE, 0xFF], .utf16BigEndian, 2), ([0xEF, 0xBB, 0xBF], .utf8, 1), ([], .utf8, 1),
    ]

    /// Returns the text of a file in UTF-8, without a byte order mark, and with LF for each CR LF. Bytes that are no text stay as they are.
    static func decoded(_ bytes: [UInt8]) -> [UInt8] {
        // Foundation would drop an incomplete last character.
        guard let mark = marks.first(where: { bytes.starts(with: $0.bytes) }), bytes.count.isMultiple(of: mark.unitBytes) else { return bytes }
        let text: String? = String(bytes: bytes[mark.bytes.count...], encoding: mark.encoding)
        return text.map { Array($0.utf8).replacing("\r\n".utf8, with: "\n".utf8) } ?? bytes
    }

    /// Does the same for YAML or JSON.
    static func document(_ bytes: [UInt8]) throws(YAMLError) -> [UInt8] {
        let text: [UInt8] = decoded(bytes)
        guard !text.prefix(2).contains(0) else { throw YAMLError(place: YAMLPlace(line: 1, column: 1), message: lacksMark) }
        return text
    }
}
