import Access
import Bytes
import HTTP1
import Synchronization

/// The settings for all requests of the gateway. Immutable, and shared by all connections of all loops.
public final class GatewayRules: Sendable {
    /// Returns the hash of a body for its ETag: MD5 as in Webdis, otherwise a cheaper one.
    public typealias Digest = @Sendable (UnsafeRawBufferPointer) -> (UInt64, UInt64)

    /// Returns the SHA-1 of bytes, for the WebSocket handshake.
    public typealias SHA1 = @Sendable (Span<UInt8>) -> [UInt8]
    /// Returns a body compressed with gzip; nil if it would not be shorter.
    public typealias Compress = @Sendable (UnsafeRawBufferPointer) -> [UInt8]?
    /// Returns a part of a body in gzip, and updates `sum`, which begins as nil. An empty part ends the body.
    public typealias CompressPart = @Sendable (_ part: [UInt8], _ sum: inout (checksum: UInt32, byteCount: Int)?) -> [UInt8]

    /// Whether responses match Webdis's to the byte: its header fields, empty bodies for errors, and 403 for 401.
    public let isWebdis: Bool
    public let limits: HTTPLimits
    /// The HTTP Basic credentials that every request needs; nil for none.
    public let credentials: Credentials?
    /// The tokens for clients with Upstash's dialect: one with all rights and one that may only read.
    let token: Secret?
    let readOnlyToken: Secret?
    /// Further tokens, each of which is a login of ``access``.
    let tokens: [AccessToken]
    let tokenPlaces: SecretTable
    /// Whether tokens give access to the gateway.
    let asksForToken: Bool
    /// Whether every request needs a token or the credentials.
    let asksForLogin: Bool
    /// The database of commands whose URL names none.
    public let database: Int
    /// The path that `/` stands for; empty for none.
    public let defaultRoot: [UInt8]
    public let hasWebSockets: Bool
    public let origins: OriginRules
    /// The services that `Host` may name; nil if the port has its own.
    let serviceNames: ServiceNames?
    /// The number of the rules' own service in ``serviceNames``; nil for the one that no name leads to.
    let service: Int?
    /// Whether ``FieldMemo/sender`` is needed.
    let notesSender: Bool
    /// Allowed values of `Host`; empty for any.
    public let hosts: [[UInt8]]
    /// Whether `Host` must be a name that can only mean this machine, if ``hosts`` is empty.
    let localNames: LocalNames

    /// The clients whose `Host` is checked (``HostName``). This protects against web pages whose domain name resolves to this
    /// machine's own address (DNS rebinding), if the server listens on that address.
    public enum LocalNames: Sendable {
        case unchecked
        /// Only clients on this machine are checked, as others may use another name.
        case checkedOnLoopback
        case checked
    }

    /// Whether JSONP is available to browsers. Other clients can always use it, as they run no scripts of strangers.
    let allowsJSONP: Bool
    /// Whether GET and HEAD run only commands that change nothing.
    public let isReadOnlyGet: Bool
    /// The longest body with an ETag; 0 for none.
    public let etagBytesMax: Int
    public let access: CommandAccess
    /// The rules that every token must obey besides ``access``; nil for none.
    let tokenLimit: CommandAccess?
    /// See ``PasswordLogin``.
    let passwordLogins: [BasicCredentials]
    /// Whether the client's address matters.
    public let asksForPeer: Bool
    /// Whether clients may log in with a name.
    public let namesUsers: Bool
    /// Whether the same rights apply to every client and every method.
    let isOpen: Bool
    /// The proxies whose `Forwarded` and `X-Forwarded-For` are trusted.
    public let trustedProxies: [CIDRRange]
    public let forwardedHeader: ForwardedHeader
    /// The clients that those proxies may name, and whether that keeps anybody out.
    let forwardedAllowlist: Allowlist
    let limitsForwarded: Bool
    /// Whether a guard would be off if a web server hid the addresses of its clients.
    let refusesHiddenClients: Bool
    /// Whether a trusted proxy that names no client must be in ``forwardedAllowlist`` itself.
    let judgesProxies: Bool
    /// Whether loopback stands in for a login and an allowlist.
    let keepsToThisMachine: Bool
    /// Whether other machines reach only ports that ask for a certificate.
    let certifiesOtherMachines: Bool
    /// Whether some web pages are kept out.
    let guardsAgainstPages: Bool
    /// The path below which everything is served, without a final slash; empty for `/`.
    let basePath: [UInt8]
    /// Whether `/livez` and `/readyz` are available.
    let hasHealth: Bool
    /// Whether Redis errors get a status of 4xx or 5xx.
    let mapsErrors: Bool
    /// Whether the response's cache lifetime follows the key's time to live.
    let hasCacheTTL: Bool
    /// Counter for `Upstash-Sync-Token`.
    private let syncTokens = Atomic<UInt64>(0)
    /// The shortest body that is compressed; 0 for none.
    public let compressionBytesMin: Int
    let fields: ResponseFields
    /// The heads of common responses, up to the length of the body (``ResponseHeadTemplate/place(_:)``).
    let heads: [ResponseHeadTemplate]
    let digest: Digest
    let sha1: SHA1
    let compress: Compress
    /// Nil to compress no body that is sent in parts.
    let compressPart: CompressPart?
    /// Most commands in a batch or in a message of a WebSocket client.
    public let batchCommandsMax: Int
    /// Approximate maximum length of the response to a batch.
    public let replyBytesMax: Int
    /// Longest message of a WebSocket client.
    public let webSocketMessageBytesMax: Int

    public init(
        serviceNames: ServiceNames? = nil, service: Int? = nil, notesSender: Bool = false, isWebdis: Bool = false, limits: HTTPLimits = HTTPLimits(),
        credentials: Credentials? = nil, token: Secret? = nil,
        readOnlyToken: Secret? = nil, tokens: [AccessToken] = [], database: Int = 0, defaultRoot: [UInt8] = [],
        hasWebSockets: Bool = false, origins: OriginRules = OriginRules([]), hosts: [[UInt8]] = [], localNames: LocalNames = .unchecked,
        allowsJSONP: Bool = true, isReadOnlyGet: Bool = false,
        etagBytesMax: Int = 0, access: CommandAccess = CommandAccess(), tokenLimit: CommandAccess? = nil, trustedProxies: [CIDRRange] = [],
        forwardedHeader: ForwardedHeader = .both, forwardedAllowlist: Allowlist = Allowlist(), allowlist: Allowlist = Allowlist(),
        acceptsHiddenClients: Bool = false, acceptsStrangers: Bool = false, certifiesOtherMachines: Bool = false, checksOrigins: Bool? = nil,
        compressionBytesMin: Int = 0, basePath: [UInt8] = [], hasHealth: Bool = false, mapsErrors: Bool = false, hasCacheTTL: Bool = false,
        batchCommandsMax: Int = 10_000, replyBytesMax: Int = 512 << 20, webSocketMessageBytesMax: Int = 1 << 24,
        digest: @escaping Digest = { _ in (0, 0) }, sha1: @escaping SHA1 = { _ in [] }, compress: @escaping Compress = { _ in nil },
        compressPart: CompressPart? = nil
    ) {
        (self.serviceNames, self.service) = (serviceNames?.isEmpty == true ? nil : serviceNames, service)
        self.notesSender = notesSender
        self.isWebdis = isWebdis
        var limits = limits
        if isWebdis { limits.leniency = .webdis }
        self.limits = limits
        self.credentials = credentials
        self.token = token
        self.readOnlyToken = readOnlyToken
        self.tokens = tokens
        tokenPlaces = SecretTable(tokens.map(\.secret))
        asksForToken = token != nil || readOnlyToken != nil || !tokens.isEmpty
        asksForLogin = asksForToken || credentials != nil
        self.database = database
        self.defaultRoot = defaultRoot
        self.hasWebSockets = hasWebSockets
        self.origins = origins
        self.hosts = hosts
        self.localNames = isWebdis ? .unchecked : localNames
        self.allowsJSONP = allowsJSONP
        self.isReadOnlyGet = isReadOnlyGet
        self.etagBytesMax = etagBytesMax
        self.access = access
        self.tokenLimit = tokenLimit
        passwordLogins = PasswordLogin.named(in: access, credentials)
        self.forwardedAllowlist = forwardedAllowlist.isEmpty && !acceptsHiddenClients ? allowlist : forwardedAllowlist
        limitsForwarded = self.forwardedAllowlist.isLimiting
        refusesHiddenClients = !acceptsHiddenClients && (limitsForwarded || access.rules.contains { $0.range != nil })
        judgesProxies = !acceptsHiddenClients && forwardedAllowlist.isLimiting
        keepsToThisMachine = allowlist.isEmpty && forwardedAllowlist.isEmpty && !acceptsStrangers
        self.certifiesOtherMachines = certifiesOtherMachines
        guardsAgainstPages = (checksOrigins ?? !isWebdis) && !origins.allowsAll
        namesUsers = self.credentials != nil || self.access.asksForLogins
        let tellsPeersApart = !trustedProxies.isEmpty || limitsForwarded || certifiesOtherMachines || self.localNames == .checkedOnLoopback
        asksForPeer = notesSender || !access.isOpen || tellsPeersApart
        isOpen = access.isOpen && !isReadOnlyGet
        self.trustedProxies = trustedProxies
        self.forwardedHeader = forwardedHeader
        self.compressionBytesMin = compressionBytesMin
        self.basePath = basePath
        self.hasHealth = hasHealth
        self.mapsErrors = mapsErrors && !isWebdis
        self.hasCacheTTL = hasCacheTTL && !isWebdis
        self.digest = digest
        self.sha1 = sha1
        self.batchCommandsMax = batchCommandsMax
        self.replyBytesMax = replyBytesMax
        self.webSocketMessageBytesMax = webSocketMessageBytesMax
        self.compress = compress
        self.compressPart = compressPart
        fields = ResponseFields(isWebdis: isWebdis, origins: origins, mayCompress: compressionBytesMin > 0)
        heads = ResponseHeadTemplate.all(fields, hasTag: etagBytesMax > 0)
    }

    /// Returns whether the gateway believes what `peer` says of its clients. It is nil over a Unix socket.
    func trusts(_ peer: IPAddress?) -> Bool { peer.map { address in trustedProxies.contains { $0.contains(address) } } ?? limitsForwarded }

    /// Returns whether any page may have made a browser send this request. A browser adds a password by itself, but no token.
    func doubtsPage(of head: RequestHead, in bytes: Span<UInt8>) -> Bool {
        head.hidesPage && guardsAgainstPages && !(asksForLogin && BearerToken.place(head, in: bytes) != nil)
    }

    /// Returns whether the request may come from markup that anybody has written: in a stored page, or in a comment on a listed one.
    func onlyReads(for head: RequestHead) -> Bool {
        let isOwnForm: Bool = !head.isOfOtherOrigin && head.method == .post
        return head.isForElement && !isOwnForm && guardsAgainstPages && !isWebdis
    }

    /// Returns whether every login has the same rights under both rules.
    public func hasSameRights(as other: GatewayRules) -> Bool {
        access == other.access && credentials == other.credentials && token == other.token && readOnlyToken == other.readOnlyToken
            && tokens == other.tokens && tokenLimit == other.tokenLimit && forwardedAllowlist == other.forwardedAllowlist
            && refusesHiddenClients == other.refusesHiddenClients && judgesProxies == other.judgesProxies
    }

    /// Whether two clients may get different responses to the same request.
    var answersDepend: Bool { asksForLogin || !access.isOpen }

    /// Appends the token that an Upstash client returns with its next request in order to read its own writes. Here every read
    /// does, because everything goes to the master, but the client expects a new token in each response.
    func appendSyncToken(to output: inout [UInt8]) {
        output.append("Upstash-Sync-Token: " as StaticString)
        Decimal.append(Int(truncatingIfNeeded: syncTokens.wrappingAdd(1, ordering: .relaxed).newValue & 0xFFFF_FFFF_FFFF), to: &output)
        output.append("\r\n" as StaticString)
    }
}
