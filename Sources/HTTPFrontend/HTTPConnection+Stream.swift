import Bytes
import EventLoop
import Forwarding
import Gateway
import RESP
import Upstream

/// Clients that subscribe to channels, follow streams or run MONITOR. The response continues for as long as they stay.
extension HTTPConnection: ChannelListener {
    /// Begins the continuing response to `command`, as the Redis user `identity`.
    func begin(_ command: borrowing GatewayCommand, _ identity: Int) {
        context.counters.countHTTPCommands(1)
        let events = EventStream(command.presentation, isServerSent: command.acceptsEvents)
        switch command.kind {
        case .single: preconditionFailure("Cannot stream the answer to a command with one reply")
        case .subscription(let isPattern):
            guard TopicMemory.bytes(ofRequest: command.arguments.span) <= context.settings.failover.clientMemoryBytes else {
                return respond(.tooManyTopics, command.presentation)
            }
            listen(command, isPattern, identity, events)
        case .monitoring: monitor(command, identity, events)
        case .following(let follower): follow(command, follower, identity, events)
        }
    }

    private func listen(_ command: borrowing GatewayCommand, _ isPattern: Bool, _ identity: Int, _ events: EventStream) {
        let topics = RequestArguments.all(of: command.arguments.span).dropFirst().map { ChannelTopic(isPattern: isPattern, name: $0) }
        if context.settings.http.gateway.channelHistoryCount > 0, events.isServerSent, http.archives.onFirstLoop != nil {
            return listenByArchive(command, topics, events)
        }
        let hub = pool.channels.next(identity: identity)
        let stream = HTTPStream(copy command, events, .channels(hub, topics))
        begunWork.stream = stream
        stream.missing = Set(topics)
        hub.add(self, topics)
    }

    /// Sends the client what MONITOR shows.
    private func monitor(_ command: borrowing GatewayCommand, _ identity: Int, _ events: EventStream) {
        let link = PersistentLink(pool, context, state: SessionState(identity: identity))
        link.greeting = { CommandWriter.encode("MONITOR") }
        var view = context.ownTraffic.view()
        let monitor = Monitor(pool.census)
        link.received = { [unowned self] line in
            defer { withExtendedLifetime(monitor) {} }
            if context.ownTraffic.isShown(by: line, now: context.loop.nowMilliseconds, in: &view) { return }
            var output: [UInt8] = []
            events.append(line, rules, to: &output)
            sendEvents(output)
        }
        let stream = HTTPStream(copy command, events, .link(link))
        begunWork.stream = stream
        sendHead(stream)
        start(link)
    }

    /// Sends the client the entries of streams, and requests the next ones. An error ends the response; the client reconnects
    /// with the last id that it knows.
    private func follow(_ command: borrowing GatewayCommand, _ first: StreamFollower, _ identity: Int, _ events: EventStream) {
        var follower = first
        let link = PersistentLink(pool, context, state: SessionState(identity: identity, database: command.database))
        link.greeting = {
            follower.linkIsNew()
            return follower.request
        }
        link.received = { [unowned self, unowned link] reply in
            guard let stream = self.stream else { return }
            var entries: [UInt8] = []
            guard follower.append(reply, to: &entries) else { return refuseFollowing(stream, reply) }
            stream.eventID = follower.eventID
            if !stream.hasBegun, !follower.isLocating { beginFollowing(stream, follower) }
            var output: [UInt8] = []
            events.append(events: entries, to: &output)
            if !output.isEmpty { sendEvents(output) }
            guard socket != nil else { return }
            // The next entries are requested once the client has read these.
            if hasRoomForReplies { link.send(follower.request) } else { stream.requestNext = { [unowned link] in link.send(follower.request) } }
        }
        let stream = HTTPStream(copy command, events, .link(link))
        stream.eventID = follower.eventID
        begunWork.stream = stream
        if !follower.isLocating { beginFollowing(stream, follower) }
        start(link)
    }

    /// Begins the response with the id from which on the client will miss nothing.
    private func beginFollowing(_ stream: HTTPStream, _ follower: StreamFollower) {
        sendHead(stream)
        var (line, output): ([UInt8], [UInt8]) = ([], [])
        follower.appendEventID(to: &line)
        stream.events.append(events: line, to: &output)
        if !output.isEmpty { sendEvents(output) }
    }

    /// Handles an error, or any other unexpected reply, to a request for entries.
    private func refuseFollowing(_ stream: HTTPStream, _ reply: Span<UInt8>) {
        if stream.hasBegun { return finishStream(stream) }
        var error: [UInt8] = []
        error.append(reply)
        endStream()
        respond(stream.events.presentation, reply: error)
        pump()
    }

    private func start(_ link: PersistentLink) {
        link.gaveUp = { [unowned self] in subscriptionsLost() }
        link.start()
    }

    func sendHead(_ stream: HTTPStream) {
        stream.hasBegun = true
        var output: [UInt8] = []
        stream.events.appendHead(rules, to: &output)
        count(200, .own)
        sendEvents(output)
    }

    func subscribed(to topic: ChannelTopic) {
        if let webSocket {
            guard webSocket.pending?.missing.remove(topic) != nil, webSocket.pending?.missing.isEmpty == true else { return }
            return confirmPending(webSocket)
        }
        guard let stream, !stream.hasBegun, case .channels(_, let topics) = stream.source, stream.missing.remove(topic) != nil, stream.missing.isEmpty
        else { return }
        sendHead(stream)
        confirmTopics(stream, topics)
    }

    /// Sends a confirmation for each topic; many topics are confirmed in slices.
    private func confirmTopics(_ stream: HTTPStream, _ topics: [ChannelTopic]) {
        var output: [UInt8] = []
        let tellsCounts = stream.events.tellsCounts(rules)
        for topic in topics.dropFirst(stream.confirmedCount).prefix(ChannelHub.sliceCount) {
            // A topic that is named twice counts once.
            stream.confirmed.insert(topic)
            let reply = SubscriptionReply.bytes(topic, isSubscribe: true, count: tellsCounts ? stream.confirmed.count : nil)
            stream.events.append(reply.span, rules, to: &output)
        }
        stream.confirmedCount += ChannelHub.sliceCount
        stream.nextSlice = nil
        if stream.confirmedCount >= topics.count {
            stream.confirmed = []
        } else {
            stream.nextSlice = LoopTimer(context.loop, milliseconds: ChannelHub.pauseMilliseconds) { [unowned self, unowned stream] in
                confirmTopics(stream, topics)
            }
        }
        sendEvents(output)
    }

    func refusedSubscription(to topic: ChannelTopic, _ error: [UInt8]) {
        if let webSocket { return refusePending(webSocket, topic, error) }
        guard let stream, !stream.hasBegun else { return }
        endStream()
        respond(stream.events.presentation, reply: error)
        pump()
    }

    func published(_ messages: MessageRun, by hub: ChannelHub) {
        if let webSocket {
            guard let shown = webSocket.topics[messages.topic] else { return }
            return sendFrame(hub.rendering(.webSocket(shown), messages, rules))
        }
        guard let stream, stream.hasBegun else { return }
        sendEvents(hub.rendering(.stream(stream.events), messages, rules))
    }

    func sendEvents(_ bytes: [UInt8]) {
        guard let socket else { return }
        noteActivity()
        stream?.lastSentAt = context.loop.nowMilliseconds
        context.counters.bytesToClients += bytes.count
        bytes.withUnsafeBytes(socket.sendSoon)
        cutIfOverLimit()
    }

    /// Disconnects a client that does not read its messages, at no cost to the others.
    func cutIfOverLimit() {
        guard let socket, socket.unsentBytes + (unfinished?.long?.laterFrames.count ?? 0) > context.outputLimitBytes, let cut = end() else { return }
        context.cutsForOutput(cut)
        cut.abort()
    }

    func subscriptionsLost() {
        if let webSocket { return forgetTopics(webSocket) }
        guard let stream else { return }
        endStream()
        if stream.hasBegun {
            // Without its last chunk, the response is visibly incomplete.
            leave()
        } else {
            pool.counters.refusedNoMaster += 1
            respond(.masterUnavailable, stream.events.presentation)
            pump()
        }
    }

    /// Sends a sign of life on a silent stream.
    func sweepStream(_ stream: HTTPStream, now: Int) {
        let interval = context.settings.http.gateway.heartbeatMilliseconds
        guard stream.hasBegun, interval > 0, now - stream.lastSentAt >= interval else { return }
        var output: [UInt8] = []
        stream.events.appendHeartbeat(id: stream.eventID, to: &output)
        if !output.isEmpty { sendEvents(output) }
    }

    /// Completes the response, and closes the connection.
    func finishStream(_ stream: HTTPStream) {
        if stream.hasBegun {
            var output: [UInt8] = []
            stream.events.appendEnd(to: &output)
            socket?.send(output)
        }
        leave()
    }

    func endStream() {
        if let webSocket {
            webSocket.hub?.forget(self, Array(webSocket.topics.keys) + (webSocket.pending?.topics ?? []))
            webSocket.pending = nil
            unfinished?.webSocket = nil
        }
        guard let stream else { return }
        unfinished?.stream = nil
        stream.nextSlice = nil
        stream.requestNext = nil
        switch stream.source {
        case .channels(let hub, let topics): hub.forget(self, topics)
        case .archive(let key): http.archives.onFirstLoop? { $0.remove(key) }
        case .link(let link): link.stop()
        }
    }
}
