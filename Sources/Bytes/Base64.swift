/// Base64 with the standard alphabet and padding (RFC 4648, section 4).
public enum Base64 {
    /// Appends the encoding of `bytes`: four characters for every three bytes or part thereof.
    public static func append(_ bytes: Span<UInt8>, to output: inout [UInt8]) {
        let index: Int = bytes.count / 3 * 3
        appendGroups(bytes.extracting(first: index), to: &output)
        let rest = bytes.count - index
        guard rest > 0 else { return }
        let group = UInt32(bytes[index]) << 16 | (rest == 2 ? UInt32(bytes[index + 1]) << 8 : 0)
        output.append(character(of: group >> 18))
        output.append(character(of: group >> 12))
        output.append(rest == 2 ? character(of: group >> 6) : padding)
        output.append(padding)
    }

    /// Returns the bytes that `text` encodes; nil unless `text` is their canonical encoding.
    ///
    /// Strict, so that a credential has exactly one spelling: the length is a multiple of four, padding appears only at the end,
    /// there is no white space, and the bits left over by the padding are zero.
    public static func decode(_ text: Span<UInt8>) -> [UInt8]? {
        guard text.count % 4 == 0 else { return nil }
        guard text.count > 0 else { return [] }
        var paddings = 0
        if text[text.count - 1] == padding { paddings = text[text.count - 2] == padding ? 2 : 1 }
        let digits = text.count - paddings
        var output: [UInt8] = []
        output.reserveCapacity(text.count / 4 * 3)
        var window: UInt32 = 0
        var bits: UInt32 = 0
        for index in 0..<digits {
            guard let value = value(of: text[index]) else { return nil }
            window = (window << 6 | UInt32(value)) & 0xFFFF
            bits &+= 6
            if bits >= 8 {
                bits &-= 8
                output.append(UInt8(truncatingIfNeeded: window >> bits))
            }
        }
        guard window & ((1 << bits) &- 1) == 0 else { return nil }
        return output
    }

    private static let padding = UInt8(ascii: "=")
    /// The two characters for each twelve bits, in memory order.
    private static let pairs: [UInt16] = (0..<4096).map { (UInt16(character(of: $0 >> 6)) | UInt16(character(of: $0)) << 8).littleEndian }

    /// - Parameter bytes: whole groups of three.
    private static func appendGroups(_ bytes: Span<UInt8>, to output: inout [UInt8]) {
        // An empty array's storage is shared by all threads and must not be written to.
        guard bytes.count > 0 else { return }
        let characterCount: Int = bytes.count / 3 * 4
        bytes.withUnsafeBufferPointer { source in
            pairs.withUnsafeBufferPointer { pairs in
                output.append(addingCapacity: characterCount) { target in
                    target.withUnsafeMutableBufferPointer { buffer, count in
                        guard let base = buffer.baseAddress else { return }
                        var next: UnsafeMutableRawPointer = UnsafeMutableRawPointer(base + count)
                        var index: Int = 0
                        while index < source.count {
                            let group: Int = Int(source[index]) &<< 16 | Int(source[index &+ 1]) &<< 8 | Int(source[index &+ 2])
                            next.storeBytes(of: pairs[group &>> 12], as: UInt16.self)
                            next.storeBytes(of: pairs[group & 0xFFF], toByteOffset: 2, as: UInt16.self)
                            next += 4
                            index &+= 3
                        }
                        count &+= characterCount
                    }
                }
            }
        }
    }

    private static func character(of group: UInt32) -> UInt8 {
        let value = UInt8(truncatingIfNeeded: group & 0x3F)
        return switch value {
        case 0..<26: value &+ UInt8(ascii: "A")
        case 26..<52: value &- 26 &+ UInt8(ascii: "a")
        case 52..<62: value &- 52 &+ ASCII.zero
        case 62: UInt8(ascii: "+")
        default: UInt8(ascii: "/")
        }
    }

    private static func value(of character: UInt8) -> UInt8? {
        switch character {
        case UInt8(ascii: "A")...UInt8(ascii: "Z"): character &- UInt8(ascii: "A")
        case UInt8(ascii: "a")...UInt8(ascii: "z"): character &- UInt8(ascii: "a") &+ 26
        case UInt8(ascii: "0")...UInt8(ascii: "9"): character &- ASCII.zero &+ 52
        case UInt8(ascii: "+"): 62
        case UInt8(ascii: "/"): 63
        default: nil
        }
    }
}
