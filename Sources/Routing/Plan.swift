import Bytes
import Forwarding
import RESP

/// Where requests go whose keys all belong to one master, and what is done with them on the way. It follows from the requests and the map
/// alone, so `mastergate rules explain` gets the same plan as a client.
public struct Plan {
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
    /// Whether all keys have the route of the first.
    private(set) var hasOneRoute = true
    private var onlyReads: Bool

    /// Plans one key. Returns nil if it has no route, or its slot no owner.
    ///
    /// - Parameter row: the command's row in the table of the map's commands; nil for any command.
    public init?(key: Span<UInt8>, row: Int?, _ map: ClusterMap) {
        let way = map.way(of: key)
        guard let master = map.isAcrossPools ? map.routes?.pool(at: way) : map.owner(of: way) else { return nil }
        (self.way, self.master) = (way, master)
        (onlyReads, replicaReads) = Self.effect(of: row, map)
        if replicaReads != .none, map.isMoving(way) { replicaReads = .none }
        judge(map)
    }

    /// Plans whole requests. Returns nil if they need several masters, or if their keys are not at fixed positions.
    public init?(_ bytes: Span<UInt8>, _ run: RequestRun, _ unit: Unit, _ map: ClusterMap) {
        var plan: Plan?
        let isWhole = RequestKeys.forEach(in: bytes, run, unit, map.commands) { key, row in
            guard plan == nil else { return plan?.add(key, row, map) == true }
            plan = Plan(key: key, row: row, map)
            return plan != nil
        }
        guard isWhole, let plan else { return nil }
        self = plan
    }

    /// Returns the route of the first key; nil in a Redis Cluster.
    public func route(in map: ClusterMap) -> KeyRoutes.Route? { map.routes?.route(at: way) }

    /// Returns false if the key goes another way.
    private mutating func add(_ key: Span<UInt8>, _ row: Int, _ map: ClusterMap) -> Bool {
        let other = map.way(of: key)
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

    @inline(__always) private static func effect(of row: Int?, _ map: ClusterMap) -> (isRead: Bool, ReplicaReads) {
        guard let row else { return (false, .none) }
        return (!map.dividesPlainly && map.commands.table[row].isReadOnly, map.hasReplicas && map.commands.isForReplicas(at: row) ? .all : .none)
    }

    @inline(__always) private mutating func judge(_ map: ClusterMap) {
        isVerbatim = !map.hasFaults
        guard !map.dividesPlainly, let route = route(in: map) else { return }
        if route.renamesKeys || route.mirrors.contains(where: { [onlyReads] in $0.gets(isRead: onlyReads) }) { isVerbatim = false }
    }
}
