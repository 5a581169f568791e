import Bytes
import RESP

/// The offsets in a master's reply to `ROLE`. Writes are confirmed by them, so only the exact form that Redis gives is understood.
package struct MasterOffsets: Sendable, Equatable {
    package let offset: UInt64
    /// What each connected replica has acknowledged.
    package private(set) var replicas: [Endpoint: UInt64] = [:]

    package init?(_ reply: ReplyValue) {
        guard let offset = Self.offset(in: reply), let entries = reply.elements?[2].elements else { return nil }
        self.offset = offset
        for entry in entries {
            guard let fields = entry.elements, fields.count >= 3, let host = fields[0].text, let port = fields[1].text.flatMap({ Int($0) }),
                let acknowledged = fields[2].text.flatMap({ UInt64($0) })
            else { return nil }
            let endpoint = Endpoint(host: host, port: UInt16(exactly: port) ?? 0)
            // A follower cannot have more than its master. Of two that announce one address, either may be the real replica.
            replicas[endpoint] = min(replicas[endpoint] ?? .max, acknowledged <= offset ? acknowledged : 0)
        }
    }

    /// Returns whether a server has answered ROLE, and neither as a replica nor in the form that is understood.
    package static func isUnreadable(_ reply: ReplyValue) -> Bool {
        reply.errorText == nil && reply.elements?.first?.text != "slave" && MasterOffsets(reply) == nil
    }

    /// Returns the master's own offset alone.
    package static func offset(in reply: ReplyValue) -> UInt64? {
        guard let parts = reply.elements, parts.count >= 3, parts[0].text == "master", case .integer(let offset) = parts[1] else { return nil }
        return UInt64(exactly: offset)
    }
}
