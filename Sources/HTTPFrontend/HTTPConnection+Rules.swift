import Access
import Forwarding
import Gateway
import Upstream
import WebSocket

/// The Redis users for an HTTP client's commands, and what happens to continuing responses when the rules change.
extension HTTPConnection {
    /// Returns the Redis user that a command runs as (``SessionState/identity``); nil if there are too many.
    func identity(of shown: borrowing ReplyPresentation) -> Int? { identity(of: shown.redisUser) }

    func identity(of user: RedisUser?) -> Int? {
        guard let user else { return 0 }
        return pool.identity(user: user.name, password: user.password.revealedBytes, isConfigured: true)
    }

    /// Returns nil if the client may subscribe as that user. Otherwise the command must wait until that is known, or has been
    /// refused.
    func mayListen(as identity: Int, _ shown: borrowing ReplyPresentation) -> LinkAnswer? {
        guard identity != 0 else { return refusalWithoutPassword(shown) }
        switch pool.sharedLinks.link(carrying: SessionState(identity: identity), slot: Int(owner.slot)) {
        case .ready:
            stopWaiting()
            return nil
        case .refused(let text): return refuse(text, identity, shown)
        case .waiting, .exhausted, .accessChanged:
            waitForMaster()
            return .waits
        }
    }

    /// Returns nil if Redis serves this client without a password. Otherwise the command must wait until that is known, or has
    /// been refused.
    func refusalWithoutPassword(_ shown: borrowing ReplyPresentation) -> LinkAnswer? {
        if isServedWithoutPassword { return nil }
        switch pool.access.verdictOnNewcomers() {
        case .served:
            isServedWithoutPassword = true
            return nil
        case .refused: return inFlight.isEmpty ? refuse(UpstreamPool.wantsPassword, 0, shown) : .waits
        case .unknown:
            if inFlight.isEmpty { waitForMaster() }
            return .waits
        }
    }

    /// Answers a command whose link Redis refused with this error text.
    func refuse(_ text: String, _ identity: Int, _ shown: borrowing ReplyPresentation) -> LinkAnswer {
        dropLink()
        let isOfUser = ["WRONGPASS", "NOAUTH", "ERR AUTH"].contains { text.hasPrefix($0) }
        if identity != 0, isOfUser {
            context.refusedClient(socket, .http, user: shown.redisUser?.name, "refused by Redis")
            return refuse(.redisUserRefused, shown)
        }
        respond(copy shown, reply: Array("-\(text)\r\n".utf8))
        return .done
    }

    func refuse(_ answer: GatewayAnswer, _ shown: borrowing ReplyPresentation) -> LinkAnswer {
        respond(answer, copy shown)
        return .done
    }

    // MARK: Changed rules

    func gatewayRulesChanged() {
        let rules = rules
        if let webSocket {
            // Each new command is checked anyway. What lasts must be checked here.
            let client = webSocket.client
            let mayStay =
                client.isAccepted(by: rules) && webSocket.subscriptions?.areAllowed(by: rules) != false && refusalOfBlocked(client, rules) == nil
            if !mayStay { webSocket.close(WebSocketCloseCode.policyViolation, "The rules have changed.") }
        } else if let stream, let sender = stream.command.sender {
            if refusal(of: stream.command, sender.client, rules) != nil { stream.end(with: .forbidden) }
        } else if let sender = unfinished?.blocked?.sender, let answer = refusalOfBlocked(sender.client, rules) {
            endBlocked(answer)
        }
    }

    /// Returns why the command that blocks may no longer do so; nil if it may, or if none does.
    private func refusalOfBlocked(_ client: GatewayClient, _ rules: GatewayRules) -> GatewayAnswer? {
        guard isBlocked, let command = unfinished?.blocked else { return nil }
        return refusal(of: command, client, rules)
    }

    /// Returns why a command that has begun may not go on under new rules; nil if it may.
    private func refusal(of command: GatewayCommand, _ client: GatewayClient, _ rules: GatewayRules) -> GatewayAnswer? {
        let client = client.connected(from: socket?.peer?.ip)
        guard client.isAccepted(by: rules) else { return rules.credentials == nil ? .wrongToken : .unauthorized }
        if let answer = command.refusal(of: client, rules) { return answer }
        return CommandGate(client, rules).redisUser == command.presentation.redisUser ? nil : .forbidden
    }

    /// Ends the command that blocks, so that the client takes nothing more, and the connection with it.
    private func endBlocked(_ answer: GatewayAnswer) {
        let shown = inFlight.removeFirst()
        inFlight.releaseMemory()
        dropLink()
        respond(answer, shown.framing.closing)
    }
}
