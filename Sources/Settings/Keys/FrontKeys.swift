extension SettingKey {
    package static let listenAddress = SettingKey(
        "listen.address", flag: "listen", .listeners, default: ":6379", isReloadable: false,
        "Where Redis clients connect: [NAME=]address:port,unix:/path,... or off; NAME is a master, pool or service")
    package static let listenUnixMode = unixMode("listen.unix_mode")
    package static let listenAllow = SettingKey(
        "listen.allow", .ranges, default: "", isReloadable: true, "The networks from which Redis clients may connect; overrides client.allow")
    package static let listenMaxClients = SettingKey(
        "listen.max_clients", .integer(1...SettingBounds.countMax), default: "10000", isReloadable: true, "Maximum number of Redis clients at a time")
    package static let listenIdleTimeout = SettingKey(
        "listen.idle_timeout", .duration(SettingBounds.optionalWait), default: "0", isReloadable: true,
        "How long a Redis client may be silent before it is disconnected; 0 for no timeout")
    package static let listenMaxBulk = SettingKey(
        "listen.max_bulk", .size(1024...SettingBounds.sizeMax), default: "512mb", isReloadable: true, "The longest argument of a command")
    package static let listenMaxArguments = SettingKey(
        "listen.max_arguments", .integer(1...Int(Int32.max)), default: "2147483647", isReloadable: true, "The most arguments of a command")
    package static let listenMaxInline = SettingKey(
        "listen.max_inline", .size(64...1 << 20), default: "64kb", isReloadable: true, "The longest inline command")
    package static let listenMaxRequestBeforeAuth = SettingKey(
        "listen.max_request_before_auth", .size(64...1 << 20), default: "16kb", isReloadable: true,
        "The longest command of a client that has not logged in yet")
    package static let listenMaxNesting = SettingKey(
        "listen.max_nesting", .integer(1...1_000_000), default: "65536", isReloadable: false, "How deep the arrays and maps of a reply may nest")

    package static let listenMaxPipeline = SettingKey(
        "listen.max_pipeline", .integer(1...1_000_000), default: "1024", isReloadable: true,
        "Maximum number of commands of one client that Redis has yet to answer on a shared connection; a longer pipeline gets its own")

    package static let listenProxyProtocol = proxyProtocol("listen.proxy_protocol")
    package static let listenProxyProtocolFrom = proxyProtocolFrom("listen.proxy_protocol_from")

    package static let listenPresents = SettingKey(
        "listen.presents", .choice(["server", "cluster"]), default: "server", isReloadable: false,
        "What the port says it is: a single server, or a cluster of one node, for programs that only speak to clusters")
    package static let listenAnnounce = SettingKey(
        "listen.announce", .endpoints(defaultPort: 6379), default: "", isReloadable: false,
        "The address that clients are told by listen.sentinel, and with presents cluster: host:port; empty for the one that they have connected to")
    package static let listenSentinel = SettingKey(
        "listen.sentinel", .listener, default: "off", isReloadable: false,
        "Where Sentinel clients ask for the master, and are told listen.address; usually :26379")
    package static let listenSentinelPassword = SettingKey(
        "listen.sentinel_password", .secret, default: "", isReloadable: true, "The password for the Sentinel port")

    package static let listenSentinelMaxClients = SettingKey(
        "listen.sentinel_max_clients", .integer(1...SettingBounds.countMax), default: "4096", isReloadable: true,
        "Maximum number of clients of the Sentinel port at a time")

    package static let listenKeys: [SettingKey] =
        [
            listenAddress, listenUnixMode, listenAllow, listenMaxClients, listenIdleTimeout, listenMaxBulk, listenMaxArguments, listenMaxInline,
            listenMaxRequestBeforeAuth, listenMaxNesting, listenMaxPipeline, listenProxyProtocol, listenProxyProtocolFrom, listenPresents,
            listenAnnounce, listenSentinel, listenSentinelPassword, listenSentinelMaxClients,
        ] + listenTLS.all

    package static let adminAddress = SettingKey(
        "admin.address", flag: "admin", .listener, default: "127.0.0.1:9379", isReloadable: false,
        "Where metrics, health and status are served, or off")
    package static let adminAllow = SettingKey(
        "admin.allow", .ranges, default: "", isReloadable: true, "The networks from which the admin port may be reached")

    package static let adminCommandsAllow = SettingKey(
        "admin.commands_allow", .ranges, default: "127.0.0.1,::1", isReloadable: true,
        "The networks from which the admin port takes commands, such as failover and pause; empty for none, which is the default beside admin.token"
    )

    package static let adminToken = SettingKey(
        "admin.token", .secret, default: "", isReloadable: true,
        "The secret that commands need outside admin.commands_allow, sent as Authorization: Bearer or as the password of AUTH")

    package static let adminHosts = SettingKey(
        "admin.hosts", .texts(.hostName), default: "", isReloadable: true,
        "Further host names by which the admin port may be reached, such as mastergate.example; addresses, localhost and names in .svc, .cluster.local and .internal always work"
    )

    package static let adminHideKeys = SettingKey(
        "admin.hide_keys", .boolean, default: "false", isReloadable: true,
        "Whether key names are hidden on the admin port and in the access log; unless set, the admin port hides them if clients need a login")

    static let adminKeys: [SettingKey] = [adminAddress, adminAllow, adminCommandsAllow, adminToken, adminHosts, adminHideKeys]

    package static let clientUser = SettingKey(
        "client.user", .text(.name), default: "", isReloadable: true, "The user name that clients must log in with")
    package static let clientPassword = SettingKey(
        "client.password", .secret, default: "", isReloadable: true, "The password that Redis and HTTP clients must log in with")
    package static let clientPasswords = SettingKey(
        "client.passwords", .secrets, default: "", isReloadable: true,
        "Further valid passwords, so that clients can change from one to the next; a file may have several, one a line")
    package static let clientAllow = SettingKey(
        "client.allow", flag: "allow", .ranges, default: "", isReloadable: true,
        "The networks from which Redis and HTTP clients may connect; 0.0.0.0/0,::/0 for everyone")
    package static let clientAcceptedGaps = SettingKey(
        "client.accepted_gaps", .texts(.name), default: "", isReloadable: true,
        "The guards that are missing on purpose: client.password, http.password or http.trusted_proxies")

    package static let clientLargeReply = SettingKey(
        "client.large_reply", .size(1024...SettingBounds.sizeMax), default: "64kb", isReloadable: false,
        "A client with a longer reply than this gets a connection to Redis of its own for a while")
    package static let clientOutputLimit = SettingKey(
        "client.output_limit", .size(4096...SettingBounds.sizeMax), default: "64mb", isReloadable: true,
        "How much a client may leave unread before it is disconnected")
    package static let clientOutputGrace = SettingKey(
        "client.output_grace", .duration(0...60_000), default: "1s", isReloadable: false,
        "How long a client above client.output_limit may keep others waiting before it is disconnected")

    package static let clientHandshakeTimeout = SettingKey(
        "client.handshake_timeout", .duration(SettingBounds.wait), default: "10s", isReloadable: true, "How long a client's TLS handshake may take")

    package static let clientRatePerAddress = SettingKey(
        "client.rate_per_address", .integer(0...1_000_000), default: "0", isReloadable: true,
        "Maximum number of commands a second from one address; more are refused (429 over HTTP); 0 for any number")
    package static let clientRatePerUser = SettingKey(
        "client.rate_per_user", .integer(0...1_000_000), default: "0", isReloadable: true,
        "Maximum number of commands a second from one user or token; 0 for any number")
    package static let clientRateBurst = SettingKey(
        "client.rate_burst", .duration(0...3_600_000), default: "1s", isReloadable: true,
        "How much unused rate a client may save up for a burst, as a duration")
    package static let clientLoginTimeout = SettingKey(
        "client.login_timeout", .duration(SettingBounds.wait), default: "10s", isReloadable: true,
        "How long a Redis client may take to log in before it is disconnected, if a password is needed")

    static let clientKeys: [SettingKey] = [
        clientUser, clientPassword, clientPasswords, clientAllow, clientAcceptedGaps, clientHandshakeTimeout, clientLoginTimeout, clientLargeReply,
        clientOutputLimit, clientOutputGrace, clientRatePerAddress, clientRatePerUser, clientRateBurst,
    ]
}
