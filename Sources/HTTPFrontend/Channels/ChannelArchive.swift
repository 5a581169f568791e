import EventLoop
import Forwarding
import Gateway
import Settings
import Upstream

/// A client of any loop that subscribes to channels through a ``ChannelArchive``.
struct ArchiveListener: Sendable {
    /// The client's connection: its loop, and its place there.
    struct Key: Hashable, Sendable {
        let loop: Int
        let owner: RequestLedger.Owner
    }

    let key: Key
    let post: LoopPost
    let topics: [ChannelTopic]
    /// The last event that the client says it has received.
    let lastEventID: [UInt8]?
    let events: Handoff<EventStream>
}

/// Channels with a history (`http.channel_history`). Each master and user has one archive, on the first loop. So a client that
/// reconnects to any loop gets what it has missed, with the same event ids.
///
/// A channel stays subscribed from its first client until a while after the last one has left.
///
///     (none) ──first client──▶ requested ──the server's reply──▶ subscribed ──last one left, time is over──▶ (none)
final class ChannelArchive: ChannelListener {
    private struct Topic {
        var isConfirmed = false
        var clients: [ArchiveListener.Key] = []
        /// Since when it has no clients.
        var idleSince: Int?
    }

    private final class Client {
        let listener: ArchiveListener
        let events: EventStream
        var missing: Set<ChannelTopic>
        var hasBegun = false

        init(_ listener: ArchiveListener, _ events: EventStream) {
            self.listener = listener
            self.events = events
            missing = Set(listener.topics)
        }
    }

    private unowned let http: HTTPLoopState
    private var context: LoopContext { http.context }
    private let pool: UpstreamPool
    private let hub: ChannelHub
    private var history: ChannelHistory
    /// The pool's servers that the messages in ``history`` come from.
    private var serversID: Int
    private let idleMilliseconds: Int
    private let idleBytesMax: Int
    /// Memory of the names of channels without clients, in bytes.
    private var idleBytes = 0
    /// Distinguishes the event ids of this history from those of others.
    private var name = ChannelArchive.newName()
    private var topics: [ChannelTopic: Topic] = [:]
    private var clients: [ArchiveListener.Key: Client] = [:]
    private var timer: LoopTimer?

    init(_ pool: UpstreamPool, _ http: HTTPLoopState, identity: Int, _ settings: Settings.Gateway) {
        self.http = http
        self.pool = pool
        serversID = pool.serversID
        hub = ChannelHub(pool, http.context, identity: identity)
        history = Self.newHistory(settings)
        idleMilliseconds = settings.channelHistoryMilliseconds
        idleBytesMax = settings.channelHistoryBytes
        timer = LoopTimer(context.loop, milliseconds: 1000, repeating: true) { [unowned self] in sweep() }
    }

    private static func newName() -> [UInt8] { Array(String(UInt64.random(in: 0...UInt64.max), radix: 36).utf8) }

    private static func newHistory(_ settings: Settings.Gateway) -> ChannelHistory {
        ChannelHistory(countMax: settings.channelHistoryCount, bytesMax: settings.channelHistoryBytes)
    }

    /// Forgets what the pool's former servers have sent, if it has others now.
    private func forgetFormerServers() {
        guard serversID != pool.serversID else { return }
        serversID = pool.serversID
        name = Self.newName()
        history = Self.newHistory(context.settings.http.gateway)
    }

    func add(_ listener: ArchiveListener) {
        guard clients[listener.key] == nil, let events = listener.events.take() else { return }
        let client = Client(listener, events)
        clients[listener.key] = client
        var asked: [ChannelTopic] = []
        for topic in Set(listener.topics) {
            if let known = topics[topic] {
                if known.idleSince != nil { idleBytes -= TopicMemory.bytes(of: topic) }
                topics[topic]?.idleSince = nil
                if known.isConfirmed { client.missing.remove(topic) }
            } else {
                topics[topic] = Topic()
                asked.append(topic)
            }
            topics[topic]?.clients.append(listener.key)
        }
        if !asked.isEmpty { hub.add(self, asked) }
        // Its topics may have been confirmed or refused meanwhile.
        if client.missing.isEmpty, !client.hasBegun, clients[listener.key] === client { begin(client) }
    }

    func remove(_ key: ArchiveListener.Key) {
        guard let client = clients.removeValue(forKey: key) else { return }
        for topic in Set(client.listener.topics) {
            topics[topic]?.clients.removeAll { $0 == key }
            guard topics[topic]?.clients.isEmpty == true else { continue }
            topics[topic]?.idleSince = context.loop.nowMilliseconds
            idleBytes += TopicMemory.bytes(of: topic)
            // Names have the same limit as messages.
            if idleBytes > idleBytesMax { end(topic) }
        }
    }

    private func sweep() {
        let now = context.loop.nowMilliseconds
        for (topic, state) in topics { if let idleSince = state.idleSince, now - idleSince >= idleMilliseconds { end(topic) } }
    }

    private func end(_ topic: ChannelTopic) {
        guard let state = topics.removeValue(forKey: topic) else { return }
        if state.idleSince != nil { idleBytes -= TopicMemory.bytes(of: topic) }
        history.forget(topic)
        hub.remove(self, [topic])
    }

    // MARK: Numbers

    private func eventID(_ number: UInt64) -> [UInt8] { name + Array("-\(number)".utf8) }

    /// Returns the number of the last message that a client has received; nil if it is not from this archive.
    private func number(_ eventID: [UInt8]?) -> UInt64? {
        guard let eventID, eventID.starts(with: name), eventID.count > name.count + 1, eventID[name.count] == UInt8(ascii: "-") else { return nil }
        return UInt64(String(decoding: eventID[(name.count + 1)...], as: UTF8.self))
    }

    // MARK: Messages from the server

    func subscribed(to topic: ChannelTopic) {
        topics[topic]?.isConfirmed = true
        for key in topics[topic]?.clients ?? [] {
            guard let client = clients[key], client.missing.remove(topic) != nil, client.missing.isEmpty, !client.hasBegun else { continue }
            begin(client)
        }
    }

    /// Sends the client its position, the confirmations, and what it has missed.
    private func begin(_ client: Client) {
        client.hasBegun = true
        forgetFormerServers()
        let rules = http.rules[0]
        var output: [UInt8] = []
        let known = number(client.listener.lastEventID)
        let first = known ?? history.lastNumber
        client.events.append(events: Array("id: ".utf8) + eventID(first) + Array("\n\n".utf8), to: &output)
        for (index, topic) in client.listener.topics.enumerated() {
            client.events.append(SubscriptionReply.bytes(topic, isSubscribe: true, count: index + 1).span, rules, to: &output)
        }
        var last = first
        if let known {
            for message in history.messages(on: client.listener.topics, after: known) {
                client.events.append(message.bytes.span, id: eventID(message.number), rules, to: &output)
                last = message.number
            }
        }
        let (bytes, id) = (output, eventID(last))
        tell(client) { $0.archiveBegan(bytes, id) }
    }

    func published(_ messages: MessageRun, by hub: ChannelHub) {
        forgetFormerServers()
        var ids: [[UInt8]] = []
        for index in 0..<messages.count {
            messages.withMessage(index) { ids.append(eventID(history.note([UInt8]($0), on: messages.topic))) }
        }
        guard let last = ids.last else { return }
        var renderings: [(events: EventStream, bytes: [UInt8])] = []
        for key in topics[messages.topic]?.clients ?? [] {
            guard let client = clients[key], client.hasBegun else { continue }
            let bytes: [UInt8]
            if let known = renderings.first(where: { $0.events == client.events }) {
                bytes = known.bytes
            } else {
                var made: [UInt8] = []
                for (index, id) in ids.enumerated() {
                    messages.withMessage(index) { client.events.append($0, id: id, http.rules[0], to: &made) }
                }
                bytes = made
                renderings.append((client.events, bytes))
            }
            tell(client) { $0.archiveSent(bytes, last) }
        }
    }

    func refusedSubscription(to topic: ChannelTopic, _ error: [UInt8]) {
        for key in topics.removeValue(forKey: topic)?.clients ?? [] {
            guard let client = clients[key] else { continue }
            remove(key)
            tell(client) { $0.refusedSubscription(to: topic, error) }
        }
    }

    func subscriptionsLost() {
        let lost = Array(clients.values)
        clients = [:]
        topics = [:]
        idleBytes = 0
        for client in lost { tell(client) { $0.subscriptionsLost() } }
    }

    private func tell(_ client: Client, _ what: @escaping @Sendable (HTTPStream) -> Void) {
        let owner = client.listener.key.owner
        client.listener.post { context in if let stream = (context.clients[owner] as? HTTPConnection)?.stream { what(stream) } }
    }
}
