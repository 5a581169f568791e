import Bytes
import EventLoop
import Forwarding
import Gateway
import Upstream
import WebSocket

/// A connection that has become a WebSocket: a message contains one or more commands, and each reply is a frame.
///
/// Frames are read on while commands wait, so that a ping gets its pong, and a close frame counts as the end of the client's input.
final class WebSocketSession {
    /// The memory of a waiting message besides its content, in bytes.
    private static let messageOverheadBytes = 64

    /// Keeps the session until it calls ``end()``.
    private let connection: HTTPConnection
    private let dialect: WebSocketStart.Dialect
    let client: GatewayClient
    let commands: WebSocketCommands
    private var frames: WebSocketFrameReader { didSet { heldMessage.change(to: frames.messageBytes) } }
    /// An incomplete message counts like an incomplete request.
    private var heldMessage = HeldBytes(isUnfinished: true)
    /// The messages that have arrived behind a waiting command, and perhaps a violation after them.
    private var waiting = FirstInFirstOut<WebSocketFrameReader.Event>()
    private var waitingBytes = HeldBytes()
    /// The payload of the client's close frame, until that is answered.
    private var farewell: [UInt8]?
    private(set) var subscriptions: WebSocketSubscriptions?
    /// When something was last sent or received.
    private var lastActivity: Int

    private var context: LoopContext { connection.context }
    private var rules: GatewayRules { connection.rules }

    init(_ start: WebSocketStart, on connection: HTTPConnection) {
        let rules = connection.rules
        (self.connection, dialect, lastActivity) = (connection, start.dialect, connection.context.loop.nowMilliseconds)
        client = start.client.connected(from: connection.socket?.peer?.ip)
        commands = WebSocketCommands(isRaw: start.dialect == .raw, database: CommandGate(client, rules).database, commandsMax: rules.batchCommandsMax)
        frames = WebSocketFrameReader(messageBytesMax: rules.webSocketMessageBytesMax, checksText: start.dialect != .raw)
    }

    var isRaw: Bool { dialect == .raw }
    /// Bytes of the incomplete message, and of those that wait.
    var messageBytes: Int { frames.messageBytes + waitingBytes.count }
    var hasWaitingMessages: Bool { !waiting.isEmpty }
    /// Whether later commands wait for a subscription, or for its end.
    var isChangingSubscriptions: Bool { subscriptions?.isChanging == true }

    func noteActivity() { lastActivity = context.loop.nowMilliseconds }

    // MARK: Input

    /// Plans the commands of the next message. Returns false if there is none, or no room for it.
    func takeMessage() -> Bool {
        guard !isChangingSubscriptions, connection.hasRoom else { return false }
        switch waiting.isEmpty ? readMessage() : takeWaiting() {
        case .message(_, let bytes)?: take(bytes)
        case .violation(let code, let reason)?: close(code, reason, code == WebSocketCloseCode.messageTooBig ? .messageSize : .protocolError)
        default: return false
        }
        return true
    }

    /// Reads on behind a waiting command.
    func readAhead(upTo bytesMax: Int) {
        while waitingBytes.count <= bytesMax, let event = readMessage() {
            waiting.append(event)
            waitingBytes.change(to: waitingBytes.count + Self.size(of: event))
        }
    }

    private func takeWaiting() -> WebSocketFrameReader.Event {
        let event = waiting[0]
        // The queue would keep the message's memory for a while.
        waiting[0] = .pong
        waiting.dropFirst()
        if waiting.isEmpty {
            waiting.releaseMemory()
        }
        waitingBytes.change(to: waitingBytes.count - Self.size(of: event))
        return event
    }

    private static func size(of event: WebSocketFrameReader.Event) -> Int {
        guard case .message(_, let bytes) = event else { return messageOverheadBytes }
        return messageOverheadBytes + bytes.count
    }

    /// Returns the next message or violation, and acts on the control frames before it.
    private func readMessage() -> WebSocketFrameReader.Event? {
        while let socket = connection.socket, connection.inputCount > 0, connection.hasRoomForReplies,
            connection.mayTakeIn(frames.messageBytes, isUnfinished: true)
        {
            noteActivity()
            let event = connection.readInput { input in
                let next = frames.next(input)
                return (next.event, next.used)
            }
            switch event {
            case .ping(let payload)?: send { WebSocketFrameWriter.append(.pong, payload.span, to: &$0) }
            case .pong?: break
            case .close(_, let payload)?:
                farewell = payload
                connection.streamReachedEnd(socket)
            case .message?, .violation?, nil: return event
            }
        }
        return nil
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
        subscriptions?.giveUpIfOverdue()
        let interval = context.settings.http.gateway.heartbeatMilliseconds
        // After the client's end, pings would only keep its wait from running out.
        guard interval > 0, now - lastActivity >= interval, !connection.hasEnded else { return }
        send { WebSocketFrameWriter.append(.ping, Span(), to: &$0) }
    }

    // MARK: The end

    /// Answers the client's close frame as the connection ends (RFC 6455, section 5.5.1). Returns false if there was none.
    func answerClose(on socket: StreamSocket) -> Bool {
        guard let payload = farewell.take() else { return false }
        var frame: [UInt8] = []
        WebSocketFrameWriter.append(.close, payload.span, to: &frame)
        if connection.unfinished?.replies?.holdWhileSending(frame) == nil {
            socket.send(frame)
        }
        return true
    }

    /// Closes with a reason, except for invalid text in Webdis mode.
    func close(_ code: UInt16, _ text: StaticString, _ reason: CloseReason) {
        farewell = nil
        if code != WebSocketCloseCode.invalidPayload || !rules.isWebdis { send { WebSocketFrameWriter.appendClose(code, text, to: &$0) } }
        connection.close(reason, .lingering)
    }

    func end() { subscriptions.take()?.end() }
}
