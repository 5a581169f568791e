import Access
import EventLoop
import Forwarding
import Gateway
import RESP
import Upstream
import WebSocket

/// The channels and patterns of one WebSocket.
final class WebSocketSubscriptions: ChannelListener {
    /// A subscription or unsubscription in progress.
    private struct Pending {
        let isSubscribe: Bool
        let shown: ReplyPresentation
        let topics: [ChannelTopic]
        /// Topics that the server has not confirmed yet.
        var missing: Set<ChannelTopic>
        /// Number of topics that were confirmed to the client.
        var confirmedCount = 0
        var nextSlice: LoopTimer?
    }

    /// Keeps this object until it calls ``end()``.
    private let session: WebSocketSession
    private let connection: HTTPConnection
    /// The hub and the Redis user, from the first subscription on.
    private var hub: ChannelHub?
    private var hubUser: RedisUser?
    /// Each with the presentation of the command that requested it.
    private var topics: [ChannelTopic: ReplyPresentation] = [:]
    /// Memory of the names in ``topics``, in bytes.
    private var topicBytes = 0
    private var pending: Pending?
    /// When the last subscription was asked for, in monotonic milliseconds.
    private var askedAt = 0

    init(_ session: WebSocketSession, _ connection: HTTPConnection) { (self.session, self.connection) = (session, connection) }

    var isEmpty: Bool { topics.isEmpty }
    var isChanging: Bool { pending != nil }

    /// Returns false if it must wait.
    func change(_ subscription: SubscriptionCommand, _ command: GatewayCommand) -> Bool {
        let size = subscription.isSubscribe ? TopicMemory.bytes(ofRequest: command.arguments.span) : 0
        guard topicBytes + size <= connection.context.settings.failover.clientMemoryBytes else {
            connection.responder.respond(.tooManyTopics, ResponseFraming())
            return true
        }
        let user = command.presentation.redisUser
        if subscription.isSubscribe, hub == nil {
            var identity = 0
            if let isDone = connection.sender.waitOrRefusal(forListening: command.presentation, &identity) { return isDone }
            (hub, hubUser) = (connection.http.hubs.next(for: connection, identity: identity), user)
        }
        let named = RequestArguments.all(of: command.arguments.span).dropFirst().map { ChannelTopic(isPattern: subscription.isPattern, name: $0) }
        connection.context.counters.countHTTPCommands(1)
        if subscription.isSubscribe {
            pending = Pending(isSubscribe: true, shown: command.presentation, topics: named, missing: Set(named))
            askedAt = connection.context.loop.nowMilliseconds
            hub?.add(self, named)
        } else {
            unsubscribe(named, subscription.isPattern, command.presentation)
        }
        return true
    }

    /// Refuses a subscription that the master does not confirm. The earlier ones stay.
    func giveUpIfOverdue() {
        guard let pending, !pending.missing.isEmpty, connection.pool.isAnswerOverdue(askedAt: askedAt) else { return }
        hub?.remove(self, pending.topics.filter { topics[$0] == nil })
        connection.pool.counters.refusedNoMaster += 1
        connection.responder.respond(.masterUnavailable, ResponseFraming())
        endPending()
    }

    /// Returns whether changed rules still allow all of them.
    func areAllowed(by rules: GatewayRules) -> Bool {
        guard hub != nil else { return true }
        guard CommandGate(session.client, rules).redisUser == hubUser else { return false }
        var all = Array(topics.keys)
        if let pending, pending.isSubscribe { all += pending.topics }
        for isPattern in [false, true] {
            let names = all.filter { $0.isPattern == isPattern }.map(\.name)
            guard !names.isEmpty else { continue }
            let command = WebSocketCommands.subscription(names, isPattern: isPattern, database: CommandGate(session.client, rules).database)
            guard command.refusal(of: session.client, rules) == nil else { return false }
        }
        return true
    }

    func end() {
        hub?.forget(self, Array(topics.keys) + (pending?.topics ?? []))
        pending = nil
    }

    private func unsubscribe(_ named: [ChannelTopic], _ isPattern: Bool, _ shown: ReplyPresentation) {
        let ending = named.isEmpty ? topics.keys.filter { $0.isPattern == isPattern } : named
        if ending.isEmpty { return send(SubscriptionReply.bytes(nil, isPattern: isPattern, isSubscribe: false, count: topics.count), shown) }
        pending = Pending(isSubscribe: false, shown: shown, topics: ending, missing: [])
        confirmPending()
    }

    /// Confirms a subscription once the server has confirmed all of it, and an unsubscription at once. Many topics are confirmed in slices.
    private func confirmPending() {
        guard let pending else { return }
        for topic in pending.topics.dropFirst(pending.confirmedCount).prefix(ChannelHub.sliceCount) where connection.socket != nil {
            if pending.isSubscribe {
                if topics.updateValue(pending.shown, forKey: topic) == nil { topicBytes += TopicMemory.bytes(of: topic) }
            } else if topics.removeValue(forKey: topic) != nil {
                topicBytes -= TopicMemory.bytes(of: topic)
                hub?.remove(self, [topic])
            }
            send(SubscriptionReply.bytes(topic, isSubscribe: pending.isSubscribe, count: topics.count), pending.shown)
        }
        guard connection.socket != nil else { return }
        self.pending?.confirmedCount += ChannelHub.sliceCount
        guard pending.confirmedCount + ChannelHub.sliceCount < pending.topics.count else { return endPending() }
        self.pending?.nextSlice = LoopTimer(connection.context.loop, milliseconds: ChannelHub.pauseMilliseconds) { [unowned self] in confirmPending()
        }
    }

    private func endPending() {
        pending = nil
        if topics.isEmpty { hub.take()?.forget(self, []) }
        connection.pump()
    }

    private func send(_ reply: [UInt8], _ shown: ReplyPresentation) {
        session.send { [rules = connection.rules] in WebSocketAnswer.append(shown, reply: reply.span, rules, to: &$0) }
    }

    // MARK: ChannelListener

    func subscribed(to topic: ChannelTopic) { if pending?.missing.remove(topic) != nil, pending?.missing.isEmpty == true { confirmPending() } }

    /// Refuses the whole pending subscription.
    func refusedSubscription(to topic: ChannelTopic, _ error: [UInt8]) {
        // The client would wait in vain for a topic that the next link was refused.
        if topics[topic] != nil { return connection.close(.restorationRefused) }
        guard let pending, pending.isSubscribe, pending.missing.contains(topic) else { return }
        hub?.remove(self, pending.topics.filter { topics[$0] == nil })
        send(error, pending.shown)
        endPending()
    }

    func published(_ messages: MessageRun, by hub: ChannelHub) {
        if let shown = topics[messages.topic] { session.send(hub.rendering(.webSocket(shown), messages, connection.rules)) }
    }

    func subscriptionsLost() {
        (pending, topics, topicBytes, hub) = (nil, [:], 0, nil)
        session.close(WebSocketCloseCode.tryAgainLater, "Messages may have been missed. Connect again.", .messagesMissed)
    }
}
