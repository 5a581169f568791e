import Cache
import Settings

extension CachedKeys {
    package init(_ cache: Settings.Cache) {
        self.init(
            patterns: cache.keys, commands: cache.commands, bytesMax: cache.bytesMax, valueBytesMax: cache.valueBytesMax,
            ageMax: cache.ageMaxMilliseconds, isStrict: cache.isStrict)
    }
}

extension UpstreamPool {
    /// Keeps one cache for each kind that the pool's services ask for. Those that stay the same keep their content.
    package func keepCaches(of wanted: [CachedKeys]) {
        let former = caches.map(\.keys)
        for cache in caches where !wanted.contains(cache.keys) { cache.stop() }
        caches.removeAll { !wanted.contains($0.keys) }
        for keys in wanted where !caches.contains(where: { $0.keys == keys }) { caches.append(HotKeys(keys, self, context)) }
        if caches.map(\.keys) != former { context.cachedKeysChanged() }
    }

    /// Returns the cache for clients of the loop's service with this index; nil if it has none, or leads to another pool by now.
    @inline(__always) public func hotKeys(of service: Int) -> HotKeys? {
        !caches.isEmpty && context.services[service].pool === self ? context.services[service].hotKeys : nil
    }
}

/// What clients write to keys that any pool answers from memory.
extension LoopContext {
    fileprivate func cachedKeysChanged() {
        let caches = pools.flatMap(\.caches)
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
    @inline(never) func noteWrites(_ requests: UnsafeRawBufferPointer, count: Int, _ watched: WatchedKeys) {
        writes.sent(requests.bindMemory(to: UInt8.self).span, count: count, after: session.ledger.count, watched, .shared)
    }

    /// Lets all unanswered requests count as writes to any key.
    public func writesWereOverlooked() { writes.overlooked(session.ledger.count) }
}
