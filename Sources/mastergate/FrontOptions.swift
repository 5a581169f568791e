import ArgumentParser
import Settings

/// Flags for the listeners, the admin port and the limits on clients.
struct FrontOptions: ParsableArguments {
    static let title = "Who connects"

    @Option(.listenAddress) var listenAddress: [GivenFlag]
    @Option(.listenUnixMode) var listenUnixMode: GivenFlag?
    @Option(.listenAllow) var listenAllow: [GivenFlag]
    @Option(.listenMaxClients) var listenMaxClients: GivenFlag?
    @Option(.listenIdleTimeout) var listenIdleTimeout: GivenFlag?
    @Option(.listenMaxBulk) var listenMaxBulk: GivenFlag?
    @Option(.listenMaxArguments) var listenMaxArguments: GivenFlag?
    @Option(.listenMaxInline) var listenMaxInline: GivenFlag?
    @Option(.listenMaxRequestBeforeAuth) var listenMaxRequestBeforeAuth: GivenFlag?
    @Option(.listenMaxNesting) var listenMaxNesting: GivenFlag?
    @Option(.listenMaxPipeline) var listenMaxPipeline: GivenFlag?
    @Option(.listenProxyProtocol) var listenProxyProtocol: GivenFlag?
    @Option(.listenProxyProtocolFrom) var listenProxyProtocolFrom: [GivenFlag]
    @Option(.listenPresents) var listenPresents: GivenFlag?
    @Option(.listenAnnounce) var listenAnnounce: [GivenFlag]
    @Option(.listenSentinel) var listenSentinel: GivenFlag?
    @Option(.listenSentinelPassword) var listenSentinelPassword: GivenFlag?
    @Option(.listenSentinelMaxClients) var listenSentinelMaxClients: GivenFlag?
    @Option(.listenTLSAddress) var listenTLSAddress: [GivenFlag]
    @Option(.listenTLSCert) var listenTLSCert: GivenFlag?
    @Option(.listenTLSKey) var listenTLSKey: GivenFlag?
    @Option(.listenTLSClientCA) var listenTLSClientCA: GivenFlag?
    @Option(.listenTLSClientAuth) var listenTLSClientAuth: GivenFlag?
    @Option(.listenTLSMinVersion) var listenTLSMinVersion: GivenFlag?
    @Option(.listenTLSCiphers) var listenTLSCiphers: GivenFlag?
    @Option(.listenTLSCiphersuites) var listenTLSCiphersuites: GivenFlag?
    @Option(.httpAddress) var httpAddress: [GivenFlag]
    @Option(.httpUnixMode) var httpUnixMode: GivenFlag?
    @Option(.httpAllow) var httpAllow: [GivenFlag]
    @Option(.httpUser) var httpUser: GivenFlag?
    @Option(.httpPassword) var httpPassword: GivenFlag?
    @Option(.httpPasswords) var httpPasswords: [GivenFlag]
    @Option(.httpMaxClients) var httpMaxClients: GivenFlag?
    @Option(.httpMaxHead) var httpMaxHead: GivenFlag?
    @Option(.httpMaxRequestLine) var httpMaxRequestLine: GivenFlag?
    @Option(.httpMaxHeaders) var httpMaxHeaders: GivenFlag?
    @Option(.httpMaxBody) var httpMaxBody: GivenFlag?
    @Option(.httpMaxReply) var httpMaxReply: GivenFlag?
    @Option(.httpHeaderTimeout) var httpHeaderTimeout: GivenFlag?
    @Option(.httpIdleTimeout) var httpIdleTimeout: GivenFlag?
    @Option(.httpMaxPipeline) var httpMaxPipeline: GivenFlag?
    @Option(.httpHTTP2) var httpHTTP2: GivenFlag?
    @Option(.httpHTTP2Streams) var httpHTTP2Streams: GivenFlag?
    @Option(.httpTLSAddress) var httpTLSAddress: [GivenFlag]
    @Option(.httpTLSCert) var httpTLSCert: GivenFlag?
    @Option(.httpTLSKey) var httpTLSKey: GivenFlag?
    @Option(.httpTLSClientCA) var httpTLSClientCA: GivenFlag?
    @Option(.httpTLSClientAuth) var httpTLSClientAuth: GivenFlag?
    @Option(.httpTLSMinVersion) var httpTLSMinVersion: GivenFlag?
    @Option(.httpTLSCiphers) var httpTLSCiphers: GivenFlag?
    @Option(.httpTLSCiphersuites) var httpTLSCiphersuites: GivenFlag?
    @Option(.adminAddress) var adminAddress: GivenFlag?
    @Option(.adminAllow) var adminAllow: [GivenFlag]
    @Option(.adminCommandsAllow) var adminCommandsAllow: [GivenFlag]
    @Option(.adminHosts) var adminHosts: [GivenFlag]
    @Option(.adminHideKeys) var adminHideKeys: GivenFlag?
    @Option(.adminToken) var adminToken: GivenFlag?
    @Option(.clientUser) var clientUser: GivenFlag?
    @Option(.clientPassword) var clientPassword: GivenFlag?
    @Option(.clientPasswords) var clientPasswords: [GivenFlag]
    @Option(.clientAllow) var clientAllow: [GivenFlag]
    @Option(.clientAcceptedGaps) var clientAcceptedGaps: [GivenFlag]
    @Option(.clientLargeReply) var clientLargeReply: GivenFlag?
    @Option(.clientOutputLimit) var clientOutputLimit: GivenFlag?
    @Option(.clientOutputGrace) var clientOutputGrace: GivenFlag?
    @Option(.clientHandshakeTimeout) var clientHandshakeTimeout: GivenFlag?
    @Option(.clientLoginTimeout) var clientLoginTimeout: GivenFlag?
    @Option(.clientRatePerAddress) var clientRatePerAddress: GivenFlag?
    @Option(.clientRatePerUser) var clientRatePerUser: GivenFlag?
    @Option(.clientRateBurst) var clientRateBurst: GivenFlag?
}
