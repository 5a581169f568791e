import Bytes
import EventLoop
import Settings

/// Where each port and each service leads, as digests. Two processes that differ in one of them would write to different servers.
///
/// The processes may be of different releases, so the texts behind the digests must never change.
struct Destinations {
    /// So many fit into an environment variable. The ports come first.
    private static let entriesMax = 3500

    private var entries: [(entrance: String, target: String)] = []

    init(_ settings: Settings) {
        // Each process follows the documents in Kubernetes by itself, and does not know them at its start.
        guard settings.kubernetes == nil else {
            for pool in settings.pools where pool.routes.isEmpty { add("pool \(pool.name)", Self.servers(of: pool)) }
            return
        }
        let servers = Dictionary(settings.pools.map { ($0.name, Self.servers(of: $0)) }) { first, _ in first }
        let targets = settings.services.map { Self.target(settings.pools[$0.pool], servers) }
        for address in settings.listen.addresses + settings.listen.tlsAddresses + settings.http.addresses + settings.http.tlsAddresses {
            if let service = settings.service(named: address.masterName) { add("port \(address.endpoint)", targets[service]) }
        }
        for (service, target) in zip(settings.services, targets) { add("service \(service.name)", target) }
    }

    /// Reads the ``text`` of another process.
    init(text: String) {
        for entry in text.split(separator: ",") {
            let parts = entry.split(separator: "=")
            if parts.count == 2 { entries.append((String(parts[0]), String(parts[1]))) }
        }
    }

    var text: String { entries.prefix(Self.entriesMax).map { "\($0.entrance)=\($0.target)" }.joined(separator: ",") }

    /// Returns whether a port or a service that both have leads elsewhere in `other`.
    func conflict(with other: Destinations) -> Bool {
        let targets = Dictionary(entries.map { ($0.entrance, $0.target) }) { first, _ in first }
        return other.entries.contains { targets[$0.entrance, default: $0.target] != $0.target }
    }

    private mutating func add(_ entrance: String, _ target: String) { entries.append((Self.digest(entrance), Self.digest(target))) }

    private static func digest(_ text: String) -> String {
        let bytes = Array(text.utf8)
        let number = Digests.sha1(bytes.span).prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        return String(number, radix: 16)
    }

    private static func target(_ pool: Settings.Pool, _ servers: [String: String]) -> String {
        let lines = pool.routes.map { route in
            let destination = ([route.pool] + route.mirrors.map(\.pool)).map { servers[$0] ?? "" }.joined(separator: " and ")
            // A read policy or a fault gives a pool such a route, and moves no key.
            if route.prefix.isEmpty, route.hashTag.isEmpty { return destination }
            return
                "\(route.prefix) \(route.removesPrefix) \(route.ignoresCase) \(route.hashTag)\(route.isStandalone ? " standalone" : "") \(destination)"
        }
        return lines.isEmpty ? Self.servers(of: pool) : lines.sorted().joined(separator: "\n")
    }

    private static func servers(of pool: Settings.Pool) -> String {
        func list(_ endpoints: [Endpoint]) -> String { endpoints.map { "\(pool.redis.addressMap[$0])" }.sorted().joined(separator: ",") }
        return switch pool.source {
        case .sentinels: "sentinels \(list(pool.sentinel.addresses)) \(pool.masterName)"
        case .fixed(let servers): "servers \(list(servers))"
        case .cluster(let seeds): "cluster \(list(seeds))"
        case .routes: ""
        }
    }
}
