/// What Redis reports about a command in `COMMAND`. Source: https://redis.io/docs/latest/commands/command/
public struct CommandTraits: Sendable, Equatable {
    /// Number of arguments including the name; a negative number is a minimum.
    public let arity: Int
    public let flags: CommandFlags
    /// Position of the first key; 0 if there is none.
    public let firstKey: Int
    /// Position of the last key; negative positions count from the end.
    public let lastKey: Int
    /// Distance between consecutive keys.
    public let keyStep: Int
    /// Whether the command is in the table. An unknown command counts as a write that may leave state on the connection.
    public let isKnown: Bool
    /// How a cluster runs it.
    public let distribution: CommandDistribution

    /// Assumptions about a command that the table does not contain.
    public static let unknown = CommandTraits(
        arity: -1, flags: [.write], firstKey: 0, lastKey: 0, keyStep: 0, isKnown: false, distribution: CommandDistribution())

    /// Returns whether the command may have `count` arguments, including its name.
    public func accepts(argumentCount count: Int) -> Bool { arity >= 0 ? count == arity : count >= -arity }

    /// Whether a server has described it as being about neither keys nor the server itself, which leaves only its connection.
    public var setsConnectionState: Bool {
        flags.contains(.learned) && firstKey == 0 && flags.isDisjoint(with: [.readOnly, .write, .admin, .pubSub, .movableKeys, .module])
    }

    /// Whether the command only reads, so that it can safely be repeated.
    public var isReadOnly: Bool { flags.contains(.readOnly) && !flags.contains(.write) }
}

/// The command flags that the proxy uses; each has a letter in the generated table.
public struct CommandFlags: OptionSet, Sendable, Equatable {
    public let rawValue: UInt32
    public init(rawValue: UInt32) { self.rawValue = rawValue }

    public static let write = CommandFlags(rawValue: 1 << 0)
    public static let readOnly = CommandFlags(rawValue: 1 << 1)
    public static let admin = CommandFlags(rawValue: 1 << 2)
    public static let pubSub = CommandFlags(rawValue: 1 << 3)
    public static let noScript = CommandFlags(rawValue: 1 << 4)
    public static let blocking = CommandFlags(rawValue: 1 << 5)
    public static let fast = CommandFlags(rawValue: 1 << 6)
    public static let noMulti = CommandFlags(rawValue: 1 << 7)
    public static let movableKeys = CommandFlags(rawValue: 1 << 8)
    public static let mayReplicate = CommandFlags(rawValue: 1 << 9)
    public static let module = CommandFlags(rawValue: 1 << 10)
    /// Two servers with the same data may answer differently.
    public static let nondeterministic = CommandFlags(rawValue: 1 << 11)
    /// A server has described it.
    public static let learned = CommandFlags(rawValue: 1 << 12)

    /// Creates the flag that `COMMAND` calls so; none for one that the proxy does not use.
    init(name: String) {
        let flags: [String: CommandFlags] = [
            "write": .write, "readonly": .readOnly, "admin": .admin, "pubsub": .pubSub, "noscript": .noScript, "blocking": .blocking, "fast": .fast,
            "no_multi": .noMulti, "movablekeys": .movableKeys, "may_replicate": .mayReplicate, "module": .module,
        ]
        self = flags[name] ?? []
    }

    /// The flags by their letters in the generated table, which also has letters for flags that the proxy does not use.
    static let byLetter: [Character: CommandFlags] = [
        "w": .write, "r": .readOnly, "a": .admin, "p": .pubSub, "n": .noScript, "b": .blocking, "f": .fast, "m": .noMulti, "k": .movableKeys,
        "c": .mayReplicate, "o": .module, "x": .nondeterministic,
    ]
}

/// Which nodes of a cluster run a command, and how their replies become one, as the server itself advises clients.
///
/// Source: https://redis.io/docs/latest/develop/reference/command-tips/
public struct CommandDistribution: Sendable, Equatable {
    public enum Request: Sendable { case none, allMasters, allNodes, byKey, special }
    public enum Response: Sendable { case none, sum, least, everywhere, succeeded, oneSucceeded, special }

    private static let requestsByLetter: [Substring: Request] = ["m": .allMasters, "n": .allNodes, "k": .byKey, "x": .special]
    private static let responsesByLetter: [Substring: Response] = [
        "s": .sum, "l": .least, "e": .everywhere, "a": .succeeded, "o": .oneSucceeded, "x": .special,
    ]

    public var request = Request.none
    public var response = Response.none

    public init() {}

    init(tips: [String]) {
        let requests: [String: Request] = ["all_shards": .allMasters, "all_nodes": .allNodes, "multi_shard": .byKey, "special": .special]
        let responses: [String: Response] = [
            "agg_sum": .sum, "agg_min": .least, "agg_logical_and": .everywhere, "all_succeeded": .succeeded, "one_succeeded": .oneSucceeded,
        ]
        for parts in tips.map({ $0.split(separator: ":").map(String.init) }) where parts.count == 2 {
            if parts[0] == "request_policy" { request = requests[parts[1]] ?? .special }
            if parts[0] == "response_policy" { response = responses[parts[1]] ?? .special }
        }
    }

    /// - Parameters: the letters in the generated table.
    init(request: Substring, response: Substring) {
        self.request = Self.requestsByLetter[request] ?? .none
        self.response = Self.responsesByLetter[response] ?? .none
    }
}
