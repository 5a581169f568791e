import Bytes

/// The errors for writes that are not sent, because no replica is in step (`writes.without_replica`).
public enum ReplicaRefusal {
    private static let words = "NOREPLICAS no replica is in step with the master (writes.without_replica); the command was not executed\r\n"

    public static let ofCommand = Array("-\(words)".utf8)
    public static let ofTransaction = Array("-EXECABORT Transaction discarded because of: \(words)".utf8)
    /// Makes a server answer with ``ofCommand``.
    public static let script = OwnCommand.encode("EVAL", "return redis.error_reply(ARGV[1])", "0", String(words.dropLast()))

    /// Returns whether `reply` is one of them, alone or as the end of the replies to a transaction.
    @inline(__always) public static func matches(_ reply: UnsafeRawBufferPointer) -> Bool {
        reply.count > 100 && (reply[0] == UInt8(ascii: "-") || reply[0] == UInt8(ascii: "+")) && isAmong(reply)
    }

    @inline(never) private static func isAmong(_ replies: UnsafeRawBufferPointer) -> Bool {
        var rest = replies[...]
        while rest.first == UInt8(ascii: "+"), let end = rest.firstIndex(of: ASCII.lineFeed) { rest = rest[(end + 1)...] }
        return rest.elementsEqual(ofCommand) || rest.elementsEqual(ofTransaction)
    }
}
