import Synchronization

/// Leads from the hash of a script as its client wrote it to the hash of the text that Redis got.
///
/// One text follows from the other, so an entry holds for every server and client. A script that is not here gets NOSCRIPT, after which
/// clients send its text. There are two halves: scripts in use move to the young one, which replaces the old one when it is full.
final class TranslatedScripts: Sendable {
    /// For all loops, because a client's requests arrive at any of them.
    static let shared: TranslatedScripts = TranslatedScripts(countMax: 4096)

    private struct Halves {
        var young: [ScriptHash: ScriptHash] = [:]
        var old: [ScriptHash: ScriptHash] = [:]

        mutating func insert(_ sent: ScriptHash, for written: ScriptHash, countMax: Int) {
            if young.count >= countMax / 2, young[written] == nil { old = exchange(&young, with: [:]) }
            young[written] = sent
        }
    }

    private let halves: Mutex<Halves> = Mutex(Halves())
    private let countMax: Int

    init(countMax: Int) { self.countMax = countMax }

    func note(_ written: ScriptHash, sentAs sent: ScriptHash) {
        halves.withLock { $0.insert(sent, for: written, countMax: countMax) }
    }

    /// Returns nil for a script that was sent as written, or that has been forgotten.
    func sentHash(of written: ScriptHash) -> ScriptHash? {
        halves.withLock { halves in
            if let sent: ScriptHash = halves.young[written] { return sent }
            guard let sent: ScriptHash = halves.old[written] else { return nil }
            halves.insert(sent, for: written, countMax: countMax)
            return sent
        }
    }
}
