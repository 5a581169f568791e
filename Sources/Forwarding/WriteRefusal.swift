import Bytes

/// Why a write is not sent although there is a master, which answers reads.
public enum WriteRefusal: CaseIterable, Sendable {
    /// No replica is in step (`writes.without_replica`).
    case noReplica
    /// The master has lost a replica, and most sentinels are out of reach (`sentinel.on_quorum_loss`).
    case cutOff

    private static let replies: [(refusal: WriteRefusal, bytes: [UInt8])] = allCases.flatMap { refusal in
        [true, false].map { (refusal, refusal.reply(toExec: $0)) }
    }

    static let noReplicaCause: StaticString = "NOREPLICAS no replica is in step with the master (writes.without_replica)"

    /// The error's code and cause.
    private var cause: String {
        switch self {
        case .noReplica: Self.noReplicaCause.description
        case .cutOff:
            "NOMASTER the master is cut off from a replica and from most sentinels, which may replace it "
                + "(if they are dead, set sentinel.on_quorum_loss: serve and reload)"
        }
    }

    private var words: String { "\(cause); the command was not executed" }

    public func reply(toExec: Bool) -> [UInt8] { Array("-\(toExec ? "EXECABORT Transaction discarded because of: " : "")\(words)\r\n".utf8) }

    /// Makes a server answer with the error.
    public var script: [UInt8] { OwnCommand.encode("EVAL", "return redis.error_reply(ARGV[1])", "0", words) }

    /// Returns nil unless `reply` is such an error, alone or as the end of the replies to a transaction.
    @inline(__always) public init?(reply: UnsafeRawBufferPointer) {
        guard reply.count > 100, reply[0] == UInt8(ascii: "-") || reply[0] == UInt8(ascii: "+"), let found = Self.find(among: reply) else {
            return nil
        }
        self = found
    }

    @inline(never) private static func find(among bytes: UnsafeRawBufferPointer) -> WriteRefusal? {
        var rest = bytes[...]
        while rest.first == UInt8(ascii: "+"), let end = rest.firstIndex(of: ASCII.lineFeed) { rest = rest[(end + 1)...] }
        return replies.first { rest.elementsEqual($0.bytes) }?.refusal
    }
}
