import Bytes

/// Decodes the values of query parameters. Client libraries percent-encode them and write a space as `+`.
enum QueryText {
    static func decoded(_ text: Span<UInt8>) -> [UInt8] { PercentDecoding.bytes(of: text, plusIsSpace: true) }

    /// Decodes a media type. Many contain a plus sign, as in `image/svg+xml`, so `+` means a space only where one is allowed,
    /// before a parameter.
    static func mediaType(_ text: Span<UInt8>) -> [UInt8] {
        var written: [UInt8] = []
        for index in 0..<text.count {
            let byte = text[index]
            let followsEncodedSemicolon: Bool = ASCII.equalsIgnoringCase(written.span.extracting(last: 3), "%3B")
            let mayBeSpace =
                byte == UInt8(ascii: "+") && (written.last == UInt8(ascii: ";") || written.last == ASCII.space || followsEncodedSemicolon)
            written.append(mayBeSpace ? ASCII.space : byte)
        }
        return PercentDecoding.bytes(of: written.span).map { $0 < 0x80 ? $0 : UInt8(ascii: "_") }
    }
}
