import Bytes

/// Decides whether a master may be on the losing side of a partition (`sentinel.on_quorum_loss: protect`). Pure: it receives the time.
///
///     in touch ──no majority reaches it, and a replica that could be promoted is lost──▶ cut off
///        ▲                                                                                  │
///        └──────────────a majority backs the master, or no such replica is lost─────────────┘
///
/// A replica is lost if the master lists it, and hears nothing from it. One whose process ends closes its connection, and leaves the list
/// at once. A lost one leaves it after `repl-timeout`, and stays lost.
package struct Isolation: Sendable {
    /// The master counts whole seconds, so a healthy replica seems silent for a moment now and then.
    private static let silenceMilliseconds: Int = 200
    private static let silentCountMax: Int = 256

    /// Since when each has been silent, in monotonic milliseconds.
    private var silentSince: [Endpoint: Int] = [:]
    /// The last word of each sentinel on whether it could promote a replica. Those beyond a partition know better than those that answer.
    private var verdicts: [SentinelID: [Endpoint: Bool]] = [:]
    /// The replicas for which writes are stopped; empty while the master is in touch.
    package private(set) var lostReplicas: [Endpoint] = []

    package init() {}

    package var isCutOff: Bool { !lostReplicas.isEmpty }
    package var hasSilentReplica: Bool { !silentSince.isEmpty }

    package mutating func sentinelReported(_ report: SentinelReport, by sentinel: SentinelID) {
        verdicts[sentinel] = Dictionary(report.replicas.map { ($0.endpoint, $0.isPromotable) }) { $0 || $1 }
    }

    package mutating func keep(_ sentinels: Set<SentinelID>) { verdicts = verdicts.filter { sentinels.contains($0.key) } }

    package mutating func masterChanged() { silentSince = [:] }

    /// Takes the master's list of its replicas.
    ///
    /// - Parameter isBacked: whether a majority answers, whose word ends the memory of a replica that is gone.
    package mutating func masterListed(_ listed: Set<Endpoint>, silent: Set<Endpoint>, isBacked: Bool, now: Int) {
        silentSince = silentSince.filter { replica, _ in
            listed.contains(replica) ? silent.contains(replica) : !isBacked || isPromotable(replica) ?? false
        }
        for replica in silent where silentSince[replica] == nil && silentSince.count < Self.silentCountMax {
            silentSince[replica] = now
        }
    }

    /// - Parameters:
    ///   - hasMajority: whether most sentinels answer, and do not miss the master.
    ///   - isBacked: whether they also name this master, and none is replacing it. The first answers after a partition may not.
    package mutating func review(hasMajority: Bool, isBacked: Bool, now: Int) {
        guard isCutOff ? !isBacked : !hasMajority else {
            lostReplicas = []
            return
        }
        // Sentinels may conceal a replica, or spell it otherwise.
        let lost = silentSince.filter { now - $1 >= Self.silenceMilliseconds && isPromotable($0) ?? true }
        lostReplicas = lost.keys.sorted { $0.description < $1.description }
    }

    /// Returns nil if no sentinel lists `replica`.
    private func isPromotable(_ replica: Endpoint) -> Bool? {
        let words: [Bool] = verdicts.values.compactMap { $0[replica] }
        return words.isEmpty ? nil : words.contains(true)
    }
}
