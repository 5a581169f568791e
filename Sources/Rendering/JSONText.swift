import Bytes

/// Escapes text for JSON strings in the way of Webdis: `\b \f \n \r \t \" \\`, other control characters as `\u001F` with
/// upper-case digits, and everything else as raw UTF-8. Invalid UTF-8 becomes U+FFFD, one for each maximal invalid part.
/// If bytes are to be kept, each of those becomes half a surrogate pair instead, `\uDC80` to `\uDCFF`, as in PEP 383.
///
/// Validation and escaping take one pass. Eight clean bytes cost a few instructions; otherwise each byte costs one table lookup,
/// and only bytes above 127 are decoded.
public enum JSONText {
    /// Input bytes processed for each reservation of output space.
    private static let chunkBytes = 4096
    /// Most output bytes for one input byte.
    private static let expansionMax = 6

    /// Appends `text` without quotes. Returns whether any of it was no UTF-8.
    static func append(_ text: Span<UInt8>, keepsBytes: Bool = false, to output: inout [UInt8]) -> Bool {
        text.withUnsafeBytes { source in
            var index = cleanEnd(source, from: 0)
            output.append(contentsOf: source[..<index])
            var replaced = false
            while index < source.count {
                let end = min(source.count, index &+ chunkBytes)
                // A scalar can begin before `end` and extend beyond it, and eight bytes are stored at once: hence the slack.
                let capacity = (end &- index) &* expansionMax &+ 32
                output.append(addingCapacity: capacity) { target in
                    target.withUnsafeMutableBufferPointer { buffer, count in
                        guard let base = buffer.baseAddress else { return }
                        let done = escape(source, from: index, to: end, keepsBytes: keepsBytes, into: UnsafeMutableRawPointer(base + count))
                        index = done.index
                        count &+= done.written
                        replaced = replaced || done.replaced
                    }
                }
            }
            return replaced
        }
    }

    /// Appends `text` with quotes. Returns whether any of it was no UTF-8.
    static func appendQuoted(_ text: Span<UInt8>, keepsBytes: Bool = false, to output: inout [UInt8]) -> Bool {
        output.append(UInt8(ascii: "\""))
        let replaced = append(text, keepsBytes: keepsBytes, to: &output)
        output.append(UInt8(ascii: "\""))
        return replaced
    }

    /// Returns the end of the bytes from `start` on that need no escaping: the next quote, backslash, control character or byte
    /// above 127, or the end of the text.
    static func cleanEnd(_ text: Span<UInt8>, from start: Int) -> Int {
        text.withUnsafeBytes { cleanEnd($0, from: start) }
    }

    /// Writes the byte at `index`, which needs no escaping, and up to seven more of that kind. Returns their number. It may store eight in any case.
    @inline(always) static func copyCleanBytes(of text: Span<UInt8>, at index: Int, to writer: inout RawWriter) -> Int {
        guard text.count &- index >= 8 else {
            writer.write(text[index])
            return 1
        }
        let word: UInt64 = text.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: index, as: UInt64.self) }
        let count: Int = suspects(UInt64(littleEndian: word)).trailingZeroBitCount / 8
        writer.next.storeBytes(of: word, as: UInt64.self)
        writer.next += count
        return count
    }

    /// Returns whether `text` needs no escaping.
    public static func isClean(_ text: Span<UInt8>) -> Bool {
        guard text.count >= 16 else { return cleanEnd(text, from: 0) == text.count }
        return text.withUnsafeBytes { source in
            // The last block may overlap the one before.
            var found = suspects(source.loadUnaligned(fromByteOffset: source.count &- 16, as: SIMD16<Int8>.self))
            for block in 0..<((source.count &- 1) / 16) {
                found .|= suspects(source.loadUnaligned(fromByteOffset: block &* 16, as: SIMD16<Int8>.self))
            }
            // `any` takes thirty instructions.
            return unsafeBitCast(found, to: UInt128.self) == 0
        }
    }

    /// Returns which of 16 bytes need escaping. Those above 127 are negative here.
    @inline(__always) private static func suspects(_ block: SIMD16<Int8>) -> SIMDMask<SIMD16<Int8>> {
        (block .< SIMD16(repeating: 0x20)) .| (block .== SIMD16(repeating: 0x22)) .| (block .== SIMD16(repeating: 0x5C))
    }

    private static func cleanEnd(_ source: UnsafeRawBufferPointer, from start: Int) -> Int {
        var index = start
        while source.count &- index >= 8 {
            let found: UInt64 = suspects(UInt64(littleEndian: source.loadUnaligned(fromByteOffset: index, as: UInt64.self)))
            guard found == 0 else { return index &+ found.trailingZeroBitCount / 8 }
            index &+= 8
            while source.count &- index >= 16,
                unsafeBitCast(suspects(source.loadUnaligned(fromByteOffset: index, as: SIMD16<Int8>.self)), to: UInt128.self) == 0
            {
                index &+= 16
            }
        }
        while index < source.count, isClean(source[index]) { index &+= 1 }
        return index
    }

    private static func isClean(_ byte: UInt8) -> Bool {
        byte >= 0x20 && byte < 0x80 && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\")
    }

    /// Returns zero if none of the eight bytes of `word` needs escaping. Otherwise the lowest bit of the result lies in the first such byte.
    @inline(__always) private static func suspects(_ word: UInt64) -> UInt64 {
        let quote = word ^ 0x2222_2222_2222_2222
        let backslash = word ^ 0x5C5C_5C5C_5C5C_5C5C
        let ones: UInt64 = 0x0101_0101_0101_0101
        let found = (word &- 0x2020_2020_2020_2020) & ~word | (quote &- ones) & ~quote | (backslash &- ones) & ~backslash | word
        return found & 0x8080_8080_8080_8080
    }

    /// Writes the escaped bytes of `source` from `start` to `end`, or up to three bytes further to complete a scalar.
    ///
    /// This is one loop with local variables and plain pointers. With closures and buffers it would take five times as long.
    private static func escape(
        _ source: UnsafeRawBufferPointer, from start: Int, to end: Int, keepsBytes: Bool, into target: UnsafeMutableRawPointer
    ) -> (index: Int, written: Int, replaced: Bool) {
        guard let bytes = source.baseAddress else { return (end, 0, false) }
        return escapes.withUnsafeBufferPointer { table in
            var index = start
            var output = target
            var replaced = false
            while index < end {
                if end &- index >= 8 {
                    let word = bytes.loadUnaligned(fromByteOffset: index, as: UInt64.self)
                    let found: UInt64 = suspects(UInt64(littleEndian: word))
                    output.storeBytes(of: word, as: UInt64.self)
                    if found == 0 {
                        index &+= 8
                        output += 8
                        continue
                    }
                    // A lone escape, such as a quote of a stored document, needs no look at each byte.
                    let cleanCount: Int = found.trailingZeroBitCount &>> 3
                    let byte: UInt8 = bytes.load(fromByteOffset: index &+ cleanCount, as: UInt8.self)
                    if byte < 0x80, cleanCount > 0 {
                        let escape: UInt64 = table[Int(byte)]
                        output.storeBytes(of: escape.littleEndian, toByteOffset: cleanCount, as: UInt64.self)
                        output += cleanCount &+ Int(escape &>> 56)
                        index &+= cleanCount &+ 1
                        continue
                    }
                }
                // Process up to eight bytes before checking again whether the next ones are clean.
                let stop = min(end, index &+ 8)
                while index < stop {
                    let byte = bytes.load(fromByteOffset: index, as: UInt8.self)
                    if byte < 0x80 {
                        let escape = table[Int(byte)]
                        output.storeBytes(of: escape.littleEndian, as: UInt64.self)
                        output += Int(escape &>> 56)
                        index &+= 1
                        continue
                    }
                    let (length, isValid) = UTF8Scan.sequence(at: index, in: source)
                    if isValid, source.count &- index >= 4 {
                        // Copy all four bytes at once. The next store overwrites the excess.
                        output.storeBytes(of: bytes.loadUnaligned(fromByteOffset: index, as: UInt32.self), as: UInt32.self)
                    } else if isValid {
                        for offset in 0..<length {
                            output.storeBytes(of: bytes.load(fromByteOffset: index &+ offset, as: UInt8.self), toByteOffset: offset, as: UInt8.self)
                        }
                    } else if keepsBytes {
                        output.storeBytes(of: halfSurrogate(of: byte).littleEndian, as: UInt64.self)
                        replaced = true
                        output += 6
                        index &+= 1
                        continue
                    } else {
                        // EF BF BD, lowest byte first.
                        output.storeBytes(of: UInt32(0x00BD_BFEF).littleEndian, as: UInt32.self)
                        replaced = true
                    }
                    output += isValid ? length : 3
                    index &+= length
                }
            }
            return (index, UnsafeRawPointer(output) - UnsafeRawPointer(target), replaced)
        }
    }

    /// Returns `\uDC` and the two digits of `byte`, first byte lowest.
    private static func halfSurrogate(of byte: UInt8) -> UInt64 {
        func digit(_ value: UInt8) -> UInt64 { UInt64(value < 10 ? 0x30 + value : 0x41 + value - 10) }
        return digit(byte & 0xF) << 40 | digit(byte >> 4) << 32 | 0x4344_755C
    }

    /// For each ASCII byte, its escaped form in the low bytes, first byte lowest, and the length of that form in the top byte.
    private static let escapes: [UInt64] = (0..<128).map { (byte: UInt64) in
        let short: UInt8? =
            switch byte {
            case 0x08: UInt8(ascii: "b")
            case 0x09: UInt8(ascii: "t")
            case 0x0A: UInt8(ascii: "n")
            case 0x0C: UInt8(ascii: "f")
            case 0x0D: UInt8(ascii: "r")
            case 0x22, 0x5C: UInt8(byte)
            default: nil
            }
        if let short { return 2 << 56 | UInt64(short) << 8 | 0x5C }
        if byte >= 0x20 { return 1 << 56 | byte }
        let digit = byte & 0xF
        let low = digit < 10 ? 0x30 + digit : 0x41 + digit - 10
        // `\u00` and the two digits.
        return 6 << 56 | low << 40 | (0x30 + byte >> 4) << 32 | 0x3030_755C
    }
}
