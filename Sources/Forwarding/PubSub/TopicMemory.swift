import RESP

/// Approximate memory of the names that a client is subscribed to, limited by `failover.client_memory` on every front.
public enum TopicMemory {
    /// Overhead per name, in bytes.
    static let entryBytes = 32

    /// Returns the memory of one name.
    public static func bytes(of topic: ChannelTopic) -> Int { topic.name.count + entryBytes }

    /// Returns the memory of the names in `request`, a SUBSCRIBE or PSUBSCRIBE as a whole array of bulk strings.
    public static func bytes(ofRequest request: Span<UInt8>) -> Int {
        var reader = ReplyReader()
        guard case .array(let count)? = reader.next(in: request), count > 0, case .bulkString? = reader.next(in: request) else { return 0 }
        var bytes = 0
        for _ in 1..<max(1, count) {
            guard case .bulkString(let range)? = reader.next(in: request) else { return bytes }
            bytes += range.count + entryBytes
        }
        return bytes
    }
}
