import Access

/// The settings with their sources.
package struct LoadedSettings: Sendable {
    package private(set) var settings: Settings
    package let resolved: ResolvedSettings
    /// All files that were read, and the files named in settings that take effect on a reload, such as certificates.
    package let files: [String]
    /// What is wrong with documents that did not stop the others.
    package let documentProblems: [SettingsError]
    /// What is valid, but probably not meant.
    package fileprivate(set) var warnings: [String] = []
    /// What `client.accepted_gaps` must name if a webdis.json is written as our own file.
    package fileprivate(set) var gapsOfWebdis: [String] = []
    /// Whether the documents in Kubernetes are unknown, so that their hosts let nobody in.
    package let awaitsDocuments: Bool
    /// Whether documents describe services, and none of them lets anybody in.
    package let isClosedByDocuments: Bool
    /// What became of each document in Kubernetes.
    package let verdicts: [DocumentVerdict]
    /// Whether to read again soon, although no file may have changed: a document that asked for a password was missing.
    package let isInDoubt: Bool

    /// The effective configuration for people and for `--config`, with secrets masked; see ``ResolvedSettings/yaml``.
    package var yaml: String { resolved.yaml }

    package func with(_ tokens: [AccessToken]) -> LoadedSettings {
        var next = self
        next.settings.http.gateway.tokens = tokens
        return next
    }

    /// Returns the tokens that their file has now. If it has a mistake, it grants nothing new, and still revokes the tokens that it lacks.
    package func rereadTokens(readFile: (String) throws -> [UInt8], review: (LoadedSettings) -> [SettingsError]) -> [AccessToken] {
        let former = settings.http.gateway.tokens
        guard let path = resolved.text(.httpTokens), let bytes = try? readFile(path) else { return former }
        let file = TokenFile(name: path, bytes: bytes)
        let remarks = file.errors + review(with(file.tokens)).filter { $0.key == SettingKey.httpTokens.path }
        let tokens = remarks.allSatisfy(\.isWarning) ? file.tokens : former.filter(file.mayHold)
        return tokens.isEmpty ? TokenFile.unknownTokens : tokens
    }

    /// Returns the settings after these cutovers: the old pools are gone, and whatever led to one leads to its target.
    package func following(_ cutovers: [Settings.PlannedMove]) -> LoadedSettings {
        guard !cutovers.isEmpty else { return self }
        var list = PoolList(Settings.Pool.all(resolved), moved: Set(cutovers.map(\.source.name)))
        var next = self
        next.settings.services = Settings.Service.all(resolved, &list)
        next.settings.pools = list.all
        return next
    }
}

extension Settings {
    /// Loads and checks the input. The error contains all problems found, not only the first.
    ///
    /// - Parameter review: returns further remarks about settings that could be read.
    package static func load(_ input: SettingsInput, review: (LoadedSettings) -> [SettingsError] = { _ in [] }) throws(SettingsErrors)
        -> LoadedSettings
    {
        var errors: [SettingsError] = []
        var files: [String] = []
        var noting = input
        noting.readFile = { path in
            files.append(path)
            return try ServiceCredentials(environment: input.environment, readFile: input.readFile).read(path)
        }
        let resolved = ResolvedSettings(noting, errors: &errors)
        var settings = Settings(resolved)
        settings.readTokens(resolved, noting, &errors)
        settings.userNames = settings.collectUserNames()
        settings.kubernetes = Settings.Kubernetes(resolved, input, &errors)
        errors += SettingsValidation(settings, resolved, isComplete: !errors.hasErrors).errors
        errors += MoveValidation(settings: settings, resolved: resolved).errors
        let documents = input.documents
        errors += IdleTLS(settings, resolved).refusals
        // Webdis's rules judge whoever connects.
        let hasNetworks =
            resolved.source(of: .httpACL).isFile(named: input.webdisFile) && settings.http.gateway.acl.rules.contains { $0.range != nil }
        let judgesPeers = hasNetworks && !settings.http.allowlist.isLimiting && !settings.http.gateway.forwardedAllowlist.isLimiting
        if judgesPeers { settings.http.gateway.acceptsHiddenClients = true }
        let namedFiles = resolved.allKeys.filter { $0.type == .path && $0.isReloadable }.compactMap { resolved.text($0) }
        var loaded = LoadedSettings(
            settings: settings, resolved: resolved, files: files + namedFiles, documentProblems: documents.problems,
            awaitsDocuments: documents.isWaiting, isClosedByDocuments: documents.isClosed, verdicts: documents.verdicts,
            isInDoubt: documents.isInDoubt)
        if !errors.hasErrors { errors += documents.warnings + review(loaded) }
        let verdict = SettingsVerdict(errors, acceptedGaps: settings.client.acceptedGaps, webdisFile: input.webdisFile)
        // What is wrong with documents may be the cause.
        guard verdict.refusals.isEmpty else { throw SettingsErrors(errors: documents.problems + verdict.refusals, files: files) }
        loaded.warnings = verdict.warnings + settings.serviceWarnings
        loaded.gapsOfWebdis = verdict.gapsOfWebdis.sorted() + (judgesPeers ? [SettingKey.httpTrustedProxies.path] : [])
        return loaded
    }

    /// Reads the token file. Each token becomes a login of the access rules.
    private mutating func readTokens(_ values: ResolvedSettings, _ input: SettingsInput, _ errors: inout [SettingsError]) {
        guard let path = values.text(.httpTokens) else { return }
        do {
            let file = TokenFile(name: path, bytes: try input.readFile(path))
            errors += file.errors
            http.gateway.tokens = file.tokens.isEmpty ? TokenFile.unknownTokens : file.tokens
        } catch {
            errors.append(SettingsError(values.source(of: .httpTokens), key: SettingKey.httpTokens.path, "cannot be read: \(error)"))
        }
    }

    private init(_ values: ResolvedSettings) {
        source = Source(values)
        sentinel = Sentinel(values)
        redis = Redis(values)
        var list = PoolList(Pool.all(values))
        services = Service.all(values, &list)
        pools = list.all
        listen = Listen(values)
        http = HTTP(values)
        listen.guarded = GuardedListeners(services)
        http.guarded = listen.guarded
        admin = Admin(values)
        client = Client(
            largeReplyBytes: values[.clientLargeReply].number, outputLimitBytes: values[.clientOutputLimit].number,
            outputGraceMilliseconds: values[.clientOutputGrace].number,
            loginTimeoutMilliseconds: values[.clientLoginTimeout].number, ratePerAddress: values[.clientRatePerAddress].number,
            ratePerUser: values[.clientRatePerUser].number, rateBurstMilliseconds: values[.clientRateBurst].number,
            acceptedGaps: values[.clientAcceptedGaps].texts)
        handshakeTimeoutMilliseconds = values[.clientHandshakeTimeout].number
        memory = Memory(
            maxBytes: values[.memoryMax].number, unfinishedBytes: values[.memoryUnfinished].number, waitMilliseconds: values[.memoryWait].number)
        failover = Failover(
            holdMilliseconds: values[.failoverHold].number,
            isHoldDefault: !values.isSet(.failoverHold),
            keepsConnections: values[.failoverConnections].text != "close",
            isDirect: values[.failoverConnections].text == "direct",
            closesBlocked: values[.failoverBlocking].text == "close",
            restartsScans: values[.scanRestart].boolean,
            earlyHoldMilliseconds: values[.failoverEarlyHold].number,
            pauseHoldMilliseconds: values[.failoverPauseHold].number,
            stallLimitMilliseconds: values[.failoverStallLimit].number,
            linkMemoryBytes: values[.failoverLinkMemory].number,
            clientMemoryBytes: values[.failoverClientMemory].number,
            scriptMemoryBytes: values[.failoverScriptMemory].number)
        log = Log(
            level: Log.Level(rawValue: values[.logLevel].text) ?? .info,
            format: Log.Format(rawValue: values[.logFormat].text) ?? .text, requestsMax: values[.logAccess].number,
            file: values.text(.logFile) ?? "", syncsEachLine: values[.logFsync].text == "all", queueBytes: values[.logQueue].number)
        threadFillPercent = values[.threadFill].number
        batchPauseMicroseconds = values[.batchPause].number
        spliceBytesMin = values[.spliceMin].number
        mirrorBufferBytes = values[.mirrorBuffer].number
        threads = values[.threads].number
        drainTimeoutMilliseconds = values[.drainTimeout].number
        upgradeTimeoutMilliseconds = values[.upgradeTimeout].number
        needsAllPools =
            switch values[.readiness].text {
            case "any": false
            case "all": true
            default: pools.count { $0.isDescribed && $0.routes.isEmpty } < 2
            }
        reloadsOnChange = values[.reloadOnChange].boolean
        identity = Identity(
            isDaemon: values[.daemonize].boolean, pidFile: values.text(.pidFile) ?? "", user: values.text(.user) ?? "",
            group: values.text(.group) ?? "")
    }
}

extension Settings.Admin {
    fileprivate init(_ values: ResolvedSettings) {
        let token = values.secret(.adminToken)
        // Every user of the machine comes from loopback.
        let commandRanges = token != nil && !values.isSet(.adminCommandsAllow) ? [] : values[.adminCommandsAllow].ranges
        self.init(
            address: values[.adminAddress].listeners.first, allowlist: Allowlist(values[.adminAllow].ranges), commandRanges: commandRanges,
            token: token, hosts: values[.adminHosts].texts, hidesKeys: values.isSet(.adminHideKeys) ? values[.adminHideKeys].boolean : nil)
    }
}

extension Settings.Source {
    fileprivate init(_ values: ResolvedSettings) {
        let (servers, cluster) = (values[.upstream].endpoints, values[.cluster].endpoints)
        self = !cluster.isEmpty ? .cluster(cluster) : servers.isEmpty ? .sentinels : .fixed(servers)
    }
}

extension Settings.Pool {
    /// Returns the masters of `sentinel.master_names` or the pool of `upstream`, followed by `pools`.
    fileprivate static func all(_ values: ResolvedSettings) -> [Self] {
        var pools: [Self] = []
        let described = values.names(.pools)
        if described.isEmpty || !values[.upstream].endpoints.isEmpty || !values[.cluster].endpoints.isEmpty
            || !values[.sentinelAddresses].endpoints.isEmpty
        {
            let (source, sentinel, redis) = (Settings.Source(values), Settings.Sentinel(values), Settings.Redis(values))
            var names = sentinel.masterNames
            if case .fixed(let servers) = source { names = [names.first ?? servers.map(\.description).joined(separator: ",")] }
            if case .cluster = source { names = [names.first ?? "cluster"] }
            pools = names.map {
                Self(name: $0, isDescribed: false, source: source, sentinel: sentinel, redis: redis, move: Settings.Move(values, of: $0))
            }
        }
        for name in described {
            let own = values.ofPool(name)
            var sentinel = Settings.Sentinel(own)
            if sentinel.masterNames.isEmpty { sentinel.masterNames = [SettingKey.sentinelMasterNames.defaultText] }
            pools.append(
                Self(
                    name: name, isDescribed: true, source: Settings.Source(own), sentinel: sentinel, redis: Settings.Redis(own),
                    move: Settings.Move(own, of: name)))
        }
        // The fence of a cutover does not reach the replicas.
        for index in pools.indices where pools[index].move != nil { pools[index].redis.reading.policy = .master }
        return pools
    }
}

extension ResolvedSettings {
    /// Returns the user and password in two settings, with the further valid passwords in `more`; nil without a password.
    func credentials(_ user: SettingKey, _ password: SettingKey, more: SettingKey? = nil) -> Credentials? {
        let passwords: [Secret] = (secret(password).map { [$0] } ?? []) + (more.map(secrets) ?? [])
        return passwords.first.map { Credentials(user: text(user), password: $0, more: Array(passwords.dropFirst())) }
    }

    /// Returns the front end's own allowlist, or the one for all clients.
    fileprivate func allowlist(_ own: SettingKey) -> Allowlist {
        let ranges = self[own].ranges
        return Allowlist(ranges.isEmpty ? self[.clientAllow].ranges : ranges)
    }
}

extension Settings.Sentinel {
    fileprivate init(_ values: ResolvedSettings) {
        self.init(
            addresses: values[.sentinelAddresses].endpoints,
            masterNames: values[.sentinelMasterNames].texts,
            credentials: values.credentials(.sentinelUser, .sentinelPassword),
            redisCredentials: values.credentials(.sentinelRedisUser, .sentinelRedisPassword),
            tls: Settings.UpstreamTLS(values, SettingKey.sentinelTLS),
            onQuorumLoss: Settings.QuorumLoss(rawValue: values[.sentinelOnQuorumLoss].text) ?? .protect,
            leaseMilliseconds: values[.sentinelLease].number,
            pollIntervalMilliseconds: values[.sentinelPollInterval].number,
            connectTimeoutMilliseconds: values[.sentinelConnectTimeout].number,
            silenceTimeoutMilliseconds: values[.sentinelSilenceTimeout].number,
            startWaitMilliseconds: values[.sentinelStartWait].number,
            reconnectMinMilliseconds: values[.sentinelReconnectMin].number,
            reconnectMaxMilliseconds: values[.sentinelReconnectMax].number,
            resolveTimeoutMilliseconds: values[.sentinelResolveTimeout].number)
    }
}

extension Settings.Redis {
    fileprivate init(_ values: ResolvedSettings) {
        self.init(
            credentials: values.credentials(.redisUser, .redisPassword),
            watchCredentials: values.credentials(.redisWatchUser, .redisWatchPassword),
            tls: Settings.UpstreamTLS(values, SettingKey.redisTLS), addressMap: AddressMap(values[.redisAddressMap].texts),
            connectTimeoutMilliseconds: values[.redisConnectTimeout].number,
            probeIntervalMilliseconds: values[.redisProbeInterval].number,
            probeTimeoutMilliseconds: values[.redisProbeTimeout].number,
            sharedLinks: values[.redisSharedLinks].number,
            warmLinks: values[.redisWarmLinks].number,
            namedLinks: values[.redisNamedLinks].number,
            idleLinkTimeoutMilliseconds: values[.redisIdleLinkTimeout].number,
            linkBufferBytes: values[.redisLinkBuffer].number,
            crossSlotBytesMax: values[.redisCrossSlotMemory].number, splitsTransactions: values[.redisCrossSlotTransactions].text == "split",
            sharedScriptMicroseconds: values[.scriptsSharedBelow].number,
            commandTimeoutMilliseconds: values[.redisCommandTimeout].number,
            tcpUserTimeoutMilliseconds: values[.redisTCPUserTimeout].number,
            linkUserTimeoutMilliseconds: values.isSet(.redisTCPUserTimeout) ? values[.redisTCPUserTimeout].number : 0,
            tcpKeepAliveMilliseconds: values[.redisTCPKeepAlive].number,
            dedicatedLinksMax: values[.redisDedicatedLinksMax].number,
            clientName: values.text(.redisClientName) ?? "",
            countsClientsInInfo: values[.redisInfo].text == "clients",
            checksLinks: values[.redisCheckLinks].boolean,
            reading: Settings.Reading(
                policy: Settings.Reading.Policy(rawValue: values[.redisReadPolicy].text) ?? .master,
                findsOwnWrites: values[.redisReadOwnWrites].boolean, lagMax: Settings.Lag(values[.redisReadMaxLag].text) ?? .any,
                isLagMaxDefault: !values.isSet(.redisReadMaxLag),
                zone: values.text(.redisReadZone) ?? "", scriptsDeclareKeys: values[.redisScriptsDeclareKeys].boolean),
            writes: Settings.Writes(values), leadsFailovers: values[.failoverLeader].text == "mastergate")
    }
}

extension Settings.Listen {
    fileprivate init(_ values: ResolvedSettings) {
        self.init(
            addresses: values[.listenAddress].listeners,
            unixMode: values[.listenUnixMode].number,
            tlsAddresses: values[.listenTLS.address].listeners,
            tls: Settings.FrontTLS(values, SettingKey.listenTLS),
            allowlist: values.allowlist(.listenAllow),
            credentials: values.credentials(.clientUser, .clientPassword, more: .clientPasswords),
            maxClients: values[.listenMaxClients].number,
            idleTimeoutMilliseconds: values[.listenIdleTimeout].number,
            maxBulkBytes: values[.listenMaxBulk].number,
            maxArguments: values[.listenMaxArguments].number,
            maxInlineBytes: values[.listenMaxInline].number,
            maxRequestBeforeAuthBytes: values[.listenMaxRequestBeforeAuth].number,
            maxNesting: values[.listenMaxNesting].number,
            maxPipeline: values[.listenMaxPipeline].number,
            expectsProxyHeader: values[.listenProxyProtocol].boolean,
            proxyHeaderPeers: values[.listenProxyProtocolFrom].ranges,
            presentsCluster: values[.listenPresents].text == "cluster",
            announced: values[.listenAnnounce].endpoints.first,
            sentinelAddress: values[.listenSentinel].listeners.first, sentinelPassword: values.secret(.listenSentinelPassword),
            sentinelClientsMax: values[.listenSentinelMaxClients].number)
    }
}

extension Settings.HTTP {
    fileprivate init(_ values: ResolvedSettings) {
        self.init(
            addresses: values[.httpAddress].listeners,
            unixMode: values[.httpUnixMode].number,
            tlsAddresses: values[.httpTLS.address].listeners,
            tls: Settings.FrontTLS(values, SettingKey.httpTLS),
            allowlist: values.allowlist(.httpAllow),
            credentials: values.credentials(.httpUser, .httpPassword, more: .httpPasswords)
                ?? values.credentials(.clientUser, .clientPassword, more: .clientPasswords),
            maxClients: values[.httpMaxClients].number,
            maxHeadBytes: values[.httpMaxHead].number,
            maxRequestLineBytes: values[.httpMaxRequestLine].number,
            maxHeaders: values[.httpMaxHeaders].number,
            maxBodyBytes: values[.httpMaxBody].number,
            maxReplyBytes: values[.httpMaxReply].number,
            headerTimeoutMilliseconds: values[.httpHeaderTimeout].number,
            idleTimeoutMilliseconds: values[.httpIdleTimeout].number,
            maxPipeline: values[.httpMaxPipeline].number,
            // Webdis does not support HTTP/2 and rejects its first bytes.
            speaksHTTP2: values[.httpHTTP2].boolean && (values[.httpDialect].text != "webdis" || values.source(of: .httpHTTP2) != .standard),
            maxStreams: values[.httpHTTP2Streams].number,
            expectsProxyHeader: values[.httpProxyProtocol].boolean,
            proxyHeaderPeers: values[.httpProxyProtocolFrom].ranges,
            gateway: Settings.Gateway(values))
    }
}

extension Settings.Gateway {
    fileprivate init(_ values: ResolvedSettings) {
        let isWebdis = values[.httpDialect].text == "webdis"
        let acceptedGaps = values[.clientAcceptedGaps].texts
        self.init(
            isWebdis: isWebdis,
            database: values[.httpDatabase].number,
            defaultRoot: values.text(.httpDefaultRoot) ?? "",
            hasWebSockets: values[.httpWebSockets].boolean,
            webSocketMessageBytesMax: values[.httpWebSocketMaxMessage].number,
            batchCommandsMax: values[.httpMaxBatch].number,
            corsOrigins: values[.httpCORSOrigins].texts + values[.httpCORSOrigins].texts.compactMap(WebName.withoutDefaultPort),
            checksOrigins: !isWebdis || values.isSet(.httpCORSOrigins),
            allowsJSONP: values.isSet(.httpJSONP) ? values[.httpJSONP].boolean : isWebdis,
            hosts: values[.httpHosts].texts,
            isReadOnlyGet: values[.httpReadOnlyGet].boolean,
            etagBytesMax: values[.httpETagMax].number,
            compressionBytesMin: values[.httpCompressionMin].number,
            mapsErrors: values[.httpErrorStatus].boolean,
            hasCacheTTL: values[.httpCacheTTL].boolean,
            tokens: [],
            basePath: values.text(.httpBasePath) ?? "",
            hasHealth: values[.httpHealth].boolean,
            channelHistoryCount: values[.httpChannelHistory].number,
            channelHistoryMilliseconds: values[.httpChannelHistoryTime].number,
            channelHistoryBytes: values[.httpChannelHistoryMemory].number,
            acl: CommandAccess(rules: values[.httpACL].rules, allowsByDefault: values[.httpACLDefault].text == "allow"),
            token: values.secret(.httpToken),
            readOnlyToken: values.secret(.httpReadOnlyToken),
            tokensLiftRules: values[.httpTokenRights].text == "replace",
            heartbeatMilliseconds: values[.httpHeartbeat].number,
            subscriptionLinks: values[.httpSubscriptionLinks].number,
            trustedProxies: values[.httpTrustedProxies].ranges,
            forwardedAllowlist: Allowlist(values[.httpForwardedAllow].ranges),
            forwardedHeader: values[.httpForwardedHeader].text,
            acceptsHiddenClients: acceptedGaps.contains(SettingKey.httpTrustedProxies.path),
            acceptsStrangers: acceptedGaps.contains(SettingKey.httpPassword.path) || acceptedGaps.contains(SettingKey.clientPassword.path))
    }
}
