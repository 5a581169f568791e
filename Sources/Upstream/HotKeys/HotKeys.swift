import Cache
import EventLoop
import Forwarding
import Observability
import RESP

/// Answers reads of chosen keys from memory, on one loop and for one master or cluster.
///
///     client's read ──▶ KeyCache ──not remembered──▶ KeyFetcher ──▶ master
///                          ▲ ▲                                        │
///                          │ └── changes by anybody ── ChangeListener ┘
///                          └──── changes by clients of this process, before they are answered
///
/// Nothing is answered from memory unless every master reports the changes of its keys.
public final class HotKeys {
    /// What a fetcher reads: for one user, database and protocol, and from one master, so that a slow one holds up no other.
    private struct Source: Hashable {
        let state: SessionState
        let master: Int
    }

    /// Most links over which keys are read at a time.
    private static let fetchersMax = 64

    let keys: CachedKeys
    private unowned let pool: UpstreamPool
    private let context: LoopContext
    private var cache: KeyCache
    private var fetchers: [Source: KeyFetcher] = [:]
    /// By the number of the master's pool.
    private var listeners: [Int: ChangeListener] = [:]
    private var isInformed = false
    /// The users who read keys whose changes Redis does not report to the proxy's own user.
    private var unreportedIdentities: Set<Int> = []

    init(_ keys: CachedKeys, _ pool: UpstreamPool, _ context: LoopContext) {
        (self.keys, self.pool, self.context) = (keys, pool, context)
        cache = KeyCache(keys, loopCount: context.loopCount, .shared, seed: Chance.number())
    }

    /// How a client's read is answered.
    public enum Answer {
        /// How long ago Redis was asked, in milliseconds; nil if it was asked for this client.
        case reply(ArraySlice<UInt8>, age: Int?)
        /// The client must ask Redis itself.
        case ask
        /// The client is told when it can read again, as ``MasterWaiter/masterMayBeReachable()``.
        case wait
    }

    /// Returns how a read is answered. The client must be ready to send it to the master, and await nothing.
    @inline(__always)
    public func answer(_ request: Span<UInt8>, _ frame: RequestFrame, _ state: borrowing SessionState, for client: RequestLedger.Owner) -> Answer {
        guard isInformed, keys.coversArgument(of: request, frame) else { return .ask }
        switch cache.readAgain(request, key: frame.second, state, now: context.loop.nowMilliseconds) {
        case .reply(let reply, let age): return .reply(reply, age: age)
        case .ask: return .ask
        default: return read(request, frame, copy state, for: client)
        }
    }

    @inline(never)
    private func read(_ request: Span<UInt8>, _ frame: RequestFrame, _ state: SessionState, for client: RequestLedger.Owner) -> Answer {
        guard !unreportedIdentities.contains(state.identity), let key = keys.key(of: request, frame) else { return .ask }
        switch cache.read(request, key: key, state, for: client, now: context.loop.nowMilliseconds) {
        case .reply(let reply, let age): return .reply(reply, age: age)
        case .ask: return .ask
        case .wait: return .wait
        case .fetch(let number):
            if let source = source(of: request.extracting(key), state.shared, at: pool),
                fetcher(for: source)?.fetch(number, request, key: key) == true
            {
                listeners[source.master]?.checkRight(to: request.extracting(key), readBy: state.identity)
                // It reaches Redis, though on a link that no client owns.
                request.withUnsafeBytes { context.offer($0, count: 1, of: client) }
                return .wait
            }
            _ = cache.fetched(number, nil, expiresIn: nil, now: 0)
            return .ask
        }
    }

    /// Returns nil if the key has no master now.
    private func source(of key: Span<UInt8>, _ state: SessionState, at pool: UpstreamPool) -> Source? {
        guard let group = pool.serverGroup else { return Source(state: state, master: pool.index) }
        guard let node = group.map.master(of: key), context.pools.indices.contains(node) else { return nil }
        return Source(state: state, master: node)
    }

    private func fetcher(for source: Source) -> KeyFetcher? {
        if let known = fetchers[source] { return known }
        if fetchers.count >= Self.fetchersMax, let idle = fetchers.first(where: { $0.value.isIdle }) {
            idle.value.stop()
            fetchers[idle.key] = nil
        }
        guard fetchers.count < Self.fetchersMax else { return nil }
        let fetcher = KeyFetcher(context.pools[source.master], context, source.state, valueBytesMax: keys.valueBytesMax) { [unowned self] in
            fetched($0, $1, $2, wasHeldUp: $3)
        }
        fetchers[source] = fetcher
        return fetcher
    }

    private func fetched(_ number: Int, _ reply: [UInt8]?, _ expiry: KeyCache.Expiry?, wasHeldUp: Bool) {
        guard let fetched = cache.fetched(number, reply, expiresIn: expiry, wasHeldUp: wasHeldUp, now: context.loop.nowMilliseconds) else { return }
        for client in fetched.clients {
            cache.hand(fetched, to: client)
            (context.clients[client] as? any MasterWaiter)?.masterMayBeReachable()
            cache.handedOver()
        }
    }

    // MARK: Changes

    func loopWatches(_ keys: WatchedKeys?) { cache.watched = keys }

    /// Forgets everything: what has changed since may not be known.
    private func forgetAll() {
        cache.forgetAll()
        unreportedIdentities = []
    }

    /// Looks after the listeners.
    func sweep(now: Int) {
        let masters = pool.hasRoute ? self.masters : []
        for (number, listener) in listeners where !masters.contains(number) {
            listener.stop()
            listeners[number] = nil
            forgetAll()
        }
        for number in masters where listeners[number] == nil { listeners[number] = listener(to: number) }
        for listener in listeners.values where !listener.sweep(now: now) { forgetAll() }
        update()
    }

    /// The numbers of the masters' pools. None if reads may go to replicas, which can be older, if keys have other names at the master, or if
    /// faults are injected, which are meant for the clients' reads.
    private var masters: [Int] {
        guard let group = pool.serverGroup else { return [pool.index] }
        return group.map.hasReplicas || group.map.hasFaults || group.map.routes?.renamesKeys == true ? [] : group.servers.map(\.index)
    }

    private func listener(to number: Int) -> ChangeListener? {
        guard context.pools.indices.contains(number) else { return nil }
        return ChangeListener(context.pools[number], context, request: keys.trackingRequest) { [unowned self] key in
            if let key { cache.reportedChange(of: key) } else { forgetAll() }
        } ended: { [unowned self] in
            forgetAll()
            update()
        } refused: { [unowned self] words in
            context.boundReached("cache", "Redis does not report changes, so nothing is answered from memory", ["error": "\(words)"])
        } missesKey: { [unowned self] identity in
            guard unreportedIdentities.insert(identity).inserted else { return }
            cache.forgetAll()
            context.boundReached(
                "cache", "Redis reports no changes of keys that redis.user may not read, so their readers get no answers from memory",
                ["fix": "give that user +pttl, and a pattern such as %R~config:* for each of cache.keys"])
        }
    }

    private func update() {
        let isInformed = !listeners.isEmpty && listeners.values.allSatisfy(\.isListening)
        if isInformed != self.isInformed { forgetAll() }
        self.isInformed = isInformed
    }

    /// Notes that other masters may have the keys.
    func mastersChanged() {
        isInformed = false
        forgetAll()
    }

    func stop() {
        // First, because the clients that wait for a read ask again.
        mastersChanged()
        for listener in listeners.values { listener.stop() }
        listeners = [:]
        // The clients that wait for a read now ask Redis themselves. The cache must not be informed, or they would begin another one.
        for fetcher in exchange(&fetchers, with: [:]).values { fetcher.stop() }
        // The pool's counters never go down.
        count(in: &pool.counters)
        pool.counters.cacheBytes = 0
    }

    func count(in counters: inout PoolCounters) {
        counters.cacheCount += 1
        counters.cacheHits += cache.hitCount
        counters.cacheMisses += cache.missCount
        counters.cacheOutdated += cache.outdatedCount
        counters.cacheBytes += cache.byteCount
        for (reason, count) in cache.dropped.enumerated() { counters.cacheDrops[reason, default: 0] += count }
    }
}
