import EventLoop
import Forwarding
import Gateway
import RESP
import Upstream

/// The response to a client that subscribes to channels, follows streams or runs MONITOR. It continues for as long as the client stays.
///
///     requested ──all topics are confirmed──▶ begun: head, confirmations ──messages──▶ … ──client leaves, no master──▶ over
///     MONITOR begins at once; following streams begins once the ids at their ends are known, if the client needs these
final class HTTPStream: ChannelListener {
    /// Where the events come from.
    private enum Source {
        /// In the order requested, repetitions included.
        case channels(ChannelHub, [ChannelTopic])
        /// The same, with a history, on the first loop.
        case archive(ArchiveListener.Key, [ChannelTopic])
        case monitor(SubscriberLink)
        case entries(EntryFeed)
    }

    let command: GatewayCommand
    /// Keeps the stream until it calls ``end()``.
    private let connection: HTTPConnection
    private let events: EventStream
    private var source: Source?
    /// Topics that are not confirmed yet.
    private var missing: Set<ChannelTopic> = []
    private var hasBegun = false
    /// The id that the client should reconnect with.
    private var eventID: [UInt8]?
    /// Until the response begins, when it was requested.
    private var lastSentAt: Int
    /// How many topics were confirmed to the client, repetitions included, and which ones.
    private var confirmedCount = 0
    private var confirmed: Set<ChannelTopic> = []
    private var nextSlice: LoopTimer?

    private var context: LoopContext { connection.context }
    private var rules: GatewayRules { connection.rules }

    private init(_ command: GatewayCommand, _ connection: HTTPConnection) {
        (self.command, self.connection) = (command, connection)
        lastSentAt = connection.context.loop.nowMilliseconds
        events = EventStream(command.presentation, isServerSent: command.acceptsEvents)
    }

    /// Begins the response to `command`, as the Redis user `identity`.
    static func begin(_ command: GatewayCommand, as identity: Int, on connection: HTTPConnection) {
        connection.context.counters.countHTTPCommands(1)
        if case .subscription = command.kind,
            TopicMemory.bytes(ofRequest: command.arguments.span) > connection.context.settings.failover.clientMemoryBytes
        {
            return connection.responder.respond(.tooManyTopics, command.presentation)
        }
        let stream = HTTPStream(command, connection)
        connection.begunWork.stream = stream
        switch command.kind {
        case .single: preconditionFailure("Cannot stream the answer to a command with one reply")
        case .subscription(let isPattern): stream.listen(isPattern, identity)
        case .monitoring: stream.monitor(identity)
        case .following(let follower): stream.follow(follower, identity)
        }
    }

    /// Follows a reload. A hub does so for all its listeners.
    func follow(_ move: ServiceMove) {
        switch source {
        case .entries(let feed): feed.link.move(to: move.pool)
        case .monitor(let monitor): monitor.link.move(to: move.pool)
        case .archive(let key, let topics) where move.pool !== move.formerPool:
            connection.http.archives.onFirstLoop? { $0.remove(key) }
            listenByArchive(topics)
        case .archive, .channels, nil: break
        }
    }

    // MARK: Channels

    private func listen(_ isPattern: Bool, _ identity: Int) {
        let request = command.arguments
        let topics = RequestArguments.all(of: request.span).dropFirst().map { ChannelTopic(isPattern: isPattern, name: $0) }
        if context.settings.http.gateway.channelHistoryCount > 0, events.isServerSent, connection.http.archives.onFirstLoop != nil {
            return listenByArchive(topics)
        }
        let hub = connection.http.hubs.next(for: connection, identity: identity)
        (source, missing) = (.channels(hub, topics), Set(topics))
        hub.add(self, topics)
    }

    func subscribed(to topic: ChannelTopic) {
        guard !hasBegun, case .channels(_, let topics) = source, missing.remove(topic) != nil, missing.isEmpty else { return }
        sendHead()
        confirm(topics)
    }

    /// Sends a confirmation for each topic; many topics are confirmed in slices.
    private func confirm(_ topics: [ChannelTopic]) {
        var output: [UInt8] = []
        let tellsCounts = events.tellsCounts(rules)
        for topic in topics.dropFirst(confirmedCount).prefix(ChannelHub.sliceCount) {
            // A topic that is named twice counts once.
            confirmed.insert(topic)
            let reply = SubscriptionReply.bytes(topic, isSubscribe: true, count: tellsCounts ? confirmed.count : nil)
            events.append(reply.span, rules, to: &output)
        }
        confirmedCount += ChannelHub.sliceCount
        nextSlice = nil
        if confirmedCount >= topics.count {
            confirmed = []
        } else {
            nextSlice = LoopTimer(context.loop, milliseconds: ChannelHub.pauseMilliseconds) { [unowned self] in confirm(topics) }
        }
        send(output)
    }

    func refusedSubscription(to topic: ChannelTopic, _ error: [UInt8]) { if hasBegun { subscriptionsLost() } else { refuse(with: error) } }

    func subscriptionFailed(to topic: ChannelTopic, _ failure: RequestFailure) { subscriptionsLost() }

    func published(_ messages: MessageRun, by hub: ChannelHub) { if hasBegun { send(hub.rendering(.stream(events), messages, rules)) } }

    func subscriptionsLost() {
        // Without its end, the response is visibly incomplete.
        if hasBegun { return connection.close(.messagesMissed) }
        connection.pool.counters.refusedNoMaster += 1
        end(with: connection.pool.isOutOfFiles ? .outOfFiles : .masterUnavailable)
    }

    // MARK: Channels with a history

    private func listenByArchive(_ topics: [ChannelTopic]) {
        let key = ArchiveListener.Key(loop: context.index, owner: connection.owner)
        source = .archive(key, topics)
        let listener = ArchiveListener(
            key: key, post: context.post, topics: topics, lastEventID: eventID ?? command.lastEventID, events: Handoff(events))
        let (pool, user) = (connection.pool.index, command.presentation.redisUser)
        connection.http.archives.onFirstLoop? { $0.add(listener, pool: pool, as: user) }
    }

    /// Begins the response. `bytes` start with what the client has missed.
    func archiveBegan(_ bytes: [UInt8], _ id: [UInt8]) {
        guard case .archive = source else { return }
        if !hasBegun { sendHead() }
        archiveSent(bytes, id)
    }

    func archiveSent(_ bytes: [UInt8], _ id: [UInt8]) {
        guard case .archive = source, hasBegun else { return }
        eventID = id
        send(bytes)
    }

    // MARK: MONITOR and streams

    private func monitor(_ identity: Int) {
        let listener = SubscriberLink(connection.pool, as: SessionState(identity: identity))
        listener.state.options.isMonitoring = true
        listener.missedMessages = { [weak self] in self?.subscriptionsLost() }
        var view = context.ownTraffic.view()
        let monitor = Monitor(connection.pool.census)
        listener.received = { [unowned self] _, line in
            defer { withExtendedLifetime(monitor) {} }
            if context.ownTraffic.isShown(by: line, now: context.loop.nowMilliseconds, in: &view) { return }
            var output: [UInt8] = []
            events.append(line, rules, to: &output)
            send(output)
        }
        source = .monitor(listener)
        sendHead()
        start(listener.link)
    }

    /// Sends the client the entries of streams, and requests the next ones. An error ends the response; the client reconnects with the last id
    /// that it knows.
    private func follow(_ first: StreamFollower, _ identity: Int) {
        let link = PersistentLink(connection.pool, context, state: SessionState(identity: identity, database: command.database))
        let feed: EntryFeed = EntryFeed(first, link, for: connection)
        feed.rendered = { [weak self, unowned feed] entries in
            guard let self else { return }
            eventID = feed.follower.eventID
            if !hasBegun { beginFollowing(feed.follower) }
            send(events: entries)
        }
        feed.failed = { [weak self] error in
            guard let self else { return }
            if hasBegun { finish(.refused) } else { refuse(with: error) }
        }
        (source, eventID) = (.entries(feed), first.eventID)
        if !first.isLocating { beginFollowing(first) }
        start(link)
    }

    /// Begins the response with the id from which on the client will miss nothing.
    private func beginFollowing(_ follower: StreamFollower) {
        sendHead()
        var line: [UInt8] = []
        follower.appendEventID(to: &line)
        send(events: line)
    }

    private func start(_ link: PersistentLink) {
        // The client may have been cut off by now.
        guard source != nil else { return }
        link.gaveUp = { [weak self] in self?.subscriptionsLost() }
        link.start()
    }

    func clientDrained() { if case .entries(let feed)? = source { feed.proceed() } }

    var heldBytes: Int { if case .entries(let feed)? = source { feed.heldBytes } else { 0 } }

    // MARK: Output

    private func sendHead() {
        hasBegun = true
        var output: [UInt8] = []
        events.appendHead(rules, to: &output)
        connection.http.meter.count(200, .own, of: connection)
        send(output)
    }

    private func send(events entries: [UInt8]) {
        var output: [UInt8] = []
        events.append(events: entries, to: &output)
        if !output.isEmpty { send(output, isPaced: true) }
    }

    private func send(_ bytes: [UInt8], isPaced: Bool = false) {
        lastSentAt = context.loop.nowMilliseconds
        connection.sendUnrequested(bytes, isPaced: isPaced)
    }

    /// Sends a sign of life if it has been silent, or gives up on a master that does not answer.
    func sweep(now: Int) {
        if !hasBegun, connection.pool.isAnswerOverdue(askedAt: lastSentAt) { return subscriptionsLost() }
        let interval = context.settings.http.gateway.heartbeatMilliseconds
        guard hasBegun, interval > 0, now - lastSentAt >= interval, connection.hasRoomForReplies else { return }
        var output: [UInt8] = []
        events.appendHeartbeat(id: eventID, to: &output)
        if !output.isEmpty { send(output) }
    }

    // MARK: The end

    /// Completes the response, and closes the connection.
    func finish(_ reason: CloseReason) {
        guard hasBegun else { return connection.close(reason) }
        var output: [UInt8] = []
        events.appendEnd(to: &output)
        connection.socket?.send(output)
        connection.closeAfterResponse(reason, .finishing)
    }

    /// Completes the response, or gives `answer` in its place if it has not begun.
    func end(with answer: GatewayAnswer) {
        if hasBegun { return finish(answer.status < 500 ? .refused : .noMaster) }
        end()
        connection.responder.respond(answer, events.presentation)
        connection.pump()
    }

    private func refuse(with error: [UInt8]) {
        end()
        connection.responder.respond(events.presentation, reply: error.span)
        connection.pump()
    }

    func end() {
        connection.unfinished?.stream = nil
        nextSlice = nil
        switch source.take() {
        case .channels(let hub, let topics): hub.forget(self, topics)
        case .archive(let key, _): connection.http.archives.onFirstLoop? { $0.remove(key) }
        case .entries(let feed): feed.stop()
        case .monitor(let monitor): monitor.stop()
        case nil: break
        }
    }
}
