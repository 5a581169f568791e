import Forwarding
import RESP

/// The ``Plan`` of a run of requests whose keys all belong to one master, found without allocating. Such a run can skip the router.
/// `mastergate rules explain` prints it for one key.
public struct RunPlan {
    /// What is planned as a whole.
    public enum Unit: Sendable, Equatable {
        /// So many commands, one after another.
        case commands(Int)
        /// So many commands from MULTI to EXEC.
        case transaction(Int)
        /// One call of a script or function.
        case script

        public var count: Int {
            switch self {
            case .commands(let count), .transaction(let count): count
            case .script: 1
            }
        }

        /// Whether a server runs all of it or nothing, and refuses it only in its own words.
        public var isOneRequest: Bool {
            switch self {
            case .commands(let count): count == 1
            case .transaction: true
            case .script: false
            }
        }
    }

    /// How many of the commands a replica may answer.
    public enum ReplicaReads: Sendable { case none, some, all }

    public let master: ClusterMap.Node
    public private(set) var replicaReads: ReplicaReads
    /// Whether the master gets the requests as they are, and nothing else is done with them.
    public private(set) var isVerbatim = true
    /// The slot of the first key, or the index of its route.
    let way: Int
    private(set) var keyCount = 1
    private(set) var hasOneRoute = true
    private var onlyReads: Bool

    /// Plans one key. Returns nil if it has no route, or its slot no owner, or if the route leads to a cluster, whose metrics a router keeps.
    ///
    /// - Parameter row: the command's row in the table of the map's commands; nil for any command.
    public init?(key: Span<UInt8>, row: Int?, _ map: ShardMap) {
        let way = Self.way(of: key, map)
        guard let master = map.isRouted ? map.routes?.pool(at: way) : map.owner(of: way) else { return nil }
        if map.hasClusters, map.isRouted, map.cluster(ofPool: master) != nil { return nil }
        (self.way, self.master) = (way, master)
        (onlyReads, replicaReads) = Self.effect(of: row, map)
        if replicaReads != .none, !map.isRouted, map.isMoving(way) { replicaReads = .none }
        judge(map)
    }

    /// Plans whole requests. Returns nil if they need several masters, or if their keys are not at fixed positions.
    public init?(_ bytes: Span<UInt8>, _ run: RequestRun, _ unit: Unit, _ map: ShardMap) {
        var plan: RunPlan?
        let isWhole = RequestKeys.forEach(in: bytes, run, unit, map.commands) { key, row in
            guard plan == nil else { return plan?.add(key, row, map) == true }
            plan = RunPlan(key: key, row: row, map)
            return plan != nil
        }
        guard isWhole, let plan else { return nil }
        self = plan
    }

    /// Returns the route of the first key; nil in a Redis Cluster.
    public func route(in map: ShardMap) -> KeyRoutes.Route? { map.routes?.route(at: way) }

    @inline(__always) private static func way(of key: Span<UInt8>, _ map: ShardMap) -> Int { map.routes?.place(of: key) ?? map.slot(of: key) }

    /// Returns false if the key goes another way.
    private mutating func add(_ key: Span<UInt8>, _ row: Int, _ map: ShardMap) -> Bool {
        let other = Self.way(of: key, map)
        if other != way {
            guard map.routes?.areAlike(other, way) == true else { return false }
            hasOneRoute = false
        }
        keyCount &+= 1
        let (isRead, reads) = Self.effect(of: row, map)
        if reads != replicaReads { replicaReads = .some }
        if onlyReads, !isRead {
            onlyReads = false
            judge(map)
        }
        return true
    }

    @inline(__always) private static func effect(of row: Int?, _ map: ShardMap) -> (isRead: Bool, ReplicaReads) {
        guard let row else { return (false, .none) }
        return (!map.dividesPlainly && map.commands.table[row].isReadOnly, map.hasReplicas && map.commands.isForReplicas(at: row) ? .all : .none)
    }

    @inline(__always) private mutating func judge(_ map: ShardMap) {
        isVerbatim = !map.hasFaults
        guard !map.dividesPlainly, let route = route(in: map) else { return }
        if map.hasStandaloneRoutes, map.routes?.isStandalone(pool: route.pool) == true { isVerbatim = false }
        if route.renamesKeys || route.mirrors.contains(where: { [onlyReads] in $0.gets(isRead: onlyReads) }) { isVerbatim = false }
    }
}
