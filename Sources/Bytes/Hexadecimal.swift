extension String {
    /// Writes `value` in small hexadecimal digits, with leading zeros up to `digits`.
    public init(hexadecimal value: some UnsignedInteger, digits: Int) {
        let text: String = String(value, radix: 16)
        self = String(repeating: "0", count: Swift.max(0, digits - text.utf8.count)) + text
    }
}
