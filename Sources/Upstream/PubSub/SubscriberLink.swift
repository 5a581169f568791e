import Forwarding

/// Keeps a ``LinkState`` standing at the master of a pool, through any number of lost links.
public final class SubscriberLink {
    public let link: PersistentLink
    /// Call ``flush()`` after a change.
    public var state = LinkState()
    /// Receives each whole reply with its meaning. The bytes are valid during the call only.
    public var received: (LinkState.Event, Span<UInt8>) -> Void = { _, _ in }
    var lost: () -> Void = {}
    /// Called when commands cannot wait any longer for its subscriptions to be restored, or its new server sends no key events.
    public var missedMessages: () -> Void = {}
    /// Nobody waits for a link that the server has never accepted.
    private var hasSubscribed = false
    private var keyEventCheck: KeyEventCheck?
    private var ticket: AwaitedSubscribers.Ticket?
    /// Each next link needs this login, even if the client has logged in anew meanwhile.
    private let user: (logins: ClientLogins, identity: Int)

    public init(_ pool: UpstreamPool, as session: SessionState) {
        user = (pool.context.logins, session.identity)
        user.logins.clientChanged(from: 0, to: user.identity)
        link = PersistentLink(pool, pool.context, state: session)
        link.greeting = { [unowned self] in
            // Behind routes or a cluster, the router's own listeners ask.
            keyEventCheck = hasSubscribed && link.pool.serverGroup == nil ? KeyEventCheck(state.topics) : nil
            return (keyEventCheck == nil ? [] : KeyEventCheck.question) + state.takeRequests()
        }
        link.received = { [weak self] reply in
            guard let self else { return }
            if let check = keyEventCheck.take() {
                _ = check.read(reply)
                return check.areEventsOff ? missedMessages() : ()
            }
            let event = state.received(reply)
            if event != .message { flush() }
            if case .subscribed = event { hasSubscribed = true }
            received(event, reply)
        }
        link.chanceToLogIn = { [weak self] in
            guard let self, state.isSettled else { return .notNow }
            return .now(suspending: link.state.protocolVersion == 2 ? state.topics : [])
        }
        link.lost = { [weak self] in
            self?.state.linkWasLost()
            if self?.hasSubscribed == true { self?.holdBackCommands() }
            self?.lost()
        }
    }

    deinit { user.logins.clientChanged(from: user.identity, to: 0) }

    /// Lets the commands of all clients wait until the master has the subscriptions.
    public func holdBackCommands() {
        // Behind routes or a cluster, the router's own listeners do that.
        guard link.pool.serverGroup == nil, !state.isSettled, state.hasTopics else {
            ticket = nil
            return
        }
        guard ticket?.pool !== link.pool else { return }
        ticket = link.pool.subscribers.expect { [weak self] in
            self?.ticket = nil
            self?.missedMessages()
        }
    }

    /// Sends what has changed, on a new link if there is none.
    public func flush() {
        guard link.isReady else { return link.start() }
        let requests = state.takeRequests()
        if !requests.isEmpty { link.send(requests) }
        if state.isSettled { ticket = nil }
    }

    /// Closes the link, and forgets what was wanted.
    public func stop() {
        link.stop()
        state = LinkState()
        hasSubscribed = false
        keyEventCheck = nil
        ticket = nil
    }
}
