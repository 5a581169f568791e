/// The value of `notify-keyspace-events`.
package struct KeyEventClasses {
    /// What `A` stands for in all versions.
    private static let common = "g$lshzxetd"

    private let letters: Set<Character>

    package init(_ text: String) { letters = Set(text.contains("A") ? text + Self.common : text).subtracting("A") }

    /// Without `K` or `E`, the server publishes no event.
    package var arePublished: Bool { !letters.isDisjoint(with: "KE") && !letters.isSubset(of: "KE") }

    package func areCovered(by other: KeyEventClasses) -> Bool { !arePublished || letters.isSubset(of: other.letters) }
}
