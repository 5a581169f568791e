/// Percent-decoding as Webdis does it: `%XX` with hexadecimal digits of either case is one byte; an escape that is cut short or
/// not hexadecimal is kept as written. Decoding happens once: `%2525` becomes `%25`.
public enum PercentDecoding {
    /// Returns the decoded `text`. With `plusIsSpace`, an unescaped `+` is a space.
    public static func bytes(of text: Span<UInt8>, plusIsSpace: Bool = false) -> [UInt8] {
        var output: [UInt8] = []
        output.append(atMost: text.count) { $0.write(percentDecoded: text, plusIsSpace: plusIsSpace) }
        return output
    }

    /// Returns the decoded byte at `index` and the number of bytes that encode it.
    static func byte(at index: Int, in text: Span<UInt8>, plusIsSpace: Bool) -> (byte: UInt8, width: Int) {
        if let byte = escape(at: index, in: text) { return (byte, 3) }
        let byte = text[index]
        return (plusIsSpace && byte == UInt8(ascii: "+") ? ASCII.space : byte, 1)
    }

    /// Returns whether decoding `text`, with `+` as a space, might change it.
    public static func changes(_ text: Span<UInt8>) -> Bool {
        ByteSearch.contains(UInt8(ascii: "%"), or: UInt8(ascii: "+"), text)
    }

    /// Returns the number of bytes that ``append(_:plusIsSpace:to:)`` will append, for a length prefix written before them.
    public static func decodedCount(_ text: Span<UInt8>) -> Int {
        var index = 0
        var count = 0
        while index < text.count {
            index &+= escape(at: index, in: text) == nil ? 1 : 3
            count &+= 1
        }
        return count
    }

    /// Returns the byte encoded by the escape at `index`; nil if there is no complete escape.
    private static func escape(at index: Int, in text: Span<UInt8>) -> UInt8? {
        guard text[index] == UInt8(ascii: "%"), text.count - index >= 3,
            let high = ASCII.hexValue(text[index + 1]), let low = ASCII.hexValue(text[index + 2])
        else { return nil }
        return high << 4 | low
    }
}
