import Bytes
import RESP

/// What is wanted on one link, against what its server has confirmed: subscriptions and ``LinkOptions``. It writes the requests that close
/// the gap, so a new link is restored like any other change. User, database, protocol and name come with the handshake (``SessionState``).
///
///     wanted ──takeRequests──▶ asked ──confirmed──▶ standing ──unwanted, asked, confirmed──▶ (forgotten)
///       ▲                        │ └──refused──▶ (forgotten)
///       └──────── the link is lost, from any state
///
/// At most one request about a topic is unanswered, because an error does not name its topic.
public struct LinkState {
    /// What a reply from the server means.
    public enum Event: Equatable {
        /// It answers nothing, and is for the subscriber.
        case message
        /// It changes nothing for the subscriber.
        case progress
        case subscribed(ChannelTopic)
        /// The server has refused to begin or end the subscription, which stays as it was.
        case refused(ChannelTopic)
        case optionRefused
        /// The server has ended the subscription unasked, as when the slot of a shard channel moves.
        case dropped(ChannelTopic)
    }

    private struct Entry {
        var isWanted = true
        var isConfirmed = false
        /// Whether a request about the topic is due or unanswered.
        var isChanging = false
        var isAskedAlone = false
    }

    private enum Question {
        case option
        case topic(ChannelTopic, isNew: Bool, endsRequest: Bool)
    }

    /// Far below the number of arguments that a server takes.
    private static let batchMax = 10_000

    public var options = LinkOptions()
    private var askedOptions = LinkOptions()
    private var entries: [ChannelTopic: Entry] = [:]
    private var due: [ChannelTopic] = []
    private var asked = FirstInFirstOut<Question>()
    /// Approximate memory of the topics.
    public private(set) var keptBytes = 0

    public init() {}

    public var isEmpty: Bool { entries.isEmpty && options.isEmpty }
    public var hasTopics: Bool { !entries.isEmpty }
    /// Whether the server has all that is wanted, and nothing else.
    public var isSettled: Bool { due.isEmpty && asked.isEmpty && options == askedOptions }
    public var topics: [ChannelTopic] { entries.compactMap { $1.isWanted ? $0 : nil } }

    /// Whether something would be missed without a link. A listener to invalidations is told to forget all keys instead.
    public var mayMissMessages: Bool { options.isMonitoring || topics.contains { $0.name != TrackingRequest.channel } }

    public func isSubscribed(to topic: ChannelTopic) -> Bool { entries[topic].map { $0.isConfirmed && !$0.isChanging } ?? false }

    // MARK: What is wanted

    public mutating func set(_ topic: ChannelTopic, isWanted: Bool) {
        var entry = entries[topic] ?? Entry()
        entry.isWanted = isWanted
        update(topic, entry)
    }

    /// Notes a change that the client has made on the link itself.
    mutating func clientChanged(_ topic: ChannelTopic, isSubscribed: Bool) { update(topic, Entry(isWanted: isSubscribed, isConfirmed: isSubscribed)) }

    /// Notes that the server has redirected a request about `topic`, and so has no such subscription.
    public mutating func serverLost(_ topic: ChannelTopic) { clientChanged(topic, isSubscribed: false) }

    private mutating func update(_ topic: ChannelTopic, _ changed: Entry) {
        var entry = changed
        if !entry.isChanging, entry.isWanted != entry.isConfirmed {
            entry.isChanging = true
            due.append(topic)
        }
        if entry.isWanted || entry.isChanging {
            if entries.updateValue(entry, forKey: topic) == nil { keptBytes += TopicMemory.bytes(of: topic) }
        } else if entries.removeValue(forKey: topic) != nil {
            keptBytes -= TopicMemory.bytes(of: topic)
        }
    }

    /// Notes that the next link begins with nothing.
    public mutating func linkWasLost() {
        var next = LinkState()
        next.options = options
        for topic in topics.sorted(by: Self.precedes) { next.set(topic, isWanted: true) }
        self = next
    }

    private static func precedes(_ one: ChannelTopic, _ other: ChannelTopic) -> Bool {
        one.kind == other.kind ? one.name.lexicographicallyPrecedes(other.name) : one.kind.rawValue < other.kind.rawValue
    }

    /// Returns what must be sent now. Options come first, because a subscriber may not set them.
    public mutating func takeRequests() -> [UInt8] {
        var output: [UInt8] = []
        for request in options.requests(from: exchange(&askedOptions, with: options)) {
            output += request
            asked.append(.option)
        }
        var batch: [ChannelTopic] = []
        var isNew = true
        for topic in exchange(&due, with: []) {
            guard let entry = entries[topic] else { continue }
            guard entry.isWanted != entry.isConfirmed else {
                clientChanged(topic, isSubscribed: entry.isWanted)
                continue
            }
            // The shard channels of one request must be in one slot.
            let isAlone = entry.isAskedAlone || topic.kind == .shard
            if isAlone || batch.first?.kind != topic.kind || isNew != entry.isWanted { ask(&batch, isNew: isNew, to: &output) }
            isNew = entry.isWanted
            batch.append(topic)
            if isAlone || batch.count == Self.batchMax { ask(&batch, isNew: isNew, to: &output) }
        }
        ask(&batch, isNew: isNew, to: &output)
        return output
    }

    private mutating func ask(_ batch: inout [ChannelTopic], isNew: Bool, to output: inout [UInt8]) {
        guard let kind = batch.first?.kind else { return }
        CommandWriter.append([Array(kind.command(isNew: isNew).uppercased().utf8)] + batch.map(\.name), to: &output)
        for (index, topic) in batch.enumerated() { asked.append(.topic(topic, isNew: isNew, endsRequest: index == batch.count - 1)) }
        batch = []
    }

    // MARK: What the server says

    /// Reads a whole reply. More requests may be due afterwards.
    public mutating func received(_ reply: Span<UInt8>) -> Event {
        if reply.begins(with: "-") { return refused() }
        if case .option? = asked.first, reply.spells("+OK\r\n") {
            asked.dropFirst()
            return .progress
        }
        guard let (topic, isNew) = Self.confirmation(in: reply) else { return .message }
        guard var entry = entries[topic] else { return .progress }
        guard case .topic(topic, isNew, _)? = asked.first else {
            guard !isNew, isSubscribed(to: topic) else { return .progress }
            clientChanged(topic, isSubscribed: false)
            return .dropped(topic)
        }
        asked.dropFirst()
        entry.isConfirmed = isNew
        entry.isChanging = false
        update(topic, entry)
        return isNew && entry.isWanted ? .subscribed(topic) : .progress
    }

    /// A server refuses a whole request because of one topic, so each of several is then asked for alone.
    private mutating func refused() -> Event {
        var topics: [ChannelTopic] = []
        while !asked.isEmpty {
            guard case .topic(let topic, _, let endsRequest) = asked.removeFirst() else { return .optionRefused }
            topics.append(topic)
            if endsRequest { break }
        }
        guard topics.count == 1, let entry = entries[topics[0]] else {
            for topic in topics { entries[topic]?.isAskedAlone = true }
            due += topics
            return .progress
        }
        clientChanged(topics[0], isSubscribed: entry.isConfirmed)
        if entry.isWanted != entry.isConfirmed { return .refused(topics[0]) }
        return entry.isWanted ? .subscribed(topics[0]) : .progress
    }

    private static func confirmation(in reply: Span<UInt8>) -> (topic: ChannelTopic, isNew: Bool)? {
        var reader = ReplyReader()
        // The first word of each kind of message is shorter.
        guard reader.next(in: reply) != nil, let word = reader.nextBulkString(in: reply), word.count >= "subscribe".utf8.count,
            let name = reader.nextBulkString(in: reply)
        else { return nil }
        let said = String(decoding: [UInt8](reply.extracting(word)), as: UTF8.self)
        let isNew = !said.hasSuffix("unsubscribe")
        guard let kind = SubscriptionKind.allCases.first(where: { $0.command(isNew: isNew) == said }) else { return nil }
        return (ChannelTopic(kind: kind, name: [UInt8](reply.extracting(name))), isNew)
    }
}
