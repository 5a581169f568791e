import Forwarding
import Upstream

/// Gives a client's subscriptions, options and open transaction to its next own link, or to its router.
struct StateRestorer {
    /// How long a client that tracks keys waits for the client that gets its invalidations.
    static let listenerPatienceMilliseconds: Int = 2000

    let client: RESPConnection
    var needsRouter: Bool { client.pool.binding(of: client.owner).fansOut }

    /// Whether a subscriber's reads are at its router. They may wait for a link that is held back until this very client has subscribed.
    private var hasReadsAtRouter: Bool {
        let isSubscriber: Bool = client.session.restoration?.hasSubscriptions ?? false
        return isSubscriber && client.session.inFlight > 0 && client.dispatcher.link == nil && client.router != nil
    }

    /// Takes the next step. Returns whether the client's requests may go on.
    func restore() -> Bool {
        // Only a router can restore subscriptions while replies are awaited.
        if hasReadsAtRouter || needsRouter && client.session.inFlight == 0 {
            client.own?.drop()
            restoreAtRouter(from: nil)
            client.slowPath?.subscriberTicket = nil
            return true
        }
        guard client.session.inFlight == 0 else { return false }
        guard client.session.isPinned || OwnLinkChoice(client: client).pin(), let own = client.own, !own.isHeld else {
            client.waitForOwnLink()
            return false
        }
        guard own.takesRequests else { return false }
        guard let restoring = client.session.restoration?.begin() else {
            own.listenerAwaitedSince = own.listenerAwaitedSince ?? client.context.loop.nowMilliseconds
            client.waitForOwnLink()
            return false
        }
        own.listenerAwaitedSince = nil
        guard !restoring.requests.isEmpty else {
            finish(on: own)
            return true
        }
        own.replies.restoration = restoring
        own.gapCheck = own.link.flatMap {
            GapCheck(client.session.restoration?.topics ?? [], from: client.slowPath?.lostServer?.server, to: $0.trace)
        }
        own.link?.send((own.gapCheck?.requests ?? []) + restoring.requests)
        return false
    }

    /// Reads a new link until the state is restored.
    func read(_ bytes: UnsafeRawBufferPointer, _ restoring: RestoringLink, on own: OwnLink) {
        if let check = own.gapCheck {
            guard let end = check.read(bytes.bindMemory(to: UInt8.self).span) else { return }
            own.gapCheck = nil
            guard !check.hasGap else { return client.close(.messagesMissed) }
            return end < bytes.count ? read(UnsafeRawBufferPointer(rebasing: bytes[end...]), restoring, on: own) : ()
        }
        var messages: [UInt8] = []
        let outcome = restoring.received(bytes, messages: &messages)
        if !messages.isEmpty {
            client.answer(messages)
        }
        switch outcome {
        case .restoring:
            if restoring.partialBytes > client.context.outputLimitBytes {
                client.close(.outputLimit)
            }
        case .postponed:
            own.drop()
            client.waitForOwnLink()
        case .refused:
            client.context.restorationWasRefused(by: own.pool)
            client.close(.restorationRefused)
        case .restored(let rest):
            own.replies.restoration = nil
            own.wentFirst = true
            finish(on: own)
            if !rest.isEmpty, let link = own.link {
                rest.withUnsafeBytes { own.link(link, received: $0) }
            }
            client.proceed()
        }
    }

    private func finish(on own: OwnLink) {
        guard let restoration = client.session.restoration, let pin = client.session.pin, let link = own.link else { return }
        let message = restoration.finish(&client.session)
        client.slowPath?.lostServer = nil
        client.stopWaiting()
        if !message.isEmpty {
            client.answer(message)
        }
        if pin.listensToInvalidations, let id = link.serverID {
            link.isKnown(by: id, as: client.number)
        }
        if let listener = pin.listener {
            tell(listener) { $0.reportGap() }
        }
        if pin.isMonitoring {
            own.replies.monitors(client.context.ownTraffic, Monitor(own.pool.census))
        }
        if exchange(&own.hasDiscardedPush, with: false) {
            reportGap()
        }
    }

    /// - Parameter link: the client's former own link, if it still stands.
    func restoreAtRouter(from link: UpstreamLink?) {
        guard let (state, transaction) = client.session.restoration?.handOver(), let router = client.pool.group.router(for: client.owner) else {
            return link?.release() ?? ()
        }
        let isUnblocking = link?.isUnblocking ?? false
        let keepsLink = state.hasTopics && state.options.isEmpty && transaction.isEmpty && !isUnblocking
        if !keepsLink {
            link?.release()
        }
        router.adopt(client.session.state)
        router.restore(state, on: keepsLink ? link : nil, after: client.slowPath?.lostServer.take())
        client.dropSharedLink()
        client.session.shared(router.queueAgain(transaction))
    }

    /// Holds the commands of all clients back for as long as this client's subscriptions are being restored.
    func holdBackPublishers() {
        let state = client.begunSlowPath
        let master = client.pool.server
        guard client.socket != nil, let restoration = client.session.restoration, restoration.hasSubscriptions, !needsRouter else {
            state.subscriberTicket = nil
            return
        }
        guard state.subscriberTicket?.pool !== master else { return }
        state.subscriberTicket = master.subscribers.expect { [clients = client.context.clients, owner = client.owner] in
            guard let client = clients[owner] as? RESPConnection else { return }
            client.slowPath?.subscriberTicket = nil
            // A paused service restores nothing, and publishes nothing either.
            if client.pool.hasRoute {
                client.close(.messagesMissed)
            }
        }
    }

    // MARK: Redirected invalidations

    /// Lets `listener` know that it gets this client's invalidations, so that it always has a link for them.
    func enlist(_ listener: ClientNumber) { tell(listener) { $0.becomeTarget() } }

    private func tell(_ listener: ClientNumber, _ action: @escaping @Sendable (StateRestorer) -> Void) {
        client.context.tell(listener, pool: client.pool.index) { other in
            if let other = other as? RESPConnection, other.socket != nil {
                action(StateRestorer(client: other))
            }
        }
    }

    private func becomeTarget() {
        // A RESET may have ended the client's login since the other client named it.
        guard !needsRouter, client.session.isAuthenticated else { return }
        // A client cannot be pinned in the middle of a request to its router.
        guard client.session.isPinned || !client.session.isMidRequest else { return client.close(.messagesMissed) }
        client.session.becameRedirectionTarget()
        if client.session.isPinned, let own = client.own, exchange(&own.hasDiscardedPush, with: false) {
            reportGap()
        }
        client.proceed()
    }

    /// Tells a listener that it may have missed invalidations. If no message fits in, the end of its connection does.
    private func reportGap() {
        let version = client.session.state.protocolVersion
        guard version == 3 || client.session.isSubscribed else { return }
        guard let own = client.own, own.replies.isClean, client.session.inFlight == 0 else { return client.close(.messagesMissed) }
        client.answer(TrackingRequest.message(TrackingRequest.allKeys, protocolVersion: version))
    }
}
