import Forwarding
import RESP
import Upstream

/// The client number that HELLO reports, and requests that name a client by it.
///
///     CLIENT UNBLOCK n ──its loop knows the link that it waits on──▶ CLIENT UNBLOCK of that link
///     CLIENT KILL ID n ──the client exists──▶ Redis is asked, and knows none ──if the user may──▶ the client is disconnected
extension RESPConnection {
    var number: ClientNumber { ClientNumber(loop: context.index, owner) }

    /// Handles a request that names a client by its number.
    func reach(_ client: NamedClient, _ request: [UInt8]) -> StepResult {
        if isAccessOverdue || isRefusing { return refuseIfOverdue(1) }
        // A search for another client may be left over from a refused request.
        guard let search = context.searches[owner], search.number == client.number else {
            context.find(client.number, for: owner, pool: pool.index)
            return .waits
        }
        guard case .ended(let found) = search.state else { return .waits }
        // The result is valid only now.
        context.searches[owner] = nil
        var sent = request
        if client.action == .unblock, let linkID = found?.linkID {
            sent = NamedClient.request(RequestArguments.all(of: request.span), linkID: linkID)
        }
        // Redis knows no client with this number, but it checks whether the user may run the command.
        let isSpared = found == nil || client.action == .killOthers && client.number == number
        return translate(.client(isSpared ? client.spared : client), sent: sent, request)
    }

    /// Returns the reply to HELLO or CLIENT ID on the client's own link, with the client's number in place of the link's id; nil
    /// for other replies.
    func withClientNumber(_ reply: Span<UInt8>, isID: Bool) -> [UInt8]? {
        if isID { return knowsNumber ? Array(":\(number.value)\r\n".utf8) : nil }
        // The client has been told the link's id before.
        if session.keepsLink, !knowsNumber { return nil }
        guard reply.count > 0, reply[0] == UInt8(ascii: "%") || reply[0] == UInt8(ascii: "*") else { return nil }
        var replies = ReplyStream(bytesMax: reply.count + 1)
        reply.withUnsafeBytes { replies.append($0) }
        guard let facts = try? replies.next(), facts.elements?.contains(where: { $0.text == "proto" }) == true else { return nil }
        knowsNumber = true
        return GreetingReply.make(facts, protocolVersion: session.state.protocolVersion, clientID: Int64(number.value))
    }
}

extension RESPConnection {
    /// Returns the id of the client's own link. No other client gets the link afterwards, because a command with this id may
    /// still arrive.
    func disclosedLinkID() -> Int? {
        guard session.isPinned, let link = own?.link else { return nil }
        link.isSpent = true
        return link.serverID
    }

    /// Disconnects the client after sending its pending output.
    func kill() {
        isKilled = true
        context.loop.atTurnEnd { [self] in leave(lingering: true) }
    }

    func searchEnded() {
        processPending()
        if hasEnded { closeWhenSettled() }
    }
}
