import Fanout
import Forwarding
import RESP

/// One CLIENT LIST, INFO, KILL or UNBLOCK behind routes or a cluster. It is about the proxy's clients, which no server knows.
///
///     request ──▶ a master runs it for nobody ──the user may──▶ all loops are asked ──▶ reply
///
/// Sources: https://redis.io/docs/latest/commands/client-unblock/ and https://redis.io/docs/latest/commands/client-kill/
final class ClientCommand {
    /// An id that no server gives.
    private static let nobody = Array("\(Int64.max)".utf8)

    private unowned let router: Router
    private let action: String
    private let words: [String]
    /// Nil once the master has permitted the request.
    private var question: MasterQuestion?
    private var answer: ReplyValue?

    /// Returns nil for CLIENT INFO of a client that is in no list, like one of HTTP.
    init?(_ arguments: [[UInt8]], _ router: Router) {
        let all = arguments.map { String(decoding: $0, as: UTF8.self) }
        (self.router, action, words) = (router, all[1].uppercased(), Array(all.dropFirst(2)))
        guard action != "INFO" || own != nil else { return nil }
        // A server checks it like the client's request, but it is about none of its connections.
        let forNobody: [[UInt8]] =
            switch action {
            case "LIST": arguments.prefix(2) + [Array("ID".utf8), Self.nobody]
            // Of two addresses, the last one counts.
            case "KILL": arguments.prefix(arguments.count == 3 ? 2 : .max) + [Array("ADDR".utf8), Self.nobody]
            case "UNBLOCK" where Int(all[2]) != nil: arguments.prefix(2) + [Self.nobody] + arguments.dropFirst(3)
            default: arguments
            }
        question = MasterQuestion(forNobody, to: router.group, as: router.links.state) { [unowned router] in router.proceed() }
    }

    /// The client that has sent the request; nil if it is in no list.
    private var own: ListedClient? { router.client.flatMap { router.context.clients[$0] }.flatMap(router.group.listing) }

    /// Returns nil while others are being asked.
    func reply() -> [UInt8]? {
        // Earlier commands may change the client, or what its user may do.
        if router.session.unansweredCount == 0, let permission = question?.poll() {
            question = nil
            if case .error = permission { answer = permission } else { reachClients() }
        }
        guard let answer else { return nil }
        if case .bulkString(let text) = answer { return ClusterReply.text(text, protocolVersion: router.session.protocolVersion) }
        return ReplyWriter.bytes(of: answer, protocolVersion: 2)
    }

    private func reachClients() {
        let asker = { @Sendable [owner = router.links.owner] (context: LoopContext) in context.router(owner)?.connection?.clientCommand }
        let ownID = own?.id
        do {
            switch action {
            case "INFO": answer = .bulkString(Array((own?.line ?? "").utf8))
            case "LIST": find(try ClientSelection(list: words), kills: { _ in false }, { asker($0)?.answered(.bulkString($1.flatMap(\.line.utf8))) })
            case "KILL": find(try ClientSelection(kill: words, asker: ownID), kills: { $0.id != ownID }, { asker($0)?.killed($1, asker: ownID) })
            default: unblock(isError: words.last?.uppercased() == "ERROR") { asker($0)?.answered($1) }
            }
        } catch {
            answer = .error(error.text)
        }
    }

    private func answered(_ answer: ReplyValue) {
        self.answer = answer
        router.proceed()
    }

    /// Answers CLIENT KILL. A client that kills itself gets the reply first.
    private func killed(_ clients: [ListedClient], asker: Int?) {
        if clients.contains(where: { $0.id == asker }) { router.endAfterReplies(.killed) }
        answered(words.count > 1 ? .integer(Int64(clients.count)) : clients.isEmpty ? .error("ERR No such client") : .simpleString("OK"))
    }

    /// Finds the clients of `selection` on one loop after another. `done` is called on this loop.
    ///
    /// - Parameter kills: whether a client that is found is disconnected.
    private func find(
        _ selection: ClientSelection, kills: @escaping @Sendable (ListedClient) -> Bool,
        _ done: @escaping @Sendable (LoopContext, [ListedClient]) -> Void
    ) {
        let (pool, here) = (router.pool.index, router.context.index)
        @Sendable func search(_ loop: Int, from context: LoopContext, after earlier: [ListedClient]) {
            let isAsked = context.tell(loop) { other in
                var found = earlier
                for slot in 0..<other.clients.slotCount {
                    guard let client = other.clients[slot: slot], client.pool.index == pool,
                        let listed = client.pool.serverGroup?.listing(of: client),
                        selection.includes(listed)
                    else { continue }
                    if kills(listed) { client.kill(.killed) }
                    found.append(listed)
                }
                search(loop + 1, from: other, after: found)
            }
            if !isAsked { _ = context.tell(here) { done($0, earlier) } }
        }
        search(0, from: router.context, after: [])
    }

    /// Ends the blocking command of the named client, on any loop. `done` is called on this loop, with the answer.
    private func unblock(isError: Bool, _ done: @escaping @Sendable (LoopContext, ReplyValue) -> Void) {
        let (pool, here) = (router.pool.index, router.context.index)
        let number = words.first.flatMap { Int($0) }.flatMap { ClientNumber($0) }
        let isAsked = router.context.tell(number?.loop ?? -1) { other in
            let answered = { (answer: ReplyValue) in _ = other.tell(here) { done($0, answer) } }
            guard let number,
                let blocked = other.client(number, pool: pool)?.blockedLink ?? other.routers.router(numbered: number, pool: pool)?.links.blockedLink,
                let id = blocked.serverID
            else { return answered(.integer(0)) }
            let question = ServerQuestion(CommandWriter.encode("CLIENT", "UNBLOCK", String(id), isError ? "ERROR" : "TIMEOUT")) { result in
                if let link = result?.link { link.pool.idle.takeBack(link) }
                answered(result?.answer ?? .integer(0))
            }
            if !question.ask(at: blocked.pool, as: SessionState()) { answered(.integer(0)) }
        }
        if !isAsked { answer = .integer(0) }
    }
}
