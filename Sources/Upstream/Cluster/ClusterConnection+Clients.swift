import Cluster
import Forwarding
import RESP

/// CLIENT LIST, INFO, KILL and UNBLOCK, which are about the proxy's clients.
///
///     request ──▶ a master runs it for nobody ──the user may──▶ all loops are asked ──▶ reply
extension ClusterConnection {
    /// An id that no server gives.
    private static let nobody = Array("\(Int64.max)".utf8)

    /// The client that has sent the request; nil if it is in no list, like one of HTTP.
    var ownListing: ListedClient? { link?.client.flatMap { context.clients[$0] }.flatMap(server.listing) }

    /// Adds the state that the client has here.
    func describe(_ client: inout ListedClient) {
        subscriptions.describe(&client)
        (client.queuedCount, client.isTracking, client.redirection) = (session.queuedCount, !tracking.isEmpty, relay?.target)
        client.command = lastPlace.flatMap { session.commands.table.name(at: $0) }
        client.inputBytes += unfinished?.byteCount ?? 0
    }

    /// Returns nil while others are being asked.
    func replyAboutClients(_ arguments: [[UInt8]]) -> [UInt8]? {
        if let answer {
            self.answer = nil
            if case .bulkString(let text) = answer { return ClusterReply.text(text, protocolVersion: session.protocolVersion) }
            var output: [UInt8] = []
            ReplyWriter.append(answer, protocolVersion: 2, to: &output)
            return output
        }
        // Earlier commands may change the client, or what its user may do.
        guard !isAsking, session.unansweredCount == 0, let master = anyMaster, let state = state(at: master) else { return nil }
        if let refusal = refusal(by: master.index) { return refusal }
        let words = arguments.map { String(decoding: $0, as: UTF8.self) }
        ask(master, Self.forNobody(arguments, words), carrying: state) { [weak self] answered in
            if let answered { master.recycle(answered.link) }
            switch answered?.answer {
            case nil, .error: self?.answered(answered?.answer)
            default: self?.reachClients(words[1].uppercased(), Array(words.dropFirst(2)))
            }
        }
        return nil
    }

    /// Returns a request that a server checks like the given one, but that is about none of its connections.
    private static func forNobody(_ arguments: [[UInt8]], _ words: [String]) -> [[UInt8]] {
        switch words[1].uppercased() {
        case "LIST": arguments.prefix(2) + [Array("ID".utf8), nobody]
        // Of two addresses, the last one counts.
        case "KILL": arguments.prefix(arguments.count == 3 ? 2 : .max) + [Array("ADDR".utf8), nobody]
        case "UNBLOCK" where Int(words[2]) != nil: arguments.prefix(2) + [nobody] + arguments.dropFirst(3)
        default: arguments
        }
    }

    private func reachClients(_ action: String, _ words: [String]) {
        guard socket != nil else { return }
        let asker = { @Sendable [owner] (context: LoopContext) in context.clients[owner] as? ClusterConnection }
        let own = ownListing
        do {
            switch action {
            case "INFO": answered(.bulkString(Array((own?.line ?? "").utf8)))
            case "LIST":
                server.find(try ClientSelection(list: words), kills: { _ in false }, { asker($0)?.answered(.bulkString($1.flatMap(\.line.utf8))) })
            case "KILL":
                let selection = try ClientSelection(kill: words, asker: own?.id)
                server.find(selection, kills: { $0.id != own?.id }, { asker($0)?.killed($1, byAddress: words.count == 1, asker: own?.id) })
            default:
                server.unblock(words.first.flatMap { Int($0) } ?? 0, isError: words.last?.uppercased() == "ERROR") { asker($0)?.answered($1) }
            }
        } catch {
            answered(.error(error.text))
        }
    }

    /// Answers CLIENT KILL. A client that kills itself gets the reply first.
    private func killed(_ clients: [ListedClient], byAddress: Bool, asker: Int?) {
        if clients.contains(where: { $0.id == asker }) { quit(isReset: true) }
        answered(!byAddress ? .integer(Int64(clients.count)) : clients.isEmpty ? .error("ERR No such client") : .simpleString("OK"))
    }
}
