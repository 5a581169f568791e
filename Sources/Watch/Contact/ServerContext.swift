import Access
import Bytes
import Certificates
import Diagnosis
import EventLoop
import Logging
import RESP
import Servers
import Settings

/// What the process knows and learns of its own connections.
package protocol ContactEvents: AnyObject {
    /// The addresses at which this process listens.
    var listeners: [SocketAddress] { get }
    /// Called when the watch has connected to Redis from this local address. Clients that use MONITOR don't see the watch's commands.
    func watchSpeaks(from address: String)
    /// Called when the watch's connection to this server has timed out, and a new one is answered. A firewall may have forgotten all older ones.
    func connectionFellSilent(to server: SocketAddress)
    /// Called when a new connection of the watch is answered, with the run id if the server tells it.
    func processWasFound(_ runID: String?, at address: SocketAddress, formerAskedAt: Int)
}

/// What it takes to ask the servers and sentinels of one pool: the control loop, the log, the settings and the logins. It has no way to the clients.
package class ServerContext {
    package let loop: EventLoop
    package let log: Logger
    /// The nodes of a cluster share those of their cluster.
    package internal(set) lazy var observers: ServerObservers = ServerObservers(self)
    unowned let process: any ContactEvents
    private let lookups: NameLookups
    /// The group of settings for connections to the pool's servers: `redis` or `pools.NAME`.
    var settingsPrefix: String = "redis"
    /// What was last logged about the servers' password.
    private var loginTrouble: String?
    /// The settings, with `source`, `sentinel` and `redis` of this pool.
    package internal(set) var settings: Settings {
        didSet {
            redisLogin.change(to: Self.redisLogin(settings))
            // By the end of the turn, a reload has closed the connections to former servers, which must not see the new password.
            if redisLogin.configured != Self.redisLogin(oldValue) { loop.atTurnEnd { [logins] in logins.renew() } }
            sentinelLogin.change(to: .init(settings.sentinel.credentials))
        }
    }
    /// What the watch's own connections show.
    package internal(set) var redisLogin: ChangingLogin
    private(set) lazy var logins: WatchLogins = WatchLogins(loop)
    package private(set) var sentinelLogin: ChangingLogin
    package internal(set) var tls: UpstreamTLSContexts

    init(_ loop: EventLoop, _ log: Logger, _ settings: Settings, _ tls: UpstreamTLSContexts, _ lookups: NameLookups, _ process: any ContactEvents) {
        self.loop = loop
        self.log = log
        self.settings = settings
        redisLogin = ChangingLogin(Self.redisLogin(settings))
        sentinelLogin = ChangingLogin(.init(settings.sentinel.credentials))
        self.tls = tls
        self.lookups = lookups
        self.process = process
    }

    /// Returns a context with other settings, which nothing in force depends on.
    func trying(_ settings: Settings, _ tls: UpstreamTLSContexts) -> ServerContext { ServerContext(loop, log, settings, tls, lookups, process) }

    /// Logs that a server needs no password or refuses ours, once for all servers of the pool.
    func noteLoginTrouble(_ words: String, of server: Endpoint) {
        guard words != loginTrouble else { return }
        loginTrouble = words
        log.warning("\(words)", metadata: ["redis": "\(server)"])
    }

    /// Resolves `endpoint`, or what `redis.address_map` has in its place; see ``NameLookups/resolve(_:isUrgent:timeoutMilliseconds:_:)``.
    func resolve(_ endpoint: Endpoint, isUrgent: Bool, _ done: @escaping NameLookups.Done) {
        lookups.resolve(
            settings.redis.addressMap[endpoint], isUrgent: isUrgent, timeoutMilliseconds: settings.sentinel.resolveTimeoutMilliseconds, done)
    }

    /// See ``NameLookups/prefer(_:for:)``.
    func prefer(_ address: SocketAddress?, for endpoint: Endpoint) { lookups.prefer(address, for: settings.redis.addressMap[endpoint]) }

    /// See ``NameLookups/isFailing(_:)``.
    func isLookupFailing(_ endpoint: Endpoint) -> Bool { lookups.isFailing(settings.redis.addressMap[endpoint]) }

    /// Returns whether `name` has led to `address` when it was last resolved, and has it resolved for the next call.
    func isName(_ name: Endpoint, of address: Endpoint) -> Bool {
        guard name.address == nil, address.address != nil else { return false }
        lookups.resolve(name, isUrgent: false, timeoutMilliseconds: settings.sentinel.resolveTimeoutMilliseconds) { _ in }
        return lookups.lastAddresses(of: name).contains { $0.endpoint == address }
    }

    /// Returns the addresses to which `endpoint` has led when it was last resolved.
    func knownAddresses(of endpoint: Endpoint) -> [SocketAddress] {
        let place: Endpoint = settings.redis.addressMap[endpoint]
        return place.address != nil || place.unixPath != nil ? SocketAddress.bindings(of: place) : lookups.lastAddresses(of: place)
    }

    /// Returns where the member with the announced `endpoint` runs. An entry of `redis.address_map` may be a tunnel, and so tells nothing.
    func machine(at endpoint: Endpoint) -> Machine {
        let isMapped = settings.redis.addressMap[endpoint] != endpoint
        var machine = isMapped ? Machine() : observers[endpoint]?.record.machine ?? Machine()
        if let address = endpoint.address { machine.wasReached(at: address) }
        for address in isMapped ? [] : lookups.lastAddresses(of: endpoint) { machine.wasReached(at: address.ip) }
        return machine
    }

    /// Returns `endpoint` for a message about a failed connection, with the address that was tried in its place.
    func tried(_ endpoint: Endpoint) -> String {
        let place = settings.redis.addressMap[endpoint]
        return place == endpoint ? "\(endpoint)" : "\(endpoint) (by redis.address_map at \(place))"
    }

    func random() -> UInt64 { Chance.number() }

    // MARK: Settings

    /// How long the watch waits for a server whose machine is alive: as long as clients do, but not for ever.
    var patienceMilliseconds: Int {
        let timeout = settings.redis.commandTimeoutMilliseconds
        return max(timeout > 0 ? timeout : Self.patienceWithoutTimeoutMilliseconds, settings.redis.probeTimeoutMilliseconds)
    }
    private static let patienceWithoutTimeoutMilliseconds = 60_000

    /// How long a machine may be silent before it is unreachable: its connection has timed out, and so have two new ones.
    var gapMilliseconds: Int {
        min(patienceMilliseconds, settings.redis.tcpUserTimeoutMilliseconds + 2 * settings.redis.connectTimeoutMilliseconds)
    }

    /// How long a majority's word lets the master be used; nil if it is used without that.
    var leaseMilliseconds: Int? { settings.sentinel.onQuorumLoss == .refuse ? settings.sentinel.leaseMilliseconds : nil }
    /// Whether a fixed server that rejects our password is served anyway, so that clients see Redis's error, as with Webdis.
    var servesDespiteRefusedPassword: Bool { !settings.source.verifiesRole && settings.http.gateway.isWebdis }
    /// Whether servers that require a password are used although none is configured, because clients bring their own.
    var clientsBringPassword: Bool { hasSentinels && redisPassword == nil }
    /// Whether a server that requires a password can serve nobody: none is configured, and no client's login reaches the server.
    var isPasswordMissing: Bool {
        let mapsUsers: Bool = settings.http.gateway.acl.mapsUsers || settings.http.gateway.tokens.contains { $0.rules.last?.redisUser != nil }
        return settings.redis.credentials == nil && settings.listen.credentials != nil && !mapsUsers
    }
    /// What to say of a server that requires a password which the watch lacks.
    var passwordAdvice: String {
        isPasswordMissing
            ? "Redis wants a password, and with client.password the clients' AUTH does not reach it: set redis.password"
            : "Redis wants a password: without the right redis.password each client must send it with AUTH, which HTTP clients cannot"
    }
    /// Whether the addresses of replicas come from other servers, not from a setting.
    var areReplicasAnnounced: Bool { if case .fixed(let servers) = settings.source { servers.count == 1 } else { true } }
    package var hasSentinels: Bool { settings.source == .sentinels }
    /// Returns whether a setting names `server`, and not only the sentinels or other nodes.
    package func isConfigured(_ server: Endpoint) -> Bool {
        switch settings.source {
        case .fixed(let servers), .cluster(let servers): servers.contains(server)
        case .sentinels, .routes: false
        }
    }
    private var redisPassword: [UInt8]? { redisLogin.shown.password }

    private static func redisLogin(_ settings: Settings) -> ChangingLogin.Login {
        let ofSentinels = settings.source == .sentinels ? settings.sentinel.redisCredentials : nil
        return .init(ofSentinels ?? settings.redis.watchCredentials ?? settings.redis.credentials)
    }

    /// Notes an error by which a Redis server answers `login`. Returns whether to log in anew at once, because a former password may still
    /// count there.
    func redisRefused(_ login: ChangingLogin.Login, _ error: String) -> Bool {
        ErrorText.refusesPassword(error) && redisLogin.refused(login, now: loop.nowMilliseconds)
    }

    /// The same for a sentinel.
    func sentinelRefused(_ login: ChangingLogin.Login, _ error: String) -> Bool {
        ErrorText.refusesPassword(error) && sentinelLogin.refused(login, now: loop.nowMilliseconds)
    }

    package var linkCredentials: LoginSettings { LoginSettings(prefix: "\(settingsPrefix).") }

    /// The names of the settings with the credentials of the watch's own connections.
    package var watchCredentials: LoginSettings {
        if hasSentinels, settings.sentinel.redisCredentials != nil { return LoginSettings(prefix: "\(sentinelPrefix).redis_") }
        return settings.redis.watchCredentials == nil ? linkCredentials : LoginSettings(prefix: "\(settingsPrefix).watch_")
    }

    private var sentinelPrefix: String { isDescribed ? "\(settingsPrefix).sentinel" : "sentinel" }
    private var isDescribed: Bool { settingsPrefix != "redis" }

    /// How sentinels are contacted, to explain failures.
    var sentinelContact: ContactSettings {
        var contact: ContactSettings = ContactSettings(.sentinel, showsPassword: sentinelLogin.shown.password != nil, speaksTLS: tls.sentinel != nil)
        contact.group = sentinelPrefix
        contact.addresses = "\(sentinelPrefix).addresses"
        contact.login = LoginSettings(prefix: "\(sentinelPrefix).")
        contact.user = settings.sentinel.credentials?.user
        contact.unset = unsetSteps(settings.sentinel.tls) + (contact.showsPassword ? [] : [.sentinelPassword])
        return contact
    }

    /// How Redis servers are contacted, to explain failures.
    package var serverContact: ContactSettings {
        var contact: ContactSettings = ContactSettings(.redis, showsPassword: redisPassword != nil, speaksTLS: tls.redis != nil)
        contact.group = settingsPrefix
        contact.login = watchCredentials
        contact.user = redisLogin.shown.user.map { String(decoding: $0, as: UTF8.self) }
        contact.isAddressTrusted = hasSentinels
        if case .cluster = settings.source { contact.isCluster = true }
        contact.addresses =
            isDescribed
            ? "\(settingsPrefix).\(contact.isCluster ? "cluster" : "servers")" : "the setting \(contact.isCluster ? "cluster" : "upstream")"
        contact.unset = unsetSteps(settings.redis.tls)
        return contact
    }

    private func unsetSteps(_ tls: Settings.UpstreamTLS?) -> [ContactStep] {
        var steps: [ContactStep] = []
        if tls?.authorityPath == nil { steps.append(.authority) }
        if tls.map({ $0.verifiesPeer && $0.verifiesName && $0.serverName == nil }) ?? true { steps.append(.name) }
        if tls?.identity == nil { steps.append(.certificate) }
        if redisPassword == nil { steps.append(.redisPassword) }
        return steps
    }

    /// Returns how to connect to a sentinel whose certificate must carry `serverName`.
    package func sentinelConnectOptions(serverName: String) -> ConnectOptions {
        ConnectOptions(
            timeoutMilliseconds: settings.sentinel.connectTimeoutMilliseconds, userTimeoutMilliseconds: settings.sentinel.silenceTimeoutMilliseconds,
            tls: tls.sentinel, serverName: serverName)
    }

    /// Returns how to connect to a Redis server whose certificate must carry `serverName`.
    func redisConnectOptions(serverName: String) -> ConnectOptions {
        // The kernel accepts a connection for a slow server, but a TLS handshake needs the server itself.
        let timeout = max(settings.redis.connectTimeoutMilliseconds, tls.redis == nil ? 0 : patienceMilliseconds)
        return ConnectOptions(
            timeoutMilliseconds: timeout, userTimeoutMilliseconds: settings.redis.tcpUserTimeoutMilliseconds,
            tls: tls.redis, serverName: serverName)
    }
}
