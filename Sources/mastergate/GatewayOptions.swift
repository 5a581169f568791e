import ArgumentParser
import Settings

/// Flags for the behaviour and the access rules of the HTTP gateway.
struct GatewayOptions: ParsableArguments {
    static let title = "The HTTP gateway"

    @Option(.httpDialect) var httpDialect: GivenFlag?
    @Option(.httpDatabase) var httpDatabase: GivenFlag?
    @Option(.httpDefaultRoot) var httpDefaultRoot: GivenFlag?
    @Option(.httpWebSockets) var httpWebSockets: GivenFlag?
    @Option(.httpWebSocketMaxMessage) var httpWebSocketMaxMessage: GivenFlag?
    @Option(.httpMaxBatch) var httpMaxBatch: GivenFlag?
    @Option(.httpCORSOrigins) var httpCORSOrigins: [GivenFlag]
    @Option(.httpJSONP) var httpJSONP: GivenFlag?
    @Option(.httpHosts) var httpHosts: [GivenFlag]
    @Option(.httpReadOnlyGet) var httpReadOnlyGet: GivenFlag?
    @Option(.httpETagMax) var httpETagMax: GivenFlag?
    @Option(.httpCompressionMin) var httpCompressionMin: GivenFlag?
    @Option(.httpErrorStatus) var httpErrorStatus: GivenFlag?
    @Option(.httpCacheTTL) var httpCacheTTL: GivenFlag?
    @Option(.httpTokens) var httpTokens: GivenFlag?
    @Option(.httpBasePath) var httpBasePath: GivenFlag?
    @Option(.httpHealth) var httpHealth: GivenFlag?
    @Option(.httpChannelHistory) var httpChannelHistory: GivenFlag?
    @Option(.httpChannelHistoryTime) var httpChannelHistoryTime: GivenFlag?
    @Option(.httpChannelHistoryMemory) var httpChannelHistoryMemory: GivenFlag?
    @Option(.httpACL) var httpACL: [GivenFlag]
    @Option(.httpACLDefault) var httpACLDefault: GivenFlag?
    @Option(.httpToken) var httpToken: GivenFlag?
    @Option(.httpReadOnlyToken) var httpReadOnlyToken: GivenFlag?
    @Option(.httpTokenRights) var httpTokenRights: GivenFlag?
    @Option(.httpHeartbeat) var httpHeartbeat: GivenFlag?
    @Option(.httpSubscriptionLinks) var httpSubscriptionLinks: GivenFlag?
    @Option(.httpTrustedProxies) var httpTrustedProxies: [GivenFlag]
    @Option(.httpForwardedAllow) var httpForwardedAllow: [GivenFlag]
    @Option(.httpForwardedHeader) var httpForwardedHeader: GivenFlag?
    @Option(.httpProxyProtocol) var httpProxyProtocol: GivenFlag?
    @Option(.httpProxyProtocolFrom) var httpProxyProtocolFrom: [GivenFlag]
}
