/// What the routes of a configuration make of each pool. It is worked out once, because there may be thousands of pools.
package struct PoolUses {
    /// The pools whose routes lead to a pool, by its name.
    private var routers: [String: Set<String>] = [:]
    private var mirrors: Set<String> = []
    private var standalone: Set<String> = []
    private var confirming: Set<String> = []

    package init() {}

    package init(_ settings: Settings) {
        standalone = Set(settings.standaloneRoutes.map(\.pool))
        for pool in settings.pools {
            if pool.redis.writes.areConfirmed { confirming.insert(pool.name) }
            for route in pool.routes {
                routers[route.pool, default: []].insert(pool.name)
                mirrors.formUnion(route.mirrors.map(\.pool))
            }
        }
    }

    package func routers(to name: String) -> Set<String> { routers[name] ?? [] }

    package func isOnlyMirror(_ name: String) -> Bool { mirrors.contains(name) && routers[name] == nil }

    package func hasStandaloneRoute(to name: String) -> Bool { standalone.contains(name) }

    /// Returns whether every write is confirmed that goes to `pool`, or along its routes.
    package func confirmsWrites(_ pool: Settings.Pool) -> Bool {
        pool.routes.isEmpty ? pool.redis.writes.areConfirmed : pool.routes.allSatisfy { confirming.contains($0.pool) }
    }
}
