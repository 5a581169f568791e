/// Under which name and in which database the target stores a key of the source.
package struct KeyPlacement: Sendable {
    package static let standaloneDatabases = 0..<16

    package let hashTag: String
    package let isStandalone: Bool

    package init(hashTag: String, isStandalone: Bool) {
        self.hashTag = hashTag
        self.isStandalone = isStandalone
    }

    package func storedDatabase(for database: Int) -> Int { isStandalone ? 0 : database }

    package func prefix(for database: Int) -> [UInt8] {
        guard !hashTag.isEmpty else { return [] }
        return Array((isStandalone && database > 0 ? "db\(database):{\(hashTag)}" : "{\(hashTag)}").utf8)
    }

    /// Matches all stored keys, and perhaps others.
    package var pattern: String { hashTag.isEmpty ? "*" : "*{\(hashTag)}*" }

    /// Returns those of the target's `keys` that the moved clients would see.
    package func owned(among keys: [[UInt8]], inStoredDatabase database: Int) -> [[UInt8]] {
        guard storedDatabase(for: database) == database else { return [] }
        let prefixes = (isStandalone ? Self.standaloneDatabases : 0..<1).map(prefix)
        return keys.filter { key in prefixes.contains { key.starts(with: $0) } }
    }
}
