import Access
import Bytes
import RESP
import Routing

/// The keys of requests and replies where servers know them by other names (``KeyRoutes``).
enum RoutedKeys {
    /// Returns the request as the servers understand it; nil if no key of it changes.
    static func forServers(_ request: Span<UInt8>, _ routes: KeyRoutes, _ commands: CommandRoutes = .acrossPools) -> [UInt8]? {
        guard let keys = commands.keys(of: request, in: .patterns) else { return nil }
        var names: [Int: [UInt8]] = [:]
        for key in keys {
            guard let route = routes.route(of: request.extracting(key)), route.renamesKeys else { continue }
            names[key.lowerBound] = route.serverName(of: request.extracting(key))
        }
        guard !names.isEmpty else { return nil }
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request) else { return nil }
        var output: [UInt8] = []
        CommandWriter.appendHead(argumentCount: count, to: &output)
        while case .bulkString(let place)? = reader.next(in: request) {
            if let name = names[place.lowerBound] {
                name.withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
            } else {
                request.extracting(place).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
            }
        }
        return output
    }

    /// Returns `request` with the keys of `original`; `original` itself if another command has stood in for it.
    static func withKeys(of original: [UInt8], in request: [UInt8]) -> [UInt8] {
        let keys = Set(CommandKeys.all(of: original.span) ?? [])
        var arguments = RequestArguments.all(of: request.span)
        var reader = ReplyReader()
        guard reader.next(in: original.span) == .array(count: arguments.count) else { return original }
        for position in arguments.indices {
            if let range = reader.nextBulkString(in: original.span), keys.contains(range) { arguments[position] = Array(original[range]) }
        }
        return CommandWriter.encode(arguments)
    }

    /// Returns the keys of `request` by the names that the servers have for them.
    static func names(in request: Span<UInt8>, _ routes: KeyRoutes, _ commands: CommandRoutes = .acrossPools) -> [[UInt8]: [UInt8]] {
        var names: [[UInt8]: [UInt8]] = [:]
        for place in commands.keys(of: request) ?? [] { names[routes.serverName(of: request.extracting(place))] = [UInt8](request.extracting(place)) }
        return names
    }

    /// Commands whose replies name keys of the request: the first element of the reply, or of each of its elements.
    static func namesKeys(_ command: Span<UInt8>) -> Bool { namingKeys.contains { ASCII.equalsIgnoringCase(command, $0) } }

    private static let namingKeys: [StaticString] = [
        "XREAD", "XREADGROUP", "BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX", "LMPOP", "ZMPOP", "BLMPOP", "BZMPOP",
    ]

    static func forClients(_ reply: [UInt8], _ names: [[UInt8]: [UInt8]]) -> [UInt8] {
        guard let value = ReplyValue(reply.span) else { return reply }
        let isMap = reply.first == UInt8(ascii: "%")
        let output = ReplyWriter.bytes(of: renamed(value, names, isMap: isMap), protocolVersion: isMap || hasScore(value) ? 3 : 2)
        // Nulls are written as they came.
        return value == .null ? reply : output
    }

    /// Returns whether a number is in the reply that only version 3 of the protocol has.
    private static func hasScore(_ value: ReplyValue) -> Bool {
        if case .number = value { return true }
        return value.elements?.contains(where: hasScore) ?? false
    }

    private static func renamed(_ value: ReplyValue, _ names: [[UInt8]: [UInt8]], isMap: Bool) -> ReplyValue {
        let known = { (value: ReplyValue) -> ReplyValue in
            if case .bulkString(let key) = value, let name = names[key] { .bulkString(name) } else { value }
        }
        switch value {
        case .map(let pairs): return .map(pairs.enumerated().map { $0.offset % 2 == 0 ? known($0.element) : $0.element })
        case .array(let elements):
            if case .bulkString? = elements.first { return .array([known(elements[0])] + elements.dropFirst()) }
            return .array(
                elements.map { element in
                    guard case .array(let parts) = element, let key = parts.first else { return element }
                    return .array([known(key)] + parts.dropFirst())
                })
        default: return value
        }
    }

    /// Returns the names by which clients know the keys of `pool` that match `pattern`.
    static func visible(_ keys: [[UInt8]], of pool: Int, _ routes: KeyRoutes, matching pattern: [UInt8]?) -> [[UInt8]] {
        keys.flatMap { routes.names(of: $0, in: pool) }.filter { name in pattern.map { GlobPattern.matches($0.span, name.span) } ?? true }
    }
}
