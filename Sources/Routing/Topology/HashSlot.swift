import Bytes

/// The slot of a key: a Redis Cluster divides all keys among 16,384 slots, and each master owns some of them.
///
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#key-distribution-model
public enum HashSlot {
    public static let count = 16_384

    public static func of(_ key: Span<UInt8>) -> Int {
        var checksum = checksum(of: key)
        if checksum.hasBrace { checksum = Self.checksum(of: key.extracting(hashedPart(of: key))) }
        return Int(checksum.value) & (count - 1)
    }

    /// Returns the CRC-16/XMODEM of `bytes`, and whether a `{` may be among them.
    private static func checksum(of bytes: Span<UInt8>) -> (value: UInt16, hasBrace: Bool) {
        bytes.withUnsafeBytes { bytes in
            strides.withUnsafeBufferPointer { checksum(of: bytes, $0) }
        }
    }

    @inline(__always)
    private static func checksum(of bytes: UnsafeRawBufferPointer, _ strides: UnsafeBufferPointer<UInt16>) -> (value: UInt16, hasBrace: Bool) {
        var value: UInt16 = 0
        var braces: UInt64 = 0
        var index = 0
        while index &+ 8 <= bytes.count {
            let word = UInt64(bigEndian: bytes.loadUnaligned(fromByteOffset: index, as: UInt64.self))
            // A byte becomes zero if it is a brace, and borrows then.
            let marked = word ^ 0x7B7B_7B7B_7B7B_7B7B
            braces |= (marked &- 0x0101_0101_0101_0101) & ~marked & 0x8080_8080_8080_8080
            let mixed = word ^ UInt64(value) << 48
            value = strides[0x700 | Int(mixed >> 56)]
            value ^= strides[0x600 | Int(mixed >> 48 & 0xFF)]
            value ^= strides[0x500 | Int(mixed >> 40 & 0xFF)]
            value ^= strides[0x400 | Int(mixed >> 32 & 0xFF)]
            value ^= strides[0x300 | Int(mixed >> 24 & 0xFF)]
            value ^= strides[0x200 | Int(mixed >> 16 & 0xFF)]
            value ^= strides[0x100 | Int(mixed >> 8 & 0xFF)]
            value ^= strides[Int(mixed & 0xFF)]
            index &+= 8
        }
        while index < bytes.count {
            if bytes[index] == UInt8(ascii: "{") { braces = 1 }
            value = value << 8 ^ strides[Int(bytes[index] ^ UInt8(truncatingIfNeeded: value >> 8))]
            index &+= 1
        }
        return (value, braces != 0)
    }

    /// Returns the part of `key` that decides: what stands between the first `{` and the next `}`, if that is not empty.
    private static func hashedPart(of key: Span<UInt8>) -> Range<Int> {
        guard let open = ByteSearch.firstIndex(of: UInt8(ascii: "{"), in: key),
            let close = ByteSearch.firstIndex(of: UInt8(ascii: "}"), in: key, from: open + 1), close > open + 1
        else { return 0..<key.count }
        return (open + 1)..<close
    }

    /// What a byte adds to the checksum: 256 values for the last byte, then as many for each of the seven places before it.
    private static let strides: [UInt16] = {
        var all = (0..<256).map { byte in (0..<8).reduce(UInt16(byte) << 8) { step, _ in step << 1 ^ (step >> 15 == 1 ? 0x1021 : 0) } }
        for index in 256..<2048 {
            let step = all[index - 256]
            all.append(step << 8 ^ all[Int(step >> 8)])
        }
        return all
    }()
}
