import Bytes
import RESP

/// The unanswered (un)subscriptions on one connection, in order. The server confirms each topic separately, or refuses the whole
/// request.
public struct ChannelRequests {
    private struct Request {
        var topics: ArraySlice<ChannelTopic>
        let isSubscribe: Bool
    }

    private var asked = FirstInFirstOut<Request>()

    public init() {}

    /// Returns the request about `topics`, which are all channels or all patterns.
    public mutating func ask(_ topics: [ChannelTopic], isSubscribe: Bool) -> [UInt8] {
        guard let first = topics.first else { return [] }
        asked.append(Request(topics: topics[...], isSubscribe: isSubscribe))
        let word = (first.isPattern ? "P" : "") + (isSubscribe ? "SUBSCRIBE" : "UNSUBSCRIBE")
        return CommandWriter.encode([Array(word.utf8)] + topics.map(\.name))
    }

    /// Notes that the server confirmed the next topic.
    public mutating func confirmedNext() {
        guard var first = asked.first else { return }
        first.topics = first.topics.dropFirst()
        if first.topics.isEmpty { asked.dropFirst() } else { asked.first = first }
    }

    /// Notes that the server refused the oldest request. Returns the topics that it would have subscribed to.
    public mutating func refusedNext() -> [ChannelTopic] {
        defer { asked.dropFirst() }
        guard let first = asked.first, first.isSubscribe else { return [] }
        return Array(first.topics)
    }

    /// Forgets all requests, because the connection is gone.
    public mutating func connectionLost() { asked.removeAll() }
}
