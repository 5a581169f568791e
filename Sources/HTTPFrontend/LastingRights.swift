import Gateway
import WebSocket

/// Applies changed rules to what an HTTP client has begun and may last long: a WebSocket, a stream of events, a command that blocks. Each new
/// command is checked anyway.
struct LastingRights {
    let client: HTTPConnection

    func check() {
        if let webSocket = client.webSocket {
            let mayStay =
                webSocket.client.isAccepted(by: client.rules) && webSocket.subscriptions?.areAllowed(by: client.rules) != false
                && refusalOfBlocked(webSocket.client) == nil
            if !mayStay { webSocket.close(WebSocketCloseCode.policyViolation, "The rules have changed.", .refused) }
        } else if let stream = client.stream, let sender = stream.command.sender {
            if refusal(of: stream.command, sender.client) != nil { stream.end(with: .forbidden) }
        } else if let sender = client.unfinished?.blocked?.sender, let answer = refusalOfBlocked(sender.client), let shown = client.inFlight.first {
            // The connection ends with the command, so that the client takes nothing more.
            client.responder.respond(answer, shown.framing.closing)
        }
    }

    /// Returns why the command that blocks may no longer do so; nil if it may, or if none does.
    private func refusalOfBlocked(_ sender: GatewayClient) -> GatewayAnswer? {
        client.isBlocked ? client.unfinished?.blocked.flatMap { refusal(of: $0, sender) } : nil
    }

    private func refusal(of command: GatewayCommand, _ sender: GatewayClient) -> GatewayAnswer? {
        let (sender, rules) = (sender.connected(from: client.socket?.peer?.ip), client.rules)
        guard sender.isAccepted(by: rules) else {
            return sender.address.refusal(by: rules) ?? (rules.credentials == nil ? .wrongToken : .unauthorized)
        }
        return command.refusal(of: sender, rules) ?? (CommandGate(sender, rules).redisUser == command.presentation.redisUser ? nil : .forbidden)
    }
}
