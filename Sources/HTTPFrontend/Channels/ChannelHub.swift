import EventLoop
import Forwarding
import Gateway
import Upstream

protocol ChannelListener: AnyObject {
    func subscribed(to topic: ChannelTopic)
    /// Redis refused a subscription to this user; with its error reply.
    func refusedSubscription(to topic: ChannelTopic, _ error: [UInt8])
    /// No master has taken a subscription.
    func subscriptionFailed(to topic: ChannelTopic, _ failure: RequestFailure)
    func published(_ messages: MessageRun, by hub: ChannelHub)
    /// All subscriptions of the listener are over, because it may have missed messages.
    func subscriptionsLost()
}

extension ChannelListener {
    func subscriptionFailed(to topic: ChannelTopic, _ failure: RequestFailure) { refusedSubscription(to: topic, failure.reply) }
}

/// All subscriptions of HTTP and WebSocket clients that share one link to the master, with the same Redis user.
///
/// The link is opened for the first listener and closed after the last. After a change of master, everything is subscribed to again
/// before any command of this process runs there. Any other loss of the link ends all subscriptions. Long lists of topics are handled in slices, so that other
/// clients of the loop need not wait.
final class ChannelHub {
    /// Topics per slice.
    static let sliceCount = 256
    /// Pause between slices, in milliseconds.
    static let pauseMilliseconds = 1

    private typealias ListenerID = ChannelTable.Listener

    private unowned let loop: EventLoop
    private let subscriber: SubscriberLink
    private var table = ChannelTable()
    private var listeners: [ListenerID: any ChannelListener] = [:]
    /// Each listener has a number, because an object's address can be reused.
    private var ids: [ObjectIdentifier: ListenerID] = [:]
    private var lastID: ListenerID = 0
    /// Changes that are still to be made, in order.
    private var backlog: [Change] = []
    private var nextSlice: LoopTimer?
    /// Messages that are still to be handed out.
    private var run: MessageRun?
    /// The messages that are being handed out, in each form that clients want.
    private var renderings: [Rendering] = []

    private struct Change {
        let listener: ListenerID
        var topics: ArraySlice<ChannelTopic>
        let isAddition: Bool
    }

    /// A class, because a copy of the look costs more than its comparison.
    private final class Rendering {
        let look: MessageLook
        let bytes: [UInt8]

        init(_ look: MessageLook, _ bytes: [UInt8]) { (self.look, self.bytes) = (look, bytes) }
    }

    init(_ pool: UpstreamPool, _ context: LoopContext, identity: Int) {
        loop = context.loop
        subscriber = SubscriberLink(pool, as: SessionState(identity: identity))
        subscriber.received = { [unowned self] in take($0, $1) }
        subscriber.link.readingEnded = { [unowned self] in handOut() }
        subscriber.link.gaveUp = { [unowned self] in forgetAll() }
        subscriber.missedMessages = { [unowned self] in forgetAll() }
    }

    var listenerCount: Int { listeners.count }
    var mayBeSilent: Bool { subscriber.link.mayBeSilent }

    func move(to pool: UpstreamPool) {
        subscriber.link.move(to: pool)
        subscriber.holdBackCommands()
    }

    /// Subscribes `listener` to `topics`. ``ChannelListener/subscribed(to:)`` confirms each of them, possibly before this returns.
    func add(_ listener: any ChannelListener, _ topics: [ChannelTopic]) {
        change(Change(listener: id(of: listener), topics: topics[...], isAddition: true))
    }

    func remove(_ listener: any ChannelListener, _ topics: [ChannelTopic]) {
        guard let id = ids[ObjectIdentifier(listener)] else { return }
        change(Change(listener: id, topics: topics[...], isAddition: false))
    }

    /// Removes a listener that has left, with all its topics. It is not notified of anything else.
    func forget(_ listener: any ChannelListener, _ topics: [ChannelTopic]) {
        guard let id = ids.removeValue(forKey: ObjectIdentifier(listener)) else { return }
        listeners[id] = nil
        backlog.removeAll { $0.listener == id }
        change(Change(listener: id, topics: topics[...], isAddition: false))
    }

    /// Returns `messages`, which are being handed out, in the form that a client wants. Each form is rendered only once.
    func rendering(_ look: MessageLook, _ messages: MessageRun, _ rules: GatewayRules) -> [UInt8] {
        for known in renderings where known.look == look { return known.bytes }
        var bytes: [UInt8] = []
        for index in 0..<messages.count { messages.withMessage(index) { look.append($0, rules, to: &bytes) } }
        renderings.append(Rendering(look, bytes))
        return bytes
    }

    private func id(of listener: any ChannelListener) -> ListenerID {
        if let id = ids[ObjectIdentifier(listener)] { return id }
        lastID += 1
        ids[ObjectIdentifier(listener)] = lastID
        listeners[lastID] = listener
        return lastID
    }

    // MARK: Changes

    private func change(_ change: Change) {
        guard !change.topics.isEmpty else { return }
        backlog.append(change)
        if nextSlice == nil { runSlice() }
    }

    private func runSlice() {
        nextSlice = nil
        var left = Self.sliceCount
        while left > 0, var change = backlog.first {
            let part = Array(change.topics.prefix(left))
            change.topics = change.topics.dropFirst(part.count)
            if change.topics.isEmpty { backlog.removeFirst() } else { backlog[0] = change }
            left -= part.count
            if change.isAddition { add(part, for: change.listener) } else { remove(part, for: change.listener) }
        }
        guard !backlog.isEmpty, nextSlice == nil else { return }
        nextSlice = LoopTimer(loop, milliseconds: Self.pauseMilliseconds) { [unowned self] in runSlice() }
    }

    private func add(_ topics: [ChannelTopic], for listener: ListenerID) {
        for topic in topics {
            table.add(listener, topic)
            subscriber.state.set(topic, isWanted: true)
        }
        subscriber.flush()
        for topic in topics where subscriber.state.isSubscribed(to: topic) { listeners[listener]?.subscribed(to: topic) }
    }

    private func remove(_ topics: [ChannelTopic], for listener: ListenerID) {
        for topic in topics where table.remove(listener, topic) { subscriber.state.set(topic, isWanted: false) }
        if table.isEmpty { subscriber.stop() } else { subscriber.flush() }
    }

    // MARK: Messages from the server

    private func take(_ event: LinkState.Event, _ reply: Span<UInt8>) {
        if event == .message { return collect(reply) }
        handOut()
        switch event {
        case .subscribed(let topic): for id in table.listeners(to: topic) { listeners[id]?.subscribed(to: topic) }
        case .refused(let topic):
            let error = [UInt8](reply)
            for id in table.refused(topic) {
                if let failure = subscriber.link.failure {
                    listeners[id]?.subscriptionFailed(to: topic, failure)
                } else {
                    listeners[id]?.refusedSubscription(to: topic, error)
                }
            }
            if table.isEmpty { subscriber.stop() }
        case .dropped: forgetAll()
        case .message, .progress, .optionRefused: break
        }
    }

    private func collect(_ message: Span<UInt8>) {
        guard case .published(let topic, _)? = ChannelMessage(message) else { return }
        if run?.topic != topic { handOut() }
        run = run ?? MessageRun(on: topic)
        run?.append(message)
        if let run, run.bytes.count >= MessageRun.bytesMax { handOut() }
    }

    /// Sends the messages taken so far to the listeners of their topic.
    private func handOut() {
        guard let messages = run.take() else { return }
        for id in table.listeners(to: messages.topic) {
            listeners[id]?.published(messages, by: self)
            // One read becomes a copy for each listener.
            loop.checkHeldMemory()
        }
        renderings.removeAll(keepingCapacity: true)
    }

    private func forgetAll() {
        let lost = Array(listeners.values)
        listeners = [:]
        ids = [:]
        backlog = []
        table = ChannelTable()
        subscriber.stop()
        for listener in lost { listener.subscriptionsLost() }
    }
}
