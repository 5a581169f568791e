import Migration

/// Compares keys of the source and the target by type, value and expiry.
struct KeyComparison {
    let source: Source
    let target: Target
    let records: RunRecords

    /// Notes the values of the equal ones in the ledger, so that a later run can tell whether somebody has changed them.
    func differences(among keys: [SizedKey], in database: Int) throws -> [Key] {
        let originals = try source.dumps(of: keys.map(\.key), in: database)
        let copies = try target.dumps(of: keys.map(\.key), in: database)
        // Equal values have different dumps in another encoding, or in another order of a hash table.
        let doubtful = keys.indices.filter { !originals[$0].matches(copies[$0]) }.map { keys[$0] }
        let differing = try differingContents(among: doubtful, in: database)
        let excluded = Set(differing)
        try records.note(copies.filter { excluded.isEmpty || !excluded.contains($0.key) }.compactMap { $0.ledgerLine(in: database) })
        return differing
    }

    /// Keys that are about to expire are left out, because one server drops them before the other.
    private func differingContents(among keys: [SizedKey], in database: Int) throws -> [Key] {
        let (long, others) = try PagedStream.separate(keys, in: database, source)
        var differing: [(key: Key, firstExpiry: Int)] = []
        for stream in long {
            let copier = StreamCopier(stream, in: database, from: source, to: target)
            guard let outline = try copier.original.outline(), try !copier.isEqual(to: outline) else { continue }
            differing.append((stream.key, outline.expiry > 0 ? outline.expiry : .max))
        }
        for batch in KeyBatches.forContents(others) {
            let copies = try target.contents(of: batch, in: database)
            for (index, original) in try source.contents(of: batch, in: database).enumerated() where !original.matches(copies[index]) {
                differing.append((batch[index], min(original.firstExpiry, copies[index].firstExpiry)))
            }
        }
        guard !differing.isEmpty else { return [] }
        let soon = try source.link.time() + 2 * Preflight.clockDifferenceMillisecondsMax
        return differing.filter { $0.firstExpiry > soon }.map(\.key)
    }
}
