import Bytes

/// The first and last bytes of a reply that arrives in pieces. They suffice to read the confirmation of a subscription, however
/// long the channel's name is.
public struct ReplyEdges: Sendable {
    static let edgeBytes = 32

    private var head = InlineArray<32, UInt8>(repeating: 0)
    private var tail = InlineArray<32, UInt8>(repeating: 0)
    private var headCount = 0
    private var tailCount = 0
    private var isWholeMessage = false

    public init() {}

    /// Creates the edges of a complete reply. Messages are frequent, so nothing is copied of them.
    public init(whole reply: Span<UInt8>) {
        if Self.isMessage(reply) { isWholeMessage = true } else { append(reply) }
    }

    public mutating func append(_ piece: Span<UInt8>) {
        let missing = min(Self.edgeBytes - headCount, piece.count)
        for index in 0..<missing { head[headCount + index] = piece[index] }
        headCount += missing
        let fresh = min(Self.edgeBytes, piece.count)
        let kept = min(tailCount, Self.edgeBytes - fresh)
        if kept < tailCount {
            for index in 0..<kept { tail[index] = tail[tailCount - kept + index] }
        }
        for index in 0..<fresh { tail[kept + index] = piece[piece.count - fresh + index] }
        tailCount = kept + fresh
    }

    /// Resets the edges for the next reply.
    public mutating func removeAll() { (headCount, tailCount, isWholeMessage) = (0, 0, false) }

    /// The reply's first byte; 0 if nothing has arrived.
    public var marker: UInt8 { headCount > 0 ? head[0] : 0 }

    var isOK: Bool { begins(with: "+OK\r\n") }
    /// Whether the reply is `+QUEUED`: the command is now part of a transaction.
    var isQueued: Bool { begins(with: "+QUEUED\r\n") }
    var isExecAbort: Bool { begins(with: "-EXECABORT") }
    var isWrongPassword: Bool { begins(with: "-WRONGPASS") }
    /// Whether HELLO was refused because of its protocol version, which Redis checks before the password. Source:
    /// https://redis.io/docs/latest/commands/hello/
    var isWrongVersion: Bool { begins(with: "-NOPROTO") || begins(with: "-ERR Protocol version is not") }
    /// Whether Redis has not even begun the command, because the client is subscribed.
    var isRefusalOfSubscriber: Bool { begins(with: "-ERR Can't execute '") }

    private func begins(with text: StaticString) -> Bool { head.span.extracting(0..<headCount).begins(with: text) }

    public var isMessage: Bool { isWholeMessage || Self.isMessage(head.span.extracting(0..<headCount)) }

    /// Returns whether `reply` begins like `*3\r\n$7\r\nmessage\r\n`, or the same with `pmessage`, `smessage` or as a push.
    static func isMessage(_ reply: Span<UInt8>) -> Bool {
        guard reply.count > 16, reply[0] == UInt8(ascii: "*") || reply[0] == UInt8(ascii: ">"), reply[2] == ASCII.carriageReturn,
            reply[4] == UInt8(ascii: "$"), reply[6] == ASCII.carriageReturn
        else { return false }
        var word = 8
        if reply[5] == UInt8(ascii: "8") {
            guard reply[word] == UInt8(ascii: "p") || reply[word] == UInt8(ascii: "s") else { return false }
            word += 1
        } else if reply[5] != UInt8(ascii: "7") {
            return false
        }
        return reply[word] == UInt8(ascii: "m") && reply[word + 1] == UInt8(ascii: "e") && reply[word + 2] == UInt8(ascii: "s")
            && reply[word + 3] == UInt8(ascii: "s") && reply[word + 4] == UInt8(ascii: "a") && reply[word + 5] == UInt8(ascii: "g")
            && reply[word + 6] == UInt8(ascii: "e") && reply[word + 7] == ASCII.carriageReturn
    }

    /// The first element of an array or push, if it is a short bulk string.
    public var firstElement: String? {
        // *3\r\n$9\r\nsubscribe\r\n…
        let head = head.span.extracting(0..<headCount)
        guard marker == UInt8(ascii: "*") || marker == UInt8(ascii: ">"),
            let lengthAt = ByteSearch.firstIndex(of: UInt8(ascii: "$"), in: head, from: 0),
            let lineEnd = ByteSearch.firstIndex(of: ASCII.lineFeed, in: head, from: lengthAt),
            let end = ByteSearch.firstIndex(of: ASCII.carriageReturn, in: head, from: lineEnd)
        else { return nil }
        return head.extracting((lineEnd + 1)..<end).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }
    }

    /// The integer at the end of the reply; nil if there is none.
    public var lastInteger: Int? {
        guard tailCount > 2, tail[tailCount - 2] == ASCII.carriageReturn, tail[tailCount - 1] == ASCII.lineFeed,
            let colon = (0..<tailCount).last(where: { tail[$0] == UInt8(ascii: ":") })
        else { return nil }
        return Decimal.parse(tail.span.extracting((colon + 1)..<(tailCount - 2))).map { Int($0) }
    }
}
