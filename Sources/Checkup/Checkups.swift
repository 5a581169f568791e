import Diagnosis
import Watch

/// Gives each watched pool a ``Checkup``, and hands it the pool's pictures. A checkup ends with the watch of its pool.
package final class Checkups {
    private final class Entry {
        let checkup: Checkup
        /// The rounds in which the watch still asks the sentinels.
        var awaitedCount: Int = 0

        init(_ checkup: Checkup) { self.checkup = checkup }
    }

    private let isThorough: Bool
    private let inspector: () -> PoolInspector
    /// By the index of the pool.
    private var entries: [Int: Entry] = [:]

    /// - Parameter isThorough: whether the servers may get questions that a running instance spares them.
    package init(of pools: WatchedPools, isThorough: Bool, inspector: @escaping () -> PoolInspector) {
        self.isThorough = isThorough
        self.inspector = inspector
        pools.watchEnded = { [weak self] in self?.entries.removeValue(forKey: $0.context.pool)?.checkup.stop() }
    }

    /// - Parameter listsClients: whether an operator waits for the result, so that the servers may be asked for all their clients.
    package func ask(_ pool: WatchedPool, _ depth: Checkup.Depth, listsClients: Bool = false) {
        let entry: Entry = entries[pool.context.pool] ?? Entry(Checkup(pool.context, isThorough: isThorough))
        entries[pool.context.pool] = entry
        entry.checkup.ask(inspector().picture(of: pool), depth: depth, listsClients: listsClients)
        entry.awaitedCount += 1
        inspector().askSentinels(of: pool, repeatsRefused: depth == .everything) { [weak entry] in entry?.awaitedCount -= 1 }
    }

    package func isWaiting(for pool: WatchedPool) -> Bool { entries[pool.context.pool].map { $0.awaitedCount > 0 || $0.checkup.isWaiting } ?? false }

    package func isOutdated(_ pool: WatchedPool) -> Bool { entries[pool.context.pool]?.checkup.isOutdated(by: inspector().picture(of: pool)) ?? true }

    /// - Parameter isFinal: whether a server that has not answered yet counts as silent.
    package func evidence(of pool: WatchedPool, isFinal: Bool = false) -> PoolEvidence {
        let picture: PoolPicture = inspector().picture(of: pool)
        return entries[pool.context.pool]?.checkup.evidence(in: picture, isFinal: isFinal) ?? picture.evidence
    }

    /// Returns the certificates of the servers and sentinels, by their addresses.
    package func certificates(of pool: WatchedPool) -> [String: CertificateTerm] {
        entries[pool.context.pool]?.checkup.certificates(in: inspector().picture(of: pool)) ?? [:]
    }
}
