import Bytes

/// Escapes text for XML 1.0: `& < >` and the carriage return become references; everything else is raw UTF-8.
enum XMLText {
    /// Returns whether XML 1.0 can represent `text`: valid UTF-8 without control characters, U+FFFE and U+FFFF (XML 1.0, section
    /// 2.2). References don't help: `&#0;` is not well-formed either.
    static func isCarried(_ text: Span<UInt8>) -> Bool {
        text.withUnsafeBytes { source in
            var index = 0
            while index < source.count {
                index = endOfPlainBlocks(from: index, in: source)
                let blockEnd = min(source.count, index &+ Block.scalarCount)
                while index < blockEnd {
                    guard let length = lengthOfCharacter(at: index, in: source) else { return false }
                    index &+= length
                }
            }
            return true
        }
    }

    /// Returns how many bytes at the start need neither a check nor a reference.
    static func plainCount(of text: Span<UInt8>) -> Int { text.withUnsafeBytes { endOfPlainBlocks(from: 0, in: $0) } }

    /// Returns nil for one that XML cannot represent.
    @inline(__always) private static func lengthOfCharacter(at index: Int, in source: UnsafeRawBufferPointer) -> Int? {
        let byte: UInt8 = source[index]
        guard byte >= 0x80 else { return byte >= 0x20 || byte == 0x09 || byte == ASCII.lineFeed || byte == ASCII.carriageReturn ? 1 : nil }
        let (length, isValid): (Int, Bool) = UTF8Scan.sequence(at: index, in: source)
        // EF BF BE and EF BF BF.
        let isNoCharacter: Bool = isValid && byte == 0xEF && source[index &+ 1] == 0xBF && source[index &+ 2] >= 0xBE
        return isValid && !isNoCharacter ? length : nil
    }

    /// Appends `text`, which must be representable in XML. In an attribute, white space and quotes become references too;
    /// otherwise a parser would turn them into spaces or end the attribute.
    static func append(_ text: Span<UInt8>, inAttribute: Bool = false, to output: inout [UInt8]) {
        var runStart = 0
        var blockStart = 0
        while blockStart < text.count {
            if !inAttribute { blockStart = text.withUnsafeBytes { endOfPlainBlocks(from: blockStart, in: $0) } }
            for index in blockStart..<min(text.count, blockStart &+ Block.scalarCount) {
                guard let reference = reference(text[index], inAttribute: inAttribute) else { continue }
                output.append(text, in: runStart..<index)
                output.append(reference)
                runStart = index &+ 1
            }
            blockStart &+= Block.scalarCount
        }
        output.append(text, in: runStart..<text.count)
    }

    /// Signed, so that one comparison finds control characters and all that is not ASCII.
    private typealias Block = SIMD16<Int8>

    /// Skips whole blocks of printable ASCII without markup.
    private static func endOfPlainBlocks(from start: Int, in source: UnsafeRawBufferPointer) -> Int {
        var index: Int = start
        while index &+ Block.scalarCount <= source.count {
            let block: Block = source.loadUnaligned(fromByteOffset: index, as: Block.self)
            // `<` and `>` differ in one bit.
            let isMarkup: SIMDMask<Block> = (block .== Block(repeating: 0x26)) .| ((block | Block(repeating: 2)) .== Block(repeating: 0x3E))
            guard unsafeBitCast(isMarkup .| (block .< Block(repeating: 0x20)), to: UInt128.self) == 0 else { break }
            index &+= Block.scalarCount
        }
        return index
    }

    private static func reference(_ byte: UInt8, inAttribute: Bool) -> StaticString? {
        switch byte {
        case UInt8(ascii: "&"): "&amp;"
        case UInt8(ascii: "<"): "&lt;"
        case UInt8(ascii: ">"): "&gt;"
        case ASCII.carriageReturn: "&#13;"
        case ASCII.lineFeed where inAttribute: "&#10;"
        case 0x09 where inAttribute: "&#9;"
        case UInt8(ascii: "\"") where inAttribute: "&quot;"
        default: nil
        }
    }
}
