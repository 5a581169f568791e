import Bytes
import RESP

/// One connection in a server's reply to CLIENT LIST.
///
/// Source: https://redis.io/docs/latest/commands/client-list/
package struct ClientListEntry {
    private let attributes: Attributes

    /// Returns nil if the server has refused the command.
    package static func all(in reply: ReplyValue) -> [ClientListEntry]? {
        reply.text?.utf8.split(separator: ASCII.lineFeed).map { ClientListEntry(attributes: Attributes(Substring($0), separator: " ")) }
    }

    package var id: Int? { attributes.number("id") }
    package var name: String { attributes["name"] ?? "" }
    /// Nil before Redis 6.
    package var user: String? { attributes["user"] }
    package var database: Int { attributes.number("db") ?? 0 }
    package var hasSentCommand: Bool { attributes["cmd"] != "NULL" }
    package var isBlocked: Bool { attributes["flags"]?.contains("b") == true }
    package var isReplica: Bool { attributes["flags"]?.contains("S") == true }
    package var isSentinel: Bool { name.hasPrefix("sentinel-") }
    /// Whether a sentinel sends its commands on this connection. Its other one is a subscription.
    package var carriesSentinelCommands: Bool { isSentinel && name.hasSuffix("-cmd") }
}
