import Cluster
import Observability
import Upstream

/// Facts about a client, for its loop.
extension RESPConnection {
    var front: Front? { .resp }

    func facts(now: Int) -> ClientFacts? {
        guard let socket else { return nil }
        var facts = ClientFacts(
            front: "RESP", address: socket.peer.map { "\($0)" } ?? "", idleMilliseconds: idleMilliseconds(now: now), heldBytes: heldBytes)
        facts.name = String(decoding: session.state.name, as: UTF8.self)
        facts.user = pool.userName(session.state.identity)
        facts.database = session.state.database
        facts.isWaiting = isWaiting
        return facts
    }

    func listing(now: Int) -> ListedClient? {
        guard !isKilled, let facts = facts(now: now) else { return nil }
        let linkID = own?.link.serverID
        var client = ListedClient(id: session.keepsLink && !knowsNumber ? linkID ?? number.value : number.value)
        client.linkID = linkID
        (client.address, client.localAddress, client.name) = (facts.address, socket?.localAddress.map { "\($0)" } ?? "", facts.name)
        client.user = facts.user.isEmpty ? pool.ownUserName : facts.user
        (client.ageSeconds, client.idleSeconds) = (connectedMilliseconds(now: now) / 1000, idleMilliseconds(now: now) / 1000)
        (client.database, client.protocolVersion, client.isBlocked) = (session.state.database, session.state.protocolVersion, session.isBlocking)
        (client.inputBytes, client.outputBytes, client.heldBytes) = (pendingBytes, bufferedBytes, heldBytes)
        return client
    }

    var bufferedBytes: Int { socket?.unsentBytes ?? 0 }

    var inFlightWhileHeld: Int { pool.hasRoute || session.isBlocking || !session.isMatched ? 0 : session.awaitedCount }

    var heldBytes: Int { bufferedBytes + (setbacks?.input.capacity ?? 0) + session.keptBytes }

    func evict() { cutOff() }
}
