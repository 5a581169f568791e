import Bytes
import Forwarding
import RESP
import Routing

/// CLIENT TRACKING where routes rename keys: the servers report their own names of the changed keys, and the client learns its
/// names.
///
/// A server is asked for all changes, because a prefix among the client's names says little about those of the server.
public struct TrackedNames {
    private let routes: KeyRoutes
    private let requests: TrackingRequests?

    /// Returns nil where servers and clients use the same names.
    ///
    /// - Parameter requests: the client's CLIENT TRACKING requests.
    public init?(_ routes: KeyRoutes?, _ requests: TrackingRequests?) {
        guard let routes, routes.renamesKeys else { return nil }
        self.routes = routes
        self.requests = requests
    }

    /// What the names must begin with; empty for all names.
    private var prefixes: [[UInt8]] {
        let named: [[[UInt8]]] = requests?.all.map(Self.prefixes) ?? []
        // A request without a prefix is about all keys.
        return named.contains(where: \.isEmpty) ? [] : named.flatMap { $0 }
    }

    /// Returns the request as the servers get it.
    public func sent(_ request: [[UInt8]]) -> [[UInt8]] {
        guard request.contains(where: { CommandWord.equals($0, "BCAST") }) else { return request }
        var sent: [[UInt8]] = []
        var rest = request[...]
        while let word = rest.popFirst() {
            if CommandWord.equals(word, "PREFIX"), !rest.isEmpty { rest.removeFirst() } else { sent.append(word) }
        }
        return sent
    }

    /// Returns the client's names of `keys`, which `pool` has reported: an array, or null for all. Returns nil if it knows none of them.
    public func names(of keys: Span<UInt8>, in pool: Int) -> [UInt8]? {
        var reader = ReplyReader()
        var names: [[UInt8]] = []
        guard case .array(let count)? = reader.next(in: keys) else { return Array(keys) }
        for _ in 0..<count {
            guard case .bulkString(let range)? = reader.next(in: keys) else { break }
            names += routes.databaseAndNames(of: Array(keys.extracting(range)), in: pool).names
        }
        let prefixes: [[UInt8]] = prefixes
        names.removeAll { name in !prefixes.isEmpty && !prefixes.contains { name.starts(with: $0) } }
        return names.isEmpty ? nil : CommandWriter.encode(names)
    }

    static func prefixes(of request: [[UInt8]]) -> [[UInt8]] {
        request.indices.dropLast().filter { CommandWord.equals(request[$0], "PREFIX") }.map { request[$0 + 1] }
    }
}
