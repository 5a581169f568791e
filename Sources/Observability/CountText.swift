/// Counts as text for people.
package enum CountText {
    /// Groups the digits from 10,000 on.
    static func text(_ count: Int) -> String {
        guard count >= 10_000 else { return "\(count)" }
        var digits = Array("\(count)")
        for place in stride(from: digits.count - 3, to: 0, by: -3) { digits.insert(",", at: place) }
        return String(digits)
    }

    /// Returns the first `countMax` of `names`, and how many more there are.
    package static func list(_ names: [String], countMax: Int = 8) -> String {
        names.prefix(countMax).joined(separator: ", ") + (names.count > countMax ? " and \(names.count - countMax) more" : "")
    }

    package static func text(_ count: Int, _ noun: String) -> String { "\(text(count)) \(noun)\(count == 1 ? "" : "s")" }
}
