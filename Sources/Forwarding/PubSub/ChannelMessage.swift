import Bytes
import RESP

/// A message from the server to a subscriber.
public enum ChannelMessage: Equatable, Sendable {
    /// The server confirmed a subscription.
    case subscribed(ChannelTopic)
    /// The server confirmed the end of a subscription.
    case unsubscribed(ChannelTopic)
    /// A message was published. `payload` is its range in the reply.
    case published(ChannelTopic, payload: Range<Int>)

    /// Returns nil for any other reply.
    public init?(_ reply: Span<UInt8>) {
        var reader = ReplyReader()
        let count: Int
        switch reader.next(in: reply) {
        case .array(let number)?, .push(let number)?: count = number
        default: return nil
        }
        guard count >= 3, case .bulkString(let word)? = reader.next(in: reply), case .bulkString(let range)? = reader.next(in: reply) else {
            return nil
        }
        let name = [UInt8](reply.extracting(range))
        let kind = reply.extracting(word)
        if kind.spells("message"), case .bulkString(let payload)? = reader.next(in: reply) {
            self = .published(ChannelTopic(isPattern: false, name: name), payload: payload)
        } else if kind.spells("pmessage"), count == 4, case .bulkString? = reader.next(in: reply),
            case .bulkString(let payload)? = reader.next(in: reply)
        {
            self = .published(ChannelTopic(isPattern: true, name: name), payload: payload)
        } else if kind.spells("subscribe") || kind.spells("psubscribe") {
            self = .subscribed(ChannelTopic(isPattern: kind.count == 10, name: name))
        } else if kind.spells("unsubscribe") || kind.spells("punsubscribe") {
            self = .unsubscribed(ChannelTopic(isPattern: kind.count == 12, name: name))
        } else {
            return nil
        }
    }
}

/// The server's confirmation of a subscription, or of its end (https://redis.io/docs/latest/develop/interact/pubsub/).
public enum SubscriptionReply {
    /// - Parameters:
    ///   - topic: nil if there was no subscription to end.
    ///   - count: subscriptions left; nil to leave the number out.
    public static func bytes(_ topic: ChannelTopic?, isPattern: Bool = false, isSubscribe: Bool, count: Int?) -> [UInt8] {
        let prefix = topic?.isPattern ?? isPattern ? "p" : ""
        let word = prefix + (isSubscribe ? "subscribe" : "unsubscribe")
        var output = Array("*\(count == nil ? 2 : 3)\r\n$\(word.utf8.count)\r\n\(word)\r\n".utf8)
        output += topic.map { LocalReply.bulk($0.name) } ?? LocalReply.null(protocolVersion: 2)
        if let count { output.append(utf8: ":\(count)\r\n") }
        return output
    }
}
