/// The masters of a cluster and their slots, as every loop knows them. Immutable: a change creates another one.
///
/// A node is given by a number that it keeps as long as the process knows it.
public final class ClusterMap: Sendable {
    public typealias Node = Int
    private static let nobody = UInt16.max

    public struct MasterState: Sendable, Equatable {
        /// Stands for one process of a server.
        public var identity = ""
        /// Its config epoch, which shows a slot that has left and come back.
        public var epoch: UInt64 = 0
        public var (migrating, importing): ([Int], [Int]) = ([], [])
        public var isAnswering = true
        /// Whether it is more than slow.
        public var isUnreachable = false
        public var isLoading = false
        /// A time after it has last got slots from another shard, in monotonic milliseconds; 0 for never.
        public var gainedAt = 0
        /// Whether slots are leaving it, so that any of the others may be on its way by now.
        public var givesSlots = false

        public init() {}

        fileprivate var scanRank: Int { importing.isEmpty ? 0 : migrating.isEmpty ? 2 : 1 }
    }

    private let owners: [UInt16]
    private let firstSlots: [Node: Int]
    /// The masters, in the order of their first slots, then those without any.
    public let masters: [Node]
    /// What the masters of a Redis Cluster say of themselves.
    public let states: [Node: MasterState]
    /// Whether the cluster has a master with slots that is not among them, because it does not answer. Its keys must not be left out in silence.
    public let lacksMaster: Bool
    public let hasUnownedSlots: Bool
    /// The slots that are on their way from one master to another.
    private let movingSlots: Set<Int>
    /// The masters that have a time for ``reshardedAt(_:)``, with it.
    private let reshardings: [(master: Node, at: Int)]
    /// The masters in the order in which SCAN asks them: those that give keys away before those that get them, so that none is missed.
    public let scanOrder: [Node]
    /// Changes whenever a cursor of SCAN may lose its meaning.
    public let layout: String
    /// All nodes, masters first.
    public let nodes: [Node]
    private let addresses: [String: Node]
    /// Whether replicas may answer reads.
    public let hasReplicas: Bool
    /// The master through which all channels go, for all clients of all loops; nil if it is not known.
    public let channelMaster: Node?
    /// How long commands wait for a master, in milliseconds; nil for as long as with a single master.
    public let holdMilliseconds: Int?

    /// - Parameters:
    ///   - owners: the owner of each slot; nil for nobody.
    ///   - states: of all masters, also those without slots.
    ///   - replicas: the other nodes.
    ///   - addresses: each node by `host:port`.
    public init(
        owners: [Node?], states: [Node: MasterState] = [:], replicas: [Node] = [], addresses: [String: Node] = [:], channelMaster: Node? = nil,
        holdMilliseconds: Int? = nil,
        hasReplicas: Bool = false, lacksMaster: Bool = false
    ) {
        self.hasReplicas = hasReplicas
        self.lacksMaster = lacksMaster
        self.channelMaster = channelMaster
        self.holdMilliseconds = holdMilliseconds
        var (masters, layout) = ([Node](), "")
        let runs = Self.runs(of: owners)
        firstSlots = Dictionary(runs.compactMap { run in run.owner.map { ($0, run.slots.lowerBound) } }, uniquingKeysWith: min)
        hasUnownedSlots = runs.contains { $0.owner == nil }
        for (slots, owner) in runs {
            layout += "\(slots.lowerBound) \(owner.flatMap { states[$0]?.identity } ?? "") "
            if let owner, !masters.contains(owner) { masters.append(owner) }
        }
        masters += states.filter { !masters.contains($0.key) }.sorted { $0.value.identity < $1.value.identity }.map(\.key)
        (self.masters, self.states) = (masters, states)
        movingSlots = Set(states.values.flatMap { $0.migrating + $0.importing })
        reshardings = states.map { ($0.key, $0.value.givesSlots ? .max : $0.value.gainedAt) }.filter { $0.1 > 0 }
        scanOrder = (0...2).flatMap { rank in masters.filter { states[$0]?.scanRank ?? 0 == rank } }
        self.layout = layout + scanOrder.map { "\(states[$0]?.identity ?? "") \(states[$0]?.epoch ?? 0)" }.joined(separator: " ")
        nodes = masters + replicas
        self.owners = runs.flatMap { Array(repeating: $0.owner.flatMap { UInt16(exactly: $0) } ?? Self.nobody, count: $0.slots.count) }
        self.addresses = addresses
    }

    /// Returns the ranges of slots that have one owner each.
    private static func runs(of owners: [Node?]) -> [(slots: Range<Int>, owner: Node?)] {
        var runs: [(slots: Range<Int>, owner: Node?)] = []
        let count = owners.count
        // An iterator over all slots is several times slower in a debug build, and tests make thousands of maps.
        var slot = 0
        while slot < count {
            let first = slot
            let owner = owners[first]
            while slot < count, owners[slot] == owner { slot += 1 }
            runs.append((first..<slot, owner))
        }
        return runs
    }

    /// Whether keys may move to a master that comes earlier in ``scanOrder``, as when two masters give each other slots.
    public var movesAgainstScans: Bool {
        var imported: Set<Int> = []
        return scanOrder.compactMap { states[$0] }.contains { state in
            defer { imported.formUnion(state.importing) }
            return !imported.isDisjoint(with: state.migrating)
        }
    }

    /// The map before anything is known.
    public static let empty = ClusterMap(owners: Array(repeating: nil, count: HashSlot.count))

    /// Returns the owner of `slot`; nil for nobody.
    @inline(__always) public func owner(of slot: Int) -> Node? {
        let owner = owners[slot]
        return owner == Self.nobody ? nil : Int(owner)
    }

    public var hasMovingSlots: Bool { !movingSlots.isEmpty }

    /// Returns whether the keys of `slot` may be at two masters.
    @inline(__always) public func isMoving(_ slot: Int) -> Bool { !movingSlots.isEmpty && movingSlots.contains(slot) }

    /// Returns until when a replica must have everything of `master` to report no moved key as missing, in monotonic milliseconds: 0 if no
    /// slot has come, and never while slots are leaving.
    @inline(__always) public func reshardedAt(_ master: Node) -> Int { reshardings.first { $0.master == master }?.at ?? 0 }

    /// Returns the master of `key`; nil if it has none.
    public func master(of key: Span<UInt8>) -> Node? { owner(of: HashSlot.of(key)) }

    /// Returns a slot of `master`; nil if it owns none.
    public func slot(of master: Node) -> Int? { firstSlots[master] }

    /// Returns the owner of most of the slots that `master` had in `former`; nil if none of them has one.
    public func successor(of master: Node, in former: ClusterMap) -> Node? {
        var counts: [Node: Int] = [:]
        for (was, owner) in zip(former.owners, owners) where Int(was) == master && owner != Self.nobody { counts[Int(owner), default: 0] += 1 }
        return counts.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key
    }

    /// Returns the master at an address, as a redirection names it; nil if none is known there.
    ///
    /// - Parameter host: empty if it is that of `asked`.
    public func node(host: String, port: UInt16, asked: Node) -> Node? {
        let hosts =
            host.isEmpty ? addresses.filter { $0.value == asked }.map { $0.key[..<($0.key.lastIndex(of: ":") ?? $0.key.endIndex)] } : [host[...]]
        return hosts.compactMap { addresses["\($0):\(port)"] }.first(where: masters.contains)
    }
}
