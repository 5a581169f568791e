import Access
import Bytes

/// Checks that involve several settings.
struct SettingsValidation {
    private let settings: Settings
    private let resolved: ResolvedSettings
    private(set) var errors: [SettingsError] = []
    private var added: Set<SettingsError> = []

    /// - Parameter isComplete: whether all sources were valid. If not, a setting that seems to be missing may be in an invalid
    ///   part, so it is not reported.
    init(_ settings: Settings, _ resolved: ResolvedSettings, isComplete: Bool) {
        self.settings = settings
        self.resolved = resolved
        checkSource(isComplete: isComplete)
        checkMasterNames()
        if isComplete { checkListenerNames() }
        checkUsers(resolved)
        checkCertificates(resolved)
        checkTLS()
        checkOrders(resolved)
        checkCache(resolved)
        checkPools()
        checkServices()
        checkListeners()
        checkBasePath()
        checkForwardedAllowlist()
        errors += GuardValidation(settings: settings, resolved: resolved).remarks
    }

    /// Adds an error once, even if it concerns several pools.
    private mutating func add(_ key: SettingKey, _ message: String, in scope: ResolvedSettings? = nil) {
        let values: ResolvedSettings = scope ?? resolved
        let error = SettingsError(values.source(of: key), key: values.path(of: key), message)
        if added.insert(error).inserted { errors.append(error) }
    }

    private mutating func checkSource(isComplete: Bool) {
        let hasSentinels = !settings.sentinel.addresses.isEmpty
        let isFixed = !resolved[.upstream].endpoints.isEmpty
        let hasCluster = !resolved[.cluster].endpoints.isEmpty
        if hasCluster {
            if hasSentinels || isFixed { add(.cluster, "cannot be given together with sentinel.addresses or upstream; give one of them") }
        } else if !hasSentinels, !isFixed {
            guard isComplete, !settings.pools.contains(where: \.isDescribed) else { return }
            add(
                .sentinelAddresses,
                "give sentinels (--sentinel HOST:PORT), Redis itself (--upstream HOST:PORT) or a cluster (--cluster HOST:PORT,...)")
        } else if hasSentinels, isFixed {
            add(.upstream, "cannot be given together with sentinel.addresses; give one of them")
        }
    }

    private mutating func checkMasterNames() {
        let names = settings.sentinel.masterNames
        if names.isEmpty { add(.sentinelMasterNames, "needs at least one name") }
        for (index, name) in names.enumerated() where names[..<index].contains(name) {
            add(.sentinelMasterNames, "\(name) is given twice")
        }
    }

    /// Checks that the names in listeners exist.
    private mutating func checkListenerNames() {
        let hasScopes = !resolved.scopedKeys.isEmpty
        let names = settings.sentinel.masterNames
        let listeners: [(key: SettingKey, addresses: [ListenAddress])] = [
            (.listenAddress, settings.listen.addresses), (.listenTLS.address, settings.listen.tlsAddresses),
            (.httpAddress, settings.http.addresses), (.httpTLS.address, settings.http.tlsAddresses),
        ]
        for (key, addresses) in listeners {
            for address in addresses {
                guard let name = address.masterName else { continue }
                if hasScopes {
                    if settings.service(named: name) == nil { add(key, "\(address) names neither a service nor a pool") }
                } else if settings.source != .sentinels {
                    add(key, "\(address) names a master, but the upstream is fixed")
                } else if !names.contains(name) {
                    add(key, "\(address) names a master that is not in sentinel.master_names")
                }
            }
        }
    }

    /// Checks each pool by itself: how its master is found, and the settings that differ from the global ones.
    private mutating func checkPools() {
        let masters = Set(settings.pools.filter { !$0.isDescribed }.map(\.name))
        for name in resolved.names(.pools) {
            let own = resolved.ofPool(name)
            let sources = [SettingKey.sentinelAddresses, .upstream, .cluster].count { !own[$0].endpoints.isEmpty }
            let place = resolved.keys(.pools, name).first.map { resolved.source(of: $0) } ?? .standard
            if sources != 1 {
                let message =
                    sources > 1
                    ? "gives several of sentinel.addresses, servers and cluster; give one of them" : "needs sentinel.addresses, servers or cluster"
                errors.append(SettingsError(place, key: "pools.\(name)", message))
            }
            if masters.contains(name) {
                errors.append(SettingsError(place, key: "pools.\(name)", "has the name of a master of sentinel.master_names"))
            }
            if own[.sentinelMasterNames].texts.count > 1 { add(.sentinelMasterNames, "expected one name", in: own) }
            checkUsers(own)
            checkCertificates(own)
            checkOrders(own)
            checkCache(own)
        }
    }

    /// Checks that clients can tell services apart by name, where letter case does not count.
    private mutating func checkServiceNames() {
        var owners: [String: String] = [:]
        for service in settings.services {
            let names = service.names.map(DomainName.canonical)
            let twin = names.lazy.compactMap { owners[$0] }.first
            for name in names where owners[name] == nil { owners[name] = service.name }
            guard let twin, !resolved.keys(.services, service.name).isEmpty, !resolved.documentedServices.contains(service.name) else { continue }
            let place = resolved.keys(.services, service.name).first.map { resolved.source(of: $0) } ?? .standard
            errors.append(SettingsError(place, key: "services.\(service.name)", "goes by a name of the service \(twin); letter case does not count"))
        }
    }

    private mutating func checkServices() {
        checkServiceNames()
        let pools = Set(settings.pools.filter(\.routes.isEmpty).map(\.name))
        let givenCount = settings.pools.count { !$0.isDescribed } + resolved.names(.pools).count
        for name in resolved.names(.services) {
            let own = resolved.ofService(name)
            checkUsers(own)
            if own[.routes].routes.isEmpty, givenCount > 1 {
                let place = resolved.keys(.services, name).first.map { resolved.source(of: $0) } ?? .standard
                let example = settings.pools.first?.name ?? "main"
                errors.append(SettingsError(place, key: "services.\(name).routes", "needs a route, such as [{pool: \(example)}]"))
            }
            checkRoutes(own, pools)
            checkCacheNames(own)
        }
        checkRoutes(resolved, pools)
        let first = resolved[.routes].routes
        if let name = (first.first(where: \.prefix.isEmpty) ?? first.first)?.pool, resolved.names(.services).contains(name) {
            add(.routes, "are those of the service \(name), which has its own in services.\(name).routes; give one of them")
        }
    }

    private mutating func checkRoutes(_ resolved: ResolvedSettings, _ pools: Set<String>) {
        let routes = resolved[.routes].routes
        for name in routes.flatMap({ [$0.pool] + $0.mirrors.map(\.pool) }) where !pools.contains(name) {
            add(.routes, "there is no pool \(name)", in: resolved)
        }
        for route in routes where route.mirrors.contains(where: { $0.pool == route.pool }) {
            add(.routes, "the pool \(route.pool) would be its own mirror, and run each command twice", in: resolved)
        }
        let serving = routes.isEmpty ? settings.pools.prefix(1).map(\.name) : routes.map(\.pool)
        for case let name? in resolved[.faults].faults.map(\.pool) where !serving.contains(name) {
            add(.faults, "no key of this service is in the pool \(name)", in: resolved)
        }
    }

    private mutating func checkUsers(_ resolved: ResolvedSettings) {
        let pairs: [(user: SettingKey, password: SettingKey, more: SettingKey?)] = [
            (.sentinelUser, .sentinelPassword, nil), (.sentinelRedisUser, .sentinelRedisPassword, nil), (.redisUser, .redisPassword, nil),
            (.redisWatchUser, .redisWatchPassword, nil),
            (.httpUser, .httpPassword, .httpPasswords), (.clientUser, .clientPassword, .clientPasswords),
        ]
        for pair in pairs
        where resolved.text(pair.user) != nil && resolved[pair.password].secret == .none && (pair.more.map { resolved[$0].secrets.isEmpty } ?? true) {
            add(pair.user, "a user needs a password; set \(resolved.path(of: pair.password)) too", in: resolved)
        }
    }

    private mutating func checkCertificates(_ resolved: ResolvedSettings) {
        let pairs: [(certificate: SettingKey, key: SettingKey)] = [
            (.sentinelTLS.certificate, .sentinelTLS.key), (.redisTLS.certificate, .redisTLS.key), (.listenTLS.certificate, .listenTLS.key),
            (.httpTLS.certificate, .httpTLS.key), (.sharedTLS.certificate, .sharedTLS.key),
        ]
        for pair in pairs {
            switch (resolved.text(pair.certificate), resolved.text(pair.key)) {
            case (.some, nil): add(pair.certificate, "a certificate needs its private key; set \(resolved.path(of: pair.key)) too", in: resolved)
            case (nil, .some): add(pair.key, "a private key needs its certificate; set \(resolved.path(of: pair.certificate)) too", in: resolved)
            default: break
            }
        }
    }

    /// Anybody can get a certificate from the authorities that the system trusts, so only its name proves anything.
    private mutating func checkAuthorities(of pool: Settings.Pool) {
        let legs: [(tls: Settings.UpstreamTLS?, verify: SettingKey)] = [
            (pool.redis.tls, .redisTLS.verify), (pool.source == .sentinels ? pool.sentinel.tls : nil, .sentinelTLS.verify),
        ]
        for leg in legs where leg.tls?.verifiesName == false && leg.tls?.authorityPath == nil {
            let values: ResolvedSettings = pool.isDescribed ? resolved.ofPool(pool.name) : resolved
            let authority: String = values.path(of: leg.verify).dropLast("verify".count) + "ca"
            add(leg.verify, "ca needs your own authority, because anybody gets a certificate from the system's; set \(authority) too", in: values)
        }
    }

    private mutating func checkTLS() {
        for pool in settings.pools { checkAuthorities(of: pool) }
        let fronts: [(address: SettingKey, certificate: SettingKey)] = [
            (.listenTLS.address, .listenTLS.certificate), (.httpTLS.address, .httpTLS.certificate),
        ]
        for front in fronts where !resolved[front.address].listeners.isEmpty && resolved.text(front.certificate) == nil {
            add(front.address, "TLS needs a certificate; set \(front.certificate.path) too")
        }
        for front in fronts where resolved[front.address].listeners.contains(where: { $0.endpoint.unixPath != nil }) {
            add(front.address, "TLS is for networks, not for Unix sockets")
        }
        for pool in settings.pools {
            guard case .fixed(let endpoints) = pool.source, endpoints.contains(where: { $0.unixPath != nil }), pool.redis.tls != nil else { continue }
            let values = pool.isDescribed ? resolved.ofPool(pool.name) : resolved
            add(.upstream, "TLS is for networks, not for Unix sockets; leave redis.tls out or set it to false", in: values)
        }
    }

    private mutating func checkOrders(_ resolved: ResolvedSettings) {
        let pairs: [(smaller: SettingKey, larger: SettingKey)] = [
            (.sentinelReconnectMin, .sentinelReconnectMax), (.sentinelPollInterval, .sentinelSilenceTimeout),
            (.httpMaxRequestLine, .httpMaxHead), (.redisLinkBuffer, .clientOutputLimit),
        ]
        for pair in pairs where resolved[pair.smaller].number > resolved[pair.larger].number {
            // Report the one that was set explicitly.
            let isLargerWritten = resolved.source(of: pair.smaller) == .standard
            let (key, other) = isLargerWritten ? (pair.larger, pair.smaller) : (pair.smaller, pair.larger)
            let relation = isLargerWritten ? "less" : "more"
            let value = resolved[key].yaml(as: key.type)
            let bound = resolved[other].yaml(as: other.type)
            add(key, "\(value) is \(relation) than \(resolved.path(of: other)), which is \(bound)", in: resolved)
        }
    }

    private mutating func checkCacheNames(_ resolved: ResolvedSettings) {
        for key in resolved[.cacheKeys].texts where key.dropLast().contains("*") {
            let message = "\(QuotedText.message(key)) has a * before its end; only a beginning such as config:* can stand for several keys"
            add(.cacheKeys, message, in: resolved)
        }
        for command in resolved[.cacheCommands].texts where !Settings.Cache.allCommands.contains(command.lowercased()) {
            add(.cacheCommands, "\(QuotedText.message(command)) is none of \(Settings.Cache.allCommands.joined(separator: ", "))", in: resolved)
        }
    }

    private mutating func checkCache(_ resolved: ResolvedSettings) {
        checkCacheNames(resolved)
        if !resolved[.cacheKeys].texts.isEmpty, resolved[.redisReadPolicy].text != SettingKey.redisReadPolicy.defaultText {
            add(.cacheKeys, "works only with redis.read_policy master, because replicas can be behind", in: resolved)
        }
    }

    private mutating func checkBasePath() {
        let path = Array(settings.http.gateway.basePath.utf8)
        let isPlain = path.allSatisfy { $0 > 0x20 && $0 < 0x7F && !"?#%".utf8.contains($0) }
        guard path.isEmpty || (path.first == UInt8(ascii: "/") && path.last != UInt8(ascii: "/") && isPlain) else {
            return add(.httpBasePath, "expected a path such as /redis: a slash at its beginning, none at its end, and no ? # %")
        }
    }

    private mutating func checkForwardedAllowlist() {
        let http: Settings.HTTP = settings.http
        guard http.gateway.forwardedAllowlist.isLimiting, http.gateway.trustedProxies.isEmpty else { return }
        guard http.addresses.isEmpty || http.addresses.contains(where: { $0.endpoint.unixPath == nil }) else { return }
        add(.httpForwardedAllow, "judges the clients that a trusted proxy names, but no proxy is trusted; set http.trusted_proxies too")
    }

    private mutating func checkListeners() {
        if [settings.listen.addresses, settings.listen.tlsAddresses, settings.http.addresses, settings.http.tlsAddresses].allSatisfy(\.isEmpty) {
            add(.listenAddress, "nothing to serve: both listen.address and http.address are off")
        }
        let bound: [(key: SettingKey, address: ListenAddress)] =
            settings.listen.effectiveAddresses.map { (.listenAddress, $0) }
            + settings.listen.effectiveTLSAddresses.map { (.listenTLS.address, $0) }
            + settings.http.effectiveAddresses.map { (.httpAddress, $0) }
            + settings.http.effectiveTLSAddresses.map { (.httpTLS.address, $0) }
            + settings.admin.effectiveAddresses.map { (.adminAddress, $0) }
            + settings.listen.effectiveSentinelAddresses.map { (.listenSentinel, $0) }
        var reported: Set<String> = []
        for (index, later) in bound.enumerated() {
            guard let earlier = bound[..<index].first(where: { clash($0.address.endpoint, later.address.endpoint) })
            else { continue }
            // A listener moved to both loopback addresses would be reported twice.
            let place = later.address.endpoint.unixPath.map { Endpoint.unixPrefix + $0 } ?? "port \(later.address.endpoint.port)"
            let message = "\(place) is used twice; also by \(earlier.key.path)"
            if reported.insert(later.key.path + message).inserted { add(later.key, message) }
        }
    }

    /// Returns whether the two cannot both be bound: they have the same port, and the same address or one that means every
    /// interface.
    private func clash(_ left: Endpoint, _ right: Endpoint) -> Bool {
        if left.unixPath != nil || right.unixPath != nil { return left.unixPath == right.unixPath }
        guard left.port == right.port else { return false }
        let isEvery = { (endpoint: Endpoint) in endpoint.host.isEmpty || endpoint.address?.isUnspecified == true }
        if isEvery(left) || isEvery(right) { return true }
        return left.address == right.address
    }
}
