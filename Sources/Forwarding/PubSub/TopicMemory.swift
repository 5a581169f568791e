import RESP

/// Approximate memory of the names that a client is subscribed to, limited by `failover.client_memory` on every front.
public enum TopicMemory {
    /// Overhead per name, in bytes.
    static let entryBytes = 32

    public static func bytes(of topic: ChannelTopic) -> Int { topic.name.count + entryBytes }

    /// Returns the memory of the names in `request`, a SUBSCRIBE or PSUBSCRIBE as a whole array of bulk strings.
    public static func bytes(ofRequest request: Span<UInt8>) -> Int {
        var reader = ReplyReader()
        guard case .array? = reader.next(in: request), case .bulkString? = reader.next(in: request) else { return 0 }
        var bytes = 0
        while let name = reader.nextBulkString(in: request) { bytes += name.count + entryBytes }
        return bytes
    }
}
