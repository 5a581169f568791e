import Bytes
import EventLoop
import Forwarding
import Gateway
import RESP
import Upstream
import WebSocket

/// WebSocket clients: a message contains one or more commands, and each reply is a frame.
extension HTTPConnection {
    /// Switches to a WebSocket.
    func upgrade(_ start: WebSocketStart) {
        let session = WebSocketSession(start, start.client.connected(from: socket?.peer?.ip), rules)
        session.lastActivity = context.loop.nowMilliseconds
        begunWork.webSocket = session
        context.counters.countResponse(status: 101, .own)
        socket?.send(start.response)
    }

    /// Reads the next event from the client's frames. Returns false if nothing more can be read now.
    func readFrame(_ session: WebSocketSession) -> Bool {
        guard session.pending == nil, hasRoom, inputCount > 0, mayTakeIn(session.frames.messageBytes, isUnfinished: true) else { return false }
        session.lastActivity = context.loop.nowMilliseconds
        switch nextFrameEvent(session) {
        case nil: return false
        case .message(_, let bytes)?: take(bytes, session)
        case .ping(let payload)?: sendFrame { WebSocketFrameWriter.append(.pong, payload.span, to: &$0) }
        case .pong?: break
        case .close(_, let payload)?: begunWork.backlog.append(.endWebSocket(payload))
        case .violation(let code, let reason)?: close(code, reason)
        }
        return true
    }

    /// Answers the client's close frame (RFC 6455, section 5.5.1). Returns false while commands before it await their replies. Who
    /// closes while a command blocks does not want its reply.
    func endWebSocket(_ payload: [UInt8]) -> Bool {
        guard inFlight.isEmpty || isBlocked else { return false }
        sendFrame { WebSocketFrameWriter.append(.close, payload.span, to: &$0) }
        leave(lingering: true)
        return true
    }

    private func take(_ message: [UInt8], _ session: WebSocketSession) {
        guard session.dialect != .none else { return leave() }
        if message.count > LargeRequest.bytesMin { return readElsewhere(message, session) }
        take(session.commands.read(message.span), session)
    }

    func take(_ outcome: WebSocketCommands.Outcome, _ session: WebSocketSession) {
        switch outcome {
        case .commands(let commands): for command in commands { take(command, session) }
        case .malformed(let reason):
            // Webdis disconnects without a reply.
            if rules.isWebdis { return leave() }
            begunWork.backlog.append(.respond(GatewayAnswer(status: 400, message: reason), ResponseFraming()))
        }
    }

    private func take(_ command: GatewayCommand, _ session: WebSocketSession) {
        let subscription = SubscriptionCommand(command.arguments.span.extracting(command.name))
        if !mayRun(1, session.client.address, login: session.client.loginHash) {
            begunWork.backlog.append(.respond(.tooManyRequests(after: waitSeconds), ResponseFraming()))
        } else if command.name.isEmpty {
            begunWork.backlog.append(.respond(.forbidden, ResponseFraming()))
        } else if let answer = command.refusal(of: session.client, rules), subscription == nil || answer.status != 501 {
            begunWork.backlog.append(.respond(answer, ResponseFraming()))
        } else if let subscription, !subscription.isSubscribe || command.argumentCount > 1 {
            begunWork.backlog.append(.subscription(subscription, withRedisUser(command, session)))
        } else if rules.isWebdis, !session.topics.isEmpty {
            begunWork.backlog.append(.refuseAfterSubscription)
        } else {
            begunWork.backlog.append(.run(withRedisUser(command, session)))
        }
    }

    /// Returns the command as the Redis user that the rules now assign to the client.
    private func withRedisUser(_ command: GatewayCommand, _ session: WebSocketSession) -> GatewayCommand {
        var command = command
        command.run(as: CommandGate(session.client, rules).redisUser)
        return command
    }

    // MARK: Subscriptions

    /// Subscribes or unsubscribes; later commands wait until that is complete. Returns false if it must wait itself.
    func change(_ subscription: SubscriptionCommand, _ command: GatewayCommand, _ session: WebSocketSession) -> Bool {
        let size = subscription.isSubscribe ? TopicMemory.bytes(ofRequest: command.arguments.span) : 0
        guard session.topicBytes + size <= context.settings.failover.clientMemoryBytes else {
            respond(.tooManyTopics, ResponseFraming())
            return true
        }
        let user = command.presentation.redisUser
        if subscription.isSubscribe, session.hub == nil {
            guard let identity = identity(of: user) else {
                respond(.tooManyRedisUsers, ResponseFraming())
                return true
            }
            if let answer = mayListen(as: identity, command.presentation) { return if case .waits = answer { false } else { true } }
            session.hub = pool.channels.next(identity: identity)
            session.hubUser = user
        }
        let names = RequestArguments.all(of: command.arguments.span).dropFirst()
        let named = names.map { ChannelTopic(isPattern: subscription.isPattern, name: $0) }
        context.counters.countHTTPCommands(1)
        if subscription.isSubscribe {
            session.pending = .init(isSubscribe: true, shown: command.presentation, topics: named, missing: Set(named))
            session.hub?.add(self, named)
        } else {
            unsubscribe(named, subscription.isPattern, command.presentation, session)
        }
        return true
    }

    private func unsubscribe(_ named: [ChannelTopic], _ isPattern: Bool, _ shown: ReplyPresentation, _ session: WebSocketSession) {
        let topics = named.isEmpty ? session.topics.keys.filter { $0.isPattern == isPattern } : named
        if topics.isEmpty {
            return sendReply(SubscriptionReply.bytes(nil, isPattern: isPattern, isSubscribe: false, count: session.topics.count), shown)
        }
        session.pending = .init(isSubscribe: false, shown: shown, topics: topics, missing: [])
        confirmPending(session)
    }

    /// Confirms a subscription once the server has confirmed all of it, and an unsubscription at once. Many topics are confirmed
    /// in slices.
    func confirmPending(_ session: WebSocketSession) {
        guard let pending = session.pending else { return }
        for topic in pending.topics.dropFirst(pending.confirmedCount).prefix(ChannelHub.sliceCount) where socket != nil {
            if pending.isSubscribe {
                if session.topics.updateValue(pending.shown, forKey: topic) == nil { session.topicBytes += TopicMemory.bytes(of: topic) }
            } else if session.topics.removeValue(forKey: topic) != nil {
                session.topicBytes -= TopicMemory.bytes(of: topic)
                session.hub?.remove(self, [topic])
            }
            sendReply(SubscriptionReply.bytes(topic, isSubscribe: pending.isSubscribe, count: session.topics.count), pending.shown)
        }
        guard socket != nil else { return }
        session.pending?.confirmedCount += ChannelHub.sliceCount
        guard pending.confirmedCount + ChannelHub.sliceCount >= pending.topics.count else {
            session.pending?.nextSlice = LoopTimer(context.loop, milliseconds: ChannelHub.pauseMilliseconds) { [unowned self, unowned session] in
                confirmPending(session)
            }
            return
        }
        endPending(session)
    }

    /// Refuses the whole pending subscription, because Redis refused `topic`.
    func refusePending(_ session: WebSocketSession, _ topic: ChannelTopic, _ error: [UInt8]) {
        guard let pending = session.pending, pending.isSubscribe, pending.missing.contains(topic) else { return }
        session.hub?.remove(self, pending.topics.filter { session.topics[$0] == nil })
        sendReply(error, pending.shown)
        endPending(session)
    }

    private func endPending(_ session: WebSocketSession) {
        session.pending = nil
        if session.topics.isEmpty {
            session.hub?.forget(self, [])
            session.hub = nil
        }
        pump()
    }

    /// Closes the WebSocket, because its topics were lost with the master.
    func forgetTopics(_ session: WebSocketSession) {
        session.pending = nil
        session.topics = [:]
        session.topicBytes = 0
        session.hub = nil
        close(WebSocketCloseCode.tryAgainLater, "There is no master at the moment.")
    }

    // MARK: Frames

    private func sendReply(_ reply: [UInt8], _ shown: ReplyPresentation) {
        sendFrame { [rules] in WebSocketAnswer.append(shown, reply: reply.span, rules, to: &$0) }
    }

    /// Sends the frame that `write` appends.
    func sendFrame(_ write: (inout [UInt8]) -> Void) {
        var frame: [UInt8] = []
        write(&frame)
        sendFrame(frame)
    }

    func sendFrame(_ frame: [UInt8]) {
        if unfinished?.long?.output != nil {
            unfinished?.long?.laterFrames += frame
            return cutIfOverLimit()
        }
        noteActivity()
        webSocket?.lastActivity = context.loop.nowMilliseconds
        context.counters.bytesToClients += frame.count
        frame.withUnsafeBytes { socket?.sendSoon($0) }
        cutIfOverLimit()
    }

    /// Closes with a reason, except for invalid text in Webdis mode.
    func close(_ code: UInt16, _ reason: StaticString) {
        if code != WebSocketCloseCode.invalidPayload || !rules.isWebdis {
            sendFrame { WebSocketFrameWriter.appendClose(code, reason, to: &$0) }
        }
        leave(lingering: true)
    }

    /// Sends a ping on a silent WebSocket. This also detects clients that have left.
    func sweepWebSocket(_ session: WebSocketSession, now: Int) {
        let interval = context.settings.http.gateway.heartbeatMilliseconds
        guard interval > 0, now - session.lastActivity >= interval else { return }
        sendFrame { WebSocketFrameWriter.append(.ping, Span(), to: &$0) }
    }
}
