import Bytes
import RESP

/// Whether a mirror has answered a command as its own pool has. Each side gives its reply when it comes, in any order.
public final class ReplyComparison {
    /// Replies without an order, which two servers may tell in different ones.
    private static let unordered: [StaticString] = ["SMEMBERS", "SUNION", "SINTER", "SDIFF", "HKEYS", "HVALS", "HGETALL", "KEYS"]
    /// Replies that differ between two servers with the same data.
    private static let incomparable: [StaticString] = [
        "TIME", "RANDOMKEY", "SRANDMEMBER", "HRANDFIELD", "ZRANDMEMBER", "SPOP", "TTL", "PTTL", "OBJECT", "MEMORY", "INFO", "SCAN", "HSCAN", "SSCAN",
        "ZSCAN", "DEBUG", "XADD", "XINFO", "LASTSAVE", "EXPIRETIME", "PEXPIRETIME", "HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME", "XPENDING",
        "XCLAIM", "XAUTOCLAIM", "DUMP", "VRANDMEMBER", "TS.ADD", "TS.INCRBY", "TS.DECRBY", "VINFO",
    ]
    /// The same for modules, by the ends of their commands' names, and for options that put a cursor or an idle time into a reply.
    private static let incomparableEnds = [".INFO", ".PROFILE", ".DEBUG", ".CURSOR"]
    private static let incomparableOptions: [StaticString] = ["WITHCURSOR", "CLAIM"]

    /// Returns whether an option of `request` makes its reply differ between two servers with the same data.
    static func hasIncomparableOption(_ request: Span<UInt8>) -> Bool {
        RequestArguments.all(of: request).dropFirst(2).contains { word in incomparableOptions.contains { CommandWord.equals(word, $0) } }
    }

    public let name: String
    private let isOrdered: Bool
    /// Whether the client speaks RESP3. The link to a mirror speaks RESP2, so only the values count, not their types or nesting.
    var isAcrossProtocols = false
    private var own: (UInt64, UInt64)?
    private var mirrored: (UInt64, UInt64)?
    /// Called once both have answered.
    private let compared: (_ isSame: Bool, ReplyComparison) -> Void

    /// Returns nil for a command whose replies say nothing.
    public init?(_ name: Span<UInt8>, _ compared: @escaping (_ isSame: Bool, ReplyComparison) -> Void) {
        guard !Self.incomparable.contains(where: { ASCII.equalsIgnoringCase(name, $0) }) else { return nil }
        isOrdered = !Self.unordered.contains { ASCII.equalsIgnoringCase(name, $0) }
        (self.name, self.compared) = (String(decoding: [UInt8](name).map(ASCII.uppercased), as: UTF8.self), compared)
        guard !Self.incomparableEnds.contains(where: self.name.hasSuffix) else { return nil }
    }

    public func answered(_ reply: [UInt8]) {
        guard own == nil else { return }
        own = hash(reply)
        compare()
    }

    public func mirrorAnswered(_ reply: [UInt8]) {
        guard mirrored == nil else { return }
        mirrored = hash(reply)
        compare()
    }

    private func hash(_ reply: [UInt8]) -> (UInt64, UInt64) {
        guard !isOrdered || isAcrossProtocols else { return reply.withUnsafeBytes(SipHash.hash) }
        let values = Self.values(in: reply.span)
        return CommandWriter.encode(isOrdered ? values : values.sorted { $0.lexicographicallyPrecedes($1) }).withUnsafeBytes(SipHash.hash)
    }

    /// Returns the strings, numbers and nulls of a reply, each with its marker in RESP2.
    private static func values(in reply: Span<UInt8>) -> [[UInt8]] {
        var (reader, values) = (ReplyReader(), [[UInt8]]())
        while let token = reader.next(in: reply) {
            switch token {
            case .simpleString(let text), .bulkString(let text), .double(let text), .bigNumber(let text), .verbatimString(_, let text):
                values.append([UInt8(ascii: "$")] + [UInt8](reply.extracting(text)))
            case .simpleError(let text), .bulkError(let text): values.append([UInt8(ascii: "-")] + [UInt8](reply.extracting(text)))
            case .integer(let number): values.append(Array(":\(number)".utf8))
            case .boolean(let isTrue): values.append(Array((isTrue ? ":1" : ":0").utf8))
            case .null, .nullBulkString, .nullArray: values.append([])
            default: break
            }
        }
        return values
    }

    private func compare() { if let own, let mirrored { compared(own == mirrored, self) } }
}
