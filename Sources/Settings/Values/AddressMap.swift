import Bytes

/// Where servers can be reached that announce other addresses (`redis.address_map`).
package struct AddressMap: Sendable, Equatable {
    /// A port of 0 stands for a host alone.
    private var reachable: [Endpoint: Endpoint] = [:]

    /// Takes the entries that ``entry(_:)`` accepts. Of two for one address the last counts.
    package init(_ texts: [String] = []) { for (announced, place) in texts.compactMap(Self.entry) { reachable[announced] = place } }

    /// Parses `announced=reachable`, each a host with or without a port. Nil if only the reachable one has a port: several servers would share it.
    static func entry(_ text: String) -> (announced: Endpoint, reachable: Endpoint)? {
        let sides = text.split(separator: "=", omittingEmptySubsequences: false).map { side -> Endpoint? in
            // An IPv6 address without a port needs no brackets.
            if IPAddress(String(side)) != nil { return Endpoint(host: String(side), port: 0) }
            return WebName.isHost(String(side)) ? Endpoint(String(side), defaultPort: 0) : nil
        }
        guard sides.count == 2, let announced = sides[0], let place = sides[1], announced.port != 0 || place.port == 0
        else { return nil }
        return (canonical(announced), place)
    }

    private static func canonical(_ endpoint: Endpoint) -> Endpoint {
        Endpoint(host: endpoint.address?.description ?? DomainName.canonical(endpoint.host), port: endpoint.port)
    }

    /// Returns where to connect. An entry for the whole address wins over one for its host.
    package subscript(announced: Endpoint) -> Endpoint {
        guard !reachable.isEmpty, announced.unixPath == nil else { return announced }
        let whole = Self.canonical(announced)
        guard let place = reachable[whole] ?? reachable[Endpoint(host: whole.host, port: 0)] else { return announced }
        return Endpoint(host: place.host, port: place.port == 0 ? announced.port : place.port)
    }
}
