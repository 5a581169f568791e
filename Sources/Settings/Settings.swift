import Access
import Bytes

/// All settings, typed, complete and checked against each other. Immutable once loaded.
package struct Settings: Sendable, Equatable {
    /// How the master is found.
    package enum Source: Sendable, Equatable {
        /// By the sentinels of ``Settings/sentinel``.
        case sentinels
        /// One fixed server, or several of which one is the master.
        case fixed([Endpoint])
        /// A Redis Cluster with these nodes, which name the others.
        case cluster([Endpoint])
        /// Other pools, each with some of the keys, and the faults to inject into their answers. Also a single one whose replicas answer reads.
        case routes([Route], faults: [Fault])

        /// Whether the links lead to several servers that act as one.
        package var isCombined: Bool {
            switch self {
            case .cluster, .routes: true
            case .sentinels, .fixed: false
            }
        }

        /// Whether a server must confirm that it is a master. A single fixed server is accepted without that.
        package var verifiesRole: Bool { isCombined ? false : hasSeveralServers }

        /// Whether its own servers can have replicas.
        package var hasReplicas: Bool { if case .routes = self { false } else { true } }

        /// The fixed servers; empty if sentinels name them.
        package var servers: [Endpoint] { if case .fixed(let servers) = self { servers } else { [] } }

        /// Whether another server can take over.
        package var hasSeveralServers: Bool { if case .fixed(let servers) = self { servers.count > 1 } else { true } }
    }

    /// The settings for links and for watching the master: the global ones, or those of one pool after ``scoped(to:)``.
    package var source: Source
    package var sentinel: Sentinel
    package var redis: Redis
    /// Whether that one pool has `moves_to`.
    package var isMoving = false
    /// All pools; never empty.
    package var pools: [Pool]
    /// All services; never empty. The first one serves listeners without a name.
    package var services: [Service]
    package var listen: Listen
    package var http: HTTP
    package var admin: Admin
    package var client: Client
    package var handshakeTimeoutMilliseconds: Int
    package var memory: Memory
    package var failover: Failover
    package var log: Log
    /// What one loop may keep for one mirror.
    package var mirrorBufferBytes: Int
    package var batchPauseMicroseconds: Int
    /// The least rest of a string that goes to a client without a copy; 0 for never.
    package var spliceBytesMin: Int
    /// The load up to which busy clients gather on one loop; 0 if they do not.
    package var threadFillPercent: Int
    /// Number of worker loops; 0 for one per core.
    package var threads: Int
    /// How long open requests may take after SIGTERM.
    package var drainTimeoutMilliseconds: Int
    /// How long clients may stay connected to the old process after an upgrade; 0 for no limit.
    package var upgradeTimeoutMilliseconds: Int
    /// Whether the process is ready only while every pool is usable.
    package var needsAllPools: Bool
    /// Whether to reload the configuration when one of its files changes.
    package var reloadsOnChange: Bool
    package var identity: Identity
    /// Nil if no documents are followed in Kubernetes.
    package var kubernetes: Kubernetes?
    /// The names that are known to be users. Any other that a client types may be a password.
    package var userNames: Set<[UInt8]> = []

    /// What to do while most sentinels are unreachable.
    package enum QuorumLoss: String, Sendable {
        /// Stop writes if the master has lost touch with a replica that could be promoted.
        case protect
        case serve
        case refuse
    }

    /// The sentinels and how they are watched.
    package struct Sentinel: Sendable, Equatable {
        /// Empty if the servers are fixed.
        package var addresses: [Endpoint]
        /// Never empty. The first one serves listeners without a name.
        package var masterNames: [String]
        package var credentials: Credentials?
        /// Credentials for the watch's connections to Redis; nil for those of the links.
        package var redisCredentials: Credentials?
        /// Nil for plain connections.
        package var tls: UpstreamTLS?
        package var onQuorumLoss: QuorumLoss
        /// How long the last confirmation by a majority of the sentinels is valid, if losing them stops the service.
        package var leaseMilliseconds: Int
        package var pollIntervalMilliseconds: Int
        package var connectTimeoutMilliseconds: Int
        package var silenceTimeoutMilliseconds: Int
        package var startWaitMilliseconds: Int
        package var reconnectMinMilliseconds: Int
        package var reconnectMaxMilliseconds: Int
        package var resolveTimeoutMilliseconds: Int
    }

    /// The links to Redis.
    package struct Redis: Sendable, Equatable {
        package var credentials: Credentials?
        /// For the questions of the watch alone; nil for ``credentials``.
        package var watchCredentials: Credentials?
        /// Nil for plain connections.
        package var tls: UpstreamTLS?
        package var addressMap: AddressMap
        package var connectTimeoutMilliseconds: Int
        package var probeIntervalMilliseconds: Int
        package var probeTimeoutMilliseconds: Int
        /// Connections shared by clients, per loop and database.
        package var sharedLinks: Int
        /// Spare links kept ready for use, per loop and master.
        package var warmLinks: Int
        /// Per loop and master.
        package var namedLinks: Int
        package var idleLinkTimeoutMilliseconds: Int
        /// Unsent bytes of a link, or of a client's replies, at which reading stops.
        package var linkBufferBytes: Int
        /// What the nodes of a cluster may send for one command whose keys are on several of them.
        package var crossSlotBytesMax: Int
        /// Whether a transaction with keys of several slots runs as one for each slot.
        package var splitsTransactions: Bool
        package var sharedScriptMicroseconds: Int
        /// For shared links; 0 for no limit.
        package var commandTimeoutMilliseconds: Int
        /// For the connections of the watch; 0 for the system's default.
        package var tcpUserTimeoutMilliseconds: Int
        /// The same for the links of clients: 0 unless the user has set `redis.tcp_user_timeout`.
        package var linkUserTimeoutMilliseconds: Int
        /// 0 for the system's default.
        package var tcpKeepAliveMilliseconds: Int
        /// Per loop.
        package var dedicatedLinksMax: Int
        /// Empty for none.
        package var clientName: String
        /// Whether INFO reports the number of clients instead of links.
        package var countsClientsInInfo: Bool
        /// Whether to check that links are clean before another client gets them.
        package var checksLinks: Bool
        package var reading: Reading
        package var writes: Writes
        /// `failover.leader: mastergate`.
        package var leadsFailovers: Bool
    }

    /// The front end for Redis clients.
    package struct Listen: Sendable, Equatable {
        /// As configured; empty if off.
        package var addresses: [ListenAddress]
        package var unixMode: Int
        /// Listeners with TLS, as configured; empty if off.
        package var tlsAddresses: [ListenAddress]
        /// Nil without a certificate.
        package var tls: FrontTLS?
        /// `listen.allow`, or `client.allow` if that is empty.
        package var allowlist: Allowlist
        /// `client.user` and `client.password`.
        package var credentials: Credentials?
        package var maxClients: Int
        /// 0 for never.
        package var idleTimeoutMilliseconds: Int
        package var maxBulkBytes: Int
        package var maxArguments: Int
        package var maxInlineBytes: Int
        package var maxRequestBeforeAuthBytes: Int
        package var maxNesting: Int
        /// Most commands of one client in flight on a shared link.
        package var maxPipeline: Int
        /// Whether connections begin with a PROXY protocol header.
        package var expectsProxyHeader: Bool
        /// The proxies from which such a header is accepted.
        package var proxyHeaderPeers: [CIDRRange]
        /// Whether the port presents itself as a cluster of one node.
        package var presentsCluster: Bool
        /// The address that clients are told then; nil for the one that they have connected to.
        package var announced: Endpoint?
        /// Where Sentinel's protocol is spoken; nil for off.
        package var sentinelAddress: ListenAddress?
        /// The password for that; nil for none.
        package var sentinelPassword: Secret?
        package var sentinelClientsMax: Int
        package var guarded = GuardedListeners()

        package var exposure: Exposure {
            Exposure(of: addresses.filter { !guarded.contains($0) }, front: "the Redis front end", credentials: credentials, allowlist: allowlist)
        }

        /// The exposure of the TLS listeners. A required client certificate counts like a password.
        package var tlsExposure: Exposure {
            if tls?.requiresClientCertificate == true { return .asConfigured }
            return Exposure(
                of: tlsAddresses.filter { !guarded.contains($0) }, front: "the Redis front end with TLS", credentials: credentials,
                allowlist: allowlist)
        }

        /// The addresses to bind after applying ``Exposure``.
        package var effectiveAddresses: [ListenAddress] { exposure.effective(addresses, guarded: guarded) }

        /// The exposure of the port that speaks Sentinel's protocol. It tells addresses alone, so a password for Redis clients is enough.
        package var sentinelExposure: Exposure {
            Exposure(
                of: sentinelAddress.map { [$0] } ?? [], front: "the port for Sentinel clients",
                credentials: sentinelPassword.map { Credentials(password: $0) } ?? credentials, allowlist: allowlist)
        }
        package var effectiveSentinelAddresses: [ListenAddress] { sentinelExposure.effective(sentinelAddress.map { [$0] } ?? []) }
        package var effectiveTLSAddresses: [ListenAddress] { tlsExposure.effective(tlsAddresses, guarded: guarded) }
    }

    package struct HTTP: Sendable, Equatable {
        /// As configured; empty if off.
        package var addresses: [ListenAddress]
        package var unixMode: Int
        /// Listeners with TLS, as configured; empty if off.
        package var tlsAddresses: [ListenAddress]
        /// Nil without a certificate.
        package var tls: FrontTLS?
        /// `http.allow`, or `client.allow` if that is empty.
        package var allowlist: Allowlist
        /// `http.user` and `http.password`, or those of `client` if `http.password` is empty.
        package var credentials: Credentials?
        package var maxClients: Int
        package var maxHeadBytes: Int
        package var maxRequestLineBytes: Int
        package var maxHeaders: Int
        package var maxBodyBytes: Int
        package var maxReplyBytes: Int
        package var headerTimeoutMilliseconds: Int
        /// 0 for never.
        package var idleTimeoutMilliseconds: Int
        /// Most requests of one connection in flight; reading stops at this number.
        package var maxPipeline: Int
        package var speaksHTTP2: Bool
        /// Most concurrent requests on one HTTP/2 connection.
        package var maxStreams: Int
        /// Whether connections begin with a PROXY protocol header.
        package var expectsProxyHeader: Bool
        /// The proxies from which such a header is accepted.
        package var proxyHeaderPeers: [CIDRRange]
        package var gateway: Gateway
        package var guarded = GuardedListeners()

        /// Any credentials that a client needs, in whichever dialect.
        var anyCredentials: Credentials? {
            credentials ?? (gateway.token ?? gateway.readOnlyToken ?? gateway.tokens.first?.secret).map { Credentials(password: $0) }
        }

        package var exposure: Exposure {
            Exposure(of: addresses.filter { !guarded.contains($0) }, front: "the HTTP front end", credentials: anyCredentials, allowlist: allowlist)
        }

        /// The exposure of the TLS listeners. A required client certificate counts like a password.
        package var tlsExposure: Exposure {
            if tls?.requiresClientCertificate == true { return .asConfigured }
            return Exposure(
                of: tlsAddresses.filter { !guarded.contains($0) }, front: "the HTTP front end with TLS", credentials: anyCredentials,
                allowlist: allowlist)
        }

        /// The addresses to bind after applying ``Exposure``.
        package var effectiveAddresses: [ListenAddress] { exposure.effective(addresses, guarded: guarded) }
        package var effectiveTLSAddresses: [ListenAddress] { tlsExposure.effective(tlsAddresses, guarded: guarded) }

        /// A sentence for the log about what Webdis's dialect allows to web pages; nil in our own dialect, or if nothing listens.
        package var openness: String? {
            let admitsAllPages = !gateway.checksOrigins || gateway.corsOrigins.contains("*")
            guard gateway.isWebdis, admitsAllPages, !addresses.isEmpty || !tlsAddresses.isEmpty else { return nil }
            return "http.dialect webdis answers every web page as Webdis does: whatever page a browser opens that reaches this port can run "
                + "commands here and read their replies; scripts that http.acl allows by name run commands that it denies"
        }

        /// Whether other machines reach only ports that ask for a certificate.
        package var certifiesOtherMachines: Bool {
            let arePlainPortsLocal = effectiveAddresses.allSatisfy { $0.endpoint.unixPath != nil || $0.endpoint.address?.isLoopback == true }
            return tls?.requiresClientCertificate == true && arePlainPortsLocal && (!expectsProxyHeader || addresses.isEmpty)
        }

        /// For each bound TCP address, whether it is a loopback address.
        package var loopbackListeners: [Bool] {
            (effectiveAddresses + effectiveTLSAddresses).filter { $0.endpoint.unixPath == nil }.map { $0.endpoint.address?.isLoopback == true }
        }
    }

    /// The behaviour of the HTTP gateway.
    package struct Gateway: Sendable, Equatable {
        /// Whether responses match Webdis's.
        package var isWebdis: Bool
        /// The database of commands whose URL names none.
        package var database: Int
        /// The path that `/` stands for; empty for none.
        package var defaultRoot: String
        package var hasWebSockets: Bool
        package var webSocketMessageBytesMax: Int
        package var batchCommandsMax: Int
        package var corsOrigins: [String]
        /// Whether pages of other origins are refused. Webdis answers all.
        package var checksOrigins: Bool
        package var allowsJSONP: Bool
        /// Empty for any.
        package var hosts: [String]
        package var isReadOnlyGet: Bool
        package var etagBytesMax: Int
        /// 0 for no compression.
        package var compressionBytesMin: Int
        package var mapsErrors: Bool
        package var hasCacheTTL: Bool
        package var tokens: [AccessToken]
        package var basePath: String
        package var hasHealth: Bool
        package var channelHistoryCount: Int
        package var channelHistoryMilliseconds: Int
        package var channelHistoryBytes: Int
        /// `http.acl` and `http.acl_default`.
        package var acl: CommandAccess
        package var token: Secret?
        package var readOnlyToken: Secret?
        /// Whether a token's rights replace ``acl``. Otherwise they narrow it.
        package var tokensLiftRules: Bool
        /// 0 for none.
        package var heartbeatMilliseconds: Int
        /// Per loop and master.
        package var subscriptionLinks: Int
        package var trustedProxies: [CIDRRange]
        /// Empty for the port's allowlist.
        package var forwardedAllowlist: Allowlist
        /// `both`, `forwarded` or `x-forwarded-for`.
        package var forwardedHeader: String
        /// Whether a proxy that names no client credibly is judged in its clients' place.
        package var acceptsHiddenClients: Bool
        /// Whether the clients of a proxy need neither a login nor a listed address.
        package var acceptsStrangers: Bool

        /// The rules with each token as a login. The tokens without rights of their own may run everything that no rule denies.
        package var access: CommandAccess {
            let plain: [Secret] = acl.allowsByDefault ? [] : [token, readOnlyToken].compactMap(\.self)
            let base: [CommandRule] = plain.map { CommandRule(login: Secret(AccessToken.login(of: $0.revealedBytes.span)), allowed: [.every]) }
            return CommandAccess(rules: base + acl.rules + tokens.flatMap(\.rules), allowsByDefault: acl.allowsByDefault)
        }

        /// The tokens that the file names. An empty file has a stand-in.
        package var writtenTokens: [AccessToken] { tokens == TokenFile.unknownTokens ? [] : tokens }
    }

    /// The port for metrics, health and status.
    package struct Admin: Sendable, Equatable {
        /// As written; nil for off.
        package var address: ListenAddress?
        package var allowlist: Allowlist
        /// The clients that may change something: fail over, pause, resume. Empty for nobody.
        package var commandRanges: [CIDRRange]
        /// The token that allows the same to other clients; nil for none.
        package var token: Secret?
        /// Accepted values of `Host`, besides those that are always accepted.
        package var hosts: [String]
        /// Nil to hide them on the admin port if clients need a login.
        package var hidesKeys: Bool?

        package func takesCommands(from address: IPAddress) -> Bool { commandRanges.contains { $0.contains(address) } }

        package var exposure: Exposure {
            Exposure(
                of: address.map { [$0] } ?? [], front: "the admin port", credentials: nil, allowlist: allowlist,
                remedy: "no allowlist (admin.allow) is set")
        }

        /// The addresses to bind after applying ``Exposure``. The admin port has no password, so only its allowlist opens it.
        package var effectiveAddresses: [ListenAddress] { exposure.effective(address.map { [$0] } ?? []) }
    }

    /// Limits on the memory of all clients together, in bytes.
    package struct Memory: Sendable, Equatable {
        /// 0 to derive it from the cgroup's limit.
        package var maxBytes: Int
        package var unfinishedBytes: Int
        package var waitMilliseconds: Int
    }

    package struct Failover: Sendable, Equatable {
        /// How long requests wait for a new master; 0 not to wait.
        package var holdMilliseconds: Int
        /// Whether nobody has set the hold time, so that it grows to what a failover of the servers may take.
        package var isHoldDefault: Bool
        /// Whether clients stay connected if their commands were in flight when the master was lost.
        package var keepsConnections: Bool
        /// Whether a Redis client is disconnected in place of an error about a lost or missing master.
        package var isDirect: Bool
        /// Whether a client that was blocked in a command when the master was lost is disconnected, instead of being told that
        /// the outcome is unknown.
        package var closesBlocked: Bool
        /// Whether a scan with a cursor from another server restarts instead of being refused.
        package var restartsScans: Bool
        /// How long commands wait at most during a promotion, before the switch is known; 0 not to wait.
        package var earlyHoldMilliseconds: Int
        /// How long requests wait while the proxy is paused.
        package var pauseHoldMilliseconds: Int
        /// A longer stall of a loop may have hidden a failover.
        package var stallLimitMilliseconds: Int
        /// Most bytes of unanswered requests kept per shared link.
        package var linkMemoryBytes: Int
        /// Most bytes of unanswered requests, and of subscription names, kept per client with its own link.
        package var clientMemoryBytes: Int
        /// Most bytes of scripts kept per loop.
        package var scriptMemoryBytes: Int

        /// Returns whether a hold is meant to end before a failover does. Libraries commonly give up after 5 s or less, and the hold must end first.
        package static func isMeantToBeShort(holdMilliseconds: Int) -> Bool { holdMilliseconds < 5000 }
    }

    /// The process's identity in the system.
    package struct Identity: Sendable, Equatable {
        package var isDaemon: Bool
        /// Empty for none.
        package var pidFile: String
        /// Empty for the user that started the process.
        package var user: String
        /// Empty for the user's own group.
        package var group: String
    }

    package struct Log: Sendable, Equatable {
        /// The names are those of swift-log.
        package enum Level: String, Sendable {
            case trace, debug, info, notice, warning, error
        }

        package enum Format: String, Sendable {
            case text, json
        }

        package var level: Level
        package var format: Format
        /// Most requests a second that each loop logs.
        package var requestsMax: Int
        /// Empty for standard error.
        package var file: String
        package var syncsEachLine: Bool
        /// Most bytes of lines waiting to be written.
        package var queueBytes: Int
    }
}
