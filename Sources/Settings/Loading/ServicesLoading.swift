extension Settings.Service {
    /// Returns the service of `routes`, then `services`, followed by one service for each remaining pool, with the pool's name.
    ///
    /// - Parameter pools: gets another pool for each service whose keys are in several.
    static func all(_ values: ResolvedSettings, _ pools: inout PoolList) -> [Self] {
        let named = pools.givenNames
        let given = values[.routes].routes
        var services: [Self] = []
        let faults = values[.faults].faults.filter { $0.frequency > 0 }
        // Without routes, the faults are those of the only pool.
        let routes = given.isEmpty && !faults.isEmpty ? named.prefix(1).map { Settings.Route(pool: $0) } : given
        if let first = routes.first(where: \.prefix.isEmpty) ?? routes.first {
            let cache = Settings.Cache(values.ofMainPool(of: routes))
            services.append(Self(name: first.pool, pool: place(of: routes, faults, service: nil, &pools), credentials: nil, cache: cache))
        }
        for name in values.names(.services) {
            let own = values.ofService(name)
            let credentials = own.credentials(.clientUser, .clientPassword, more: .clientPasswords)
            var faults = own[.faults].faults.filter { $0.frequency > 0 }
            var routes = own[.routes].routes
            // A service without routes is about the only pool.
            if routes.isEmpty, let only = named.first { routes = [Settings.Route(pool: only)] }
            let cache = Settings.Cache(values.ofMainPool(of: routes).ofService(name))
            for index in routes.indices {
                let former = routes[index].pool
                routes[index] = pools.redirected(routes[index]).adapted(to: own, service: name, &pools)
                for fault in faults.indices where faults[fault].pool == former { faults[fault].pool = routes[index].pool }
            }
            let isDocumented = values.documentedServices.contains(name)
            services.append(
                Self(
                    name: name, pool: place(of: routes, faults, service: name, isDocumented: isDocumented, &pools),
                    credentials: isDocumented ? credentials?.asDocumented : credentials, hosts: own[.hosts].texts, cache: cache))
        }
        // A pool that stands for a host is reached by the service of that host alone, which may ask for a password.
        let described = Set(services.flatMap { [$0.name] + $0.hosts })
        for name in named where !described.contains(name) {
            let route = Settings.Route(pool: name)
            let cache = Settings.Cache(values.ofMainPool(of: [route]))
            services.append(Self(name: name, pool: place(of: [route], [], service: name, &pools), credentials: nil, cache: cache))
        }
        // A fenced master reports no change, so a cache would miss the writes of instances that have moved first.
        for index in services.indices where pools.isMoving(services[index].pool) { services[index].cache = nil }
        return services
    }

    /// Returns the index of the pool that `routes` lead to: the only one of them, or a new one that stands for all.
    ///
    /// - Parameters:
    ///   - service: nil for the routes at the top of the file. Their pool keeps its name, and so its clients, wherever they lead.
    ///   - isDocumented: whether there must be a new one in any case, because clients stay while documents change.
    private static func place(
        of routes: [Settings.Route], _ faults: [Settings.Fault], service: String?, isDocumented: Bool = false, _ pools: inout PoolList
    ) -> Int {
        var routes = routes.map { pools.redirected($0) }
        let faults = faults.map { pools.redirected($0) }
        for index in routes.indices {
            routes[index].asksReplicas = pools[routes[index].pool]?.isReadThroughSession == true
        }
        guard let first = routes.first,
            routes.count > 1 || !first.prefix.isEmpty || !first.hashTag.isEmpty || !first.mirrors.isEmpty || !faults.isEmpty || first.asksReplicas
                || isDocumented
        else {
            return routes.first.flatMap { pools.index(of: $0.pool) } ?? 0
        }
        let main = routes.first(where: \.prefix.isEmpty) ?? first
        guard var pool = pools[main.pool] ?? pools.all.first else { return 0 }
        (pool.name, pool.source, pool.isDescribed) = (service.map { "\($0).routes" } ?? "routes.default", .routes(routes, faults: faults), true)
        pool.move = nil
        pools.append(pool)
        return pools.all.count - 1
    }
}

extension Settings.Route {
    /// Returns the same route, to a copy of its pool if the service has other settings for that.
    fileprivate func adapted(to own: ResolvedSettings, service: String, _ pools: inout PoolList) -> Self {
        guard let original = pools[pool] else { return self }
        var copy = original
        if own.isSet(.redisReadPolicy, by: service), copy.move == nil {
            copy.redis.reading.policy = .init(rawValue: own[.redisReadPolicy].text) ?? .master
        }
        if own.isSet(.redisCrossSlotTransactions, by: service), case .cluster = copy.source {
            copy.redis.splitsTransactions = own[.redisCrossSlotTransactions].text == "split"
        }
        copy.redis.writes = copy.redis.writes.overridden(by: own) { own.isSet($0, by: service) }
        guard copy.redis != original.redis else { return self }
        copy.sentinel.masterNames = [copy.masterName]
        (copy.name, copy.isDescribed) = ("\(service).\(pool)", true)
        if pools.index(of: copy.name) == nil { pools.append(copy) }
        var route = self
        route.pool = copy.name
        return route
    }
}

extension ResolvedSettings {
    /// Returns the settings of the pool for keys without a prefix, or else of the first one.
    fileprivate func ofMainPool(of routes: [Settings.Route]) -> ResolvedSettings {
        let main = (routes.first(where: \.prefix.isEmpty) ?? routes.first)?.pool ?? names(.pools).first
        guard let main, !keys(.pools, main).isEmpty else { return self }
        return ofPool(main)
    }

    /// Returns whether the service sets `key` itself, and does not leave it to its pools.
    fileprivate func isSet(_ key: SettingKey, by service: String) -> Bool { keys(.services, service).contains { $0.scope?.base == key.path } }
}
