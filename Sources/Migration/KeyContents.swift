import RESP

/// A value as the commands that build it. They are the same on all servers, whereas the format of DUMP is not.
package struct KeyContents: Sendable {
    /// Even, so that no pair is split.
    private static let argumentsMax = 1000

    private var commands: [KeyCommand] = []
    private var expiry: [KeyCommand] = []
    /// Restore a stream's statistics. Servers keep those in different ways, so they are not compared.
    private var statistics: [KeyCommand] = []
    /// The fields of a hash, or the members of a set.
    package private(set) var fields: [[UInt8]] = []
    private var isSet: Bool = false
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
        case .set:
            isSet = true
            fields = value.items.map(\.argument).sorted { $0.lexicographicallyPrecedes($1) }
            add("SADD", fields)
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

    private var expiryWords: (query: String, setting: String, removal: String, list: String) {
        isSet ? ("SPEXPIRETIME", "SPEXPIREAT", "SREM", "MEMBERS") : ("HPEXPIRETIME", "HPEXPIREAT", "HDEL", "FIELDS")
    }

    /// In parts, because Redis 6 takes no more than a million arguments.
    package var fieldExpiryQueries: [KeyCommand] {
        stride(from: 0, to: fields.count, by: Self.argumentsMax).map { start in
            let part: ArraySlice<[UInt8]> = fields[start...].prefix(Self.argumentsMax)
            return KeyCommand(expiryWords.query, bytes: Self.words(expiryWords.list, "\(part.count)") + part)
        }
    }

    /// Takes the replies to ``fieldExpiryQueries``.
    package mutating func addFieldExpiries(_ replies: some Sequence<ReplyValue>) {
        for (field, item) in zip(fields, replies.prefix { $0.errorText == nil }.flatMap(\.items)) {
            guard let time = item.wholeNumber, time != -1 else { continue }
            // A negative time says that the field has expired since it was read.
            firstExpiry = min(firstExpiry, time)
            let setting: KeyCommand = KeyCommand(expiryWords.setting, bytes: Self.words("\(time)", expiryWords.list, "1") + [field])
            commands.append(time < 0 ? KeyCommand(expiryWords.removal, bytes: [field]) : setting)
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
