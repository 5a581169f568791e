import ArgumentParser
import Settings

/// The flags of some settings, under one heading of the help.
///
/// ArgumentParser finds flags by reflection, and fills them by decoding. Both follow ``keys`` here, so no flag needs a property.
protocol SettingFlags: ParsableArguments, CustomReflectable {
    /// In the order of the help. A test checks that no setting is missing.
    static var keys: [SettingKey] { get }
    var given: [GivenFlag] { get set }
}

extension SettingFlags {
    var customMirror: Mirror {
        let options: [Mirror.Child] = Self.keys.map { ($0.flag, $0.type.isList ? Option<[GivenFlag]>($0) as Any : Option<GivenFlag?>($0) as Any) }
        return Mirror(self, children: options)
    }

    init(from decoder: any Decoder) throws {
        self.init()
        let values = try decoder.container(keyedBy: FlagName.self)
        given = try Self.keys.flatMap { key -> [GivenFlag] in
            let name = FlagName(stringValue: key.flag)
            if key.type.isList { return try values.decode(Option<[GivenFlag]>.self, forKey: name).wrappedValue }
            return try values.decode(Option<GivenFlag?>.self, forKey: name).wrappedValue.map { [$0] } ?? []
        }
    }
}

private struct FlagName: CodingKey {
    let stringValue: String
    var intValue: Int? { nil }

    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
}

/// Flags for finding and connecting to Redis.
struct UpstreamOptions: SettingFlags {
    static let title = "Where Redis is"
    static let keys: [SettingKey] = [
        SettingKey.upstreamKeys, SettingKey.sharedTLS.shareable, SettingKey.kubernetesKeys,
        [
            .sentinelAddresses, .sentinelMasterNames, .sentinelUser, .sentinelPassword, .sentinelRedisUser, .sentinelRedisPassword,
            .sentinelResolveTimeout, .sentinelOnQuorumLoss, .sentinelLease, .sentinelPollInterval, .sentinelConnectTimeout, .sentinelSilenceTimeout,
            .sentinelStartWait, .sentinelReconnectMin, .sentinelReconnectMax,
        ], SettingKey.sentinelTLS.all, SettingKey.redisLinkKeys, [.scriptsSharedBelow], SettingKey.redisCommandKeys, SettingKey.redisReadKeys,
        SettingKey.redisTLS.all,
    ].flatMap { (part: [SettingKey]) in part }

    var given: [GivenFlag] = []
}

/// Flags for the listeners, the admin port and the limits on clients.
struct FrontOptions: SettingFlags {
    static let title = "Who connects"
    static let keys: [SettingKey] = [
        SettingKey.listenKeys, SettingKey.httpConnectionKeys, SettingKey.httpTLS.all,
        [
            .adminAddress, .adminAllow, .adminCommandsAllow, .adminHosts, .adminHideKeys, .adminToken, .clientUser, .clientPassword, .clientPasswords,
            .clientAllow, .clientAcceptedGaps, .clientLargeReply, .clientOutputLimit, .clientOutputGrace, .clientHandshakeTimeout,
            .clientLoginTimeout, .clientRatePerAddress, .clientRatePerUser, .clientRateBurst,
        ],
    ].flatMap { (part: [SettingKey]) in part }

    var given: [GivenFlag] = []
}

/// Flags for the behaviour and the access rules of the HTTP gateway.
struct GatewayOptions: SettingFlags {
    static let title = "The HTTP gateway"
    static let keys: [SettingKey] = [
        .httpDialect, .httpDatabase, .httpDefaultRoot, .httpWebSockets, .httpWebSocketMaxMessage, .httpMaxBatch, .httpCORSOrigins, .httpJSONP,
        .httpHosts, .httpReadOnlyGet, .httpETagMax, .httpCompressionMin, .httpErrorStatus, .httpCacheTTL, .httpTokens, .httpBasePath, .httpHealth,
        .httpChannelHistory, .httpChannelHistoryTime, .httpChannelHistoryMemory, .httpACL, .httpACLDefault, .httpToken, .httpReadOnlyToken,
        .httpTokenRights, .httpHeartbeat, .httpSubscriptionLinks, .httpTrustedProxies, .httpForwardedAllow, .httpForwardedHeader, .httpProxyProtocol,
        .httpProxyProtocolFrom,
    ]

    var given: [GivenFlag] = []
}

/// Flags for the process and its behaviour during a failover.
struct ProcessOptions: SettingFlags {
    static let title = "The process"
    static let keys: [SettingKey] = [
        [
            .failoverHold, .failoverConnections, .failoverBlocking, .failoverLeader, .failoverEmptyMaster, .writesConfirm, .writesWithoutReplica,
            .writesHoldReads, .writesReportLosses, .scanRestart, .failoverEarlyHold, .failoverPauseHold, .failoverStallLimit, .failoverLinkMemory,
            .failoverClientMemory, .failoverScriptMemory, .memoryMax, .memoryUnfinished, .memoryWait, .threadFill, .batchPause, .spliceMin,
            .mirrorBuffer,
        ], SettingKey.cacheKeyList,
        [
            .logLevel, .logFormat, .logFile, .logFsync, .logQueue, .logAccess, .daemonize, .pidFile, .user, .group, .threads, .drainTimeout,
            .upgradeTimeout, .readiness, .reloadOnChange,
        ],
    ].flatMap { (part: [SettingKey]) in part }

    var given: [GivenFlag] = []
}
