import Access
import Routing
import Settings

/// The settings of a pool, prepared for use on a loop.
public struct UpstreamSettings: Sendable {
    package let redis: Settings.Redis
    package let client: Settings.Client
    let failover: Settings.Failover
    var login: ChangingLogin.Login
    var verifiesRole: Bool
    /// Whether the pool has `moves_to`.
    package var isMoving: Bool
    public var linksMax: Int
    /// Name of shared links; none when empty.
    var sharedLinkName: [UInt8]
    /// Settled links kept ready for clients that need their own.
    var warmLinks: Int
    /// Whether clients stay connected when a link is lost with their commands in flight.
    public var keepsClients: Bool
    /// Whether a client that knows its link's id is disconnected with that link. Without sentinels, the proxy cannot tell whether
    /// CLIENT KILL was the reason.
    public internal(set) var endsKnownClients: Bool
    /// Whether the master must be confirmed after the loop stalled, because another may have been promoted meanwhile.
    public internal(set) var isConfirmedAfterSleep: Bool
    /// Whether a client with a blocking command is disconnected when its link is lost.
    public internal(set) var closesBlocked: Bool
    public var nestingDepthMax: Int
    /// Links for the subscriptions of HTTP and WebSocket clients.
    public var subscriptionLinks: Int
    /// Whether clients are told that Redis refuses the proxy's own password, as Webdis does.
    var tellsOfRefusedPassword: Bool
    /// Whether links are checked before the next client gets them. Always in debug builds, which the tests use.
    var checksLinks: Bool
    /// Whether the server is a node of a cluster, which runs commands of its own slots only.
    public var isClusterNode = false
    /// Whether its links hold the replies to writes until the replicas have them.
    var confirmsWrites: Bool
    /// Who answers reads before anything is known of the replicas; nil for the master.
    public let readServers: ReadServers?
    /// Whether the server is a replica that answers reads.
    public var isReplica = false {
        didSet {
            guard isReplica else { return }
            (isClusterNode, verifiesRole, isConfirmedAfterSleep, endsKnownClients, warmLinks) = (true, false, false, false, 1)
            confirmsWrites = false
        }
    }
    /// The most kinds of shared links (user, database, protocol version) at a time, besides two for each user that is logged in.
    let groupsMax = 64
    /// The most pairs of user and password that are remembered when no client uses them.
    let identitiesMax = 256

    /// How long a server that has accepted a connection may take to answer on it; nil for no limit.
    var replyTimeoutMilliseconds: Int? {
        redis.commandTimeoutMilliseconds > 0 ? max(redis.commandTimeoutMilliseconds, redis.connectTimeoutMilliseconds) : nil
    }

    /// TCP_USER_TIMEOUT of links. Linux applies it to a full receive window too, so by default it is no shorter than a reply may take.
    var userTimeoutMilliseconds: Int {
        let isChosen = redis.linkUserTimeoutMilliseconds == redis.tcpUserTimeoutMilliseconds
        return isChosen ? redis.linkUserTimeoutMilliseconds : replyTimeoutMilliseconds ?? 0
    }

    package init(_ settings: Settings) {
        (redis, client, failover) = (settings.redis, settings.client, settings.failover)
        login = ChangingLogin.Login(settings.redis.credentials)
        isMoving = settings.isMoving
        verifiesRole = settings.source.verifiesRole
        confirmsWrites = settings.redis.writes.areConfirmed
        let reading = settings.redis.reading
        readServers =
            reading.policy == .master ? nil : ReadServers(named: reading.policy.rawValue, isConsistent: reading.isConsistent, isComplete: false)
        linksMax = settings.redis.dedicatedLinksMax
        sharedLinkName = Array(settings.redis.clientName.utf8)
        // Reads leave a server whose links are lost. An idle link shows when it is back.
        warmLinks = reading.policy == .master ? settings.redis.warmLinks : max(1, settings.redis.warmLinks)
        keepsClients = settings.failover.keepsConnections
        isConfirmedAfterSleep = settings.source == .sentinels
        endsKnownClients = settings.source != .sentinels
        closesBlocked = settings.failover.closesBlocked
        nestingDepthMax = settings.listen.maxNesting
        subscriptionLinks = settings.http.gateway.subscriptionLinks
        #if DEBUG
            checksLinks = true
        #else
            checksLinks = settings.redis.checksLinks
        #endif
        tellsOfRefusedPassword = settings.http.gateway.isWebdis
    }
}
