extension Settings {
    /// Reads that are answered from memory.
    package struct Cache: Sendable, Equatable {
        /// Commands that read one key, their first argument, and whose reply depends on nothing else.
        package static let allCommands = [
            "bitcount", "bitpos", "geodist", "geohash", "geopos", "get", "getbit", "getrange", "hexists", "hget", "hgetall", "hkeys",
            "hlen", "hmget", "hstrlen", "hvals", "json.get", "lindex", "llen", "lpos", "lrange", "scard", "sismember", "smembers", "smismember",
            "strlen", "type", "xlen", "xrange", "xrevrange", "zcard", "zcount", "zlexcount", "zmscore", "zrange", "zrangebylex", "zrangebyscore",
            "zrank", "zrevrange", "zrevrangebylex", "zrevrangebyscore", "zrevrank", "zscore",
        ]

        /// Names of keys, or their beginnings with `*`.
        package var keys: [String]
        package var commands: [String]
        /// Most memory for the whole process.
        package var bytesMax: Int
        package var valueBytesMax: Int
        package var ageMaxMilliseconds: Int
        package var isStrict: Bool

        /// Nil if no keys are given.
        init?(_ values: ResolvedSettings) {
            keys = values[.cacheKeys].texts
            guard !keys.isEmpty else { return nil }
            let chosen = values[.cacheCommands].texts.map { $0.lowercased() }
            commands = chosen.isEmpty ? Self.allCommands : chosen
            bytesMax = values[.cacheMemory].number
            valueBytesMax = values[.cacheValueMax].number
            ageMaxMilliseconds = values[.cacheAgeMax].number
            isStrict = values[.cacheStrict].boolean
        }
    }

    /// The most memory of all caches together. Services with the same pool and settings share one.
    package var cacheBytesMax: Int {
        var distinct: [(pool: Int, cache: Cache)] = []
        for service in services {
            guard let cache = service.cache, !distinct.contains(where: { $0 == (service.pool, cache) }) else { continue }
            distinct.append((service.pool, cache))
        }
        return distinct.reduce(0) { $0 + $1.cache.bytesMax }
    }

    /// Names the services whose cache cannot answer anything.
    var unusedCacheWarnings: [String] {
        services.filter { $0.cache != nil }.compactMap { service in
            let pool = pools[service.pool]
            let asksReplicas = pool.redis.reading.policy != .master || pool.routes.contains(where: \.asksReplicas)
            guard asksReplicas || pool.routes.contains(where: { $0.removesPrefix || !$0.hashTag.isEmpty }) else {
                guard case .routes(_, let faults) = pool.source, !faults.isEmpty else { return nil }
                return "the service \(service.name) answers nothing from memory while its faults are in effect; they are meant to hit every read"
            }
            let reason =
                asksReplicas ? "it reads from replicas" : "a route has \(pool.routes.contains(where: \.removesPrefix) ? "remove_prefix" : "hash_tag")"
            return "the service \(service.name) answers nothing from memory, because \(reason); its cache.keys can be empty"
        }
    }
}

extension SettingKey {
    package static let cacheKeys = SettingKey(
        "cache.keys", .texts(.keyPattern), default: "", isReloadable: true,
        "Keys that are read from memory until Redis reports a change: config:* for all with that prefix, or whole names; empty for none")
    package static let cacheCommands = SettingKey(
        "cache.commands", .texts(.name), default: "", isReloadable: true,
        "The commands that are cached, such as get,hgetall; empty for all that the guide Hot keys lists")
    package static let cacheMemory = SettingKey(
        "cache.memory", .size(65536...SettingBounds.sizeMax), default: "64mb", isReloadable: true,
        "Maximum memory for cached replies, for all worker threads together")
    package static let cacheValueMax = SettingKey(
        "cache.value_max", .size(1...SettingBounds.sizeMax), default: "64kb", isReloadable: true, "The longest reply that is cached")
    package static let cacheAgeMax = SettingKey(
        "cache.age_max", .duration(1...SettingBounds.durationMax), default: "60s", isReloadable: true,
        "How long a reply is cached at most, even if Redis reports no change")
    package static let cacheStrict = SettingKey(
        "cache.strict", .boolean, default: "false", isReloadable: true,
        "Whether a write drops the cached replies of its keys when it is sent, and not only when it is answered")

    package static let cacheKeyList: [SettingKey] = [cacheKeys, cacheCommands, cacheMemory, cacheValueMax, cacheAgeMax, cacheStrict]
}
