import Access
import Bytes

/// One port for clients, with one service that can be reached there.
package struct Entrance {
    /// The bound addresses. They differ only in their hosts.
    package let addresses: [ListenAddress]
    /// Nil without TLS.
    package let tls: Settings.FrontTLS?
    package let service: Settings.Service
    /// Whether the client must name the service, by `Host` or in the handshake of TLS.
    package let isChosenByName: Bool

    /// All that decides about the rights of its clients, besides the passwords themselves.
    package struct Kind: Hashable {
        let isUnixSocket: Bool
        let reach: Reach
        let needsCertificate: Bool
        let hasOwnPassword: Bool
    }

    package var kind: Kind {
        Kind(isUnixSocket: isUnixSocket, reach: reach, needsCertificate: needsCertificate, hasOwnPassword: service.credentials != nil)
    }

    /// There may be thousands of services.
    package static func oneOfEachKind(_ entrances: [Entrance]) -> [Entrance] {
        var kinds: Set<Kind> = []
        return entrances.filter { kinds.insert($0.kind).inserted }
    }

    package var needsCertificate: Bool { tls?.requiresClientCertificate ?? false }
    package var isUnixSocket: Bool { addresses.contains { $0.endpoint.unixPath != nil } }
    package var isLoopback: Bool { reach != .network }
    package var reach: Reach { Reach(of: addresses) }
}

/// From where a client can connect to a port, whatever its allowlist says.
package enum Reach: Hashable {
    case loopback(Set<IPAddress.Family>)
    case network

    package init(of bound: [ListenAddress]) {
        let local: [IPAddress] = bound.compactMap(\.endpoint.address).filter(\.isLoopback)
        self = !local.isEmpty && local.count == bound.count ? .loopback(Set(local.map(\.family))) : .network
    }

    package func contains(_ client: IPAddress) -> Bool {
        guard case .loopback(let families) = self else { return true }
        return client.isLoopback && families.contains(client.family)
    }
}

extension Settings {
    package var respEntrances: [Entrance] {
        entrances(at: listen.effectiveAddresses, tls: nil) { _ in false }
            + entrances(at: listen.effectiveTLSAddresses, tls: listen.tls, mayChoose: listen.mayChoose)
    }

    package var httpEntrances: [Entrance] {
        entrances(at: http.effectiveAddresses, tls: nil, mayChoose: http.mayChoose)
            + entrances(at: http.effectiveTLSAddresses, tls: http.tls, mayChoose: http.mayChoose)
    }

    private func entrances(at addresses: [ListenAddress], tls: FrontTLS?, mayChoose: (Service) -> Bool) -> [Entrance] {
        var ports: [[ListenAddress]] = []
        for address in addresses {
            let isTwin: Bool = ports.last?.last.map { Self.areLoopbackTwins($0, address) } ?? false
            if isTwin { ports[ports.count - 1].append(address) } else { ports.append([address]) }
        }
        return ports.flatMap { port -> [Entrance] in
            guard let own = service(named: port[0].masterName) else { return [] }
            let others: [Service] = port[0].masterName == nil ? services.dropFirst().filter(mayChoose) : []
            return [Entrance(addresses: port, tls: tls, service: services[own], isChosenByName: false)]
                + others.map { Entrance(addresses: port, tls: tls, service: $0, isChosenByName: true) }
        }
    }

    private static func areLoopbackTwins(_ one: ListenAddress, _ other: ListenAddress) -> Bool {
        one.masterName == other.masterName && one.endpoint.port == other.endpoint.port
            && [one, other].allSatisfy { $0.endpoint.address?.isLoopback == true }
    }

    /// Whether any client must log in to Mastergate.
    package var asksForLogin: Bool {
        let hasPassword: Bool = listen.credentials != nil || http.anyCredentials != nil || services.contains { $0.credentials != nil }
        return hasPassword || http.gateway.acl.asksForLogins || [listen.tls, http.tls].contains { $0?.requiresClientCertificate == true }
    }

    /// All places at which an instance listens.
    package var listenEndpoints: [Endpoint] {
        let fronts: [ListenAddress] = listen.effectiveAddresses + listen.effectiveTLSAddresses + http.effectiveAddresses + http.effectiveTLSAddresses
        return (fronts + listen.effectiveSentinelAddresses + admin.effectiveAddresses).map(\.endpoint)
    }
}
