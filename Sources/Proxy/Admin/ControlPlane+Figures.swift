import Observability
import Settings
import Watch

/// What several views of the admin port have in common.
extension ControlPlane {
    /// The configuration in force as YAML, with secrets masked.
    var effectiveYAML: String {
        var grownHolds: [String: Int] = [:]
        for pool in pools.current { grownHolds[pool.name] = pool.finder?.holdMilliseconds }
        return configuration.current.resolved.yaml(grownHolds: grownHolds)
    }

    /// Returns nil for a pool that has no routes.
    func ruleFigures(of pool: WatchedPool, _ counters: LoopCounters) -> RuleFigures? {
        guard case .routes(let routes, let faults) = pool.settings.source else { return nil }
        let counted = { (pool: WatchedPool) in counters.pools.dropFirst(pool.context.pool).first ?? PoolCounters() }
        let (own, mirrors) = (counted(pool), Set(routes.flatMap(\.mirrors).map(\.pool)))
        var figures = RuleFigures()
        figures.routes = routes.map { ($0.prefix, $0.pool, own.keysByRoute[Array($0.prefix.utf8)] ?? 0) }
        figures.faults = faults.enumerated().map { ("\($1.kind)", $1.yaml, own.hitsByFault[$0] ?? 0) }
        if !mirrors.isEmpty { figures.mirrors = pools.current.filter { mirrors.contains($0.name) }.map { ($0.name, counted($0)) } }
        return figures
    }

    func readingReplicas(_ counters: LoopCounters) -> [(pool: String, address: String, counters: PoolCounters)] {
        zip(pools.all, counters.nodes).compactMap { replica, counters in
            guard replica.role == .replica, !replica.isGone, let owner = replica.cluster else { return nil }
            let pool = pools.all[owner].name
            return (pool, String(replica.name.dropFirst(pool.count + 1).prefix { $0 != " " }), counters)
        }
    }
}
