import Access

extension Settings {
    /// A master with its replicas, and the settings for finding and contacting it.
    package struct Pool: Sendable, Equatable {
        package var name: String
        /// Whether it is one of `pools`, with its own sentinels. The masters of `sentinel.master_names` share theirs.
        package var isDescribed: Bool
        package var source: Source
        package var sentinel: Sentinel
        package var redis: Redis
        /// Nil without `moves_to`.
        package var move: Move?

        /// The routes to other pools; empty for a pool with servers.
        package var routes: [Route] { if case .routes(let routes, _) = source { routes } else { [] } }

        /// Whether its clients must be served by a session that chooses a server for each read. A cluster has such a session anyway.
        var isReadThroughSession: Bool { !source.isCombined && redis.reading.policy != .master }

        /// The master's name in Sentinel.
        package var masterName: String { isDescribed ? sentinel.masterNames.first ?? name : name }

        /// Returns whether its master is sought where that of `other` is.
        package func hasServers(of other: Pool) -> Bool {
            switch (source, other.source) {
            case (.routes, .routes): true
            case (.sentinels, .sentinels): masterName == other.masterName && sentinel.addresses.contains(where: other.sentinel.addresses.contains)
            case (.cluster(let seeds), .cluster(let others)): seeds.contains(where: others.contains)
            case (.fixed(let servers), .fixed(let others)): Set(servers) == Set(others)
            default: false
            }
        }

        /// Returns whether the route of `other` stays open for this pool: it has the same servers, and TLS is neither switched on nor off.
        package func keepsRoute(of other: Pool) -> Bool {
            hasServers(of: other) && (!routes.isEmpty || (redis.tls == nil) == (other.redis.tls == nil))
        }

        /// Returns whether the open links of `other` can serve this pool. A link confirms writes in one way for all its life.
        package func keepsLinks(of other: Pool) -> Bool {
            keepsRoute(of: other) && redis.writes.areConfirmed == other.redis.writes.areConfirmed
                && redis.writes.holdsReads == other.redis.writes.holdsReads
        }

        /// What stands before `.user`, `.password` and the like in the names of its settings.
        package var settingsPrefix: String { isDescribed ? "pools.\(name)" : "redis" }

        /// Returns whether `other` is found and queried in the same way, apart from the credentials and from what happens without a majority.
        package func isWatched(as other: Pool) -> Bool {
            var (own, others) = (sentinel, other.sentinel)
            (own.credentials, own.redisCredentials, others.credentials, others.redisCredentials) = (nil, nil, nil, nil)
            // A new watch finds no master without a majority, which is just when these are changed.
            own.onQuorumLoss = others.onQuorumLoss
            own.leaseMilliseconds = others.leaseMilliseconds
            return source == other.source && isDescribed == other.isDescribed && own == others && redis.tls == other.redis.tls
                && redis.probeIntervalMilliseconds == other.redis.probeIntervalMilliseconds
                && redis.probeTimeoutMilliseconds == other.redis.probeTimeoutMilliseconds
        }
    }

    /// The target that clients connect to: its pool and the credentials that it requires.
    package struct Service: Sendable, Equatable {
        package var name: String
        /// Index into ``Settings/pools``.
        package var pool: Int
        /// The service's own `client.user` and `client.password`; nil for those of the front end.
        package var credentials: Credentials?
        /// Other names by which listeners can mean it.
        package var hosts: [String] = []
        /// The reads of its clients that are answered from memory; nil for none.
        package var cache: Cache?

        package var names: [String] { [name] + hosts }
    }

    /// Returns the settings as they apply to one pool.
    package func scoped(to pool: Pool) -> Settings {
        var own = self
        (own.source, own.sentinel, own.redis) = (pool.source, pool.sentinel, pool.redis)
        own.isMoving = pool.move != nil
        return own
    }

    /// Returns the service of a listener; nil if there is none of that name.
    package func service(named name: String?) -> Int? {
        guard let name else { return services.isEmpty ? nil : 0 }
        return services.firstIndex { $0.name == name } ?? services.firstIndex { $0.hosts.contains(name) }
    }

    /// The addresses without a name that clients connect to. They lead to the first service.
    var unnamedAddresses: [ListenAddress] {
        (listen.addresses + listen.tlsAddresses + http.addresses + http.tlsAddresses).filter { $0.masterName == nil }
    }

    /// Warnings about addresses without a name that lead to one of `services`, although another pool is the first one.
    package var unnamedAddressWarnings: [String] {
        guard let service = services.first, service.pool != 0, let other = services.first(where: { $0.pool == 0 }) else { return [] }
        guard !pools[service.pool].routes.contains(where: { $0.pool == pools[0].name }) else { return [] }
        return unnamedAddresses.map {
            "\($0) leads to the service \(service.name), not to \(other.name), because it has no name; write \(service.name)=\($0) or \(other.name)=\($0)"
        }
    }

    /// What is valid about the services, but probably not meant.
    package var serviceWarnings: [String] { unnamedAddressWarnings + unusedCacheWarnings + writeWarnings + standaloneWarnings }
}

extension ResolvedSettings {
    /// Settings that identify a client to a server. A pool that sets one of a group sets them all.
    private static let credentialGroups: [[SettingKey]] = [
        [.redisUser, .redisPassword], [.redisWatchUser, .redisWatchPassword], [.sentinelUser, .sentinelPassword],
        [.sentinelRedisUser, .sentinelRedisPassword],
        [.redisTLS.certificate, .redisTLS.key], [.sentinelTLS.certificate, .sentinelTLS.key],
    ]

    /// Returns the settings as they apply to one of `pools`.
    func ofPool(_ name: String) -> ResolvedSettings {
        scoped(.pools, name, unshared: [.upstream, .cluster, .sentinelAddresses, .sentinelMasterNames, .movesTo], groups: Self.credentialGroups)
    }

    /// Returns the settings as they apply to one of `services`.
    func ofService(_ name: String) -> ResolvedSettings {
        scoped(.services, name, unshared: [.routes, .faults, .clientUser, .clientPassword, .clientPasswords], groups: [])
    }
}
