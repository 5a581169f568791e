import Cache
import Settings

extension CachedKeys {
    package init(_ cache: Settings.Cache) {
        self.init(
            patterns: cache.keys, commands: cache.commands, bytesMax: cache.bytesMax, valueBytesMax: cache.valueBytesMax,
            ageMax: cache.ageMaxMilliseconds, isStrict: cache.isStrict)
    }
}

/// The caches of one pool, each for the services that have its settings.
public struct PoolCaches {
    private(set) var all: [HotKeys] = []

    /// Keeps one cache for each kind that the services of `pool` ask for. Those that stay the same keep their content.
    package static func keep(_ wanted: [CachedKeys], at pool: UpstreamPool) {
        let former = pool.caches.all
        for cache in former where !wanted.contains(cache.keys) { cache.stop() }
        var kept = former.filter { wanted.contains($0.keys) }
        for keys in wanted where !kept.contains(where: { $0.keys == keys }) { kept.append(HotKeys(keys, pool, pool.context)) }
        pool.caches.all = kept
        if kept.map(\.keys) != former.map(\.keys) { pool.context.cachedKeysChanged() }
    }

    func mastersChanged() { for cache in all { cache.mastersChanged() } }
}

/// What clients write to keys that any pool answers from memory.
extension LoopContext {
    fileprivate func cachedKeysChanged() {
        let caches = pools.flatMap(\.caches.all)
        let keys = WatchedKeys(caches.map(\.keys))
        for cache in caches { cache.loopWatches(keys) }
        if let keys, keys.isSame(as: watchedKeys) { return }
        KeyVersions.shared.loopWatches(keys, insteadOf: watchedKeys)
        watchedKeys = keys
        // What was sent before may write to them.
        for slot in 0..<clients.slotCount { clients[slot: slot]?.writesWereOverlooked() }
    }
}

extension SharedLink {
    /// Notes what the requests that are sent next may change. They get `count` replies.
    @inline(never) func noteWrites(_ requests: UnsafeRawBufferPointer, count: Int) {
        guard let watched = context.watchedKeys else { return }
        writes.sent(requests.bindMemory(to: UInt8.self).span, count: count, after: session.ledger.count, watched, .shared)
    }

    /// Lets all unanswered requests count as writes to any key.
    public func writesWereOverlooked() { writes.overlooked(session.ledger.count) }
}
