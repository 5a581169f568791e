extension SettingKey {
    package static let httpDialect = SettingKey(
        "http.dialect", .choice(["mastergate", "webdis"]), default: "mastergate", isReloadable: true,
        "The form of HTTP responses: webdis for exactly those of Webdis, mastergate for stricter and safer ones")
    package static let httpDatabase = SettingKey(
        "http.database", .integer(0...Int(Int32.max)), default: "0", isReloadable: true, "The Redis database for commands whose URL names none")
    package static let httpDefaultRoot = SettingKey(
        "http.default_root", .text(.other), default: "", isReloadable: true,
        "The command that a request for / runs, such as /GET/index.html; empty to answer 403")
    package static let httpWebSockets = SettingKey(
        "http.websockets", .boolean, default: "true", isReloadable: true, "Whether WebSocket clients are served, at /, /.json and /.raw")
    package static let httpWebSocketMaxMessage = SettingKey(
        "http.websocket_max_message", .size(128...SettingBounds.sizeMax), default: "16mb", isReloadable: true,
        "The longest message of a WebSocket client")
    package static let httpMaxBatch = SettingKey(
        "http.max_batch", .integer(1...SettingBounds.countMax), default: "10000", isReloadable: true,
        "Maximum number of commands in one request for /pipeline or /multi-exec, and in one WebSocket message")
    package static let httpCORSOrigins = SettingKey(
        "http.cors_origins", .origins, default: "", isReloadable: true,
        "The origins, such as https://example.org, whose web pages may use the gateway; * for all, empty for its own origin only")
    package static let httpJSONP = SettingKey(
        "http.jsonp", .boolean, default: "false", isReloadable: true,
        "Whether browsers get a script for ?callback=NAME and ?jsonp=NAME, as other clients always do; pages of other origins also need http.cors_origins *"
    )
    package static let httpHosts = SettingKey(
        "http.hosts", .hostNames, default: "", isReloadable: true,
        "The host names that requests may use for this server, against DNS rebinding; empty for all, but only local names on loopback, and for browsers without a login"
    )
    package static let httpReadOnlyGet = SettingKey(
        "http.read_only_get", .boolean, default: "false", isReloadable: true,
        "Whether GET and HEAD requests may run only commands that change nothing")
    package static let httpETagMax = SettingKey(
        "http.etag_max", .size(0...SettingBounds.sizeMax, isZeroSpecial: true), default: "64kb", isReloadable: true,
        "The longest response body that gets an ETag, so that caches can ask whether it has changed; 0 for none")
    package static let httpCompressionMin = SettingKey(
        "http.compression_min", .size(0...SettingBounds.sizeMax, isZeroSpecial: true), default: "1kb", isReloadable: true,
        "The shortest response body that is compressed, if the client accepts gzip; 0 to compress none")
    package static let httpErrorStatus = SettingKey(
        "http.error_status", .boolean, default: "false", isReloadable: true,
        "Whether an error of Redis is answered with an HTTP error status, mostly 400, instead of 200"
    )
    package static let httpCacheTTL = SettingKey(
        "http.cache_ttl", .boolean, default: "false", isReloadable: true,
        "Whether caches may keep the value of an expiring key until it expires (max-age); otherwise they ask again each time")
    package static let httpTokens = SettingKey(
        "http.tokens", .path, default: "", isReloadable: true,
        "A JSON file with further tokens and what each may do, such as {\"TOKEN\": \"+get +set ~app:*\", \"OTHER\": \"readonly\"}, or a tokens.json of serverless-redis-http"
    )
    package static let httpBasePath = SettingKey(
        "http.base_path", .text(.other), default: "", isReloadable: true,
        "The path under which everything is served, such as /redis behind a proxy that does not remove it; empty for /")
    package static let httpHealth = SettingKey(
        "http.health", .boolean, default: "false", isReloadable: true, "Whether the HTTP port answers /livez and /readyz too, without a password")
    package static let httpChannelHistory = SettingKey(
        "http.channel_history", .integer(0...100_000), default: "0", isReloadable: false,
        "How many messages of each channel are kept for event streams that reconnect with Last-Event-ID; 0 for none")
    package static let httpChannelHistoryTime = SettingKey(
        "http.channel_history_time", .duration(SettingBounds.wait), default: "1m", isReloadable: false,
        "How long messages of a channel are still collected after its last client has left")
    package static let httpChannelHistoryMemory = SettingKey(
        "http.channel_history_memory", .size(1024...SettingBounds.sizeMax), default: "16mb", isReloadable: false,
        "Maximum memory for the kept messages of all channels, for each master and user")
    package static let httpACL = SettingKey(
        "http.acl", .rules, default: "", isReloadable: true,
        "Who may run what, as rules of the words ip=RANGE direct=RANGE auth=USER:PASSWORD +command -command|subcommand ~keypattern &channelpattern db=N user=REDISUSER; later rules win"
    )
    package static let httpACLDefault = SettingKey(
        "http.acl_default", .choice(["allow", "deny"]), default: "allow", isReloadable: true,
        "Whether commands that no rule of http.acl mentions are allowed")
    package static let httpToken = SettingKey(
        "http.token", .secret, default: "", isReloadable: true, "The token that clients of Upstash's REST API send as Authorization: Bearer")
    package static let httpReadOnlyToken = SettingKey(
        "http.read_only_token", .secret, default: "", isReloadable: true, "A Bearer token for clients that may only read")
    package static let httpTokenRights = SettingKey(
        "http.token_rights", .choice(["replace", "narrow"]), default: "narrow", isReloadable: true,
        "With narrow, http.acl holds for every token, and a token's rights only narrow it; with replace, a token can lift what http.acl denies")
    package static let httpHeartbeat = SettingKey(
        "http.heartbeat", .duration(SettingBounds.optionalWait), default: "15s", isReloadable: true,
        "How long an event stream may be silent before a heartbeat is sent; 0 for none")
    package static let httpTrustedProxies = SettingKey(
        "http.trusted_proxies", .ranges, default: "", isReloadable: true,
        "The networks of HTTP proxies whose Forwarded and X-Forwarded-For headers are trusted")
    package static let httpForwardedAllow = SettingKey(
        "http.forwarded_allow", .ranges, default: "", isReloadable: true,
        "The networks of the clients that a trusted proxy may name; empty for those of the allowlist; 0.0.0.0/0,::/0 for everyone")
    package static let httpForwardedHeader = SettingKey(
        "http.forwarded_header", .choice(["both", "forwarded", "x-forwarded-for"]), default: "both", isReloadable: true,
        "Whether the trusted proxies write Forwarded or X-Forwarded-For; with both, a client may do only what both addresses allow")

    package static let httpSubscriptionLinks = SettingKey(
        "http.subscription_links", .integer(1...1000), default: "1", isReloadable: false,
        "Connections that HTTP clients share for subscriptions, per worker thread; PUBLISH counts each as one subscriber")

    package static let httpProxyProtocol = proxyProtocol("http.proxy_protocol")

    package static let httpProxyProtocolFrom = proxyProtocolFrom("http.proxy_protocol_from")

    /// Defaults to proxies on this machine or a private network.
    static func proxyProtocolFrom(_ path: String) -> SettingKey {
        SettingKey(
            path, .ranges, default: "127.0.0.0/8,::1,10.0.0.0/8,172.16.0.0/12,192.168.0.0/16,100.64.0.0/10,169.254.0.0/16,fc00::/7,fe80::/10",
            isReloadable: true,
            "With proxy_protocol: the load balancers' networks; connections from elsewhere are closed; must be set beside an allowlist")
    }

    static func proxyProtocol(_ path: String) -> SettingKey {
        SettingKey(
            path, .boolean, default: "false", isReloadable: false,
            "Whether each connection must begin with a PROXY protocol header, version 1 or 2, as load balancers send it")
    }

    static let gatewayKeys: [SettingKey] = [
        httpDialect, httpDatabase, httpDefaultRoot, httpWebSockets, httpWebSocketMaxMessage, httpMaxBatch, httpCORSOrigins, httpJSONP, httpHosts,
        httpReadOnlyGet,
        httpETagMax, httpCompressionMin, httpChannelHistoryMemory, httpChannelHistoryTime, httpChannelHistory, httpHealth, httpBasePath, httpTokens,
        httpCacheTTL, httpErrorStatus, httpACL, httpACLDefault, httpToken, httpReadOnlyToken, httpTokenRights, httpHeartbeat, httpSubscriptionLinks,
        httpTrustedProxies, httpForwardedAllow, httpForwardedHeader, httpProxyProtocol, httpProxyProtocolFrom,
    ]
}
