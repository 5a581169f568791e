import Bytes

/// A number without a sign as YAML, JSON and templates write it: `5`, `0.100`, `.5`, `10_000`, `1e+06`. No text can make it trap.
struct DecimalNumber {
    /// The value is `digits` times 10 to the power of `exponent`.
    private var digits: Int128 = 0
    private var exponent = 0

    /// Further digits after the point are dropped; further ones before it are too many.
    private static let digitsMax: Int128 = 1_000_000_000_000_000_000

    /// Nil unless all of `text` is a number.
    init?(_ text: String) {
        var rest = Array(text.utf8)[...]
        self.init(from: &rest)
        guard rest.isEmpty else { return nil }
    }

    /// Takes the number from the beginning of `rest`.
    init?(from rest: inout ArraySlice<UInt8>) {
        let whole = Self.takeDigits(&rest)
        var fraction: [UInt8] = []
        if rest.first == UInt8(ascii: ".") {
            rest.removeFirst()
            fraction = Self.takeDigits(&rest)
            guard !fraction.isEmpty else { return nil }
        }
        guard !whole.isEmpty || !fraction.isEmpty else { return nil }
        for digit in whole {
            guard digits < Self.digitsMax else { return nil }
            digits = digits * 10 + Int128(digit)
        }
        for digit in fraction where digits < Self.digitsMax { (digits, exponent) = (digits * 10 + Int128(digit), exponent - 1) }
        guard rest.first.map(ASCII.lowercased) == UInt8(ascii: "e") else { return }
        let sign = rest.dropFirst().prefix(1).filter("+-".utf8.contains)
        let power = rest.dropFirst(1 + sign.count).prefix(while: ASCII.isDigit)
        guard let value = Int16(String(decoding: sign + power, as: UTF8.self)) else { return nil }
        exponent += Int(value)
        rest = rest[power.endIndex...]
    }

    private static func takeDigits(_ rest: inout ArraySlice<UInt8>) -> [UInt8] {
        var digits: [UInt8] = []
        while let byte = rest.first {
            if ASCII.isDigit(byte) {
                digits.append(byte - ASCII.zero)
            } else if byte != UInt8(ascii: "_") || digits.isEmpty || rest.dropFirst().first.map(ASCII.isDigit) != true {
                break
            }
            rest.removeFirst()
        }
        return digits
    }

    /// Returns the product without its fraction; nil if it is too large for an `Int`.
    func times(_ factor: Int) -> (value: Int, isExact: Bool)? {
        var (value, isExact, exponent) = (digits * Int128(factor), true, exponent)
        while exponent < 0, value > 0 { (value, isExact, exponent) = (value / 10, isExact && value.isMultiple(of: 10), exponent + 1) }
        while exponent > 0, value > 0, value <= Int.max { (value, exponent) = (value * 10, exponent - 1) }
        return Int(exactly: value).map { ($0, isExact) }
    }

    /// Nil if it has a fraction, or is too large.
    var whole: Int? { times(1).flatMap { $0.isExact ? $0.value : nil } }
}
