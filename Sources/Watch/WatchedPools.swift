import Certificates
import EventLoop
import Logging
import Observability
import Sentinel
import Settings

/// One pool with its watch, on the control loop.
package final class WatchedPool {
    package let name: String
    package let context: WatchContext
    /// The pool's settings.
    package fileprivate(set) var settings: Settings.Pool
    package fileprivate(set) var watch: any PoolWatch
    package private(set) lazy var survey = NodeSurvey(context)
    /// Nil if only the master answers reads.
    fileprivate var replicas: ReplicaWatch?
    /// What it is to the pool ``cluster``.
    package let role: NodeRole
    /// Nil without sentinels. Shared by all pools that are not described under `pools`.
    fileprivate var sentinels: SentinelWatcher?
    /// The index of the cluster that this is a node of; nil for a pool of the configuration.
    package let cluster: Int?
    private var linkRefusals = LinkRefusals()
    private var linkFailureReportedAt = 0
    /// Whether it is no longer in the configuration.
    package fileprivate(set) var isGone = false

    fileprivate init(
        _ settings: Settings.Pool, _ context: WatchContext, _ sentinels: SentinelWatcher?, _ watch: any PoolWatch, nodeOf cluster: Int? = nil,
        role: NodeRole = .master
    ) {
        self.role = role
        self.cluster = cluster
        name = settings.name
        self.settings = settings
        self.context = context
        self.sentinels = sentinels
        self.watch = watch
    }

    /// The last failovers, oldest first, including one in progress.
    package var failovers: [FailoverRecord] { watch.recorder?.records ?? [] }

    /// Begins to follow the replicas, if they may answer reads.
    fileprivate func followReplicas() {
        replicas?.stop()
        replicas = settings.source.hasReplicas && settings.redis.reading.policy != .master ? ReplicaWatch(context, watch) : nil
        replicas?.start()
    }

    package var failoversUnderWay: Int { watch.recorder?.underWayCount ?? 0 }

    /// Whether the master refuses the password of the clients' links.
    fileprivate var areLinksRefused: Bool { linkRefusals.isRefused(now: context.loop.nowMilliseconds) }

    /// Records the master's refusal of a client's link; nil once it accepts the password again.
    package func linksRefused(_ words: String?) {
        guard let words else { return linkRefusals.ended() }
        linkRefusals.refused(name, context.linkCredentials, words, context.log, now: context.loop.nowMilliseconds)
    }

    /// Reports a failed link to the watch, but not each of many that fail together.
    package func linkFailed() {
        guard context.loop.nowMilliseconds - linkFailureReportedAt >= Self.linkFailureMilliseconds else { return }
        linkFailureReportedAt = context.loop.nowMilliseconds
        watch.linkFailed()
    }

    /// The shortest time between two reports of failed links.
    private static let linkFailureMilliseconds = 50
}

/// All current and former pools with their watches, by index.
package final class WatchedPools {
    package private(set) var all: [WatchedPool] = []
    /// The index of each pool that is no node of another, by name.
    private var indices: [String: Int] = [:]
    private let makeContext: (_ index: Int, _ pool: Settings.Pool, _ settings: Settings, _ tls: UpstreamTLSContexts) -> WatchContext

    package init(_ makeContext: @escaping (_ index: Int, _ pool: Settings.Pool, _ settings: Settings, _ tls: UpstreamTLSContexts) -> WatchContext) {
        self.makeContext = makeContext
    }

    /// The pools in the current configuration.
    package var current: [WatchedPool] { all.filter { !$0.isGone && $0.cluster == nil } }

    /// Returns the indices of the pools that count failures on behalf of `pool`, because their routes lead there. A cluster counts its own.
    package func leading(to pool: Int) -> [Int] {
        guard all.indices.contains(pool), !all[pool].settings.source.isCombined else { return [] }
        return current.compactMap { other in
            guard case .routes(let routes, _) = other.settings.source, routes.contains(where: { $0.pool == all[pool].name }) else { return nil }
            return other.context.pool
        }
    }

    func index(of name: String) -> Int? { indices[name].flatMap { all[$0].isGone ? nil : $0 } }

    /// Applies new settings: watches new pools, restarts the watches of pools that have moved, and ends those of removed pools.
    package func apply(_ settings: Settings, _ tls: TLSContexts) {
        let common = settings.pools.filter { !$0.isDescribed && index(of: $0.name) == nil }
        if !common.isEmpty { add(common, settings, tls) }
        for pool in settings.pools {
            // A pool that returns gets its old index, so that reloads don't make the tables grow.
            guard let known = indices[pool.name].map({ all[$0] }) else {
                add([pool], settings, tls)
                continue
            }
            let (former, wasGone) = (known.settings, known.isGone)
            (known.settings, known.isGone) = (pool, false)
            (known.context.settings, known.context.tls) = (settings.scoped(to: pool), tls[pool: pool.name])
            // If TLS was switched on or off, the old links must not be used any longer. And a password for new servers must not be shown
            // to the old ones, to which links would go until the new master is found.
            let hasOtherServers = !pool.hasServers(of: former)
            if hasOtherServers { known.context.routes.otherServersFollow() }
            let isPasswordForOthers = pool.redis.credentials != former.redis.credentials && hasOtherServers
            if (pool.redis.tls == nil) != (former.redis.tls == nil) || isPasswordForOthers { known.context.routes.close() }
            if wasGone || !pool.isWatched(as: former) { restartWatch(known) }
        }
        for node in all {
            guard let cluster = node.cluster else { continue }
            (node.settings, node.context.settings, node.context.tls) = (
                all[cluster].settings, all[cluster].context.settings, all[cluster].context.tls
            )
        }
        let wanted = Set(settings.pools.map(\.name))
        for known in current where !wanted.contains(known.name) {
            known.isGone = true
            end(known)
            known.context.routes.close()
        }
    }

    package func stop() { for pool in current { end(pool) } }

    private func end(_ pool: WatchedPool) {
        pool.replicas?.stop()
        pool.replicas = nil
        pool.watch.stop()
        pool.survey.stop()
        pool.context.observers.closeUnused()
        pool.sentinels?.stop()
        pool.sentinels = nil
    }

    /// Adds `pools`, which share their sentinels.
    private func add(_ pools: [Settings.Pool], _ settings: Settings, _ tls: TLSContexts) {
        let contexts = pools.enumerated().map {
            makeContext(all.count + $0.offset, $0.element, settings.scoped(to: $0.element), tls[pool: $0.element.name])
        }
        let (sentinels, watches) = makeWatches(pools, contexts)
        for (index, pool) in pools.enumerated() {
            indices[pool.name] = all.count
            all.append(WatchedPool(pool, contexts[index], sentinels, watches[index]))
        }
        for watch in watches { watch.start() }
        sentinels?.start()
        for pool in all.suffix(pools.count) { pool.followReplicas() }
    }

    private func makeWatches(_ pools: [Settings.Pool], _ contexts: [WatchContext]) -> (SentinelWatcher?, [any PoolWatch]) {
        if case .routes(let routes, let faults)? = pools.first?.source {
            return (nil, contexts.map { RoutedPools($0, routes, faults, name: pools[0].name, pools: indices) })
        }
        if case .fixed(let servers)? = pools.first?.source { return (nil, contexts.map { FixedUpstream($0, servers, name: pools[0].name) }) }
        if case .cluster(let nodes)? = pools.first?.source { return (nil, contexts.map { ClusterWatch($0, nodes, name: pools[0].name) }) }
        guard let first = contexts.first else { return (nil, []) }
        let sentinels = SentinelWatcher(first)
        let watches = zip(pools, contexts).map { MasterWatch($1, sentinels, masterName: $0.masterName, poolName: $0.name) }
        sentinels.masters = watches
        return (sentinels, watches)
    }

    /// Returns how writes are confirmed at the master of `pool`, or at each of its cluster.
    package func writeFacts(of pool: WatchedPool) -> [WriteFacts] {
        let shards = pool.watch.cluster?.shards.compactMap(\.pool) ?? [pool.context.pool]
        return shards.compactMap { all[$0].context.replication.facts }
    }

    /// Whether the master of `pool`, or a node of its cluster, refuses the password of the clients' links.
    package func areLinksRefused(of pool: WatchedPool) -> Bool {
        all.contains { ($0 === pool || $0.cluster == pool.context.pool) && $0.role != .standby && $0.areLinksRefused }
    }

    /// Adds a node of the cluster `pool`, or a replica that answers its reads, and returns its context.
    package func addNode(of pool: Int, named name: String, as role: NodeRole) -> WatchContext {
        let cluster = all[pool]
        var settings = cluster.settings
        settings.name = "\(cluster.name)/\(name)\(role == .master ? "" : " (\(role))")"
        // A node that comes back keeps its index, so that the tables do not grow.
        if let known = all.first(where: { $0.name == settings.name && $0.cluster == pool }) {
            known.watch = ClusterNodeWatch(role == .master ? cluster.watch : nil, name: settings.name)
            return known.context
        }
        let context = makeContext(all.count, cluster.settings, cluster.context.settings, cluster.context.tls)
        context.observers = cluster.context.observers
        all.append(
            WatchedPool(
                settings, context, nil, ClusterNodeWatch(role == .master ? cluster.watch : nil, name: settings.name), nodeOf: pool, role: role))
        return context
    }

    /// Replaces the watch of a pool that has other sentinels or servers now.
    private func restartWatch(_ pool: WatchedPool) {
        let isPaused = pool.watch.topology.isPaused
        end(pool)
        let (sentinels, watches) = makeWatches([pool.settings], [pool.context])
        guard let watch = watches.first else { return }
        (pool.sentinels, pool.watch) = (sentinels, watch)
        if isPaused { watch.pause(true) }
        watch.start()
        sentinels?.start()
        pool.followReplicas()
    }
}
