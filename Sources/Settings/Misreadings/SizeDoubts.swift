/// Finds the sizes that lack their unit.
struct SizeDoubts {
    /// A larger number is meant as bytes, whatever the setting.
    private static let doubtedMax: Int = 65_536

    let range: ClosedRange<Int>
    /// The default; 0 if that is no size.
    let standard: Int
    let isZeroSpecial: Bool

    func about(_ text: String) -> String? {
        guard let bytes: Int = DecimalNumber(text)?.whole else { return nil }
        if bytes == 0 {
            return isZeroSpecial
                ? nil
                : "0 is read as a limit of 0 bytes, so everything is refused. Write \(Quantity.size.text(range.upperBound)) for the highest limit, "
                    + "or 0b to refuse everything"
        }
        let usual: Int = standard > 0 ? standard : range.upperBound
        let unit: (name: String, bytes: Int) = usual >= 1 << 20 ? ("mb", 1 << 20) : ("kb", 1 << 10)
        let isFarTooSmall: Bool = usual > 1024 && (bytes < 1024 || bytes <= min(usual / 1024, Self.doubtedMax))
        guard isFarTooSmall, range.contains(bytes * unit.bytes) else { return nil }
        return "\(bytes) has no unit, so it is read as \(bytes) bytes. Write \(bytes)\(unit.name), or \(bytes)b if bytes are meant"
    }

    static func aboutLag(_ text: String) -> String? {
        guard let bytes: Int = DecimalNumber(text)?.whole, (1...doubtedMax).contains(bytes) else { return nil }
        return "\(bytes) has no unit, so it is read as \(bytes) bytes. Write \(bytes)s or \(bytes)ms for a time, or \(bytes)b if bytes are meant"
    }
}
