/// The flat topology of a service: it leads from a key to a slot, and from a slot to its master, through any routes and clusters.
/// Immutable: a reload, a failover in a cluster or a moved slot creates another one.
///
/// A slot is the pool's index together with the hash slot of the key as the servers know it. A pool with one master has one slot.
public final class ShardMap: Sendable {
    public typealias Node = ClusterMap.Node

    public struct Pool: Sendable {
        public let index: Int
        /// Nil if it has one master, which has the pool's own number.
        public let cluster: ClusterMap?

        public var masters: [Node] { cluster?.masters ?? [index] }
    }

    /// The slot of a key that no route takes.
    public static let noSlot = -3
    private static let hashBits = 14

    /// The first one gets what has no key.
    public let pools: [Pool]
    public let masters: [Node]
    /// Nil for a Redis Cluster alone.
    public let routes: KeyRoutes?
    /// Whether there are ``routes``, without counting a reference to them.
    public let isRouted: Bool
    public let faults: FaultPlan?
    public let hasFaults: Bool
    public let commands: CommandRoutes
    public let hasClusters: Bool
    public let hasMovingSlots: Bool
    public let hasStandaloneRoutes: Bool
    /// The master that has every key under the client's name, without a mirror; nil if there is none.
    public let masterOfAllKeys: Node?
    /// The master that the plan of any command names, with no rewrite, mirror or fault; nil if there is none.
    public let soleMaster: Node?
    /// Whether replicas may answer reads.
    public let hasReplicas: Bool
    /// Whether a command with one key needs nothing but the owner of that key, and whether that is so for a read.
    public let dividesPlainly: Bool
    public let dividesReadsPlainly: Bool
    /// Whether there are mirrors, all of which get requests as they are, and whose replies nobody reads.
    public let mirrorsPlainly: Bool

    /// - Parameter cluster: returns the map of a pool that is a Redis Cluster.
    public convenience init(_ rules: RoutingRules, cluster: (_ pool: Int) -> ClusterMap? = { _ in nil }) {
        self.init(rules.routes.pools.map { Pool(index: $0, cluster: cluster($0)) }, rules)
    }

    public convenience init(_ cluster: ClusterMap, pool: Int = 0) { self.init([Pool(index: pool, cluster: cluster)], nil) }

    private init(_ pools: [Pool], _ rules: RoutingRules?) {
        self.pools = pools
        masters = pools.flatMap(\.masters)
        routes = rules?.routes
        isRouted = rules != nil
        hasStandaloneRoutes = routes?.standaloneServers.isEmpty == false
        faults = rules?.faults
        hasFaults = faults != nil
        commands = rules == nil ? .standard : .acrossPools
        hasClusters = pools.contains { $0.cluster != nil }
        hasMovingSlots = pools.contains { $0.cluster?.hasMovingSlots ?? false }
        masterOfAllKeys = hasClusters ? nil : rules?.poolOfAllKeys
        soleMaster = hasFaults ? nil : masterOfAllKeys
        hasReplicas = rules?.hasReplicas == true || pools.contains { $0.cluster?.hasReplicas == true }
        dividesPlainly = routes.map { !$0.renamesKeys && !$0.hasMirrors } ?? true
        dividesReadsPlainly = routes.map { !$0.renamesKeys && !$0.mirrorsReads } ?? true
        mirrorsPlainly = routes.map { $0.hasMirrors && !$0.renamesKeys && !$0.comparesReplies && $0.standaloneServers.isEmpty } ?? false
    }

    /// Whether every cluster has told its masters.
    public var isKnown: Bool { pools.allSatisfy { $0.cluster?.masters.isEmpty != true } }

    /// Returns whether both have the same routes to the same pools, whatever their masters are.
    public func hasRoutes(of other: ShardMap) -> Bool {
        (routes === other.routes || routes == other.routes) && pools.elementsEqual(other.pools) { $0.index == $1.index }
    }

    /// Returns whether both lead each key of `request` to the same pool and mirrors, by the same name.
    public func treats(_ request: Span<UInt8>, like other: ShardMap) -> Bool {
        commands.keys(of: request)?.allSatisfy { treatment(of: request.extracting($0)) == other.treatment(of: request.extracting($0)) } ?? false
    }

    private func treatment(of key: Span<UInt8>) -> (pool: Int?, name: [UInt8], mirrors: [KeyRoutes.Mirror]) {
        guard let routes else { return (pools.first?.index, [UInt8](key), []) }
        return (routes.pool(of: key), routes.serverName(of: key), routes.route(of: key)?.mirrors ?? [])
    }

    // MARK: Slots

    @inline(__always) public static func slot(_ hashSlot: Int = 0, inPool pool: Int) -> Int { pool &<< hashBits | hashSlot }
    @inline(__always) public static func hashSlot(of slot: Int) -> Int { slot & (HashSlot.count - 1) }

    /// Returns the pool of `slot`; the first one for a request without a slot.
    @inline(__always) public func pool(ofSlot slot: Int) -> Int { slot >= 0 ? slot &>> Self.hashBits : pools.first?.index ?? -1 }

    /// Returns the slot of a client's key.
    @inline(__always) public func slot(of key: Span<UInt8>) -> Int {
        guard let routes else { return Self.slot(HashSlot.of(key), inPool: pools[0].index) }
        let place = routes.place(of: key)
        guard let pool = routes.pool(at: place) else { return Self.noSlot }
        return Self.slot(cluster(ofPool: pool) == nil ? 0 : routes.route(at: place)?.hashSlot(of: key) ?? 0, inPool: pool)
    }

    /// Returns the master of `slot`; nil for nobody.
    @inline(__always) public func owner(of slot: Int) -> Node? {
        let pool = pool(ofSlot: slot)
        guard let cluster = cluster(ofPool: pool) else { return pool }
        return cluster.owner(of: Self.hashSlot(of: slot))
    }

    /// Returns the master of a client's key; nil if it has none.
    public func master(of key: Span<UInt8>) -> Node? {
        let slot = slot(of: key)
        return slot < 0 ? nil : owner(of: slot)
    }

    /// Returns whether the keys of `slot` may be at two masters.
    @inline(__always) public func isMoving(_ slot: Int) -> Bool {
        hasMovingSlots && cluster(ofSlot: slot)?.isMoving(Self.hashSlot(of: slot)) == true
    }

    // MARK: Pools and their masters

    @inline(__always) public func cluster(ofPool index: Int) -> ClusterMap? {
        guard hasClusters else { return nil }
        for place in pools.indices where pools[place].index == index { return pools[place].cluster }
        return nil
    }

    @inline(__always) public func cluster(ofSlot slot: Int) -> ClusterMap? { cluster(ofPool: pool(ofSlot: slot)) }

    public func pool(of node: Node) -> Pool? { pools.first { $0.cluster?.nodes.contains(node) ?? ($0.index == node) } }

    /// Returns what a master of a cluster says of itself.
    public func state(of master: Node) -> ClusterMap.MasterState? { hasClusters ? pool(of: master)?.cluster?.states[master] : nil }

    /// See ``ClusterMap/reshardedAt(_:)``.
    @inline(__always) public func reshardedAt(_ master: Node) -> Int { hasClusters ? pool(of: master)?.cluster?.reshardedAt(master) ?? 0 : 0 }

    /// Returns a slot of `master`; nil if it owns none.
    public func slot(of master: Node) -> Int? {
        guard let pool = pool(of: master) else { return nil }
        guard let cluster = pool.cluster else { return Self.slot(inPool: pool.index) }
        return cluster.slot(of: master).map { Self.slot($0, inPool: pool.index) }
    }
}
