import EventLoop
import Forwarding
import Observability

/// Events of links, some of which all loops must know.
extension LoopContext {
    /// Notes that a server denied being a usable master, with `-READONLY` or a similar error. If such errors are believed, the
    /// master is doubted.
    public func masterDenied(_ pool: UpstreamPool, isReadOnly: Bool) {
        if isReadOnly { pool.counters.readOnlyReplies += 1 }
        if pool.believesDenials { events?.doubted(pool) }
    }

    func linkFailed(_ pool: UpstreamPool, _ text: String) {
        log.debug("link failed", metadata: ["loop": "\(index)", "error": "\(text)"])
        events?.linkFailed(pool)
    }

    /// Keeps new requests away from the present links to `server`.
    public func linksMayBeSilent(to server: SocketAddress) {
        for pool in pools where pool.serverGroup == nil && pool.lastAddress == "\(server)" {
            pool.links.retireAll()
        }
    }

    /// Logs that a link was not clean when it was returned, and the commands before. This must never happen.
    func foundUncleanLink(_ differences: [String], _ trail: [String]) {
        log.error(
            "a client has left state on its connection to Redis; the connection is closed",
            metadata: ["found": "\(differences.joined(separator: " "))", "after": "\(trail.joined(separator: ", "))"])
    }

    /// Counts and logs a reply that answers no request.
    public func sawSurplusReply(at pool: UpstreamPool, isShared: Bool) {
        counters.surplusReplies += 1
        let effect = isShared ? "clients of this shared connection may have got each other's replies" : "no other client gets this connection"
        boundReached(
            isShared ? "one reply for each shared request" : "one reply for each request", "Redis has sent a reply that answers no request",
            ["pool": "\(pool.topology.masterName)", "server": "\(pool.lastAddress)", "effect": "\(effect)"])
    }

    /// Notes on all loops that a client was told its link's id.
    func noteLinkID(_ id: Int, as number: ClientNumber, pool: Int) {
        tellAll { context in
            guard context.knownLinkIDs.indices.contains(pool) else { return }
            context.knownLinkIDs[pool].insert(id, of: number)
            if context.pools[pool].waiters.count > 0 { context.pools[pool].waiters.wakeLater() }
        }
    }

    /// Calls `action` with the client of `number`, on its loop, if it is still there.
    package func tell(_ number: ClientNumber, pool: Int, _ action: @escaping @Sendable (any FrontConnection) -> Void) {
        _ = tell(number.loop) { $0.client(number, pool: pool).map(action) }
    }

    /// Notes on all loops that a link with a known id is gone.
    func forgetLinkID(_ id: Int, as number: ClientNumber, pool: Int) {
        tellAll { if $0.knownLinkIDs.indices.contains(pool) { $0.knownLinkIDs[pool].remove(id, of: number) } }
    }

    /// Notes a change to the server's scripts, on all loops if it is new.
    public func noteScriptEvent(_ event: ScriptEvent, _ pool: UpstreamPool) {
        guard pool.scripts.note(event) else { return }
        tellOthers { [index = pool.index] in if $0.pools.indices.contains(index) { _ = $0.pools[index].scripts.note(event) } }
    }

    /// Logs a Redis client's command that was sent alone and timed.
    func logTimed(_ words: [String], _ microseconds: Int, of owner: RequestLedger.Owner) {
        guard let client = clients[router(owner)?.client ?? owner]?.facts(now: loop.nowMilliseconds), client.front == "RESP" else { return }
        logAccess(client, words, microseconds)
    }

    /// Returns the name of a command and its key. Any other argument can be a password, and so can a name that no server knows.
    package func shownWords(of beginning: Span<UInt8>) -> [String] {
        guard let command = ShownCommand(beginning) else { return [] }
        let name: [UInt8] = Array(command.name.utf8)
        let isKnown: Bool = commands.catalog.table.place(of: name.span, second: Span()) != nil
        return isKnown ? [command.name, command.key].compactMap(\.self) : ["(unknown)"]
    }
}
