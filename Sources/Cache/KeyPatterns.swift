import Bytes

/// Names of keys, and beginnings of names.
struct KeyPatterns: Sendable, Hashable {
    private struct Pattern: Sendable, Hashable {
        let name: [UInt8]
        /// Whether it stands for all keys that begin with the name.
        let isPrefix: Bool
    }

    private var patterns: [Pattern] = []

    /// - Parameter texts: names of keys; one that ends with `*` stands for all that begin so.
    init(texts: [String]) {
        patterns = texts.map { text in
            let isPrefix = text.hasSuffix("*")
            return Pattern(name: Array(text.utf8.dropLast(isPrefix ? 1 : 0)), isPrefix: isPrefix)
        }
    }

    /// Creates the union of `others`, which is the same in whatever order they come.
    init(_ others: [KeyPatterns]) {
        patterns = Set(others.flatMap(\.patterns)).sorted {
            $0.name == $1.name ? $0.isPrefix && !$1.isPrefix : $0.name.lexicographicallyPrecedes($1.name)
        }
    }

    var names: [[UInt8]] { patterns.map(\.name) }

    @inline(__always) func covers(_ key: Span<UInt8>) -> Bool {
        for index in patterns.indices {
            let (name, isPrefix) = (patterns[index].name, patterns[index].isPrefix)
            if isPrefix ? key.count >= name.count : key.count == name.count, key.extracting(0..<name.count).isEqual(to: name.span) { return true }
        }
        return false
    }
}
