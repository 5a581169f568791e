import Servers

/// A user of one server, from its line in `ACL LIST`.
package struct RedisUser {
    private static let everything: [Character: String] = ["~": "~*", "%": "~*", "&": "&*"]

    let login: UserLogin
    private let patterns: [String]
    /// The rules for commands, and selectors.
    let commands: Set<String>

    /// - Parameter rules: the words after the user's name.
    package init(rules: [String]) {
        login = UserLogin(flags: rules, passwordHashes: rules.filter { $0.hasPrefix("#") })
        let base = rules.prefix { !$0.hasPrefix("(") }
        patterns = base.filter { $0.first.map(Self.everything.keys.contains) == true }
        commands = Set(base.filter { $0.hasPrefix("+") || $0.hasPrefix("-") } + rules.dropFirst(base.count))
    }

    /// Returns the patterns for keys and channels that `other` has, and this user lacks.
    func missingPatterns(of other: RedisUser) -> [String] {
        other.patterns.filter { pattern in !patterns.contains { $0 == pattern || $0 == pattern.first.flatMap { Self.everything[$0] } } }
    }
}
