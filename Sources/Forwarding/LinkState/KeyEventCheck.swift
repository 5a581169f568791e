import Bytes
import RESP

/// Asks a subscriber's new server whether it sends key events. A program that switches them on does so when it connects, so it must be
/// disconnected if they are off. The question goes ahead of the subscriptions, on the same link.
public final class KeyEventCheck {
    public static let question: [UInt8] = CommandWriter.encode("CONFIG", "GET", setting)
    private static let setting: String = "notify-keyspace-events"
    private static let channelPrefixes: [String] = ["__key", "__subkey"]

    private var framer: ReplyFramer = ReplyFramer()
    private var reply: [UInt8] = []

    /// Returns nil unless one of `topics` names the channels of key events.
    public init?(_ topics: [ChannelTopic]) {
        guard topics.contains(where: { topic in Self.channelPrefixes.contains { topic.name.starts(with: $0.utf8) } }) else { return nil }
    }

    /// Reads the next bytes of the link. Returns where the reply ends in them; nil while it is incomplete.
    public func read(_ bytes: Span<UInt8>) -> Int? {
        switch framer.advance(bytes, from: 0) {
        case .incomplete:
            reply += [UInt8](bytes)
            return nil
        case .malformed: return 0
        case .reply(_, let end):
            reply += [UInt8](bytes.extracting(first: end))
            return end
        }
    }

    /// False if the server does not tell. The program could not have switched them on then.
    public var areEventsOff: Bool {
        var reader: ReplyReader = ReplyReader()
        let bytes: [UInt8] = reply
        return ReplyValue(bytes.span, reader: &reader)?.elements?.map(\.text) == [Self.setting, ""]
    }
}
