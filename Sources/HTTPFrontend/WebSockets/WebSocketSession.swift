import Bytes
import EventLoop
import Forwarding
import Gateway
import Upstream
import WebSocket

/// A connection that has become a WebSocket: a message contains one or more commands, and each reply is a frame.
final class WebSocketSession {
    /// Keeps the session until it calls ``end()``.
    private let connection: HTTPConnection
    private let dialect: WebSocketStart.Dialect
    let client: GatewayClient
    let commands: WebSocketCommands
    private var frames: WebSocketFrameReader { didSet { heldMessage.change(to: frames.messageBytes) } }
    /// An incomplete message counts like an incomplete request.
    private var heldMessage = HeldBytes(isUnfinished: true)
    private(set) var subscriptions: WebSocketSubscriptions?
    /// When something was last sent or received.
    private var lastActivity: Int

    private var context: LoopContext { connection.context }
    private var rules: GatewayRules { connection.rules }

    init(_ start: WebSocketStart, on connection: HTTPConnection) {
        let rules = connection.rules
        (self.connection, dialect, lastActivity) = (connection, start.dialect, connection.context.loop.nowMilliseconds)
        client = start.client.connected(from: connection.socket?.peer?.ip)
        commands = WebSocketCommands(isRaw: start.dialect == .raw, database: client.database(under: rules), commandsMax: rules.batchCommandsMax)
        frames = WebSocketFrameReader(messageBytesMax: rules.webSocketMessageBytesMax, checksText: start.dialect != .raw)
    }

    var isRaw: Bool { dialect == .raw }
    /// Bytes of an incomplete message.
    var messageBytes: Int { frames.messageBytes }
    /// Whether later commands wait for a subscription, or for its end.
    var isChangingSubscriptions: Bool { subscriptions?.isChanging == true }

    func noteActivity() { lastActivity = context.loop.nowMilliseconds }

    // MARK: Input

    /// Reads the next event from the client's frames. Returns false if nothing more can be read now.
    func readFrame() -> Bool {
        guard !isChangingSubscriptions, connection.hasRoom, connection.inputCount > 0, connection.mayTakeIn(messageBytes, isUnfinished: true) else {
            return false
        }
        noteActivity()
        switch connection.readInput({
            let next = frames.next($0)
            return (next.event, next.used)
        }) {
        case nil: return false
        case .message(_, let bytes)?: take(bytes)
        case .ping(let payload)?: send { WebSocketFrameWriter.append(.pong, payload.span, to: &$0) }
        case .pong?: break
        case .close(_, let payload)?: add(.endWebSocket(payload))
        case .violation(let code, let reason)?: close(code, reason, code == WebSocketCloseCode.messageTooBig ? .messageSize : .protocolError)
        }
        return true
    }

    private func add(_ step: UnfinishedWork.Step) { connection.begunWork.backlog.append(step) }

    private func take(_ message: [UInt8]) {
        guard dialect != .none else { return connection.close(.protocolError, .finishing) }
        if message.count > LargeRequest.bytesMin { return SidePlanning(client: connection).read(message, by: commands) }
        take(commands.read(message.span))
    }

    func take(_ outcome: WebSocketCommands.Outcome) {
        switch outcome {
        case .commands(let commands): for command in commands { add(step(for: command)) }
        case .malformed(let reason):
            // Webdis disconnects without a reply.
            if rules.isWebdis { return connection.close(.protocolError, .finishing) }
            add(.respond(GatewayAnswer(status: 400, message: reason), ResponseFraming()))
        }
    }

    private func step(for command: GatewayCommand) -> UnfinishedWork.Step {
        let subscription = SubscriptionCommand(command.arguments.span.extracting(command.name))
        if let refusal = connection.http.meter.refusal(of: 1, by: connection.owner, client.ip, login: client.loginHash) {
            return .respond(refusal, ResponseFraming())
        }
        if command.name.isEmpty { return .respond(.forbidden, ResponseFraming()) }
        if let answer = command.refusal(of: client, rules), subscription == nil || answer.status != 501 { return .respond(answer, ResponseFraming()) }
        var command = command
        command.run(as: CommandGate(client, rules).redisUser)
        if let subscription, !subscription.isSubscribe || command.argumentCount > 1 { return .subscription(subscription, command) }
        return rules.isWebdis && subscriptions?.isEmpty == false ? .refuseAfterSubscription : .run(command)
    }

    /// Subscribes or unsubscribes; later commands wait until that is complete. Returns false if it must wait itself.
    func change(_ subscription: SubscriptionCommand, _ command: GatewayCommand) -> Bool {
        let subscriptions = subscriptions ?? WebSocketSubscriptions(self, connection)
        self.subscriptions = subscriptions
        return subscriptions.change(subscription, command)
    }

    // MARK: Output

    /// Sends the frame that `write` appends.
    func send(_ write: (inout [UInt8]) -> Void) {
        var frame: [UInt8] = []
        write(&frame)
        send(frame)
    }

    func send(_ frame: [UInt8]) {
        noteActivity()
        connection.sendUnrequested(frame)
    }

    /// Sends a ping if it has been silent. This also detects clients that have left.
    func sweep(now: Int) {
        let interval = context.settings.http.gateway.heartbeatMilliseconds
        guard interval > 0, now - lastActivity >= interval else { return }
        send { WebSocketFrameWriter.append(.ping, Span(), to: &$0) }
    }

    // MARK: The end

    /// Answers the client's close frame (RFC 6455, section 5.5.1). Returns false while commands before it await their replies. Who
    /// closes while a command blocks does not want its reply.
    func answerClose(_ payload: [UInt8]) -> Bool {
        guard connection.inFlight.isEmpty || connection.isBlocked else { return false }
        send { WebSocketFrameWriter.append(.close, payload.span, to: &$0) }
        connection.close(.requested)
        return true
    }

    /// Closes with a reason, except for invalid text in Webdis mode.
    func close(_ code: UInt16, _ text: StaticString, _ reason: CloseReason) {
        if code != WebSocketCloseCode.invalidPayload || !rules.isWebdis { send { WebSocketFrameWriter.appendClose(code, text, to: &$0) } }
        connection.close(reason, .lingering)
    }

    func end() { subscriptions.take()?.end() }
}
