import Access
import Bytes
import Compression
import EventLoop
import Gateway
import HTTP1
import Settings

extension GatewayRules {
    /// Creates the rules from the settings.
    ///
    /// - Parameters:
    ///   - credentials: those that clients need; nil for the ones in `settings`.
    ///   - names: the services that requests may name; nil for none.
    ///   - service: the number of the rules' own service in `names`.
    ///   - notesSender: whether the rate of clients is limited, or their requests are logged.
    package convenience init(
        _ settings: Settings.HTTP, credentials: Credentials? = nil, names: ServiceNames? = nil, service: Int? = nil, notesSender: Bool = false
    ) {
        var limits = HTTPLimits()
        limits.headBytesMax = settings.maxHeadBytes
        limits.requestLineBytesMax = settings.maxRequestLineBytes
        limits.headerCountMax = settings.maxHeaders
        limits.bodyBytesMax = settings.maxBodyBytes
        let gateway = settings.gateway
        // Webdis's ETags are MD5 hashes, which would take a tenth of the time of a short response.
        let digest: Digest = gateway.isWebdis ? Digests.md5 : SipHash.hash
        self.init(
            serviceNames: names, service: service, notesSender: notesSender, isWebdis: gateway.isWebdis, limits: limits,
            credentials: credentials ?? settings.credentials,
            token: gateway.token,
            readOnlyToken: gateway.readOnlyToken, tokens: gateway.tokens, database: gateway.database,
            defaultRoot: Array(gateway.defaultRoot.utf8), hasWebSockets: gateway.hasWebSockets, origins: OriginRules(gateway.corsOrigins),
            hosts: gateway.hosts.map { Array($0.utf8) },
            localNames: Self.localNames(settings.loopbackListeners), allowsJSONP: gateway.allowsJSONP, isReadOnlyGet: gateway.isReadOnlyGet,
            etagBytesMax: gateway.etagBytesMax,
            access: gateway.access, tokenLimit: gateway.tokensLiftRules ? nil : gateway.acl, trustedProxies: gateway.trustedProxies,
            forwardedHeader: ForwardedHeader(rawValue: gateway.forwardedHeader) ?? .both, forwardedAllowlist: gateway.forwardedAllowlist,
            allowlist: settings.allowlist, acceptsHiddenClients: gateway.acceptsHiddenClients, acceptsStrangers: gateway.acceptsStrangers,
            certifiesOtherMachines: settings.certifiesOtherMachines, checksOrigins: gateway.checksOrigins,
            compressionBytesMin: gateway.compressionBytesMin,
            basePath: Array(gateway.basePath.utf8), hasHealth: gateway.hasHealth, mapsErrors: gateway.mapsErrors, hasCacheTTL: gateway.hasCacheTTL,
            batchCommandsMax: gateway.batchCommandsMax, replyBytesMax: settings.maxReplyBytes,
            webSocketMessageBytesMax: gateway.webSocketMessageBytesMax, digest: digest, sha1: { Digests.sha1($0) }, compress: { Gzip.compress($0) },
            compressPart: { Gzip.compress(part: $0, &$1) })
    }

    /// - Parameter isLoopback: for each listener, whether it is on loopback.
    private static func localNames(_ isLoopback: [Bool]) -> LocalNames {
        guard isLoopback.contains(true) else { return .unchecked }
        return isLoopback.contains(false) ? .checkedOnLoopback : .checked
    }
}
