import RESP
import Routing

/// The keys of one pool that a client has asked for.
struct KeyListing {
    let routes: KeyRoutes
    let pool: Int
    /// Nil for all keys.
    let pattern: [UInt8]?

    /// Returns the client's names for `keys`. Those that no route leads to have none.
    fileprivate func names(of keys: [ReplyValue]?) -> [[UInt8]] {
        RoutedKeys.visible(keys?.compactMap(\.bulk) ?? [], of: pool, routes, matching: pattern)
    }
}

/// Puts the client's names for keys into the reply to a ``ServerRequest``.
enum ReplyRewrite {
    /// The keys of the request, by the server's names.
    case names([[UInt8]: [UInt8]])
    /// KEYS, SCAN and RANDOMKEY.
    case list(KeyListing)
    case page(KeyListing)
    case anyKey(KeyListing, protocolVersion: Int)
    /// EXEC, by the positions of its results.
    case results([Int: ReplyRewrite])
    /// SCRIPT LOAD, and a call of the script: an error names its digest.
    case loaded(WrappedScript)
    case scriptError(WrappedScript)
    /// CONFIG GET.
    case databases(DatabaseCount)
    /// This error, whatever the reply.
    case refusal(String)

    var changesOnlyErrors: Bool { if case .scriptError = self { true } else { false } }

    func applied(to reply: [UInt8]) -> [UInt8] {
        switch self {
        case .refusal(let error): return Array("-\(error)\r\n".utf8)
        case .scriptError where !ReplyMerge.isError(reply): return reply
        case .loaded(let script), .scriptError(let script): return script.withClientDigest(reply)
        case _ where ReplyMerge.isError(reply): return reply
        case .databases(let count): return count.applied(to: reply)
        case .names(let names): return RoutedKeys.forClients(reply, names)
        case .list(let listing): return CommandWriter.encode(listing.names(of: ReplyValue(reply.span)?.elements))
        case .page(let listing):
            guard let parts = ReplyValue(reply.span)?.elements, parts.count == 2, let cursor = parts[0].text else { return reply }
            return Array("*2\r\n$\(cursor.utf8.count)\r\n\(cursor)\r\n".utf8) + CommandWriter.encode(listing.names(of: parts[1].elements))
        case .anyKey(let listing, let protocolVersion):
            let name = listing.names(of: ReplyValue(reply.span).map { [$0] }).randomElement()
            return ReplyWriter.bytes(of: name.map(ReplyValue.bulkString) ?? .null, protocolVersion: protocolVersion)
        case .results(let rewrites):
            let results = ReplyMerge.elements(reply)
            // Null, if a watched key has changed.
            guard !results.isEmpty else { return reply }
            return ReplyMerge.list(results.enumerated().map { index, result in rewrites[index].map { $0.applied(to: Array(result))[...] } ?? result })
        }
    }
}
