import Access
import Bytes
import Forwarding
import RESP
import Routing

/// Where the parts of a published message are in its bytes.
public struct PublishedMessage {
    /// How the names of the channels begin on which a server tells of its keys.
    private static let eventPrefixes: [StaticString] = ["__keyspace@", "__keyevent@", "__subkey"]
    private static let eventChannels = eventPrefixes.map { Array($0.description.utf8) }

    public let kind: SubscriptionKind
    public let isAboutKeys: Bool
    private let name: Range<Int>
    private let channel: Range<Int>
    private let payload: Range<Int>

    /// Returns nil for any other reply.
    public init?(_ bytes: Span<UInt8>) {
        var reader = ReplyReader()
        guard reader.next(in: bytes) != nil, let word = reader.nextBulkString(in: bytes), let name = reader.nextBulkString(in: bytes) else {
            return nil
        }
        kind = bytes.extracting(word).spells("pmessage") ? .pattern : bytes.extracting(word).spells("smessage") ? .shard : .channel
        guard let channel = kind == .pattern ? reader.nextBulkString(in: bytes) : name, let payload = reader.nextBulkString(in: bytes) else {
            return nil
        }
        self.name = name
        self.channel = channel
        self.payload = payload
        isAboutKeys = Self.eventPrefixes.contains { bytes.extracting(channel).begins(with: $0) }
    }

    static func mayBeAboutKeys(_ topic: ChannelTopic) -> Bool {
        guard topic.isPattern else { return topic.kind == .channel && eventChannels.contains { topic.name.starts(with: $0) } }
        let literal = topic.name.prefix { !"*?[\\".utf8.contains($0) }
        return eventChannels.contains { literal.starts(with: $0) || $0.starts(with: literal) && literal.count < topic.name.count }
    }

    /// Returns the message from `pool` as the client gets it: once for each of its topics, and each of its names for the key.
    public func forClient(_ bytes: Span<UInt8>, from pool: Int, _ table: SubscriptionTable) -> [UInt8] {
        let topics = table.topics(heardAs: ChannelTopic(kind: kind, name: [UInt8](bytes.extracting(name))), in: pool)
        guard kind != .shard, let names = table.keyNames[pool] else { return topics.isEmpty ? [] : [UInt8](bytes) }
        let messages = names.clientMessages(channel: [UInt8](bytes.extracting(channel)), payload: [UInt8](bytes.extracting(payload)))
        var output: [UInt8] = []
        for name in topics.map(\.name) {
            let head = kind == .pattern ? [Array("pmessage".utf8), name] : [Array("message".utf8)]
            for (channel, payload) in messages where kind == .pattern ? GlobPattern.matches(name.span, channel.span) : channel == name {
                let start = output.count
                CommandWriter.append(head + [channel, payload], to: &output)
                output[start] = bytes[0]
            }
        }
        return output
    }
}
