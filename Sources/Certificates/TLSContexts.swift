import EventLoop
import Logging
import Observability
import Settings

package struct UpstreamTLSContexts: Sendable {
    /// For connections to Redis; nil for plain ones.
    package var redis: TLSClientContext?
    /// For connections to the sentinels; nil for plain ones.
    package var sentinel: TLSClientContext?
}

/// The TLS contexts for clients, Redis and the sentinels, created from the configured files. Each connection uses the context that is
/// current when it begins, so new files don't affect existing connections.
package struct TLSContexts: Sendable {
    /// By the pool's name.
    private var pools: [String: UpstreamTLSContexts] = [:]
    /// The legs whose files the last ``reread(_:_:)`` could use.
    package private(set) var renewedLegs: [String] = []
    private var listen: TLSServerContext?
    private var http: TLSServerContext?

    /// - Throws: ``IOError`` with the file that cannot be used.
    package init(_ settings: Settings) throws(IOError) {
        var problems: [IOError] = []
        self.init(settings, problems: &problems)
        if let first = problems.first { throw first }
    }

    /// Returns what keeps ``init(_:)`` from succeeding: the first error of each leg, without repetitions.
    package static func problems(of settings: Settings) -> [IOError] {
        var problems: [IOError] = []
        _ = TLSContexts(settings, problems: &problems)
        return problems
    }

    /// Returns an error for each folder of authorities without a certificate, so that every handshake fails. The start only warns of them.
    package static func emptyFolders(of settings: Settings) -> [IOError] {
        let ofServers: [String?] = upstreamLegs(settings).flatMap { [$0.redis, $0.sentinel] }.map {
            $0?.verifiesPeer == true ? $0?.authorityPath : nil
        }
        let ofClients: [String?] = [settings.listen.tls, settings.http.tls].map {
            $0?.requiresClientCertificate == true ? $0?.clientAuthorityPath : nil
        }
        return Set((ofServers + ofClients).compactMap(\.self)).sorted().filter { AuthorityFolder($0)?.isEmpty == true }.map {
            IOError("TLS authority file \($0)", detail: "the folder holds no certificate; put the CA's certificate there as ca.crt, in PEM format")
        }
    }

    private init(_ settings: Settings, problems: inout [IOError]) {
        func attempt<Context>(_ read: () throws(IOError) -> Context?) -> Context? {
            do throws(IOError) {
                return try read()
            } catch {
                if !problems.contains(error) { problems.append(error) }
                return nil
            }
        }
        for leg in Self.upstreamLegs(settings) {
            let redis = attempt { () throws(IOError) in try Self.upstream(leg.redis) }
            let sentinel = attempt { () throws(IOError) in try Self.upstream(leg.sentinel) }
            for name in leg.pools { pools[name] = UpstreamTLSContexts(redis: redis, sentinel: sentinel) }
        }
        listen = attempt { () throws(IOError) in try Self.front(settings.listen.tls, settings) }
        http = attempt { () throws(IOError) in try Self.front(settings.http.tls, settings, offersHTTP2: settings.http.speaksHTTP2) }
    }

    package subscript(pool name: String) -> UpstreamTLSContexts { pools[name] ?? UpstreamTLSContexts() }

    /// Seconds until the first of the certificates expires that are shown to Redis, and to the sentinels.
    package var clientCertificatesLeft: [(peer: String, seconds: Int)] {
        let peers: [(String, [TLSClientContext?])] = [("redis", pools.values.map(\.redis)), ("sentinel", pools.values.map(\.sentinel))]
        return peers.compactMap { peer, contexts in contexts.compactMap { $0?.certificateSecondsLeft }.min().map { (peer, $0) } }
    }

    /// Returns the TLS settings for each group of pools that shares them. Pools that are not described under `pools` form one group.
    private static func upstreamLegs(_ settings: Settings) -> [(
        name: String, redis: Settings.UpstreamTLS?, sentinel: Settings.UpstreamTLS?, pools: [String]
    )] {
        let common = settings.pools.filter { !$0.isDescribed }.map(\.name)
        let described = settings.pools.filter(\.isDescribed).map { ("pools.\($0.name): ", $0.redis.tls, $0.sentinel.tls, [$0.name]) }
        return (common.isEmpty ? [] : [("", settings.redis.tls, settings.sentinel.tls, common)]) + described
    }

    /// The context for clients of `front`; nil without a certificate.
    package subscript(front: Front) -> TLSServerContext? {
        front == .resp ? listen : http
    }

    /// Returns whether any pool requires TLS but has no context for it.
    package func lacksTLS(of settings: Settings) -> Bool {
        Self.upstreamLegs(settings).contains { leg in
            leg.pools.contains { (leg.redis != nil && self[pool: $0].redis == nil) || (leg.sentinel != nil && self[pool: $0].sentinel == nil) }
        }
    }

    /// Reads every file again, and returns an error for each group whose files cannot be used. Such a group keeps its old context.
    package mutating func reread(_ settings: Settings, _ log: Logger) -> [String] {
        renewedLegs = []
        let legs = Self.upstreamLegs(settings)
        guard legs.contains(where: { $0.redis != nil || $0.sentinel != nil }) || listen != nil || http != nil else {
            log.notice("no TLS files to read again")
            pools = [:]
            return []
        }
        var problems: [String] = []
        var renewed: [String] = []
        /// Returns the result of `read`, or `former` if the files cannot be used.
        func renew<Context>(_ leg: String, _ former: Context?, _ read: () throws -> Context?) -> Context? {
            do {
                let context = try read()
                renewed.append(leg)
                return context
            } catch {
                log.error("TLS files not usable; the previous ones stay in use", metadata: ["leg": "\(leg)", "error": "\(error)"])
                problems.append("\(leg): TLS files not usable; the previous ones stay in use: \(error)")
                return former
            }
        }
        let formerPools = exchange(&pools, with: [:])
        for leg in legs {
            let former = leg.pools.first.flatMap { formerPools[$0] }
            let contexts = UpstreamTLSContexts(
                redis: leg.redis == nil ? nil : renew("\(leg.name)redis", former?.redis) { try Self.upstream(leg.redis) },
                sentinel: leg.sentinel == nil ? nil : renew("\(leg.name)sentinel", former?.sentinel) { try Self.upstream(leg.sentinel) })
            for name in leg.pools { pools[name] = contexts }
        }
        if listen != nil { listen = renew("listen", listen) { try Self.front(settings.listen.tls, settings) } }
        if http != nil { http = renew("http", http) { try Self.front(settings.http.tls, settings, offersHTTP2: settings.http.speaksHTTP2) } }
        renewedLegs = renewed
        Self.warnOfReadableKeys(settings, log)
        return problems
    }

    private static func upstream(_ settings: Settings.UpstreamTLS?) throws(IOError) -> TLSClientContext? {
        guard let settings else { return nil }
        return try TLSClientContext(
            authorityFile: settings.authorityPath, identity: settings.identity.map(TLSIdentity.init),
            serverName: settings.serverName, verifiesPeer: settings.verifiesPeer, verifiesName: settings.verifiesName,
            strength: TLSStrength(settings.strength))
    }

    private static func front(_ tls: Settings.FrontTLS?, _ settings: Settings, offersHTTP2: Bool = false) throws(IOError) -> TLSServerContext? {
        guard let tls else { return nil }
        var certificate = TLSServerContext.ClientCertificate.ignored
        if let file = tls.clientAuthorityPath {
            certificate = tls.requiresClientCertificate ? .required(authorityFile: file) : .optional(authorityFile: file)
        }
        return try TLSServerContext(
            TLSIdentity(tls.identity), clientCertificate: certificate,
            handshakeTimeoutMilliseconds: settings.handshakeTimeoutMilliseconds, strength: TLSStrength(tls.strength), offersHTTP2: offersHTTP2)
    }

    // MARK: Warnings

    /// Logs what is insecure or ineffective about the settings and files.
    package static func warn(_ settings: Settings, _ log: Logger) {
        for leg in upstreamLegs(settings) {
            for (name, tls) in [("\(leg.name)redis", leg.redis), ("\(leg.name)sentinel", leg.sentinel)] where tls?.verifiesPeer == false {
                log.warning("certificates are not checked; anybody on the network path can read and change the data", metadata: ["leg": "\(name)"])
            }
        }
        for problem in emptyFolders(of: settings) { log.warning("\(problem)") }
        warnOfReadableKeys(settings, log)
    }

    private static func warnOfReadableKeys(_ settings: Settings, _ log: Logger) {
        let identities =
            upstreamLegs(settings).flatMap { [$0.redis?.identity, $0.sentinel?.identity] } + [
                settings.listen.tls?.identity, settings.http.tls?.identity,
            ]
        let readable = identities.compactMap(\.self).filter { TLSIdentity($0).isKeyReadableByAll }
        for file in Set(readable.map(\.keyPath)).sorted() {
            log.warning("a private key can be read by every user of this machine", metadata: ["file": "\(file)"])
        }
    }
}

extension TLSStrength {
    init(_ settings: Settings.TLSStrength) {
        self.init(isModernOnly: settings.isModernOnly, ciphers: settings.ciphers, ciphersuites: settings.ciphersuites)
    }
}

extension TLSIdentity {
    init(_ settings: Settings.TLSIdentity) {
        self.init(certificateFile: settings.certificatePath, keyFile: settings.keyPath)
    }
}
