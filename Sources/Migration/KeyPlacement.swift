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

    /// Returns those of the target's `keys` that the moved clients would see, by the databases and names that the clients know.
    package func originals(of keys: [[UInt8]], inStoredDatabase stored: Int) -> [Int: [[UInt8]]] {
        guard storedDatabase(for: stored) == stored else { return [:] }
        var originals: [Int: [[UInt8]]] = [:]
        for database in isStandalone ? Array(Self.standaloneDatabases) : [stored] {
            let prefix = prefix(for: database)
            let names = prefix.isEmpty ? keys : keys.filter { $0.starts(with: prefix) }.map { Array($0.dropFirst(prefix.count)) }
            if !names.isEmpty { originals[database] = names }
        }
        return originals
    }
}
