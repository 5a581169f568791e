extension SettingKey {
    package static let rules = SettingKey(
        "rules", .path, default: "", isReloadable: true,
        "A file or folder of Kubernetes documents (RedisService, RedisDestination, Secret, Service, EndpointSlice) to follow")
    package static let resolve = SettingKey(
        "resolve", .texts(.other), default: "", isReloadable: true,
        "host:port:address:port: where the servers of a host in the documents are; repeat it for several")

    package static let upstream = SettingKey(
        "upstream", .servers(defaultPort: 6379), default: "", isReloadable: true,
        "Redis itself, without sentinels: host:port or unix:/path; of several servers, the one that says it is the master")

    package static let cluster = SettingKey(
        "cluster", .endpoints(defaultPort: 6379), default: "", isReloadable: true,
        "Nodes of a Redis Cluster, host:port,..., which clients then use like a single server; they name the others")

    package static let upstreamKeys: [SettingKey] = [upstream, cluster, rules, resolve]

    package static let sentinelAddresses = SettingKey(
        "sentinel.addresses", flag: "sentinel", .endpoints(defaultPort: 26379), default: "", isReloadable: true,
        "The sentinels that know the master: host:port,...")
    package static let sentinelMasterNames = SettingKey(
        "sentinel.master_names", flag: "master-name", .masterNames, default: "mymaster", isReloadable: true,
        "The masters to serve, as the sentinels call them; a port without a name leads to the first")
    package static let sentinelUser = SettingKey(
        "sentinel.user", .text(.name), default: "", isReloadable: true, "The user name for logging in to the sentinels")
    package static let sentinelPassword = SettingKey(
        "sentinel.password", .secret, default: "", isReloadable: true, "The password for logging in to the sentinels")
    package static let sentinelOnQuorumLoss = SettingKey(
        "sentinel.on_quorum_loss", .choice(["protect", "serve", "refuse"]), default: "protect", isReloadable: true,
        "While most sentinels are out of reach: protect stops writes if the master has lost a replica too, serve stops nothing, refuse all commands")
    package static let sentinelLease = SettingKey(
        "sentinel.lease", .duration(100...3_600_000), default: "2s", isReloadable: true,
        "With on_quorum_loss refuse: how long commands are still served after a majority of the sentinels last answered")
    package static let sentinelPollInterval = SettingKey(
        "sentinel.poll_interval", .duration(10...60_000), default: "500ms", isReloadable: false,
        "How often each sentinel is asked for the master; it also reports changes by itself")
    package static let sentinelConnectTimeout = SettingKey(
        "sentinel.connect_timeout", .duration(SettingBounds.wait), default: "1s", isReloadable: false, "How long a connection to a sentinel may take")
    package static let sentinelSilenceTimeout = SettingKey(
        "sentinel.silence_timeout", .duration(SettingBounds.wait), default: "2s", isReloadable: false,
        "How long a sentinel may take to answer before Mastergate connects to it again")
    package static let sentinelStartWait = SettingKey(
        "sentinel.start_wait", .duration(0...60_000), default: "300ms", isReloadable: false,
        "How long to wait at the start for the other sentinels, once the first has answered")
    package static let sentinelReconnectMin = SettingKey(
        "sentinel.reconnect_min", .duration(SettingBounds.wait), default: "50ms", isReloadable: false,
        "The first wait before a new connection to a sentinel")
    package static let sentinelReconnectMax = SettingKey(
        "sentinel.reconnect_max", .duration(SettingBounds.wait), default: "1s", isReloadable: false,
        "The longest wait before a new connection to a sentinel")

    package static let sentinelRedisUser = SettingKey(
        "sentinel.redis_user", .text(.name), default: "", isReloadable: true,
        "The same as redis.watch_user, for masters that sentinels name; overrides redis.watch_user")
    package static let sentinelRedisPassword = SettingKey(
        "sentinel.redis_password", .secret, default: "", isReloadable: true, "The password of sentinel.redis_user")
    package static let sentinelResolveTimeout = SettingKey(
        "sentinel.resolve_timeout", .duration(SettingBounds.wait), default: "5s", isReloadable: false,
        "How long looking up the host name of a sentinel or server may take"
    )

    package static let sentinelKeys: [SettingKey] =
        [
            sentinelAddresses, sentinelMasterNames, sentinelUser, sentinelPassword, sentinelRedisUser, sentinelRedisPassword, sentinelOnQuorumLoss,
            sentinelLease, sentinelPollInterval, sentinelConnectTimeout, sentinelSilenceTimeout, sentinelStartWait, sentinelReconnectMin,
            sentinelReconnectMax, sentinelResolveTimeout,
        ] + sentinelTLS.all

    package static let redisUser = SettingKey("redis.user", .text(.name), default: "", isReloadable: true, "The user name for logging in to Redis")
    package static let redisPassword = SettingKey("redis.password", .secret, default: "", isReloadable: true, "The password for logging in to Redis")
    package static let redisWatchUser = SettingKey(
        "redis.watch_user", .text(.name), default: "", isReloadable: true, "A separate user for monitoring the servers; clients never get its rights")
    package static let redisWatchPassword = SettingKey(
        "redis.watch_password", .secret, default: "", isReloadable: true, "The password of redis.watch_user; empty for redis.user and redis.password")
    package static let redisAddressMap = SettingKey(
        "redis.address_map", .addressMap, default: "", isReloadable: false,
        "Where to reach servers, sentinels and cluster nodes that announce other addresses: announced=reachable, for addresses or hosts")
    package static let redisConnectTimeout = SettingKey(
        "redis.connect_timeout", .duration(SettingBounds.wait), default: "1s", isReloadable: false,
        "How long Redis's machine may take to accept a connection")
    package static let redisProbeInterval = SettingKey(
        "redis.probe_interval", .duration(10...60_000), default: "250ms", isReloadable: false,
        "How often the master is asked whether it still is one, by ROLE")
    package static let redisProbeTimeout = SettingKey(
        "redis.probe_timeout", .duration(SettingBounds.wait), default: "1s", isReloadable: false,
        "How long a server may take to answer before it counts as slow")
    package static let redisSharedLinks = SettingKey(
        "redis.shared_links", .integer(1...64), default: "1", isReloadable: false, "Connections that clients share, per worker thread and database")
    package static let redisWarmLinks = SettingKey(
        "redis.warm_links", .integer(0...1000), default: "16", isReloadable: false,
        "The most spare connections for clients that need one of their own, per worker thread and master; opened once needed")
    package static let redisNamedLinks = SettingKey(
        "redis.named_links", .integer(0...100_000), default: "16", isReloadable: false,
        "How many clients with a name get a connection of their own, so that CLIENT LIST shows them; per worker thread and master")
    package static let redisIdleLinkTimeout = SettingKey(
        "redis.idle_link_timeout", .duration(SettingBounds.wait), default: "10s", isReloadable: false,
        "How long unused connections beyond redis.warm_links are kept, and those of a user whose clients have left")
    package static let redisLinkBuffer = SettingKey(
        "redis.link_buffer", .size(4096...SettingBounds.sizeMax), default: "1mb", isReloadable: false,
        "How many bytes may wait to be sent to Redis or to a client before Mastergate stops reading more for it")
    package static let redisCrossSlotMemory = SettingKey(
        "redis.cross_slot_memory", .size(0...SettingBounds.sizeMax), default: "1mb", isReloadable: false,
        "How much the nodes of a cluster may send for one command such as SUNION, whose keys are on several of them")
    package static let redisCrossSlotTransactions = SettingKey(
        "redis.cross_slot_transactions", .choice(["refuse", "split"]), default: "refuse", isReloadable: true,
        "What becomes of a transaction with keys of several slots of a cluster: split runs one for each slot, and is atomic for each only")
    package static let redisCommandTimeout = SettingKey(
        "redis.command_timeout", .duration(SettingBounds.optionalWait), default: "30s", isReloadable: false,
        "How long Redis may take to answer on a shared or a new connection; 0 for no limit")
    package static let redisTCPUserTimeout = SettingKey(
        "redis.tcp_user_timeout", .duration(SettingBounds.optionalWait), default: "1500ms", isReloadable: false,
        "How long Redis's machine may leave sent bytes unacknowledged before it counts as unreachable. If set, it also ends the connections of clients; 0 leaves it to the system"
    )
    package static let redisDedicatedLinksMax = SettingKey(
        "redis.dedicated_links_max", .integer(1...SettingBounds.countMax), default: "10000", isReloadable: false,
        "Maximum number of connections to Redis, per worker thread and master"
    )
    package static let redisClientName = SettingKey(
        "redis.client_name", .text(.name), default: "", isReloadable: false, "The name of shared connections in CLIENT LIST; empty for none")

    package static let redisTCPKeepAlive = SettingKey(
        "redis.tcp_keepalive", .duration(SettingBounds.optionalWait), default: "15s", isReloadable: false,
        "How long a connection to Redis may be silent before the kernel checks it; 0 leaves it to the system")

    package static let redisCheckLinks = SettingKey(
        "redis.check_links", .boolean, default: "false", isReloadable: false,
        "For tests: check by CLIENT INFO that a client has left its connection clean before another client gets it; slower"
    )

    package static let redisInfo = SettingKey(
        "redis.info", .choice(["clients", "server"]), default: "clients", isReloadable: true,
        "What INFO reports as connected_clients: clients counts the clients of this Mastergate in place of its connections, beside the server's other clients; server leaves the number as Redis gives it"
    )

    package static let scriptsSharedBelow = SettingKey(
        "scripts.shared_below", .shortDuration(0...1_000_000), default: "1ms", isReloadable: true,
        "Scripts and functions whose calls take less than this use the shared connections; 0 gives each call a connection of its own")

    package static let redisLinkKeys: [SettingKey] = [
        redisUser, redisPassword, redisWatchUser, redisWatchPassword, redisAddressMap, redisConnectTimeout, redisProbeInterval, redisProbeTimeout,
        redisSharedLinks, redisWarmLinks, redisNamedLinks, redisIdleLinkTimeout, redisLinkBuffer,
    ]
    package static let redisCommandKeys: [SettingKey] = [
        redisCrossSlotMemory, redisCrossSlotTransactions, redisCommandTimeout, redisTCPUserTimeout, redisTCPKeepAlive, redisDedicatedLinksMax,
        redisClientName, redisInfo, redisCheckLinks,
    ]
    static let redisKeys: [SettingKey] = redisLinkKeys + redisCommandKeys + redisReadKeys + redisTLS.all
}
