import Bytes
import RESP

/// Which nodes of a cluster run a command.
public enum CommandRoute: Sendable, Equatable {
    /// The owner of the slot of its first argument, which is its only key.
    case firstArgument
    /// The owner of the slot of all its keys; any master if it has none.
    case keys
    /// The owner of each key, with a part of the command.
    case split(MergePolicy)
    /// Every master, or every node.
    case everyMaster(MergePolicy)
    case everyNode(MergePolicy)
    /// Every master that is there, if any is. The command tells about the servers, or can be made up for.
    case everyPresent(MergePolicy)
    /// Every master that is there, except for one.
    case everyServing(except: ClusterMap.Node?)
    /// Always the same master, as long as it is there.
    case oneMaster
    /// The master through which channels go.
    case channelMaster
    /// None: the command has no meaning behind one address.
    case refused(StaticString)

    /// Whether the command goes where its keys are as a whole. That does not depend on its arity, which grows with new options.
    public var followsKeys: Bool {
        switch self {
        case .firstArgument, .keys: true
        default: false
        }
    }

    /// Whether several nodes run the command at once.
    public var isSpread: Bool {
        switch self {
        case .everyMaster, .everyNode, .everyPresent, .everyServing: true
        default: false
        }
    }

    public static func == (left: CommandRoute, right: CommandRoute) -> Bool { "\(left)" == "\(right)" }
}

/// The route of each command in a ``CommandTable``: by the server's own request and response policies, with corrections.
///
/// Source: https://redis.io/docs/latest/develop/reference/command-tips/
public final class CommandRoutes: Sendable {
    public static let standard = CommandRoutes(.standard)
    /// The routes where each master is another pool with data of its own. What is about a server is asked of the first pool.
    public static let acrossPools = CommandRoutes(.standard, isAcrossPools: true)

    public let table: CommandTable
    private let routes: [CommandRoute]
    /// The commands that several nodes run at once, by name.
    private let spread: Set<String>
    /// For the commands whose only key is their first argument: the number of their arguments as the table has it; 0 for others.
    private let arities: [Int8]
    private let forReplicas: [Bool]
    /// The routes within a pool that is a Redis Cluster; nil if these are such routes.
    let withinPool: CommandRoutes?

    public init(_ table: CommandTable, isAcrossPools: Bool = false) {
        self.table = table
        withinPool = isAcrossPools ? CommandRoutes(table) : nil
        var routes = [CommandRoute](repeating: .oneMaster, count: table.placeCount)
        var spread: Set<String> = []
        table.forEachRow { name, place in
            if isAcrossPools {
                routes[place] = Self.acrossPools(name, table[place])
                return
            }
            routes[place] = Self.corrections[name] ?? (name.hasPrefix("cluster|") ? .refused(Self.disabled) : Self.route(table[place]))
            switch routes[place] {
            case .everyMaster, .everyNode, .everyPresent: spread.insert(name)
            default: break
            }
        }
        self.routes = routes
        self.spread = spread
        var forReplicas = [Bool](repeating: false, count: table.placeCount)
        table.forEachRow { name, place in forReplicas[place] = Self.isForReplicas(name, table[place]) }
        self.forReplicas = forReplicas
        arities = routes.enumerated().map { if case .firstArgument = $1 { Int8(clamping: table[$0].arity) } else { 0 } }
    }

    /// Returns the same kind of routes for a table with more commands.
    public func extended(to table: CommandTable) -> CommandRoutes { CommandRoutes(table, isAcrossPools: withinPool != nil) }

    /// Returns the route of the command `name` with `second` as its second argument. Unknown commands go to one master, which
    /// refuses them.
    @inline(__always) public func route(of name: Span<UInt8>, second: Span<UInt8>) -> (route: CommandRoute, traits: CommandTraits) {
        route(at: table.place(of: name, second: second))
    }

    /// Does the same for a command whose place in the table is known; nil if it is not listed.
    @inline(__always) public func route(at place: Int?) -> (route: CommandRoute, traits: CommandTraits) {
        place.map { (routes[$0], table[$0]) } ?? (.oneMaster, .unknown)
    }

    public func traits(at place: Int) -> CommandTraits { table[place] }

    /// Returns whether the row at `place` is a command with its only key as first argument, and accepts `count` arguments. Most are.
    @inline(__always) public func hasOneKey(at place: Int, argumentCount count: Int) -> Bool {
        let arity = Int(arities[place])
        return arity > 0 ? count == arity : arity < 0 && count >= -arity
    }

    /// Returns the places of the keys in a whole request; nil if they cannot be told.
    public func keys(of request: Span<UInt8>, in scope: CommandKeys.Scope = .options) -> [Range<Int>]? {
        var reader = ReplyReader()
        // Only a cluster treats a shard channel as a key.
        if withinPool != nil, case .array? = reader.next(in: request), case .bulkString(let name)? = reader.next(in: request),
            ASCII.equalsIgnoringCase(request.extracting(name), "SPUBLISH")
        {
            return []
        }
        return CommandKeys.all(of: request, in: scope, table)
    }

    /// Returns whether a replica answers the row at `place` as the master would.
    @inline(__always) public func isForReplicas(at place: Int) -> Bool { forReplicas[place] }

    /// Returns whether several nodes run the command `name` at once.
    public func isSpread(_ name: String) -> Bool { spread.contains(name) }

    /// Returns the route of the row at `place` of the table.
    public subscript(place: Int) -> CommandRoute { routes[place] }

    /// Cursors belong to the server that gave them, scripts may be missing on a replica, and the others tell of the server's own memory.
    private static func isForReplicas(_ name: String, _ traits: CommandTraits) -> Bool {
        guard traits.isReadOnly, !traits.flags.contains(.blocking), traits.firstKey > 0 || traits.flags.contains(.movableKeys) else { return false }
        let hasCursor: Bool = name.hasSuffix("scan") && traits.flags.contains(.nondeterministic)
        return !hasCursor && !["touch", "evalsha_ro"].contains(name) && !name.contains("|")
    }

    private static func route(_ traits: CommandTraits) -> CommandRoute {
        if traits.setsConnectionState, traits.distribution.response == .none { return .everyMaster(.succeeded) }
        switch traits.distribution.request {
        case .allMasters: return .everyMaster(merge(traits))
        case .allNodes: return .everyNode(merge(traits))
        // Only a command that is nothing but keys with their values can be cut into parts.
        case .byKey where traits.firstKey == 1 && traits.lastKey == -1 && !traits.flags.contains(.movableKeys): return .split(merge(traits))
        case .byKey, .special, .none: break
        }
        if traits.flags.contains(.movableKeys) { return .keys }
        guard traits.firstKey > 0 else { return .oneMaster }
        return traits.firstKey == 1 && traits.lastKey == 1 ? .firstArgument : .keys
    }

    private static func acrossPools(_ name: String, _ traits: CommandTraits) -> CommandRoute {
        switch name {
        case "dbsize": .everyMaster(.sum)
        case "keys": .everyMaster(.joined)
        case "randomkey": .everyMaster(.any)
        case "flushall", "flushdb", "swapdb": .refused(severalPools)
        case "script|load", "script|flush", "function|load", "function|delete", "function|flush", "function|restore": .everyMaster(.succeeded)
        case "script|exists": .everyMaster(.everywhere)
        case "script|kill", "function|kill": .everyMaster(.oneSucceeded)
        case "msetnx", "object|encoding", "object|freq", "object|idletime", "object|refcount", "memory|usage", "debug": .keys
        case "spublish", "ssubscribe", "sunsubscribe": .oneMaster
        case _ where traits.setsConnectionState: route(traits)
        default:
            switch route(traits) {
            case .everyMaster, .everyNode, .everyPresent, .everyServing: .oneMaster
            case let route: route
            }
        }
    }

    private static let severalPools: StaticString =
        "-ERR this command would change more than the keys of this service, which are in several pools; send it to the servers themselves\r\n"

    private static func merge(_ traits: CommandTraits) -> MergePolicy {
        switch traits.distribution.response {
        case .sum: .sum
        case .least: .least
        case .everywhere: .everywhere
        case .oneSucceeded: .oneSucceeded
        case .succeeded, .special: .succeeded
        case .none: traits.distribution.request == .byKey ? .values : .joined
        }
    }

    private static let disabled: StaticString = "-ERR This instance has cluster support disabled\r\n"
    private static let unavailable: StaticString = "-ERR this command is about one server; behind this address there is a cluster\r\n"

    private static let corrections: [String: CommandRoute] = [
        // Not atomic over several slots, so it must stay in one.
        "msetnx": .keys, "msetex": .keys,
        // A client's own links get these when they are opened.
        "client|setname": .oneMaster, "client|setinfo": .oneMaster,
        "ping": .oneMaster, "role": .everyPresent(.role), "randomkey": .everyMaster(.any), "info": .everyPresent(.information), "scan": .oneMaster,
        "wait": .everyMaster(.least),
        "waitaof": .everyMaster(.least), "lastsave": .everyMaster(.least), "save": .everyMaster(.succeeded), "bgsave": .everyMaster(.succeeded),
        "bgrewriteaof": .everyMaster(.succeeded), "slowlog|get": .everyPresent(.slowLog), "slowlog|len": .everyPresent(.slowLogLength),
        "slowlog|reset": .everyNode(.succeeded),
        "latency|history": .everyNode(.byTime), "latency|latest": .everyNode(.latestEvents), "latency|doctor": .oneMaster,
        "latency|graph": .oneMaster,
        "latency|histogram": .everyPresent(.histograms), "memory|doctor": .oneMaster, "memory|malloc-stats": .oneMaster,
        "memory|stats": .everyPresent(.memory),
        "function|stats": .oneMaster, "acl|load": .everyNode(.succeeded), "script|load": .everyPresent(.succeeded),
        "script|exists": .everyPresent(.everywhere),
        "script|flush": .everyMaster(.succeeded),
        "publish": .channelMaster, "spublish": .firstArgument, "pubsub|channels": .channelMaster, "pubsub|numsub": .channelMaster,
        "pubsub|numpat": .channelMaster, "pubsub|shardchannels": .everyPresent(.joined), "pubsub|shardnumsub": .everyPresent(.pairs),
        "object|encoding": .keys, "object|freq": .keys, "object|idletime": .keys, "object|refcount": .keys, "memory|usage": .keys,
        // DEBUG OBJECT has a key.
        "debug": .keys, "client|pause": .everyMaster(.succeeded), "client|unpause": .everyMaster(.succeeded),
        "cluster": .refused(disabled), "readonly": .refused(disabled), "readwrite": .refused(disabled), "asking": .refused(disabled),
        "replicaof": .refused(unavailable), "slaveof": .refused(unavailable), "failover": .refused(unavailable), "psync": .refused(unavailable),
        "sync": .refused(unavailable), "replconf": .refused(unavailable), "shutdown": .refused(unavailable),
    ]
}
