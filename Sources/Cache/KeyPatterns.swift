/// Names of keys, and beginnings of names.
struct KeyPatterns: Sendable, Hashable {
    private struct Pattern: Sendable, Hashable {
        let name: [UInt8]
        /// Whether it stands for all keys that begin with the name.
        let isPrefix: Bool

        func covers(_ other: Pattern) -> Bool { isPrefix ? other.name.starts(with: name) : self == other }
    }

    /// Sorted, and none covers another. So a binary search finds the one that covers a key.
    private var patterns: [Pattern] = []

    /// - Parameter texts: names of keys; one that ends with `*` stands for all that begin so.
    init(texts: [String]) {
        self.init(all: texts.map { Pattern(name: Array($0.utf8.dropLast($0.hasSuffix("*") ? 1 : 0)), isPrefix: $0.hasSuffix("*")) })
    }

    /// Creates the union of `others`, which is the same in whatever order they come.
    init(_ others: [KeyPatterns]) { self.init(all: others.flatMap(\.patterns)) }

    private init(all: [Pattern]) {
        let sorted: [Pattern] = all.sorted { $0.name == $1.name ? $0.isPrefix && !$1.isPrefix : $0.name.lexicographicallyPrecedes($1.name) }
        for pattern in sorted where patterns.last?.covers(pattern) != true { patterns.append(pattern) }
    }

    /// Beginnings that cover all keys. None begins with another one, because Redis refuses that.
    var prefixes: [[UInt8]] { KeyPatterns(all: patterns.map { Pattern(name: $0.name, isPrefix: true) }).patterns.map(\.name) }

    @inline(__always) func covers(_ key: Span<UInt8>) -> Bool {
        var candidates: Range<Int> = patterns.indices
        while !candidates.isEmpty {
            let middle: Int = candidates.lowerBound + candidates.count / 2
            let (name, isPrefix) = (patterns[middle].name, patterns[middle].isPrefix)
            let shared: Int = min(name.count, key.count)
            var same: Int = 0
            while same < shared, name[same] == key[same] { same += 1 }
            if same == name.count, isPrefix || same == key.count { return true }
            let isNameLess: Bool = same < shared ? name[same] < key[same] : name.count < key.count
            candidates = isNameLess ? middle + 1..<candidates.upperBound : candidates.lowerBound..<middle
        }
        return false
    }
}
