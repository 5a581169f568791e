import Bytes

/// The keys under one hash tag in one pool, which routes with `standalone: true` present as a server of their own.
public final class StandaloneServer: Sendable {
    public let pool: Int
    public let hashTag: [UInt8]
    /// A key that belongs to it.
    public let sampleKey: [UInt8]
    /// The routes that decide whether a key belongs to it, the longest prefix first; empty if every key does.
    public let decidingRoutes: [KeyRoutes.Route]

    static func all(of routes: [KeyRoutes.Route]) -> [StandaloneServer] {
        var servers: [StandaloneServer] = []
        for route in routes where route.isStandalone && !servers.contains(where: { $0.includes(route) }) {
            servers.append(StandaloneServer(route, among: routes))
        }
        return servers
    }

    private init(_ first: KeyRoutes.Route, among routes: [KeyRoutes.Route]) {
        pool = first.pool
        hashTag = first.hashTag
        sampleKey = first.prefix
        let ownPrefixes = routes.filter { $0.pool == first.pool && $0.hashTag == first.hashTag }.map { $0.prefix.map(ASCII.lowercased) }
        let overlapping = routes.filter { ownPrefixes.contains(where: $0.prefix.map(ASCII.lowercased).starts) }
        decidingRoutes = overlapping.allSatisfy(\.prefix.isEmpty) ? [] : overlapping.sorted { $0.prefix.count > $1.prefix.count }
    }

    public func includes(_ route: KeyRoutes.Route) -> Bool { route.isStandalone && route.pool == pool && route.hashTag == hashTag }

    public func slot(in map: ShardMap) -> Int {
        let tag = hashTag
        return ShardMap.slot(map.cluster(ofPool: pool) == nil ? 0 : HashSlot.of(tag.span), inPool: pool)
    }
}
