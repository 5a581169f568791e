import Cluster
import Forwarding
import RESP

/// Finds clients on all loops. The nodes know none of them: they see only links.
///
/// Sources: https://redis.io/docs/latest/commands/client-unblock/ and https://redis.io/docs/latest/commands/client-kill/
extension ClusterServer {
    /// Finds the clients of `selection` on one loop after another. `done` is called on this loop.
    ///
    /// - Parameter kills: whether a client that is found is disconnected.
    func find(
        _ selection: ClientSelection, kills: @escaping @Sendable (ListedClient) -> Bool,
        _ done: @escaping @Sendable (LoopContext, [ListedClient]) -> Void
    ) {
        let (pool, here) = (pool.index, context.index)
        @Sendable func search(_ loop: Int, from context: LoopContext, after found: [ListedClient]) {
            let isAsked = context.tell(loop) { other in
                let cluster = other.pools.indices.contains(pool) ? other.pools[pool].cluster : nil
                search(loop + 1, from: other, after: found + (cluster?.findHere(selection, kills: kills) ?? []))
            }
            if !isAsked { _ = context.tell(here) { done($0, found) } }
        }
        search(0, from: context, after: [])
    }

    private func findHere(_ selection: ClientSelection, kills: (ListedClient) -> Bool) -> [ListedClient] {
        (0..<context.clients.slotCount).compactMap { slot in
            guard let client = context.clients[slot: slot], client.pool === pool, let listed = listing(of: client), selection.includes(listed) else {
                return nil
            }
            if kills(listed) { client.kill() }
            return listed
        }
    }

    /// Returns what the front knows of `client`, with the state of its own link.
    func listing(of client: any FrontConnection) -> ListedClient? {
        guard var listed = client.listing(now: context.loop.nowMilliseconds) else { return nil }
        listed.linkID.flatMap(connection)?.describe(&listed)
        return listed
    }

    /// Ends the blocking command of the connection with `number`, on any loop. `done` is called on this loop, with the answer.
    func unblock(_ number: Int, isError: Bool, _ done: @escaping @Sendable (LoopContext, ReplyValue) -> Void) {
        let (pool, here) = (pool.index, context.index)
        _ = context.tell((max(1, number) - 1) % context.loopCount) { other in
            let answered = { (answer: ReplyValue) in _ = other.tell(here) { done($0, answer) } }
            guard other.pools.indices.contains(pool), let cluster = other.pools[pool].cluster else { return answered(.integer(0)) }
            cluster.unblockHere(number, isError: isError, answered)
        }
    }

    private func unblockHere(_ number: Int, isError: Bool, _ done: @escaping (ReplyValue) -> Void) {
        guard let place = connection(number)?.nodeLinks.first(where: { $0.isOwn && $0.link.hasOnlyBlockingCommand }),
            let id = place.link.link?.serverID
        else { return done(.integer(0)) }
        let node = context.pools[place.node]
        let question = ServerQuestion(CommandWriter.encode("CLIENT", "UNBLOCK", String(id), isError ? "ERROR" : "TIMEOUT")) { answered in
            if let answered { node.recycle(answered.link) }
            done(answered?.answer ?? .integer(0))
        }
        guard let link = node.link(carrying: SessionState(), for: question) else { return done(.integer(0)) }
        if link.isReady { question.linkBecameReady(link) }
    }
}
