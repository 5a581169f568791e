import Bytes
import RESP

/// The role that a server reports. Source: https://redis.io/docs/latest/commands/role/
package enum ServerRole: Sendable, Equatable, CustomStringConvertible {
    /// A master with its replication offset if it tells one, and its connected replicas with the offset that each has acknowledged.
    case master(offset: UInt64?, replicas: [Endpoint: UInt64])
    case replica(of: Endpoint?)
    case sentinel
    /// The server answers, but discloses nothing without a password.
    case undisclosed
    /// The server refused to say, with its error: no permission, loading or busy.
    case refused(String)

    /// Parses the reply to `ROLE`, or to `INFO replication` if ROLE is not permitted.
    package init(_ reply: ReplyValue) {
        if case .error(let text) = reply {
            self = reply.errorCode == .noPassword ? .undisclosed : .refused(text)
        } else if let parts = reply.elements, let kind = parts.first?.text {
            self = Self.role(kind, parts)
        } else if reply.text != nil {
            self = Self.role(in: ServerInformation(reply))
        } else {
            self = .refused("unexpected answer to ROLE")
        }
    }

    /// Parses the reply to `HELLO`, which includes the role; nil if it does not.
    package init?(greeting reply: ReplyValue) {
        switch reply.fields?["role"] {
        case "master": self = .master(offset: nil, replicas: [:])
        case "replica", "slave": self = .replica(of: nil)
        default: return nil
        }
    }

    /// The usual name of the role, or the server's error.
    package var description: String {
        switch self {
        case .master: "master"
        case .replica(let master): master.map { "replica of \($0)" } ?? "replica"
        case .sentinel: "sentinel"
        case .undisclosed: "NOAUTH Authentication required."
        case .refused(let text): text
        }
    }

    /// The answer as a reason why the server cannot be used as a master.
    package var failure: ServerFailure {
        switch self {
        case .refused(let text): ServerFailure(reply: text)
        case .undisclosed: ServerFailure(.passwordRequired, description)
        case .sentinel: .sentinelAsServer
        case .master, .replica: ServerFailure(.other, description)
        }
    }

    /// Whether the server says that it runs no commands now.
    package var isUnusable: Bool {
        guard case .refused(let text) = self else { return false }
        return [.loading, .masterDown].contains(ErrorCode(error: text))
    }

    /// The offset that each replica of a master has acknowledged.
    package var replicaOffsets: [Endpoint: UInt64] { if case .master(_, let replicas) = self { replicas } else { [:] } }

    /// A master's own offset; nil if it tells none.
    package var offset: UInt64? { if case .master(let offset, _) = self { offset } else { nil } }

    package var isMaster: Bool { if case .master = self { true } else { false } }

    private static func role(_ kind: String, _ parts: [ReplyValue]) -> ServerRole {
        switch kind {
        case "master":
            var offset: UInt64?
            if parts.count > 1, case .integer(let value) = parts[1] { offset = UInt64(exactly: value) }
            var replicas: [Endpoint: UInt64] = [:]
            for entry in (parts.count > 2 ? parts[2].elements : nil) ?? [] {
                guard let fields = entry.elements, fields.count == 3, let host = fields[0].text,
                    let port = fields[1].text.flatMap(UInt16.init), let confirmed = fields[2].text.flatMap(UInt64.init)
                else { continue }
                replicas[Endpoint(host: host, port: port)] = confirmed
            }
            return .master(offset: offset, replicas: replicas)
        case "slave":
            guard parts.count > 2, let host = parts[1].text, case .integer(let port) = parts[2] else { return .replica(of: nil) }
            return .replica(of: Endpoint(host: host, port: UInt16(clamping: port)))
        case "sentinel": return .sentinel
        default: return .refused("unknown role \(kind)")
        }
    }

    private static func role(in information: ServerInformation) -> ServerRole {
        if information.isMaster { return .master(offset: information["master_repl_offset:"].flatMap { UInt64($0) }, replicas: [:]) }
        return information.isReplica ? .replica(of: nil) : .refused("no role in INFO replication")
    }
}
