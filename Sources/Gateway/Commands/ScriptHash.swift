import Bytes

/// The SHA-1 by which Redis knows a script.
struct ScriptHash: Hashable, Sendable {
    private static let digitCount: Int = 40

    /// The first 8 digits.
    private var head: UInt32 = 0
    private var tail: UInt128 = 0

    /// Reads hexadecimal digits in either case, as Redis does; nil for anything else.
    init?(digits: Span<UInt8>) {
        guard digits.count == Self.digitCount else { return nil }
        for index in digits.indices {
            guard let value: UInt8 = ASCII.hexValue(digits[index]) else { return nil }
            shiftIn(value)
        }
    }

    init(digest: [UInt8]) {
        for byte in digest {
            shiftIn(byte >> 4)
            shiftIn(byte & 0xF)
        }
    }

    var digits: [UInt8] { Array((String(hexadecimal: head, digits: 8) + String(hexadecimal: tail, digits: 32)).utf8) }

    private mutating func shiftIn(_ digit: UInt8) {
        head = head << 4 | UInt32(tail >> 124)
        tail = tail << 4 | UInt128(digit)
    }
}
