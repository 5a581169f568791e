import Access
import Bytes
import Certificates
import Durability
import EventLoop
import Logging
import Observability
import RESP
import Routing
import Sentinel
import Servers
import Settings

/// Receives the watch's findings, and provides the loops' counters.
package protocol WatchEvents: AnyObject {
    /// The addresses at which this process listens.
    var listeners: [SocketAddress] { get }
    func topologyChanged(_ topology: Topology, ofPool pool: Int)
    /// Called when the watch has connected to Redis from this local address. Clients that use MONITOR don't see the watch's commands.
    func watchSpeaks(from address: String)
    /// Gives the loops a pool of links to a node of the cluster `pool`, and returns what its watch needs.
    func makeNode(ofPool pool: Int, named name: String, as role: NodeRole) -> WatchContext
    /// Cuts the links of such a node. A later node may get its pool.
    func dropNode(_ node: WatchContext)
    /// Other servers may answer reads in place of the master of `pool`; nil for none.
    func readServersChanged(_ servers: ReadServers?, ofPool pool: Int)
    /// The masters or slots of the cluster `pool` have changed.
    func clusterChanged(_ map: ClusterMap, ofPool pool: Int)
    /// A pool has other ``PoolWatch/routing`` without a reload.
    func routingChanged()
    /// Passes `answer` to one loop, or to all for nil.
    func tell(loop: Int?, _ answer: ConfirmationAnswer, ofPool pool: Int)
    /// Passes the sum of all loops' counters for a pool to `done`, on the control loop.
    func collectCounters(ofPool pool: Int, _ done: @escaping (PoolCounters) -> Void)
}

/// What the watch of one pool needs: the control loop, the log, the pool's settings, and the route to the worker loops.
package final class WatchContext {
    let loop: EventLoop
    package let log: Logger
    /// The pool's index.
    package let pool: Int
    package let routes: RoutePublisher
    package private(set) lazy var replication = ReplicationWatch(self)
    /// The nodes of a cluster share those of their cluster.
    lazy var observers = ServerObservers(self)
    /// For a Redis Cluster, those of all its masters.
    package internal(set) var losses = WriteLosses()
    var lastRescue: RescueOutcome?
    unowned let events: any WatchEvents
    private let lookups: NameLookups
    /// The group of settings for connections to the pool's servers: `redis` or `pools.NAME`.
    var settingsPrefix = "redis"
    /// Whether the watch must change nothing at Redis. ``replication`` sets markers and replaces masters, so then it learns of no master.
    var isReadOnly = false { didSet { routes.replication = isReadOnly ? nil : replication } }
    /// What was last logged about the servers' password.
    private var loginTrouble: String?
    /// The settings, with `source`, `sentinel` and `redis` of this pool.
    package internal(set) var settings: Settings {
        didSet {
            redisLogin.change(to: Self.redisLogin(settings))
            // By the end of the turn, a reload has closed the connections to former servers, which must not see the new password.
            if redisLogin.configured != Self.redisLogin(oldValue) { loop.atTurnEnd { [logins] in logins.renew() } }
            sentinelLogin.change(to: .init(settings.sentinel.credentials))
            // A link confirms writes for all its life, or never. The loops get the settings at the end of this turn.
            let (writes, former) = (settings.redis.writes, oldValue.redis.writes)
            if former.areConfirmed, !writes.areConfirmed { replication.confirmationEnds() }
            if writes.reportsLosses != former.reportsLosses || writes.replacesEmptyMaster != former.replacesEmptyMaster { replication.connect() }
            if writes.areConfirmed != former.areConfirmed || writes.holdsReads != former.holdsReads { loop.atTurnEnd { [routes] in routes.reopen() } }
        }
    }
    /// What the watch's own connections show.
    var redisLogin: ChangingLogin
    private(set) lazy var logins = WatchLogins(loop)
    private(set) var sentinelLogin: ChangingLogin
    package internal(set) var tls: UpstreamTLSContexts

    package init(
        _ loop: EventLoop, _ log: Logger, pool: Int, _ settings: Settings, _ tls: UpstreamTLSContexts, _ lookups: NameLookups,
        _ sink: any RouteSink,
        _ events: any WatchEvents
    ) {
        self.loop = loop
        self.log = log
        self.pool = pool
        self.settings = settings
        redisLogin = ChangingLogin(Self.redisLogin(settings))
        sentinelLogin = ChangingLogin(.init(settings.sentinel.credentials))
        self.tls = tls
        self.lookups = lookups
        self.events = events
        routes = RoutePublisher(pool: pool, to: sink, log)
        routes.replication = replication
    }

    /// Logs that a server needs no password or refuses ours, once for all servers of the pool.
    func noteLoginTrouble(_ words: String, of server: Endpoint) {
        guard words != loginTrouble else { return }
        loginTrouble = words
        log.warning("\(words)", metadata: ["redis": "\(server)"])
    }

    func publish(_ topology: Topology) { events.topologyChanged(topology, ofPool: pool) }

    /// Publishes that an operator has paused or resumed the commands, and makes them wait or go on.
    func publishPause(_ topology: Topology) {
        // Clients that have waited for longer than a failover may take must not see the end of the pause before the route is open.
        if !topology.isPaused { routes.facts.isPaused = false }
        publish(topology)
        if topology.isPaused { routes.facts.isPaused = true }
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

    var refusesWithoutMajority: Bool { settings.sentinel.onQuorumLoss == .refuse }
    /// Whether a fixed server that rejects our password is served anyway, so that clients see Redis's error, as with Webdis.
    var servesDespiteRefusedPassword: Bool { !settings.source.verifiesRole && settings.http.gateway.isWebdis }
    /// Whether servers that require a password are used although none is configured, because clients bring their own.
    var clientsBringPassword: Bool { hasSentinels && redisPassword == nil }
    /// Whether the addresses of replicas come from other servers, not from a setting.
    var areReplicasAnnounced: Bool { if case .fixed(let servers) = settings.source { servers.count == 1 } else { true } }
    var hasSentinels: Bool { settings.source == .sentinels }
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

    /// The names of the settings with the links' credentials.
    package var linkCredentials: String { "\(settingsPrefix).user and \(settingsPrefix).password" }

    /// The same for the watch's own connections.
    var watchCredentials: String {
        if hasSentinels, settings.sentinel.redisCredentials != nil { return "sentinel.redis_user and sentinel.redis_password" }
        return settings.redis.watchCredentials == nil ? linkCredentials : "\(settingsPrefix).watch_user and \(settingsPrefix).watch_password"
    }

    /// How sentinels are contacted, to explain failures.
    var mannerTowardsSentinels: TroubleCause.Manner {
        var manner: TroubleCause.Manner = TroubleCause.Manner(showsPassword: sentinelLogin.shown.password != nil, speaksTLS: tls.sentinel != nil)
        manner.unset = unsetSteps(settings.sentinel.tls) + (manner.showsPassword ? [] : [.sentinelPassword])
        return manner
    }
    /// How Redis servers are contacted, to explain failures.
    var mannerTowardsServers: TroubleCause.Manner {
        var manner = TroubleCause.Manner(
            showsPassword: redisPassword != nil, speaksTLS: tls.redis != nil,
            credentials: watchCredentials,
            isAddressTrusted: hasSentinels)
        if case .cluster = settings.source { manner.addresses = "cluster" }
        manner.unset = unsetSteps(settings.redis.tls)
        return manner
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
    func sentinelConnectOptions(serverName: String) -> ConnectOptions {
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
