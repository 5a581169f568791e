/// The names in events about the keys of a pool that knows some of them by other names.
///
/// Source: https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/
public struct KeyEventNames {
    /// A channel that names a key, whose messages name events; and one that names an event, whose messages name keys.
    private static let (keyspace, keyevent) = (Array("__keyspace@".utf8), Array("__keyevent@".utf8))

    private let routes: KeyRoutes
    private let pool: Int

    /// Returns nil if the pool knows all keys as clients do.
    public init?(_ routes: KeyRoutes?, pool: Int) {
        guard let routes, routes.renamesKeys(of: pool) else { return nil }
        (self.routes, self.pool) = (routes, pool)
    }

    /// Returns the channel on which the server tells what a client expects on `channel`.
    public func serverChannel(for channel: [UInt8]) -> [UInt8] {
        guard let start = Self.startOfKey(in: channel) else { return channel }
        let key = Array(channel[start...])
        guard let route = routes.route(of: key.span), route.pool == pool else { return channel }
        return Array(channel[..<start] + route.serverName(of: key.span))
    }

    /// Returns a pattern that matches at the server all that a client expects of `pattern`, and perhaps more.
    public func serverPattern(for pattern: [UInt8]) -> [UInt8] {
        let star = UInt8(ascii: "*")
        let literal = Array(pattern.prefix { !"*?[\\".utf8.contains($0) })
        guard literal.starts(with: Self.keyspace) || Self.keyspace.starts(with: literal) else { return pattern }
        // A user may be allowed no other pattern than its own, so one that takes any key stays.
        let colon = pattern.firstIndex(of: UInt8(ascii: ":"))
        let takesAnyKey =
            colon.map { pattern[..<$0].suffix(2).elementsEqual("__".utf8) && pattern[($0 + 1)...] == [star] } ?? (pattern == literal + [star])
        return takesAnyKey ? pattern : Array(literal.prefix(Self.keyspace.count)) + [star]
    }

    /// Returns a message of the server as clients get it: once for each name that they have for its key.
    public func clientMessages(channel: [UInt8], payload: [UInt8]) -> [(channel: [UInt8], payload: [UInt8])] {
        if channel.starts(with: Self.keyevent) { return routes.names(of: payload, in: pool).map { (channel, $0) } }
        guard let start = Self.startOfKey(in: channel) else { return [(channel, payload)] }
        return routes.names(of: Array(channel[start...]), in: pool).map { (Array(channel[..<start]) + $0, payload) }
    }

    private static func startOfKey(in channel: [UInt8]) -> Int? {
        channel.starts(with: keyspace) ? channel.firstIndex(of: UInt8(ascii: ":")).map { $0 + 1 } : nil
    }
}
