import RESP

/// A value as the commands that build it. They are the same on all servers, whereas the format of DUMP is not.
package struct KeyContents: Sendable {
    /// Even, so that no pair is split.
    private static let argumentsMax = 1000

    private var commands: [KeyCommand] = []
    private var expiry: [KeyCommand] = []
    /// Restore a stream's statistics. Servers keep those in different ways, so they are not compared.
    private var statistics: [KeyCommand] = []
    /// The fields of a hash.
    package private(set) var fields: [[UInt8]] = []
    /// When the key or a field first expires, in milliseconds since 1970.
    package private(set) var firstExpiry = Int.max
    /// The name of a type whose value cannot be read; only that and the expiry are known then.
    package private(set) var unreadableType: String?

    /// The contents of a key that does not exist.
    package init() {}

    package init(unreadableType: String, expiry: Int) {
        self.unreadableType = unreadableType
        expire(at: expiry)
    }

    /// - Parameters:
    ///   - value: the reply to ``KeyType/read``.
    ///   - expiry: the reply to PEXPIRETIME.
    package init(_ type: KeyType, value: ReplyValue, expiry: Int) {
        switch type {
        case .string: add("SET", value == .null ? [] : [value.argument])
        case .list: add("RPUSH", value.items.map(\.argument))
        case .set: add("SADD", value.items.map(\.argument).sorted { $0.lexicographicallyPrecedes($1) })
        case .zset: add("ZADD", value.pairs.flatMap { [Self.score($0.value), $0.name.argument] })
        case .hash:
            let pairs = value.pairs.sorted { $0.name.argument.lexicographicallyPrecedes($1.name.argument) }
            fields = pairs.map(\.name.argument)
            add("HSET", pairs.flatMap { [$0.name.argument, $0.value.argument] })
        case .stream:
            let stream = StreamContents(value)
            commands = stream.commands
            statistics = stream.statistics
        }
        expire(at: expiry)
    }

    /// Replace whatever the key holds. The expiry comes last, because it may remove the key.
    package var replacement: [KeyCommand] { [KeyCommand("UNLINK")] + commands + statistics + expiry }

    package func matches(_ other: KeyContents) -> Bool {
        commands == other.commands && expiry == other.expiry && unreadableType == other.unreadableType
    }

    package var fieldExpiryQuery: KeyCommand { KeyCommand("HPEXPIRETIME", bytes: Self.words("FIELDS", "\(fields.count)") + fields) }

    /// Takes the reply to ``fieldExpiryQuery``.
    package mutating func addFieldExpiries(_ reply: ReplyValue) {
        for (field, item) in zip(fields, reply.items) {
            guard let time = item.wholeNumber, time != -1 else { continue }
            // A negative time says that the field has expired since it was read.
            firstExpiry = min(firstExpiry, time)
            commands.append(
                time < 0 ? KeyCommand("HDEL", bytes: [field]) : KeyCommand("HPEXPIREAT", bytes: Self.words("\(time)", "FIELDS", "1") + [field]))
        }
    }

    private mutating func expire(at time: Int) {
        guard time > 0 else { return }
        firstExpiry = time
        expiry = [KeyCommand("PEXPIREAT", options: ["\(time)"])]
    }

    private mutating func add(_ name: String, _ arguments: [[UInt8]]) {
        for start in stride(from: 0, to: arguments.count, by: Self.argumentsMax) {
            commands.append(KeyCommand(name, bytes: Array(arguments[start...].prefix(Self.argumentsMax))))
        }
    }

    private static func words(_ texts: String...) -> [[UInt8]] { texts.map { Array($0.utf8) } }

    /// Versions spell the same number differently, and some drop the sign of -0.
    private static func score(_ reply: ReplyValue) -> [UInt8] {
        reply.text.flatMap { Double($0) }.map { Array("\($0 == 0 ? 0 : $0)".utf8) } ?? reply.argument
    }
}
