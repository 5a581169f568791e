import Gateway
import HTTP1
import Rendering

extension HTTPConnection {
    /// The next step for a request.
    enum Step {
        case respond(GatewayAnswer, ResponseFraming)
        /// Tell the waiting client to send its body (`100 Continue`, RFC 9110, section 10.1.1).
        case proceed
        case run(GatewayCommand)
        /// Answer with a reply that is already known.
        case reply(ReplyPresentation, [UInt8])
        /// Switch to a WebSocket.
        case upgrade(WebSocketStart)
        /// Run several commands, one after another.
        case batch(GatewayBatch)
        /// Run several commands as one transaction.
        case transaction(GatewayBatch)
        /// Refuse a command, which may be part of a batch.
        case refusedPart(GatewayAnswer, ReplyPresentation)
        /// WebSocket: subscribe or unsubscribe.
        case subscription(SubscriptionCommand, GatewayCommand)
        /// WebSocket in Webdis mode: refuse a command, because only subscriptions are allowed now.
        case refuseAfterSubscription
        /// WebSocket: answer the client's close frame with the same payload, once all commands before it are answered.
        case endWebSocket([UInt8])
    }

    /// Starts `step`. Returns false if it must wait.
    func begin(_ step: Step) -> Bool {
        if case .run(let command) = step { return run(command) }
        if case .transaction(let batch) = step { return run(batch) }
        if case .batch(let batch) = step { return runParts(of: batch) }
        if case .endWebSocket(let payload) = step { return webSocket?.answerClose(payload) ?? true }
        guard inFlight.isEmpty else { return false }
        if case .subscription(let subscription, let command) = step, let webSocket { return webSocket.change(subscription, command) }
        switch step {
        case .respond(let answer, let framing): respond(answer, framing)
        case .proceed: socket?.send(Array(ResponseHead.continuing.description.utf8))
        case .reply(let shown, let reply): respond(shown, reply: reply)
        case .upgrade(let start):
            begunWork.webSocket = WebSocketSession(start, on: self)
            context.counters.countResponse(status: 101, .own)
            socket?.send(start.response)
        case .refuseAfterSubscription: webSocket?.send { WebSocketAnswer.append(text: "Command not allowed after subscribe", to: &$0) }
        case .refusedPart(let answer, let shown): respond(answer, shown)
        case .run, .batch, .transaction, .subscription, .endWebSocket: break
        }
        return true
    }
}
