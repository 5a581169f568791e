import Certificates
import EventLoop
import Logging
import Observability
import Sentinel
import Settings

/// One pool with its watch, on the control loop.
package final class WatchedPool {
    package fileprivate(set) var name: String
    package let context: WatchContext
    package fileprivate(set) var settings: Settings.Pool
    /// A node shares the watch of its pool.
    package fileprivate(set) var watch: any PoolWatch
    private unowned let parent: WatchedPool?
    /// The nodes that it has or has had.
    package fileprivate(set) var nodes: [WatchedPool] = []
    package private(set) lazy var survey = NodeSurvey(context)
    /// Nil if only the master answers reads.
    fileprivate var replicas: ReplicaWatch?
    /// What it is to the pool ``cluster``.
    package let role: NodeRole
    /// Nil without sentinels. Shared by all pools that are not described under `pools`.
    fileprivate(set) var sentinels: SentinelWatcher?
    /// The index of the cluster that this is a node of; nil for a pool of the configuration.
    package var cluster: Int? { parent?.context.pool }
    private var linkRefusals = LinkRefusals()
    private var linkFailureReportedAt = 0
    /// Whether it is no longer in the configuration. It keeps its last settings.
    package fileprivate(set) var isGone = false
    /// When the node has left, in monotonic milliseconds; nil while it is in use.
    fileprivate var droppedAt: Int?

    fileprivate init(
        _ settings: Settings.Pool, _ context: WatchContext, _ watch: any PoolWatch, nodeOf parent: WatchedPool? = nil, role: NodeRole = .master
    ) {
        self.watch = watch
        self.role = role
        self.parent = parent
        name = settings.name
        self.settings = settings
        self.context = context
    }

    fileprivate func configure(_ pool: Settings.Pool, _ scoped: Settings, _ tls: UpstreamTLSContexts) {
        isGone = false
        settings = pool
        context.configure(pool, scoped, tls)
    }

    fileprivate func configure(asNodeOf cluster: WatchedPool) { configure(cluster.settings, cluster.context.settings, cluster.context.tls) }

    /// Cuts the links for good. Nothing that is known of the servers applies to the next ones.
    fileprivate func leaveServers() {
        context.routes.close()
        context.routes.otherServersFollow()
        linkRefusals.ended()
    }

    package var finder: (any MasterFinder)? { watch.finder }
    package var shards: [Shard] { finder?.shards ?? [] }
    /// A pool that routes to others has no master that could be silent.
    package var isAnswering: Bool { finder?.isAnswering ?? true }

    /// The last failovers, oldest first, including one in progress.
    package var failovers: [FailoverRecord] { finder?.recorder?.records ?? [] }

    /// Begins to follow the replicas, if they may answer reads.
    fileprivate func followReplicas() {
        replicas?.stop()
        defer { context.observers.closeUnused() }
        replicas = settings.source.hasReplicas && settings.redis.reading.policy != .master ? ReplicaWatch(context, finder) : nil
        replicas?.start()
    }

    package var failoversUnderWay: Int { finder?.recorder?.underWayCount ?? 0 }

    /// Whether its master, or a node of its cluster, refuses the password of the clients' links.
    package var areLinksRefused: Bool {
        role != .standby && linkRefusals.isRefused(now: context.loop.nowMilliseconds) || nodes.contains(where: \.areLinksRefused)
    }

    /// Records the master's refusal of a client's link; nil once it accepts the password again.
    package func linksRefused(_ words: String?) {
        guard let words else { return linkRefusals.ended() }
        linkRefusals.refused(name, "\(context.linkCredentials)", words, context.log, now: context.loop.nowMilliseconds)
    }

    /// Reports that a worker loop has got a reply which no usable master gives. A replica's reply says nothing about its master.
    package func masterDoubted(_ reason: String) { if role == .master { finder?.masterDoubted(reason) } }

    /// Reports a failed link to the watch, but not each of many that fail together.
    package func linkFailed() {
        guard !isGone, role == .master, context.loop.nowMilliseconds - linkFailureReportedAt >= Self.linkFailureMilliseconds else { return }
        linkFailureReportedAt = context.loop.nowMilliseconds
        finder?.linkFailed(at: context)
    }

    /// The shortest time between two reports of failed links.
    private static let linkFailureMilliseconds = 50
}

extension WatchContext {
    fileprivate func configure(_ pool: Settings.Pool, _ scoped: Settings, _ tls: UpstreamTLSContexts) {
        settingsPrefix = pool.settingsPrefix
        settings = scoped
        self.tls = tls
    }
}

/// All current and former pools with their watches, by index.
package final class WatchedPools {
    /// What an index stands for. A loop's pool cannot change its kind.
    private struct Identity: Hashable {
        let name: String
        let isCombined: Bool
        let hasRoutes: Bool

        init(_ pool: Settings.Pool) {
            name = pool.name
            isCombined = pool.source.isCombined
            hasRoutes = !pool.routes.isEmpty
        }
    }

    package private(set) var all: [WatchedPool] = []
    package private(set) var uses: PoolUses = PoolUses()
    /// The index of each pool of the current configuration, by name.
    private var indices: [String: Int] = [:]
    /// The index of each pool that has ever been configured. One that returns gets it again, so that reloads don't make the tables grow.
    private var places: [Identity: Int] = [:]
    /// Called before a pool gets other settings, so that nobody shows a new password to its former servers.
    package var watchEnded: (WatchedPool) -> Void = { _ in }
    package var pauses = Pauses() { didSet { for pool in current { applyPause(to: pool) } } }
    private let makeContext: (_ index: Int, _ pool: Settings.Pool, _ settings: Settings, _ tls: UpstreamTLSContexts) -> WatchContext

    package init(_ makeContext: @escaping (_ index: Int, _ pool: Settings.Pool, _ settings: Settings, _ tls: UpstreamTLSContexts) -> WatchContext) {
        self.makeContext = makeContext
    }

    /// The pools in the current configuration.
    package var current: [WatchedPool] { all.filter { !$0.isGone && $0.cluster == nil } }

    /// Returns the pools that count failures on behalf of `pool`, because their routes lead there. A cluster counts its own.
    package func leading(to pool: WatchedPool) -> [WatchedPool] {
        pool.settings.source.isCombined ? [] : uses.routers(to: pool.name).compactMap { indices[$0] }.map { all[$0] }
    }

    /// Returns the pools whose links ``apply(_:_:announce:)`` would cut.
    package func losingLinks(by settings: Settings) -> [WatchedPool] {
        let wanted = Self.byIdentity(settings)
        return current.filter { $0.settings.routes.isEmpty && wanted[Identity($0.settings)]?.keepsLinks(of: $0.settings) != true }
    }

    /// Asks the sentinels and clusters for which `settings` would end a watch that has a master. Without an answer, nothing would guard it.
    ///
    /// - Parameter done: gets the reasons to refuse the settings.
    package func trySeeds(of settings: Settings, _ tls: TLSContexts, _ done: @escaping ([String]) -> Void) {
        let wanted = Self.byIdentity(settings)
        let watching: [WatchedPool] = current.filter { $0.shards.contains { $0.master != nil } }
        let removed: WatchedPool? = watching.first { wanted[Identity($0.settings)] == nil }
        let trials: [SeedTrial] = settings.pools.compactMap { pool in
            let present: WatchedPool? = current.first { Identity($0.settings) == Identity(pool) }
            // A new pool may take the place of one that is removed.
            guard let former = present ?? removed, watching.contains(where: { $0 === former }) else { return nil }
            switch pool.source {
            case .sentinels where present == nil || !pool.isWatched(as: former.settings): break
            // A cluster's watch takes over the nodes that the former one knows.
            case .cluster where present == nil || !pool.keepsRoute(of: former.settings): break
            default: return nil
            }
            return SeedTrial(pool, former.context.trying(settings.scoped(to: pool), tls[pool: pool.name]))
        }
        var verdicts: [String?] = []
        for trial in trials {
            trial.start { refusal in
                verdicts.append(refusal)
                if verdicts.count == trials.count { done(verdicts.compactMap(\.self)) }
            }
        }
        if trials.isEmpty { done([]) }
    }

    /// Returns the indices of `pools` and of the masters of their clusters.
    package func masterIndices(of pools: [WatchedPool]) -> [Int] {
        let owners = Set(pools.map(\.context.pool))
        return all.indices.filter { all[$0].role == .master && owners.contains(all[$0].cluster ?? $0) }
    }

    private static func byIdentity(_ settings: Settings) -> [Identity: Settings.Pool] {
        Dictionary(settings.pools.map { (Identity($0), $0) }) { first, _ in first }
    }

    /// Applies new settings: ends the watches of removed pools, restarts those of changed pools, and watches new pools.
    ///
    /// - Parameter announce: tells the loops of the pools, and gets those that begin without a route. By then the links to former servers
    ///   are cut, so these never see a new password, and no new watch has started.
    package func apply(_ settings: Settings, _ tls: TLSContexts, announce: ([WatchedPool]) -> Void) {
        let wanted = Self.byIdentity(settings)
        let undisturbed = endOutdatedWatches(wanted)
        let readElsewhere = current.filter {
            undisturbed.contains($0.name) && wanted[Identity($0.settings)]?.redis.reading != $0.settings.redis.reading
        }
        uses = PoolUses(settings)
        indices = [:]
        var unusedIndex: Int = all.count
        for pool in settings.pools {
            let index: Int = places[Identity(pool)] ?? unusedIndex
            if index == unusedIndex { unusedIndex += 1 }
            places[Identity(pool)] = index
            indices[pool.name] = index
        }
        var sentinels: [SentinelWatcher] = []
        let configured = settings.pools.map {
            configure($0, settings.scoped(to: $0), tls[pool: $0.name], keepsWatch: undisturbed.contains($0.name), &sentinels)
        }
        for node in all where !node.isGone {
            if let cluster = node.cluster { node.configure(asNodeOf: all[cluster]) }
        }
        let starting = configured.filter { !undisturbed.contains($0.name) }
        for pool in starting { applyPause(to: pool) }
        announce(starting.filter { !$0.context.routes.hasPlace })
        for pool in starting { pool.watch.start() }
        for watcher in sentinels { watcher.start() }
        for pool in starting + readElsewhere { pool.followReplicas() }
        for pool in readElsewhere { pool.finder?.readPolicyChanged() }
        for pool in configured where undisturbed.contains(pool.name) { pool.finder?.quorumPolicyChanged() }
    }

    /// Ends the watches and the routes that do not fit the `wanted` pools. Returns the names of the pools whose watches go on.
    private func endOutdatedWatches(_ wanted: [Identity: Settings.Pool]) -> Set<String> {
        let leaving = Set(current.filter { wanted[Identity($0.settings)] == nil }.map(\.name))
        var undisturbed: Set<String> = []
        for pool in current {
            let next = wanted[Identity(pool.settings)]
            // Routes know their pools by index, which changes with a pool's kind.
            let targets = pool.settings.routes.flatMap { [$0.pool] + $0.mirrors.map(\.pool) }
            if next?.isWatched(as: pool.settings) == true, leaving.isDisjoint(with: targets) {
                undisturbed.insert(pool.name)
                continue
            }
            end(pool)
            pool.isGone = next == nil
            guard next?.keepsRoute(of: pool.settings) != true else { continue }
            let nodes = pool.nodes
            if next?.hasServers(of: pool.settings) == true {
                for part in [pool] + nodes { part.context.routes.close() }
            } else {
                for part in [pool] + nodes { part.leaveServers() }
                for node in nodes { node.isGone = true }
                // Their links would wait for a next master to settle their writes.
                for part in [pool] + nodes where part.isGone { part.context.replication.retire() }
            }
        }
        return undisturbed
    }

    /// Gives `pool` its settings, and a new watch unless it keeps its present one. Nothing is started.
    ///
    /// - Parameter watchers: gets the watcher of the pool's sentinels, if that is a new one.
    private func configure(
        _ pool: Settings.Pool, _ scoped: Settings, _ tls: UpstreamTLSContexts, keepsWatch: Bool, _ watchers: inout [SentinelWatcher]
    ) -> WatchedPool {
        let index: Int = indices[pool.name] ?? all.count
        if index == all.count {
            let context = makeContext(index, pool, scoped, tls)
            context.configure(pool, scoped, tls)
            all.append(WatchedPool(pool, context, makeWatch(for: pool, context, &watchers)))
        } else {
            all[index].configure(pool, scoped, tls)
            guard !keepsWatch else { return all[index] }
            let watch = makeWatch(for: pool, all[index].context, &watchers)
            for part in [all[index]] + all[index].nodes { part.watch = watch }
        }
        all[index].sentinels = watchers.first { $0.masters.contains { $0 === all[index].watch } }
        return all[index]
    }

    private func applyPause(to pool: WatchedPool) {
        let isPaused = pauses.cover(pool.settings)
        // The route outlasts its watches, and may be held since before the pool was removed.
        if isPaused != pool.watch.topology.isPaused || isPaused != pool.context.routes.facts.isPaused { pool.watch.pause(isPaused) }
    }

    package func stop() { for pool in current { end(pool) } }

    private func end(_ pool: WatchedPool) {
        pool.replicas?.stop()
        pool.replicas = nil
        pool.watch.stop()
        pool.survey.stop()
        watchEnded(pool)
        pool.context.observers.closeUnused()
        pool.sentinels?.stop()
        pool.sentinels = nil
    }

    private func makeWatch(for pool: Settings.Pool, _ context: WatchContext, _ watchers: inout [SentinelWatcher]) -> any PoolWatch {
        switch pool.source {
        case .routes(let routes, let faults): return RoutedPools(context, routes, faults, name: pool.name, pools: indices)
        case .fixed(let servers): return FixedUpstream(context, servers, name: pool.name)
        case .cluster(let seeds):
            let former = all.dropFirst(context.pool).first?.watch as? ClusterWatch
            return ClusterWatch(context, seeds, name: pool.name, succeeding: context.routes.hasPlace ? former : nil)
        case .sentinels:
            // The masters of `sentinel.master_names` have the same settings, so their watches always begin and end together.
            let shared = pool.isDescribed ? nil : watchers.first { $0.masters.contains { !all[$0.context.pool].settings.isDescribed } }
            let sentinels = shared ?? SentinelWatcher(context)
            if shared == nil { watchers.append(sentinels) }
            let watch = MasterWatch(context, sentinels, masterName: pool.masterName, poolName: pool.name)
            sentinels.masters.append(watch)
            return watch
        }
    }

    /// Lets the masters of `pool` come back with older data, or ends that; see ``RestorePermit``. `done` gets what has failed.
    package func allowRestore(_ isAllowed: Bool, of pool: WatchedPool, _ done: @escaping ([String]) -> Void) {
        let shards = pool.shards.map(\.pool)
        guard !shards.isEmpty else { return done(["there is no master at the moment"]) }
        var problems: [String?] = []
        for shard in shards {
            RestorePermit.set(isAllowed, at: all[shard].context) { problem in
                problems.append(problem)
                guard problems.count == shards.count else { return }
                if problems.allSatisfy({ $0 == nil }) {
                    pool.context.allowedRestore = isAllowed ? RestorePermit.Grant(for: pool.shards.compactMap(\.master), pool.context) : nil
                }
                done(problems.compactMap(\.self))
            }
        }
    }

    /// Returns how writes are confirmed at the master of `pool`, or at each of its cluster.
    package func writeFacts(of pool: WatchedPool) -> [WriteFacts] {
        let shards = pool.finder?.cluster?.shards.compactMap(\.pool) ?? [pool.context.pool]
        return shards.compactMap { all[$0].context.replication.facts }
    }

    /// Adds a node of the cluster `pool`, or a replica that answers its reads, and returns its context.
    package func addNode(of pool: Int, named name: String, as role: NodeRole) -> WatchContext {
        let cluster = all[pool]
        var settings = cluster.settings
        settings.name = "\(cluster.name)/\(name)\(role == .master ? "" : " (\(role))")"
        // A node that comes back keeps its index, and a new one takes that of a former one, so that the tables do not grow.
        let index = cluster.nodes.first { $0.name == settings.name }?.context.pool ?? vacate(in: cluster, role: role) ?? all.count
        if index == all.count {
            let context = makeContext(index, cluster.settings, cluster.context.settings, cluster.context.tls)
            context.observers = cluster.context.observers
            all.append(WatchedPool(settings, context, cluster.watch, nodeOf: cluster, role: role))
            cluster.nodes.append(all[index])
        }
        let node = all[index]
        node.name = settings.name
        node.droppedAt = nil
        node.configure(asNodeOf: cluster)
        return node.context
    }

    /// Cuts the links to a node that its watch no longer knows.
    package func dropNode(_ node: WatchContext) {
        node.routes.close()
        all[node.pool].droppedAt = node.loop.nowMilliseconds
    }

    /// Returns the index of a node that has left so long ago that no command can wait for it; nil if there is none.
    private func vacate(in cluster: WatchedPool, role: NodeRole) -> Int? {
        let hold = cluster.finder?.holdMilliseconds ?? cluster.context.settings.failover.holdMilliseconds
        let limit = cluster.context.loop.nowMilliseconds - hold
        guard let node = cluster.nodes.first(where: { $0.role == role && $0.droppedAt ?? .max < limit }) else { return nil }
        node.leaveServers()
        return node.context.pool
    }
}
