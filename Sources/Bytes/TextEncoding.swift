/// Takes the encoding off a text file, as editors and shells on any system write it.
public enum TextEncoding {
    public static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// Returns the text of a file in UTF-8, without a byte order mark, and with LF for each CR LF. Bytes that are no text stay as they are.
    public static func decoded(_ bytes: [UInt8]) -> [UInt8] {
        var text = transcoded(bytes, from: UTF32.self) ?? transcoded(bytes, from: UTF16.self) ?? bytes
        if text.starts(with: byteOrderMark) { text.removeFirst(byteOrderMark.count) }
        guard text.contains(ASCII.carriageReturn), String(validating: text, as: UTF8.self) != nil else { return text }
        return text.indices.filter { text[$0] != ASCII.carriageReturn || $0 + 1 == text.count || text[$0 + 1] != ASCII.lineFeed }.map { text[$0] }
    }

    /// Returns nil unless `bytes` are in that encoding: they begin with its byte order mark, or most of their characters are ASCII in it.
    private static func transcoded<Encoding: Unicode.Encoding>(_ bytes: [UInt8], from encoding: Encoding.Type) -> [UInt8]? {
        let width = MemoryLayout<Encoding.CodeUnit>.size
        guard bytes.count.isMultiple(of: width), bytes.starts(with: [0xFF]) || bytes.starts(with: [0xFE]) || bytes.contains(0) else { return nil }
        for isBigEndian in [false, true] {
            let units = stride(from: 0, to: bytes.count, by: width).map { start in
                (0..<width).reduce(0 as Encoding.CodeUnit) { $0 << 8 | Encoding.CodeUnit(bytes[start + (isBigEndian ? $1 : width - 1 - $1)]) }
            }
            guard !units.contains(0), units.first == 0xFEFF || units.count(where: { $0 < 0x80 }) * 2 > units.count else { continue }
            if let text = String(validating: units, as: encoding) { return Array(text.utf8) }
        }
        return nil
    }
}
