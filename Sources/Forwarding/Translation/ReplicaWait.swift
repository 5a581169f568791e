import Bytes
import RESP

/// One WAIT or WAITAOF on a link that may not have carried the client's writes.
///
/// A server answers for the replication offset of the connection that asks. So a marker is sent first, which moves that offset behind all
/// writes up to now. If the marker is refused, the number proves nothing, and the client gets an error in its place.
///
///     marker and WAIT sent ──the marker's reply──▶ marked, or refused ──the reply to WAIT──▶ answered
///
/// Source: `woff` in `server.c` and `replication.c` of Redis.
public struct ReplicaWait {
    public enum Progress: Equatable {
        /// More must come. `messages` answer nothing, and are for the client.
        case waiting(messages: [UInt8])
        /// `bytes` are for the client: the answer, and messages around it. The link's further bytes need no reading.
        case answered([UInt8], isConfirmed: Bool)
        case failed(String)
    }

    /// What must be sent. Nothing else may be in flight.
    public let requests: [UInt8]
    /// The least numbers that satisfy the client, in the order of the reply.
    private let wanted: [Int64]
    /// Whether a HELLO precedes the marker, because the server's version is not known. If that version is old, the HELLO is marker enough.
    private var awaitsVersion = false
    private var needsMarker = true
    private var awaitsMarker = true
    private var refusal: [UInt8]?
    private var framer = ReplyFramer()
    /// The received part of a reply; empty within a message, which is passed on as it comes.
    private var reply: [UInt8] = []
    private var isInMessage = false
    private static let replyBytesMax = 64 << 10

    /// - Parameters:
    ///   - version: of the server; nil if it is not known.
    ///   - hasAllWrites: whether the server has all of the client's writes. If not, it is not asked.
    public init(_ request: Span<UInt8>, version: ServerVersion?, hasAllWrites: Bool) {
        wanted = RequestArguments.all(of: request).dropFirst().dropLast().map { Decimal.parse($0.span) ?? .max }
        if hasAllWrites {
            awaitsVersion = version == nil
            requests = (awaitsVersion ? OwnCommand.encode("HELLO") : []) + Self.marker(version) + [UInt8](request)
        } else {
            // Replies keep their order if the error takes the place of a real one.
            requests = OwnCommand.encode("PING")
            (awaitsMarker, refusal) = (false, Self.lostReply)
        }
    }

    /// Returns whether every command moves the offset of its connection. From 7.2 on, only one that is replicated does.
    public static func followsAnyCommand(_ version: ServerVersion?) -> Bool { version.map { $0 < ServerVersion(7, 2) } ?? false }

    private static func marker(_ version: ServerVersion?) -> [UInt8] {
        if let version, version < ServerVersion(6, 2) { return OwnCommand.encode("PING") }
        // Every user may send HELLO.
        if followsAnyCommand(version) { return OwnCommand.encode("HELLO") }
        // It reaches the replicas and the AOF, in a cluster too, and yet needs no key, changes nothing and notifies nobody.
        return OwnCommand.encode("FUNCTION", [Array("RESTORE".utf8), emptyDump, Array("APPEND".utf8)])
    }

    /// FUNCTION DUMP of a Redis 7.0 without functions: the format's version, 10, and the CRC-64 of that.
    private static let emptyDump: [UInt8] = [0x0A, 0x00, 0x5D, 0x9B, 0x5C, 0x40, 0x0F, 0x7F, 0xA2, 0xDA]

    /// Reads the link's next bytes.
    public mutating func received(_ bytes: Span<UInt8>) -> Progress {
        var output: [UInt8] = []
        var start = 0
        while start < bytes.count {
            if framer.isBetweenReplies { isInMessage = bytes[start] == UInt8(ascii: ">") }
            var end: Int?
            switch framer.advance(bytes, from: start) {
            case .malformed(let error): return .failed("unreadable reply: \(error.kind)")
            case .reply(_, let replyEnd): end = replyEnd
            case .incomplete: break
            }
            let piece = start..<(end ?? bytes.count)
            if isInMessage { output.append(bytes, in: piece) } else { reply.append(bytes, in: piece) }
            guard reply.count <= Self.replyBytesMax else { return .failed("too long a reply to WAIT") }
            start = piece.upperBound
            guard end != nil, !isInMessage else { continue }
            let whole = exchange(&reply, with: [])
            if exchange(&awaitsVersion, with: false) {
                needsMarker = !Self.followsAnyCommand(ReplyValue(whole.span).flatMap(ServerVersion.init))
                continue
            }
            if exchange(&awaitsMarker, with: false) {
                if needsMarker, whole.first == UInt8(ascii: "-") { refusal = Self.refusedPrefix + whole.dropFirst() }
                continue
            }
            // The server's own error says more, and may mean that it is no master.
            let answer = whole.first == UInt8(ascii: "-") && refusal != Self.lostReply ? whole : refusal ?? whole
            output += answer
            output.append(bytes, in: start..<bytes.count)
            return .answered(output, isConfirmed: satisfies(answer))
        }
        return .waiting(messages: output)
    }

    private func satisfies(_ answer: [UInt8]) -> Bool {
        guard let value = ReplyValue(answer.span), wanted.contains(where: { $0 > 0 }) else { return false }
        let counts = value.elements ?? [value]
        return counts.count == wanted.count && zip(counts, wanted).allSatisfy { if case .integer(let count) = $0 { count >= $1 } else { false } }
    }

    static let lostReply = Array("-UNKNOWN the master has changed since this client wrote, and the new one cannot confirm those writes\r\n".utf8)
    private static let refusedPrefix = Array(
        "-ERR the client's writes cannot be confirmed, because the server refused the command that marks their end: ".utf8)

    /// Returns what is queued in place of a WAIT within a transaction, where no marker can precede it. The transaction runs, and has an
    /// error there. Returns nil if the server refuses `request` anyway, and the transaction with it.
    public static func standIn(for request: Span<UInt8>) -> [UInt8]? {
        let words = RequestArguments.all(of: request)
        guard let name = words.first, CommandTable.standard.traits(of: name.span, second: Span()).accepts(argumentCount: words.count) else {
            return nil
        }
        return CommandWriter.encode(
            "EVAL", "return redis.error_reply('ERR within MULTI, the writes of this client cannot be confirmed; wait after EXEC')", "0")
    }

    /// Returns the whole `requests` of a transaction with a stand-in for each WAIT.
    public static func replaced(in requests: Span<UInt8>, _ kinds: CommandKinds) -> [UInt8] {
        KeptRequest.all(in: requests).flatMap { KeptRequest.kind(of: $0.span, kinds) == .waitsForReplicas ? standIn(for: $0.span) ?? $0 : $0 }
    }
}
