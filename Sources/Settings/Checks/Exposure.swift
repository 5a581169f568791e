import Access
import Bytes

/// The listeners whose service has its own password.
package struct GuardedListeners: Sendable, Equatable {
    private var names: Set<String?> = []

    init(_ services: [Settings.Service] = []) {
        // Passwords of documents come and go, and a port cannot be opened and closed with them.
        for (index, service) in services.enumerated() where service.credentials?.isDocumented == false {
            names.formUnion([service.name] + service.hosts)
            // A listener without a name belongs to the first service.
            if index == 0 { names.insert(nil) }
        }
    }

    func contains(_ address: ListenAddress) -> Bool { names.contains(address.masterName) }
}

extension Settings.Listen {
    /// Whether clients may choose a service without a password of its own by name, which they can with TLS only. A port may be open just
    /// because the service that it leads to has a password.
    package var guardsNamedServices: Bool {
        credentials != nil || !allowlist.isEmpty || tls?.requiresClientCertificate == true || effectiveTLSAddresses.allSatisfy(\.isLocal)
    }

    package func mayChoose(_ service: Settings.Service) -> Bool { service.credentials != nil || guardsNamedServices }
}

extension Settings.HTTP {
    /// The same for `Host`.
    package var guardsNamedServices: Bool {
        anyCredentials != nil || !allowlist.isEmpty || (effectiveAddresses + effectiveTLSAddresses).allSatisfy(\.isLocal)
    }

    package func mayChoose(_ service: Settings.Service) -> Bool { service.credentials != nil || guardsNamedServices }
}

extension LoadedSettings {
    /// Why listeners are kept on loopback, and whether their address is the default, so that nobody has asked for more.
    package var confinements: [(reason: String, isDefault: Bool)] {
        let (listen, http) = (settings.listen, settings.http)
        let exposures: [(Exposure, Bool)] = [
            (listen.exposure, resolved.source(of: .listenAddress) == .standard), (listen.tlsExposure, false),
            (http.exposure, resolved.source(of: .httpAddress) == .standard), (http.tlsExposure, false),
            (settings.admin.exposure, false), (listen.sentinelExposure, false),
        ]
        return exposures.compactMap { if case .loopbackOnly(let reason) = $0 { (reason, $1) } else { nil } }
    }
}

extension ListenAddress {
    /// Whether only this machine can reach it. Access to a Unix socket depends on its file mode.
    var isLocal: Bool { endpoint.unixPath != nil || endpoint.host == "localhost" || endpoint.address?.isLoopback == true }
}

/// Where a front end may listen, compared with what was configured.
///
/// A listener without a password and an allowlist is reachable only from this machine, whatever address was configured, so that a
/// database is never open to the network by default. An allowlist of `0.0.0.0/0,::/0` opens it deliberately.
package enum Exposure: Hashable, Sendable {
    case asConfigured
    /// Only 127.0.0.1 and ::1 are bound. The reason is a sentence for the log.
    case loopbackOnly(reason: String)

    /// Determines the exposure of the listeners at `addresses`. It does not matter if all of them are on loopback anyway.
    init(
        of addresses: [ListenAddress], front: String, credentials: Credentials?, allowlist: Allowlist,
        remedy: String = "neither a password (client.password) nor an allowlist (client.allow) is set; "
            + "client.allow 0.0.0.0/0,::/0 opens it to everyone"
    ) {
        let isSafe: Bool = credentials != nil || !allowlist.isEmpty || addresses.allSatisfy(\.isLocal)
        self = isSafe ? .asConfigured : .loopbackOnly(reason: "\(front) listens on loopback only, as \(remedy); opening it needs a restart")
    }

    /// Returns the addresses to bind, without duplicates. `localhost` becomes both loopback addresses; if only loopback is
    /// allowed, so does every other address without protection of its own. Hosts are then addresses, or empty for every
    /// interface.
    func effective(_ addresses: [ListenAddress], guarded: GuardedListeners = GuardedListeners()) -> [ListenAddress] {
        addresses.flatMap { address -> [ListenAddress] in
            guard address.endpoint.unixPath == nil else { return [address] }
            let isLoopback = address.endpoint.address?.isLoopback == true
            let isMoved = address.endpoint.host == "localhost" || (self != .asConfigured && !isLoopback && !guarded.contains(address))
            return (isMoved ? ["127.0.0.1", "::1"] : [address.endpoint.host]).map { host in
                var bound = address
                bound.endpoint.host = host
                return bound
            }
        }.distinct
    }
}
