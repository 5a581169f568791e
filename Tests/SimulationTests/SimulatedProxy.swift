import Forwarding
import RESP

/// Connects the proxy's state machines to simulated links and clients, as Worker, UpstreamPool, SharedLink and RESPConnection connect
/// them to sockets: `FenceRound`, `RouteGate`, `SharedLinkSession`, `OwnLinkReplies`, `ClientSession`. It decides nothing itself.
final class SimulatedProxy {
    /// A client's connection to the proxy.
    final class Client {
        let owner: RequestLedger.Owner
        /// The worker loop that serves it.
        let loop: Int
        var session: ClientSession
        var input: [UInt8] = []
        var returned: [ReturnedRequest] = []
        var own: ModelLink?
        var ownReplies = OwnLinkReplies(nestingDepthMax: 8)
        /// Everything that the proxy has sent to the client.
        var output: [UInt8] = []
        var isClosed = false

        init(_ index: Int, loop: Int, _ rules: SessionRules) {
            owner = RequestLedger.Owner(slot: UInt32(index), generation: 1)
            self.loop = loop
            session = ClientSession(rules)
        }
    }

    /// One worker loop: its gate to the master, and its shared link.
    final class Loop {
        var gate = RouteGate<ModelServer>()
        var link: ModelLink?
        var session = SharedLinkSession()
        /// Messages from the control loop that have not been handled yet, oldest first.
        var mailbox: [FenceRound<Place>.Action] = []
        /// Generations whose links this loop has cut, not yet known to the control loop.
        var cut: [UInt64] = []
    }

    struct Place: Equatable {
        let server: ModelServer
        static func == (one: Place, other: Place) -> Bool { one.server === other.server }
    }

    static let loopCount = 2
    private var round = FenceRound<Place>(loopCount: SimulatedProxy.loopCount)
    private(set) var loops = (0..<SimulatedProxy.loopCount).map { _ in Loop() }
    private(set) var clients: [Client] = []
    private(set) var links: [ModelLink] = []
    private var linkCount = 0
    private var isRefusing = false
    private var now = 0
    /// Called when a link is cut because its server is no longer the master.
    var cut: ((ModelLink) -> Void)?
    /// Called when a client's bytes are passed to a link.
    var submitted: ((Client, [UInt8]) -> Void)?

    init(clients count: Int) {
        let rules = SessionRules(limits: RESPLimits(), authentication: nil, transactions: TransactionTrust(isPossible: true))
        clients = (0..<count).map { Client($0, loop: $0 % Self.loopCount, rules) }
    }

    // MARK: The way to the master

    /// The master that at least one loop sends to.
    var master: ModelServer? { loops.lazy.compactMap(\.gate.route).first }

    /// The control loop has lost the master.
    func close() { post(round.closed()) }

    /// The control loop has decided for `server`.
    func decide(for server: ModelServer) { post(round.routed(to: Place(server: server))) }

    private func post(_ actions: [FenceRound<Place>.Action]) { for loop in loops { loop.mailbox += actions } }

    /// One loop handles its next message, or tells the control loop that it has cut its links. Returns false if there was nothing to do.
    func deliver(to index: Int) -> Bool {
        let loop = loops[index]
        guard let message = loop.mailbox.first else {
            guard let generation = loop.cut.first else { return false }
            loop.cut.removeFirst()
            post(round.loopFenced(index, generation: generation))
            return true
        }
        loop.mailbox.removeFirst()
        now += 1
        switch message {
        case .fence(let generation):
            loop.gate.closed()
            for link in links where self.loop(of: link) == index {
                lose(link)
                cut?(link)
            }
            loop.cut.append(generation)
        case .open(let place, let generation, _):
            loop.gate.opened(place.server, generation: generation, now: now)
            for client in clients where client.loop == index { process(client) }
        case .suspend(let hold): _ = loop.gate.held(hold, now: now)
        }
        return true
    }

    /// Handles all messages.
    func settle() { while (0..<Self.loopCount).contains(where: { deliver(to: $0) }) {} }

    /// Lets every client try again.
    func retry() { for client in clients { process(client) } }

    /// Ends the hold time on loops without a master: commands that are still waiting are refused.
    func refuseHeld() {
        isRefusing = true
        for client in clients where !loops[client.loop].gate.isOpen { process(client) }
        isRefusing = false
    }

    // MARK: Links

    private func loop(of link: ModelLink) -> Int {
        loops.firstIndex { $0.link === link } ?? clients.first { $0.own === link }?.loop ?? 0
    }

    private func makeLink(_ loop: Loop) -> ModelLink? {
        guard let server = loop.gate.route, server.role != .dead else { return nil }
        linkCount += 1
        let link = ModelLink(linkCount, server)
        links.append(link)
        return link
    }

    private func remove(_ link: ModelLink) {
        link.isOpen = false
        links.removeAll { $0 === link }
    }

    /// Handles the loss of `link`.
    func lose(_ link: ModelLink) {
        guard link.isOpen else { return }
        remove(link)
        if let loop = loops.first(where: { $0.link === link }) { return sharedLinkEnded(loop, link) }
        if let client = clients.first(where: { $0.own === link }) { ownLinkLost(client, link, ranNot: false) }
    }

    /// Returns whether nothing more may be sent on `link`, because its server has denied to be a master.
    func isDisowned(_ link: ModelLink) -> Bool { loops.contains { $0.link === link && $0.session.isDisowned } }

    func received(_ bytes: [UInt8], on link: ModelLink) {
        guard link.isOpen else { return }
        if let loop = loops.first(where: { $0.link === link }) {
            readShared(bytes, loop, link)
        } else if let client = clients.first(where: { $0.own === link }) {
            readOwn(bytes, client, link)
        }
    }

    // MARK: The shared link of a loop

    private func readShared(_ newBytes: [UInt8], _ loop: Loop, _ link: ModelLink) {
        let bytes = newBytes.withUnsafeBytes { loop.session.joined(with: $0) } ?? newBytes
        var start = 0
        while start < bytes.count {
            let client = loop.session.ledger.next.flatMap { owner in clients.first { $0.owner == owner } }
            switch loop.session.read(bytes.span, from: start, .together, trust: SharedLinkSession.Trust(believesDenials: true)) {
            case .replies(let count, let end, let next):
                client?.output += bytes[start..<end]
                client?.session.repliesArrived(count)
                if count > 0, let client { process(client) }
                start = next
            case .lacksReplicas(_, _, let next), .refused(_, _, _, let next), .denied(_, let next): start = next
            case .push(_, let next): start = next
            case .disownedRead: start = bytes.count
            case .failed: return lose(link)
            }
            if !link.isOpen { return }
        }
        if loop.session.isDisowned, !loop.session.expectsReply(unsentBytes: link.unsent.count) { lose(link) }
    }

    private func sharedLinkEnded(_ loop: Loop, _ link: ModelLink) {
        loop.link = nil
        for lost in loop.session.ended(unsentBytes: link.unsent.count) {
            guard let client = clients.first(where: { $0.owner == lost.owner }), !client.isClosed else { continue }
            client.session.sharedLinkLost(lost.requests.count)
            if lost.replyHasBegun { leave(client) } else { takeBack(client, lost.requests) }
        }
    }

    // MARK: A client's own link

    private func readOwn(_ newBytes: [UInt8], _ client: Client, _ link: ModelLink) {
        let bytes = newBytes.withUnsafeBytes { client.ownReplies.joined(with: $0) } ?? newBytes
        var start = 0
        while start < bytes.count, client.own === link {
            let isWhole = client.ownReplies.partialBytes == 0
            let outcome = client.ownReplies.advance(bytes.span, from: start, client.session.replyReading, dropsPushes: true)
            guard case .reply(let marker, let end, let edges) = outcome else {
                if case .incomplete = outcome { client.output += bytes[start...] }
                break
            }
            if marker == UInt8(ascii: "-"), isWhole, NotMasterReply.matches(bytes.span.extracting(start..<end)) {
                remove(link)
                return ownLinkLost(client, link, ranNot: true)
            }
            client.output += bytes[start..<end]
            _ = client.session.ownReplyArrived(marker: marker, edges: edges)
            start = end
        }
        if client.session.isPinOver {
            client.session.unpinned()
            client.own = nil
            remove(link)
        }
        process(client)
    }

    private func ownLinkLost(_ client: Client, _ link: ModelLink, ranNot: Bool) {
        client.own = nil
        let hasBegun = client.ownReplies.partialBytes > 0
        client.ownReplies = OwnLinkReplies(nestingDepthMax: 8)
        let returned = client.session.ownLinkLost(unsentBytes: link.unsent.count, replyHasBegun: hasBegun, firstRanNot: ranNot)
        if let returned { takeBack(client, returned) } else { leave(client) }
    }

    // MARK: Clients

    func leave(_ client: Client) {
        client.isClosed = true
        client.input = []
        client.returned = []
        if let own = client.own { remove(own) }
        client.own = nil
    }

    func received(_ bytes: ArraySlice<UInt8>, from client: Client) {
        client.input += bytes
        process(client)
    }

    private func takeBack(_ client: Client, _ requests: [ReturnedRequest]) {
        client.returned.insert(contentsOf: requests, at: 0)
        process(client)
    }

    private func process(_ client: Client) {
        while !client.isClosed, let first = client.returned.first {
            switch first {
            case .resend(let request), .rerun(let request):
                let used = process(client, request)
                guard used >= request.count else {
                    if used > 0, !client.returned.isEmpty { client.returned[0] = .resend(Array(request[used...])) }
                    return
                }
            case .reply(let reply): guard answer(client, reply) else { return }
            case .unknown: guard answer(client, RequestFailure.unknown.reply) else { return }
            case .notExecuted: guard answer(client, RequestFailure.cutShort.reply) else { return }
            }
            if !client.returned.isEmpty { client.returned.removeFirst() }
        }
        guard !client.isClosed, !client.input.isEmpty else { return }
        client.input.removeFirst(min(process(client, client.input), client.input.count))
    }

    private func answer(_ client: Client, _ reply: [UInt8]) -> Bool {
        guard client.session.awaitedCount == 0 else { return false }
        client.output += reply
        return true
    }

    private let refusal = Array("-NOMASTER none; the command was not executed\r\n".utf8)

    /// Does what the session decides about `bytes`. Returns the number of bytes handled.
    private func process(_ client: Client, _ bytes: [UInt8]) -> Int {
        var offset = 0
        client.session.isOverdue = isRefusing
        while !client.isClosed {
            switch client.session.next(bytes.span, from: offset) {
            case .needInput, .wait: return offset
            case .skip(let end), .select(_, let end), .greet(_, _, let end), .describeCluster(_, let end): offset = end
            case .share(let end, let count, _):
                guard share(client, Array(bytes[offset..<end]), count) else { return offset }
                offset = end
            case .callScript: preconditionFailure("The simulated clients call no scripts")
            case .route, .routeBeginning, .routePiece, .checkRights, .logIn: preconditionFailure("The simulated proxy has one master")
            case .shareTransaction(let end, let count, _):
                guard share(client, Array(bytes[offset..<end]), count, isTransaction: true) else { return offset }
                offset = end
            case .shareRewritten(let request, let end, _), .translate(_, .some(let request), let end):
                guard share(client, request, 1) else { return offset }
                offset = end
            case .translate(_, nil, let end):
                guard share(client, Array(bytes[offset..<end]), 1) else { return offset }
                offset = end
            case .needLink(let end):
                if !isRefusing, let link = makeLink(loops[client.loop]) {
                    client.own = link
                    client.session.pinned()
                    continue
                }
                guard isRefusing, let end else { return offset }
                client.output += client.session.refused(refusal)
                offset = end
            case .forward(let end):
                forward(client, Array(bytes[offset..<end]))
                offset = end
            case .forwardRewritten(let request, let end), .waitForReplicas(let request, _, let end), .readNewEntries(let request, let end):
                forward(client, request)
                offset = end
            case .answer(let reply, let end), .name(let reply, let end), .reset(let reply, let end):
                client.output += reply
                offset = end
            case .close(let reply):
                client.output += reply
                leave(client)
            case .closeCrossProtocol: leave(client)
            }
        }
        return bytes.count
    }

    private func forward(_ client: Client, _ request: [UInt8]) {
        submitted?(client, request)
        client.own?.unsent += request
    }

    private func share(_ client: Client, _ requests: [UInt8], _ count: Int, isTransaction: Bool = false) -> Bool {
        let loop = loops[client.loop]
        if loop.link == nil, !isRefusing { loop.link = makeLink(loop) }
        guard let link = loop.link, !loop.session.isDisowned, !isRefusing, loop.gate.isOpen else {
            guard isRefusing, client.session.awaitedCount == 0 else { return false }
            for _ in 0..<count { client.output += refusal }
            return true
        }
        submitted?(client, requests)
        requests.withUnsafeBytes { bytes in
            if isTransaction {
                loop.session.ledger.append(client.owner, transaction: bytes, replyCount: count)
            } else {
                loop.session.ledger.append(client.owner, bytes, count: count)
            }
        }
        link.unsent += requests
        client.session.shared(isTransaction ? 1 : count)
        return true
    }
}
