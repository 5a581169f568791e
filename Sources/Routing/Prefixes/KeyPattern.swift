/// A pattern of KEYS or SCAN, about the names that clients use.
struct KeyPattern {
    private static let special = Array("*?[\\".utf8)
    private static let anything = Array("*".utf8)

    private let text: [UInt8]
    /// What every match begins with.
    let literal: [UInt8]

    init(_ text: [UInt8]) {
        self.text = text
        literal = Array(text.prefix { !Self.special.contains($0) })
    }

    /// Returns one pattern for the servers' names of the matches on all `routes`.
    func forServers(of routes: [KeyRoutes.Route]) -> [UInt8] {
        let rests = Set(routes.map(rest))
        let tags = Set(routes.map(\.hashTag))
        guard let rest = rests.first, let tag = tags.first else { return text }
        let escapedTag = tag.flatMap { Self.special.contains($0) ? [UInt8(ascii: "\\"), $0] : [$0] }
        let pattern = (tags.count == 1 ? escapedTag : Self.anything) + (rests.count == 1 ? rest : Self.anything)
        // No other pattern matches the empty name, which a key has that is nothing but its prefix.
        return !pattern.isEmpty && pattern.allSatisfy(Self.anything.contains) ? Self.anything : pattern
    }

    /// Returns the pattern for what follows the hash tag.
    private func rest(on route: KeyRoutes.Route) -> [UInt8] {
        guard route.removesPrefix else { return text }
        if route.prefix.count <= literal.count { return Array(text.dropFirst(route.prefix.count)) }
        // A leading asterisk stands for all of the prefix, unless what follows it can begin there.
        let rest = Array(text.dropFirst(literal.count))
        let next = KeyPattern(Array(rest.dropFirst())).literal
        let mayBeginInPrefix = route.name.indices.contains { route.name[$0...].starts(with: next) || next.starts(with: route.name[$0...]) }
        return rest.starts(with: Self.anything) && !mayBeginInPrefix ? rest : Self.anything
    }
}
