import Forwarding

/// Keeps a ``LinkState`` standing at the master of a pool, through any number of lost links.
public final class SubscriberLink {
    public let link: PersistentLink
    /// Call ``flush()`` after a change.
    public var state = LinkState()
    /// Receives each whole reply with its meaning. The bytes are valid during the call only.
    public var received: (LinkState.Event, Span<UInt8>) -> Void = { _, _ in }
    var lost: () -> Void = {}
    /// Called when commands cannot wait any longer for its subscriptions to be restored, or a ``GapCheck`` has found a gap.
    public var missedMessages: () -> Void = {}
    /// Nobody waits for a link that the server has never accepted.
    private var hasSubscribed = false
    /// Whether the server has accepted a subscription or MONITOR since the last loss of a link.
    private var isListening: Bool = false
    /// The server on which it has last listened, until the next one is known to be another process.
    private var former: ServerTrace?
    private var gapCheck: GapCheck?
    private var ticket: AwaitedSubscribers.Ticket?
    /// Each next link needs this login, even if the client has logged in anew meanwhile.
    private let user: (logins: ClientLogins, identity: Int)

    public init(_ pool: UpstreamPool, as session: SessionState) {
        user = (pool.context.logins, session.identity)
        user.logins.clientChanged(from: 0, to: user.identity)
        link = PersistentLink(pool, pool.context, state: session)
        link.greeting = { [unowned self] in
            // Behind routes or a cluster, the router's own listeners ask.
            gapCheck = link.trace.flatMap { GapCheck(hasSubscribed ? state.topics : [], from: former, to: $0) }
            former = gapCheck == nil ? nil : former
            return (gapCheck?.requests ?? []) + state.takeRequests()
        }
        link.received = { [weak self] reply in self?.read(reply) }
        link.lostServer = { [weak self] trace in
            guard let self, isListening, state.mayMissMessages else { return }
            former = trace
        }
        link.outlastsRouter = { [weak self] in self?.isListening != true }
        link.chanceToLogIn = { [weak self] in
            guard let self, state.isSettled else { return .notNow }
            return .now(suspending: link.state.protocolVersion == 2 ? state.topics : [])
        }
        link.lost = { [weak self] in
            self?.isListening = false
            self?.state.linkWasLost()
            if self?.hasSubscribed == true { self?.holdBackCommands() }
            self?.lost()
        }
    }

    deinit { user.logins.clientChanged(from: user.identity, to: 0) }

    /// Whether the next link must still show that no message was missed.
    var isInDoubt: Bool { former != nil }

    /// Goes on where another link has been lost. Call it before the first ``flush()``.
    func succeed(_ lost: ServerTrace?) {
        hasSubscribed = true
        former = lost
    }

    /// Goes on with a settled link that has all of `wanted`.
    func adopt(_ settled: UpstreamLink, with wanted: LinkState) {
        state = wanted
        hasSubscribed = true
        isListening = true
        link.adopt(settled)
    }

    private func read(_ reply: Span<UInt8>) {
        if let check = gapCheck {
            guard check.read(reply) != nil else { return }
            gapCheck = nil
            former = nil
            guard check.hasGap else { return }
            // No message may follow the gap.
            link.stop()
            return missedMessages()
        }
        let event = state.received(reply)
        if event != .message { flush() }
        if case .subscribed = event { hasSubscribed = true }
        isListening = isListening || hasSubscribed || state.options.isMonitoring && state.isSettled
        received(event, reply)
    }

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
        isListening = false
        former = nil
        gapCheck = nil
        ticket = nil
    }
}
