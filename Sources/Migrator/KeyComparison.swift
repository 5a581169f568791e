import Migration

/// Compares keys of the source and the target by type, value and expiry.
struct KeyComparison {
    let source: Source
    let target: Target

    /// Keys that are about to expire are left out, because one server drops them before the other.
    func differences(among keys: [Key], in database: Int) throws -> [Key] {
        let dumps = zip(try source.dumps(of: keys, in: database), try target.dumps(of: keys, in: database))
        // Equal values have different dumps in another encoding, or in another order of a hash table.
        let doubtful = dumps.filter { !$0.matches($1) }.map(\.0.key)
        guard !doubtful.isEmpty else { return [] }
        let copies = try target.contents(of: doubtful, in: database)
        let originals = try source.contents(of: doubtful, in: database)
        let soon = try source.link.time() + 2 * Preflight.clockDifferenceMillisecondsMax
        let differing = doubtful.indices.filter {
            !originals[$0].matches(copies[$0]) && min(originals[$0].firstExpiry, copies[$0].firstExpiry) > soon
        }
        return differing.map { doubtful[$0] }
    }
}
