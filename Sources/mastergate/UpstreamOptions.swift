import ArgumentParser
import Settings

/// Flags for finding and connecting to Redis.
struct UpstreamOptions: ParsableArguments {
    static let title = "Where Redis is"

    @Option(.upstream) var upstream: [GivenFlag]
    @Option(.cluster) var cluster: [GivenFlag]
    @Option(.rules) var rules: GivenFlag?
    @Option(.resolve) var resolve: [GivenFlag]
    @Option(.kubernetes) var kubernetes: GivenFlag?
    @Option(.kubernetesAPI) var kubernetesAPI: GivenFlag?
    @Option(.kubernetesFolder) var kubernetesFolder: GivenFlag?
    @Option(.kubernetesNamespaces) var kubernetesNamespaces: [GivenFlag]
    @Option(.sentinelAddresses) var sentinelAddresses: [GivenFlag]
    @Option(.sentinelMasterNames) var sentinelMasterNames: [GivenFlag]
    @Option(.sentinelUser) var sentinelUser: GivenFlag?
    @Option(.sentinelPassword) var sentinelPassword: GivenFlag?
    @Option(.sentinelRedisUser) var sentinelRedisUser: GivenFlag?
    @Option(.sentinelRedisPassword) var sentinelRedisPassword: GivenFlag?
    @Option(.sentinelResolveTimeout) var sentinelResolveTimeout: GivenFlag?
    @Option(.sentinelOnQuorumLoss) var sentinelOnQuorumLoss: GivenFlag?
    @Option(.sentinelLease) var sentinelLease: GivenFlag?
    @Option(.sentinelPollInterval) var sentinelPollInterval: GivenFlag?
    @Option(.sentinelConnectTimeout) var sentinelConnectTimeout: GivenFlag?
    @Option(.sentinelSilenceTimeout) var sentinelSilenceTimeout: GivenFlag?
    @Option(.sentinelStartWait) var sentinelStartWait: GivenFlag?
    @Option(.sentinelReconnectMin) var sentinelReconnectMin: GivenFlag?
    @Option(.sentinelReconnectMax) var sentinelReconnectMax: GivenFlag?
    @Option(.sentinelTLS) var sentinelTLS: GivenFlag?
    @Option(.sentinelTLSCA) var sentinelTLSCA: GivenFlag?
    @Option(.sentinelTLSCert) var sentinelTLSCert: GivenFlag?
    @Option(.sentinelTLSKey) var sentinelTLSKey: GivenFlag?
    @Option(.sentinelTLSServerName) var sentinelTLSServerName: GivenFlag?
    @Option(.sentinelTLSVerify) var sentinelTLSVerify: GivenFlag?
    @Option(.sentinelTLSMinVersion) var sentinelTLSMinVersion: GivenFlag?
    @Option(.sentinelTLSCiphers) var sentinelTLSCiphers: GivenFlag?
    @Option(.sentinelTLSCiphersuites) var sentinelTLSCiphersuites: GivenFlag?
    @Option(.redisUser) var redisUser: GivenFlag?
    @Option(.redisPassword) var redisPassword: GivenFlag?
    @Option(.redisWatchUser) var redisWatchUser: GivenFlag?
    @Option(.redisWatchPassword) var redisWatchPassword: GivenFlag?
    @Option(.redisAddressMap) var redisAddressMap: [GivenFlag]
    @Option(.redisConnectTimeout) var redisConnectTimeout: GivenFlag?
    @Option(.redisProbeInterval) var redisProbeInterval: GivenFlag?
    @Option(.redisProbeTimeout) var redisProbeTimeout: GivenFlag?
    @Option(.redisSharedLinks) var redisSharedLinks: GivenFlag?
    @Option(.redisWarmLinks) var redisWarmLinks: GivenFlag?
    @Option(.redisNamedLinks) var redisNamedLinks: GivenFlag?
    @Option(.redisIdleLinkTimeout) var redisIdleLinkTimeout: GivenFlag?
    @Option(.redisLinkBuffer) var redisLinkBuffer: GivenFlag?
    @Option(.scriptsSharedBelow) var scriptsSharedBelow: GivenFlag?
    @Option(.redisCrossSlotMemory) var redisCrossSlotMemory: GivenFlag?
    @Option(.redisCrossSlotTransactions) var redisCrossSlotTransactions: GivenFlag?
    @Option(.redisCommandTimeout) var redisCommandTimeout: GivenFlag?
    @Option(.redisTCPUserTimeout) var redisTCPUserTimeout: GivenFlag?
    @Option(.redisTCPKeepAlive) var redisTCPKeepAlive: GivenFlag?
    @Option(.redisDedicatedLinksMax) var redisDedicatedLinksMax: GivenFlag?
    @Option(.redisClientName) var redisClientName: GivenFlag?
    @Option(.redisInfo) var redisInfo: GivenFlag?
    @Option(.redisCheckLinks) var redisCheckLinks: GivenFlag?
    @Option(.redisReadPolicy) var redisReadPolicy: GivenFlag?
    @Option(.redisReadOwnWrites) var redisReadOwnWrites: GivenFlag?
    @Option(.redisScriptsDeclareKeys) var redisScriptsDeclareKeys: GivenFlag?
    @Option(.redisReadMaxLag) var redisReadMaxLag: GivenFlag?
    @Option(.redisReadZone) var redisReadZone: GivenFlag?
    @Option(.redisTLS) var redisTLS: GivenFlag?
    @Option(.redisTLSCA) var redisTLSCA: GivenFlag?
    @Option(.redisTLSCert) var redisTLSCert: GivenFlag?
    @Option(.redisTLSKey) var redisTLSKey: GivenFlag?
    @Option(.redisTLSServerName) var redisTLSServerName: GivenFlag?
    @Option(.redisTLSVerify) var redisTLSVerify: GivenFlag?
    @Option(.redisTLSMinVersion) var redisTLSMinVersion: GivenFlag?
    @Option(.redisTLSCiphers) var redisTLSCiphers: GivenFlag?
    @Option(.redisTLSCiphersuites) var redisTLSCiphersuites: GivenFlag?
}
