import Bytes
import RESP

/// The last entries of the streams for which a blocking XREAD waits with `$`. The server is asked in the same write as the read, so that the
/// read can go on from there at another server.
///
/// Source: https://redis.io/docs/latest/commands/xread/
public struct StreamEnds {
    private enum End {
        /// The read has not begun either.
        case unanswered
        case id([UInt8])
        /// The user may read the stream, but not ask for its last entry.
        case withheld
    }

    /// The id of an entry stands within so many bytes of the reply.
    private static let headBytes = 128

    /// One request for each `$`.
    public private(set) var questions: [[UInt8]] = []
    /// Each with the position of its `$` among the arguments.
    private var ends: [(position: Int, end: End)] = []
    private var answeredCount = 0
    private var head: [UInt8] = []

    /// Returns nil unless `request` waits for new entries.
    public init?(_ request: Span<UInt8>) {
        guard let frame = KeptRequest.frame(in: request), ASCII.equalsIgnoringCase(request.extracting(frame.name), "XREAD"),
            CommandKind.readBlocksWhenTold.blocks(request), let keys = CommandKeys.all(of: request)
        else { return nil }
        let arguments = RequestArguments.all(of: request)
        let lastEntry = ["+", "-", "COUNT", "1"].map { Array($0.utf8) }
        for (key, position) in zip(keys, arguments.indices.suffix(keys.count)) where arguments[position] == [UInt8(ascii: "$")] {
            questions.append(OwnCommand.encode("XREVRANGE", [[UInt8](request.extracting(key))] + lastEntry))
            ends.append((position, .unanswered))
        }
        if ends.isEmpty { return nil }
    }

    public var awaitsAnswer: Bool { answeredCount < ends.count }

    /// Takes a part of the reply to the next question.
    public mutating func received(_ part: Span<UInt8>, isEnd: Bool) {
        head.append(part, in: 0..<min(part.count, Self.headBytes - head.count))
        guard isEnd, awaitsAnswer else { return }
        let reply = exchange(&head, with: [])
        ends[answeredCount].end = Self.end(in: reply.span)
        answeredCount += 1
    }

    private static func end(in reply: Span<UInt8>) -> End {
        if reply.begins(with: "-NOPERM") || reply.begins(with: "-ERR unknown") { return .withheld }
        if reply.begins(with: "*0\r\n") { return .id(Array("0-0".utf8)) }
        var reader = ReplyReader()
        guard case .array? = reader.next(in: reply), case .array? = reader.next(in: reply), let id = reader.nextBulkString(in: reply) else {
            return .unanswered
        }
        return .id([UInt8](reply.extracting(id)))
    }

    /// Returns the read with ids in place of `$`; nil if the read has begun at an entry that nobody knows.
    func inserted(into request: [UInt8]) -> [UInt8]? {
        var arguments = RequestArguments.all(of: request.span)
        for (position, end) in ends where position < arguments.count {
            switch end {
            case .unanswered: break
            case .id(let id): arguments[position] = id
            case .withheld: return nil
            }
        }
        return CommandWriter.encode(arguments)
    }
}
