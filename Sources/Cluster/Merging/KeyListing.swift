import Forwarding
import RESP
import Routing

/// Lists of keys from several pools, by the names that clients use. Keys that no route leads to are left out.
public struct KeyListing: Sendable, Equatable {
    let routes: KeyRoutes
    /// Where each reply is from.
    let pools: [Int]
    /// Nil for all keys.
    let pattern: [UInt8]?
    var protocolVersion = 2

    /// Returns the keys in all replies to KEYS.
    func list(_ replies: [[UInt8]]) -> [UInt8] {
        CommandWriter.encode(zip(replies, pools).flatMap { RoutedKeys.visible(Self.keys(Self.value($0)), of: $1, routes, matching: pattern) })
    }

    /// Returns a reply to SCAN with the clients' names.
    func page(_ reply: [UInt8]) -> [UInt8] {
        guard let parts = Self.value(reply)?.elements, parts.count == 2, let cursor = parts[0].text, let pool = pools.first else { return reply }
        let names = RoutedKeys.visible(Self.keys(parts[1]), of: pool, routes, matching: pattern)
        return Array("*2\r\n$\(cursor.utf8.count)\r\n\(cursor)\r\n".utf8) + CommandWriter.encode(names)
    }

    /// Returns one key of those in the replies to RANDOMKEY.
    func any(_ replies: [[UInt8]]) -> [UInt8] {
        let names = zip(replies, pools).flatMap { reply, pool -> [[UInt8]] in
            guard case .bulkString(let key)? = Self.value(reply) else { return [] }
            return routes.names(of: key, in: pool)
        }
        // Clients have no name for a key that no route leads to.
        guard let name = names.randomElement() else { return LocalReply.null(protocolVersion: protocolVersion) }
        var output: [UInt8] = []
        name.withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &output) }
        return output
    }

    private static func value(_ reply: [UInt8]) -> ReplyValue? {
        var reader = ReplyReader()
        return ReplyValue(reply.span, reader: &reader)
    }

    private static func keys(_ value: ReplyValue?) -> [[UInt8]] {
        value?.elements?.compactMap { if case .bulkString(let key) = $0 { key } else { nil } } ?? []
    }
}
