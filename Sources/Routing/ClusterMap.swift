/// The masters of a cluster and their slots, or several pools and their keys, as every loop knows them. Immutable: a change creates
/// another one.
///
/// A node is given by a number that it keeps as long as the process knows it.
public final class ClusterMap: Sendable {
    public typealias Node = Int
    private static let nobody = UInt16.max

    private let owners: [UInt16]
    /// The masters, in the order of their first slots.
    public let masters: [Node]
    /// All nodes, masters first.
    public let nodes: [Node]
    private let addresses: [String: Node]
    /// Which keys belong to which pool; nil for a Redis Cluster. Each pool is a master then, and its number that of its only slot.
    public let routes: KeyRoutes?
    /// Whether it has ``routes``.
    public let isAcrossPools: Bool
    /// Whether a command with one key needs nothing but the owner of that key.
    public let dividesPlainly: Bool
    /// Whether that is so for a read.
    public let dividesReadsPlainly: Bool
    /// Whether replicas may answer reads.
    public let hasReplicas: Bool
    /// Injected into the answers; nil for none.
    public let faults: FaultPlan?
    /// Which of the masters run each command.
    public let commands: CommandRoutes
    /// The master through which all channels go, for all clients of all loops; nil if it is not known.
    public let channelMaster: Node?
    /// How long commands wait for a master, in milliseconds; nil for as long as with a single master.
    public let holdMilliseconds: Int?

    /// - Parameters:
    ///   - owners: the owner of each slot; nil for nobody.
    ///   - replicas: the other nodes.
    ///   - addresses: each node by `host:port`.
    public init(
        owners: [Node?], replicas: [Node] = [], addresses: [String: Node] = [:], channelMaster: Node? = nil, holdMilliseconds: Int? = nil,
        hasReplicas: Bool = false
    ) {
        (self.hasReplicas, dividesPlainly, dividesReadsPlainly) = (hasReplicas, true, true)
        self.channelMaster = channelMaster
        self.holdMilliseconds = holdMilliseconds
        var masters: [Node] = []
        for case let owner? in owners where masters.last != owner && !masters.contains(owner) { masters.append(owner) }
        self.masters = masters
        nodes = masters + replicas
        (routes, isAcrossPools, commands, faults) = (nil, false, .standard, nil)
        self.owners = owners.map { $0.flatMap { UInt16(exactly: $0) } ?? Self.nobody }
        self.addresses = addresses
    }

    /// - Parameters:
    ///   - routes: the pools, and which keys each of them has.
    ///   - hasReplicas: whether replicas of a pool may answer reads.
    public init(_ routes: KeyRoutes, faults: FaultPlan? = nil, hasReplicas: Bool = false) {
        self.hasReplicas = hasReplicas
        (dividesPlainly, dividesReadsPlainly) = (!routes.removesPrefixes && !routes.hasMirrors, !routes.removesPrefixes && !routes.mirrorsReads)
        (self.routes, self.faults, isAcrossPools, commands) = (routes, faults, true, .acrossPools)
        (masters, nodes, owners, addresses, holdMilliseconds) = (routes.pools, routes.pools, [], [:], nil)
        channelMaster = routes.pools.first
    }

    public var hasFaults: Bool { faults != nil }

    /// The same pools without faults.
    public var withoutFaults: ClusterMap { routes.map { ClusterMap($0, hasReplicas: hasReplicas) } ?? self }

    /// A slot that nobody has: no route takes the key.
    public static let noSlot = -3

    /// Returns the slot of `key`.
    @inline(__always) public func slot(of key: Span<UInt8>) -> Int {
        isAcrossPools ? routes?.pool(of: key) ?? Self.noSlot : HashSlot.of(key)
    }

    /// Returns the index of the route of `key`, or its slot in a Redis Cluster.
    @inline(__always) func way(of key: Span<UInt8>) -> Int { routes?.place(of: key) ?? HashSlot.of(key) }

    /// The map before anything is known.
    public static let empty = ClusterMap(owners: Array(repeating: nil, count: HashSlot.count))

    /// Returns the owner of `slot`; nil for nobody.
    @inline(__always) public func owner(of slot: Int) -> Node? {
        if isAcrossPools { return slot }
        let owner = owners[slot]
        return owner == Self.nobody ? nil : Int(owner)
    }

    /// Returns the master of `key`; nil or no master's number if it has none.
    public func master(of key: Span<UInt8>) -> Node? { owner(of: slot(of: key)) }

    /// Returns the pool of `key`; nil for a Redis Cluster, or if no route takes the key.
    public func pool(of key: Span<UInt8>) -> Node? { routes?.pool(of: key) }

    /// Returns a slot of `master`; nil if it owns none.
    public func slot(of master: Node) -> Int? { isAcrossPools ? master : owners.firstIndex { Int($0) == master } }

    /// Returns the node at an address, as a redirection names it.
    ///
    /// - Parameter host: empty if it is that of `asked`.
    public func node(host: String, port: UInt16, asked: Node) -> Node? {
        guard host.isEmpty else { return addresses["\(host):\(port)"] }
        let hosts = addresses.lazy.filter { $0.value == asked }.map { $0.key[..<($0.key.lastIndex(of: ":") ?? $0.key.endIndex)] }
        return hosts.compactMap { self.addresses["\($0):\(port)"] }.first
    }
}
