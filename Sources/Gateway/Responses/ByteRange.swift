import Bytes

/// The single byte range that a request asks for (RFC 9110, section 14.1.2).
enum ByteRange: Equatable {
    /// From an offset to the offset `to`, inclusive; to the end if that is nil.
    case from(Int, to: Int?)
    case last(Int)

    /// Redis uses 64-bit offsets, but no value is nearly that long.
    private static let digitsMax = 15

    /// Nil unless `value`, from the Range field, is a single byte range. The whole body is sent then, which is always allowed.
    init?(_ value: Span<UInt8>) {
        guard value.count > 6, ASCII.equalsIgnoringCase(value.extracting(0..<6), "bytes=") else { return nil }
        let range = value.extracting(6..<value.count)
        guard let dash = ByteSearch.firstIndex(of: UInt8(ascii: "-"), in: range) else { return nil }
        let (before, behind) = (range.extracting(0..<dash), range.extracting((dash + 1)..<range.count))
        if before.count == 0 {
            guard let count = Self.number(behind), count > 0 else { return nil }
            self = .last(count)
        } else if behind.count == 0 {
            guard let first = Self.number(before) else { return nil }
            self = .from(first, to: nil)
        } else {
            guard let first = Self.number(before), let last = Self.number(behind), first <= last else { return nil }
            self = .from(first, to: last)
        }
    }

    private static func number(_ digits: Span<UInt8>) -> Int? {
        guard digits.count > 0, digits.count <= digitsMax, ASCII.isDigit(digits[0]) else { return nil }
        return Decimal.parse(digits).map { Int($0) }
    }

    /// The first and last offset, in GETRANGE's notation.
    var ends: (first: Int, last: Int) {
        switch self {
        case .from(let first, let last): (first, last ?? -1)
        case .last(let count): (-count, -1)
        }
    }
}
