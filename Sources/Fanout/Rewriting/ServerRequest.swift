import Bytes
import Forwarding
import RESP
import Routing

/// A client's request as the servers of a pool must get it, where they know keys by other names or have keys that no route leads to.
struct ServerRequest {
    let bytes: [UInt8]
    /// Nil if the client gets the reply as it is.
    let rewrite: ReplyRewrite?
    /// Whether it is a script in place of a read, and may run again like one.
    private(set) var standsForRead = false
    /// A request that the servers get before it, and whose reply nobody needs.
    var preparation: [UInt8]?

    init(_ bytes: [UInt8], rewrite: ReplyRewrite? = nil, standsForRead: Bool = false) {
        self.bytes = bytes
        self.rewrite = rewrite
        self.standsForRead = standsForRead
    }

    /// Keeps the place of a request that must not run, also in a transaction.
    init(refusedWith error: String) { self.init(OwnCommand.encode("PING"), rewrite: .refusal(error)) }

    /// Renames the only key of a request, its first argument, without looking the command up again. Returns nil if the key keeps its name.
    init?(_ request: Span<UInt8>, onlyKeyOf frame: RequestFrame, _ routes: KeyRoutes?) {
        let key = request.extracting(frame.second)
        guard routes?.renamesKeys == true, let route = routes?.route(of: key), route.renamesKeys else { return nil }
        let lineEndBytes = 2
        var renamed: [UInt8] = []
        renamed.reserveCapacity(request.count + 2 * route.hashTag.count)
        renamed.append(request, in: 0..<(frame.name.upperBound + lineEndBytes))
        route.serverName(of: key).withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &renamed) }
        renamed.append(request, in: (frame.second.upperBound + lineEndBytes)..<request.count)
        bytes = renamed
        rewrite = nil
    }

    /// Returns nil if neither the request nor its reply changes.
    init?(_ request: Span<UInt8>, pool: Int, _ routes: KeyRoutes?, _ commands: CommandRoutes, protocolVersion: Int) {
        var reader = ReplyReader()
        guard let routes, routes.renamesKeys || routes.hasPrefixes, reader.next(in: request) != nil, let range = reader.nextBulkString(in: request)
        else { return nil }
        let name = request.extracting(range)
        let isScan = ASCII.equalsIgnoringCase(name, "SCAN")
        if isScan || ASCII.equalsIgnoringCase(name, "KEYS") {
            var arguments = RequestArguments.all(of: request)
            // Of several MATCH, the last one counts.
            var position =
                isScan ? stride(from: 3, to: arguments.count, by: 2).reversed().first { CommandWord.equals(arguments[$0 - 1], "MATCH") } : 1
            if position == nil, routes.hasHashTags, arguments.count > 1 {
                arguments.insert(contentsOf: [Array("MATCH".utf8), Array("*".utf8)], at: 2)
                position = 3
            }
            let pattern = position.flatMap { arguments.dropFirst($0).first }
            if let position, let pattern { arguments[position] = routes.serverPattern(for: pattern, in: pool) }
            let listing = KeyListing(routes: routes, pool: pool, pattern: pattern)
            bytes = CommandWriter.encode(arguments)
            rewrite = isScan ? .page(listing) : .list(listing)
        } else if ASCII.equalsIgnoringCase(name, "RANDOMKEY") {
            bytes = [UInt8](request)
            rewrite = .anyKey(KeyListing(routes: routes, pool: pool, pattern: nil), protocolVersion: protocolVersion)
        } else {
            guard routes.renamesKeys, let renamed = RoutedKeys.forServers(request, routes, commands) else { return nil }
            bytes = renamed
            rewrite = RoutedKeys.namesKeys(name) ? .names(RoutedKeys.names(in: request, routes, commands)) : nil
        }
    }
}
