import Bytes
import Forwarding
import RESP

/// How long the reply to a read of a hash or a set stays true. Fields and members can expire on their own, and a server reports that only once
/// it has swept them.
///
/// Source: https://redis.io/docs/latest/commands/hpttl/
public struct FieldExpiry {
    /// What the server must be asked about a reply.
    public struct Question: Equatable {
        public let request: [UInt8]
        /// False if the reply does not name its fields. The answer then shows only whether the server lets any expire.
        public let namesFields: Bool
    }

    private static let setReads: [StaticString] = ["SMEMBERS", "SISMEMBER", "SMISMEMBER"]

    private let request: [UInt8]
    private let isOfSet: Bool

    /// Returns nil unless `request`, a read that the cache may answer, is about the fields of a hash or the members of a set.
    public init?(_ request: Span<UInt8>) {
        var reader: ReplyReader = ReplyReader()
        guard case .array? = reader.next(in: request), let name = reader.nextBulkString(in: request) else { return nil }
        isOfSet = Self.setReads.contains { ASCII.equalsIgnoringCase(request.extracting(name), $0) }
        guard isOfSet || ASCII.lowercased(request[name.lowerBound]) == UInt8(ascii: "h") else { return nil }
        self.request = [UInt8](request)
    }

    /// The command that tells. A server without it lets nothing of this kind expire.
    public var command: String { isOfSet ? "SPTTL" : "HPTTL" }

    /// Returns nil if `reply` shows no field.
    public func question(about reply: [UInt8]) -> Question? {
        let request: [UInt8] = request
        let arguments: [[UInt8]] = RequestArguments.all(of: request.span)
        var reader: ReplyReader = ReplyReader()
        guard let value = ReplyValue(reply.span, reader: &reader) else { return question(about: [[]], of: arguments[1], namesFields: false) }
        let values: [ReplyValue] = value.elements ?? [value]
        let names: [[UInt8]] = values.compactMap { if case .bulkString(let name) = $0 { name } else { nil } }
        let fields: [[UInt8]]
        switch String(decoding: arguments[0], as: UTF8.self).uppercased() {
        case "HGETALL": fields = stride(from: 0, to: names.count, by: 2).map { names[$0] }
        case "HKEYS", "SMEMBERS": fields = names
        case "HVALS": return names.isEmpty ? nil : question(about: [[]], of: arguments[1], namesFields: false)
        // HLEN names no field. The server itself counts one until it is swept.
        default: fields = zip(arguments.dropFirst(2), values).filter { $1 != .null && $1 != .integer(0) }.map(\.0)
        }
        return fields.isEmpty ? nil : question(about: fields, of: arguments[1], namesFields: true)
    }

    private func question(about fields: [[UInt8]], of key: [UInt8], namesFields: Bool) -> Question {
        let head: [[UInt8]] = [key, Array((isOfSet ? "MEMBERS" : "FIELDS").utf8), Array("\(fields.count)".utf8)]
        return Question(request: OwnCommand.encode(command, head + fields), namesFields: namesFields)
    }

    /// Returns the earlier of the key's expiry and those in `answer`; nil if a field has expired since the read.
    public static func earliest(_ ofKey: KeyCache.Expiry, _ answer: ReplyValue) -> KeyCache.Expiry? {
        guard let elements = answer.elements else { return .refused }
        guard !elements.isEmpty, !elements.contains(.integer(-2)) else { return nil }
        var times = elements.compactMap { if case .integer(let left) = $0, left >= 0 { Int(clamping: left) } else { nil } }
        switch ofKey {
        case .milliseconds(let left): times.append(left)
        case .gone, .refused: return ofKey
        case .never: break
        }
        return times.min().map { .milliseconds($0) } ?? .never
    }
}
