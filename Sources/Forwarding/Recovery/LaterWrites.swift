import RESP

/// The keys that a client's later requests may have written before their link was lost. A read that ran again would see those writes.
///
/// It gets the lost requests of one client backwards, from the newest to the oldest.
struct LaterWrites {
    private let table: CommandTable
    private let scriptsDeclareKeys: Bool
    private var keys: Set<[UInt8]> = []
    private var includesAllKeys: Bool = false

    init(_ kinds: CommandKinds, scriptsDeclareKeys: Bool) {
        table = kinds.fullTable
        self.scriptsDeclareKeys = scriptsDeclareKeys
    }

    /// Returns the verdict on the next earlier request, which is `verdict` unless that would let a read see a later write.
    ///
    /// - Parameter request: all commands of a transaction that has one verdict; empty if it was not kept.
    mutating func revised(_ verdict: ReturnedRequest, on request: [UInt8]) -> ReturnedRequest {
        switch verdict {
        case .rerun: return mayHaveChanged(request.span) ? .unknown : verdict
        // The commands of a transaction that may have run get QUEUED.
        case .unknown, .reply:
            includesAllKeys = includesAllKeys || request.isEmpty
            KeptRequest.forEach(in: request.span, countMax: .max) { note($0) }
        case .resend, .notExecuted: break
        }
        return verdict
    }

    private mutating func note(_ request: Span<UInt8>) {
        guard !includesAllKeys else { return }
        let reach = KeyReach(request, table)
        guard reach?.mayWrite != false else { return }
        guard let reach, let written = keys(of: request, reach) else {
            includesAllKeys = true
            return
        }
        keys.formUnion(written)
    }

    private func mayHaveChanged(_ read: Span<UInt8>) -> Bool {
        guard includesAllKeys || !keys.isEmpty, let reach = KeyReach(read, table), reach.readsData else { return false }
        guard !includesAllKeys, let readKeys = keys(of: read, reach) else { return true }
        return !keys.isDisjoint(with: readKeys)
    }

    /// Returns nil if the request may use any key.
    private func keys(of request: Span<UInt8>, _ reach: KeyReach) -> [[UInt8]]? {
        var found: [[UInt8]] = []
        let isComplete: Bool = reach.forEachKey(in: request, scriptsDeclareKeys: scriptsDeclareKeys) { found.append([UInt8]($0)) }
        let isStandaloneScript: Bool = reach.isScript && found.contains { AbsentKey.matches($0.span) }
        return isComplete && !isStandaloneScript ? found : nil
    }
}
