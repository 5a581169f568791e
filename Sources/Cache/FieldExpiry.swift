import Bytes
import Forwarding
import RESP

/// How long the reply to a read of a hash stays true. Its fields can expire on their own, and a server reports that only once it has swept them.
///
/// Source: https://redis.io/docs/latest/commands/hpttl/
public enum FieldExpiry {
    public enum Verdict: Equatable {
        /// The reply shows no field.
        case unaffected
        /// The reply does not name its fields.
        case unknown
        /// This request tells.
        case ask([UInt8])
    }

    /// No earlier server has such fields.
    public static let firstVersion = ServerVersion(7, 4)

    /// Returns whether `request`, a read that the cache may answer, is about a hash.
    public static func concerns(_ request: Span<UInt8>) -> Bool {
        var reader = ReplyReader()
        guard case .array? = reader.next(in: request), case .bulkString(let name)? = reader.next(in: request) else { return false }
        return ASCII.lowercased(request[name.lowerBound]) == UInt8(ascii: "h")
    }

    public static func verdict(on request: [UInt8], reply: [UInt8]) -> Verdict {
        let arguments = RequestArguments.all(of: request.span)
        var reader = ReplyReader()
        guard arguments.count > 1, let value = ReplyValue(reply.span, reader: &reader) else { return .unknown }
        let values = value.elements ?? [value]
        let names = values.compactMap { if case .bulkString(let name) = $0 { name } else { nil } }
        let fields: [[UInt8]]
        switch String(decoding: arguments[0], as: UTF8.self).uppercased() {
        case "HGETALL": fields = stride(from: 0, to: names.count, by: 2).map { names[$0] }
        case "HKEYS": fields = names
        case "HVALS": return names.isEmpty ? .unaffected : .unknown
        // HLEN names no field. The server itself counts one until it is swept.
        default: fields = zip(arguments.dropFirst(2), values).filter { $1 != .null && $1 != .integer(0) }.map(\.0)
        }
        guard !fields.isEmpty else { return .unaffected }
        return .ask(OwnCommand.encode("HPTTL", [arguments[1], Array("FIELDS".utf8), Array("\(fields.count)".utf8)] + fields))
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
