import Bytes

/// The names in events about the keys of a pool that knows some of them by other names.
///
///     channel                              message
///     __keyspace@0__:KEY                   event
///     __keyevent@0__:event                 KEY
///     __subkeyspace@0__:KEY                event|fields
///     __subkeyevent@0__:event              length:KEY|fields
///     __subkeyspaceitem@0__:KEY\nfield     event
///     __subkeyspaceevent@0__:event|KEY     fields
///
/// Source: https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/
public struct KeyEventNames {
    public typealias Message = (channel: [UInt8], payload: [UInt8])

    private static let (keyevent, subkeyevent) = (Array("__keyevent@".utf8), Array("__subkeyevent@".utf8))
    private static let (keyAndField, eventAndKey) = (Array("__subkeyspaceitem@".utf8), Array("__subkeyspaceevent@".utf8))
    /// How the channels begin that name a key.
    private static let keyspaces = [Array("__keyspace@".utf8), Array("__subkeyspace@".utf8), keyAndField, eventAndKey]
    private static let colon = UInt8(ascii: ":")

    private let routes: KeyRoutes
    private let pool: Int

    /// Returns nil if the pool knows all keys as clients do.
    public init?(_ routes: KeyRoutes?, pool: Int) {
        guard let routes, routes.renamesKeys(of: pool) else { return nil }
        (self.routes, self.pool) = (routes, pool)
    }

    /// Returns the channel on which the server tells what a client expects on `channel`.
    public func serverChannel(for channel: [UInt8]) -> [UInt8] {
        guard routes.isStandalone(pool: pool), let range = Self.database(inChannel: channel) else { return renamed(channel, by: routes) }
        guard let tagged = Decimal.parseIndex(Array(channel[range])).flatMap(routes.inDatabase) else { return channel }
        return renamed(Self.replacing(range, in: channel, by: [ASCII.zero]), by: tagged)
    }

    private func renamed(_ channel: [UInt8], by routes: KeyRoutes) -> [UInt8] {
        guard let range = Self.key(inChannel: channel) else { return channel }
        let key = Array(channel[range])
        guard let route = routes.route(of: key.span), route.pool == pool else { return channel }
        return Self.replacing(range, in: channel, by: route.serverName(of: key.span))
    }

    /// Returns a pattern that matches at the server all that a client expects of `pattern`, and perhaps more.
    public func serverPattern(for pattern: [UInt8]) -> [UInt8] {
        guard routes.isStandalone(pool: pool), let range = Self.database(inChannel: pattern) else {
            return patternForAnyName(pattern)
        }
        return patternForAnyName(Self.replacing(range, in: pattern, by: [ASCII.zero]))
    }

    private func patternForAnyName(_ pattern: [UInt8]) -> [UInt8] {
        let star = UInt8(ascii: "*")
        let literal = Array(pattern.prefix { !"*?[\\".utf8.contains($0) })
        guard let keyspace = Self.keyspaces.first(where: { literal.starts(with: $0) || $0.starts(with: literal) }) else { return pattern }
        // A user may be allowed no other pattern than its own, so one that takes any key stays.
        let colon = pattern.firstIndex(of: Self.colon)
        let takesAnyKey =
            colon.map { pattern[..<$0].suffix(2).elementsEqual("__".utf8) && pattern[($0 + 1)...] == [star] } ?? (pattern == literal + [star])
        return takesAnyKey ? pattern : Array(literal.prefix(keyspace.count)) + [star]
    }

    /// Returns a message of the server as clients get it: once for each name that they have for its key.
    public func clientMessages(channel: [UInt8], payload: [UInt8]) -> [Message] {
        if channel.starts(with: Self.keyevent) { return messages(about: payload) { (channel, $0) } }
        if channel.starts(with: Self.subkeyevent), let range = Self.key(afterLength: payload) {
            return messages(about: Array(payload[range])) {
                (channel, Self.replacing(0..<range.upperBound, in: payload, by: Array("\($0.count):".utf8) + $0))
            }
        }
        guard let range = Self.key(inChannel: channel) else { return [(channel, payload)] }
        return messages(about: Array(channel[range])) { (Self.replacing(range, in: channel, by: $0), payload) }
    }

    private func messages(about key: [UInt8], named: ([UInt8]) -> Message) -> [Message] {
        let known = routes.databaseAndNames(of: key, in: pool)
        return known.names.map(named).map { message in
            guard known.database != 0, let range = Self.database(inChannel: message.channel) else { return message }
            return (Self.replacing(range, in: message.channel, by: Array("\(known.database)".utf8)), message.payload)
        }
    }

    /// Returns where the database is in the channel of an event, or in a pattern for such channels.
    private static func database(inChannel channel: [UInt8]) -> Range<Int>? {
        guard channel.starts(with: "__key".utf8) || channel.starts(with: "__subkey".utf8), let sign = channel.firstIndex(of: UInt8(ascii: "@"))
        else { return nil }
        let start = sign + 1
        let number = channel[start...].prefix { ASCII.isDigit($0) || "[]^-?".utf8.contains($0) }
        return number.isEmpty ? nil : number.indices
    }

    private static func key(inChannel channel: [UInt8]) -> Range<Int>? {
        guard keyspaces.contains(where: channel.starts), let start = channel.firstIndex(of: colon).map({ $0 + 1 }) else { return nil }
        if channel.starts(with: keyAndField) { return channel[start...].firstIndex(of: ASCII.lineFeed).map { start..<$0 } }
        if channel.starts(with: eventAndKey) { return channel[start...].firstIndex(of: UInt8(ascii: "|")).map { ($0 + 1)..<channel.count } }
        return start..<channel.count
    }

    /// Any client can publish on such a channel, so the length may be made up.
    private static func key(afterLength payload: [UInt8]) -> Range<Int>? {
        guard let end = payload.firstIndex(of: colon), let length = Decimal.parseIndex(Array(payload[..<end])), length < payload.count - end
        else { return nil }
        return (end + 1)..<(end + 1 + length)
    }

    private static func replacing(_ range: Range<Int>, in text: [UInt8], by name: [UInt8]) -> [UInt8] {
        var text = text
        text.replaceSubrange(range, with: name)
        return text
    }
}
