/// Counts as text for people.
package enum CountText {
    /// Groups the digits from 10,000 on.
    static func text(_ count: Int) -> String {
        guard count >= 10_000 else { return "\(count)" }
        var digits = Array("\(count)")
        for place in stride(from: digits.count - 3, to: 0, by: -3) { digits.insert(",", at: place) }
        return String(digits)
    }

    package static func text(_ count: Int, _ noun: String) -> String { "\(text(count)) \(noun)\(count == 1 ? "" : "s")" }
}
