import Migration

/// Deals with what an earlier run has left at the target. Its record alone proves little: the servers may have changed since.
struct FormerRun {
    private static let unfencing = "remove moves_to from every instance, and then lift the fence by REPLICAOF NO ONE"

    let source: Source
    let target: Target
    let records: RunRecords

    var lostCopy: Obstacle { Obstacle("the source is fenced, but \(target.title) has no complete copy; correct moves_to, or \(Self.unfencing)") }

    /// Removes the record of a cutover after which the source serves again. Returns whether there was one.
    ///
    /// - Parameter needsEmptyTarget: whether a new copy is to follow. The target's keys are never removed, because clients have had them.
    func removeUndoneCutover(needsEmptyTarget: Bool) throws -> Bool {
        guard try records.read().contains(where: { $0?.state == .moved }) else { return false }
        let situation = "a cutover to \(target.title) has happened, and \(source.title) has lost its fence since"
        let onward = "to stay there, stop the old servers and finish the configuration"
        guard try records.arrivalCount() == 0 else {
            throw Obstacle("\(situation); instances serve their clients from there; \(onward); to go back, first remove moves_to from them")
        }
        if needsEmptyTarget, let key = try target.anyKey(afterEachPage: source.keepAlive) {
            throw Obstacle("\(situation); clients may have written to keys there, such as \(key); \(onward); to move anew, empty it")
        }
        Progress.say("removing the record of a cutover that was undone from \(target.title)")
        try records.removeAll()
        return true
    }

    /// Removes the copy with its record. It removes nothing if others have written among it, because they may depend on all of it.
    func discardCopy() throws {
        let entries = try records.readAll()
        guard !entries.isEmpty else { return try records.removeLedger() }
        let ledger = try records.readLedger(afterEachPage: source.keepAlive)
        // 0.4.0 has kept no ledger, so the source's names stand for it.
        let hasLedger = entries.contains { $0.stamp != nil }
        if try containsCopy(ledger, hasLedger: hasLedger) {
            Progress.say("removing the copy of a former run from \(target.title)")
            try target.scan(afterEachPage: source.keepAlive) { keys, database in
                let copied = try hasLedger ? keys.filter { ledger.hasName(of: .init(key: $0, in: database)) } : namesakes(of: keys, in: database)
                _ = try target.ask(KeyCommand("UNLINK"), about: copied, in: database)
                return true
            }
        }
        let originals = hasLedger ? [:] : try FunctionCopier.libraries(at: source.link)
        for master in target.masters {
            for (name, code) in try FunctionCopier.libraries(at: master) {
                if originals[name] == code || ledger.vouches(for: .init(library: name, code: code)) { try master.call("FUNCTION", "DELETE", name) }
            }
        }
        try records.removeAll()
    }

    /// Completes the cutover of a run that has fenced the source.
    func completeCutover() throws {
        var evidence = MoveEvidence(source: .fenced(try source.stamp(target.placement)), records: try records.read())
        evidence.targetHasKeys = try target.anyKey(afterEachPage: source.keepAlive) != nil
        guard MoveVerdict(evidence) != .nowhere, let entry = evidence.recordedCutover ?? evidence.records[0] else { throw lostCopy }
        guard evidence.targetHasKeys == true || entry.stamp?.hasKeys == false else {
            throw Obstacle("a former run has made the cutover, but \(target.title) is empty now; unless its clients did that, \(Self.unfencing)")
        }
        try records.write(.moved, entry.stamp)
    }

    /// Returns whether the target's keys are the copy, and false if none of them is.
    private func containsCopy(_ ledger: CopyLedger, hasLedger: Bool) throws -> Bool {
        var hasCopy = false
        var stranger: String?
        try target.scan(afterEachPage: source.keepAlive) { keys, database in
            let strangers = try hasLedger ? strangers(among: keys, in: database, ledger) : Set(keys).subtracting(namesakes(of: keys, in: database))
            hasCopy = hasCopy || strangers.count < Set(keys).count
            stranger = stranger ?? strangers.first.map { target.name(of: $0, in: database) }
            return !hasCopy || stranger == nil
        }
        guard hasCopy, let stranger else { return hasCopy }
        throw Obstacle(
            "\(target.title) has the copy of a former run, and also the key \(stranger), which was added or changed since; "
                + "nothing is removed, because somebody may use that pool; if nobody does, empty it")
    }

    private func strangers(among keys: [Key], in database: Int, _ ledger: CopyLedger) throws -> Set<Key> {
        var strangers = Set(keys.filter { !ledger.hasName(of: .init(key: $0, in: database)) })
        for batch in KeyBatches.forDumps(try target.sizes(of: keys.filter { !strangers.contains($0) }, in: database)) {
            for dump in try target.dumps(of: batch.map(\.key), in: database) {
                if let line = dump.ledgerLine(in: database), !ledger.vouches(for: line) { strangers.insert(dump.key) }
            }
        }
        return strangers
    }

    private func namesakes(of keys: [Key], in database: Int) throws -> [Key] {
        zip(keys, try source.types(of: keys, in: database)).filter { $1 != "none" }.map(\.0)
    }
}
