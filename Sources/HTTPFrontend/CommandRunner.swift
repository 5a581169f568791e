import Access
import Bytes
import Forwarding
import Gateway
import RESP
import Routing
import Upstream

/// Takes an HTTP client's commands through the cache and the ``Dispatcher``, or refuses them. Its functions return false if the command must
/// wait; it is tried again then.
struct CommandRunner {
    /// What it keeps for each client.
    struct State {
        private enum Flag: UInt8 { case isServed, isSharedTransaction }
        private var flags = Flags<Flag>()

        /// Whether Redis is known to serve the client without a password. Matters if the proxy has none of its own.
        fileprivate var isServed: Bool {
            get { flags[.isServed] }
            set { flags[.isServed] = newValue }
        }

        /// Whether what is in flight, if anything, is a transaction on a shared link. Its replies arrive as one.
        var isSharedTransaction: Bool {
            get { flags[.isSharedTransaction] }
            set { flags[.isSharedTransaction] = newValue }
        }
    }

    let client: HTTPConnection
    private var pool: UpstreamPool { client.pool }
    private var context: LoopContext { client.context }

    // MARK: Commands

    func run(_ command: consuming GatewayCommand) -> Bool { run(inPlace: &command) }

    /// Does the same without a copy of the command, which is large. The command stays as it is.
    @inline(__always) func run(inPlace command: inout GatewayCommand) -> Bool {
        guard !client.dispatcher.departure.hasGivenUp else { return drop(command.presentation) }
        guard client.unfinished?.isOverdue == true else { return start(&command, context) }
        return logging(command.arguments) { start(&command, context) }
    }

    /// Runs `work` for a client that has waited too long, and logs `requests` if they are refused for lack of a master.
    @inline(never) func logging(_ requests: [UInt8], _ work: () -> Bool) -> Bool {
        let (pool, before) = (pool, pool.counters.refusedNoMaster)
        defer { if pool.counters.refusedNoMaster > before { context.traffic.failed(requests.span, .noMaster, of: client.owner) } }
        return work()
    }

    @inline(never) private func start(_ command: inout GatewayCommand, _ context: LoopContext) -> Bool {
        guard case .single = command.kind else { return beginStream(command) }
        var identity = 0
        if command.presentation.options != nil || !client.sending.isServed || client.sending.isSharedTransaction {
            if let isDone = waitOrRefusal(for: command.presentation, &identity) { return isDone }
        }
        let (pool, request) = (pool, command.arguments.span)
        let frame = RequestFrame(
            byteCount: request.count, argumentCount: command.argumentCount, name: command.name, second: command.firstArgument ?? 0..<0,
            isInline: false)
        let known = Request(frame, in: request, context.kinds)
        let (kind, seen) = (known.kind, seen(as: identity, database: command.database))
        if pool.serverGroup != nil { context.run.set(known) }
        guard kind == .read || kind == .plain && !pool.writesWait, !command.isLarge, !command.isRerun else { return place(command, known, seen) }
        if kind == .read, let hotKeys = pool.hotKeys(of: client.service), let isDone = answer(command, frame, from: hotKeys, seen) { return isDone }
        let hasMore = pool.serverGroup != nil && (client.inputCount > 0 || command.presentation.batch != nil)
        let answer = client.dispatcher.link(for: request, .commands(1), reads: kind == .read ? 1 : 0, hasMore: hasMore, at: pool, for: seen)
        guard case .ready(let link) = answer, !link.isDedicated else { return send(command, kind, by: answer, seen) }
        share(command.arguments, command.presentation, kind, on: link)
        return true
    }

    @inline(__always) func seen(as identity: Int, database: Int) -> Dispatcher.Client {
        Dispatcher.Client(
            client.owner, identity: identity, database: database, inFlight: client.inFlight.count, isProven: client.hasRepliesOfUsualSize)
    }

    @inline(always) private func noteInFlight(_ shown: borrowing ReplyPresentation, _ kind: CommandKind) {
        stopWaiting()
        context.counters.countHTTPCommands(1)
        client.inFlight.append(shown.reading(kind == .read || kind == .readBlocksWhenTold), &client.http.presentationReserve)
    }

    /// Notes a command that goes over `link` next.
    @inline(always) private func noteSent(
        _ request: borrowing [UInt8], _ shown: borrowing ReplyPresentation, _ kind: CommandKind, on link: SharedLink
    ) {
        noteInFlight(shown, kind)
        pool.tally.count(kind)
        if kind != .read { request.withUnsafeBytes { context.writes.sent($0, of: client.owner, to: link.pool) } }
    }

    @inline(always) private func share(_ request: borrowing [UInt8], _ shown: borrowing ReplyPresentation, _ kind: CommandKind, on link: SharedLink) {
        noteSent(request, shown, kind, on: link)
        request.withUnsafeBytes { link.submit($0, count: 1, onlyReads: kind == .read, for: client.owner) }
        if !client.hasRepliesOfUsualSize { link.limitNewcomers() }
    }

    private func send(_ command: borrowing GatewayCommand, _ kind: CommandKind, on link: SharedLink) {
        guard link.isDedicated else { return share(command.arguments, command.presentation, kind, on: link) }
        noteSent(command.arguments, command.presentation, kind, on: link)
        sendAlone(command, kind, on: link)
    }

    @inline(never) private func send(
        _ command: borrowing GatewayCommand, _ kind: CommandKind, by answer: Dispatcher.Answer, _ seen: Dispatcher.Client,
        _ translation: ReplyTranslation? = nil
    ) -> Bool {
        switch paced(answer, byteCount: command.arguments.count) {
        case .awaitsLink: return waitForLink(command.presentation)
        case .ready(let link): send(command, kind, on: link)
        // Its replies tell when there is room again. Without any, nothing would.
        case .full(let link) where client.inFlight.isEmpty: send(command, kind, on: link)
        case .routed(let router):
            noteInFlight(command.presentation, kind)
            var manner = Router.Manner()
            (manner.isRepeat, manner.isRerun, manner.translation) = (client.unfinished?.returned?.isEmpty == false, command.isRerun, translation)
            if command.isLarge {
                router.submit(large: command.arguments, context.run, manner)
            } else {
                router.submit(command.arguments.span, context.run, manner)
            }
        default: return withoutLink(answer, seen.identity, command.presentation)
        }
        return true
    }

    /// Sends any other command than a plain read or write.
    @inline(never) private func place(_ command: borrowing GatewayCommand, _ known: Request, _ seen: Dispatcher.Client) -> Bool {
        let (request, kind) = (command.arguments.span, known.kind)
        if kind == .unknown { context.commands.met(request.extracting(known.frame.name), second: request.extracting(known.frame.second), at: pool) }
        if kind == .changesRole, let isDone = waitOrRefusal(ofRoleChange: request, command.presentation) { return isDone }
        if kind == .scan, !command.isLarge, !command.isRerun { return scan(command, seen) }
        let translation = kind == .eval && UpstashCommand.isScan(request) ? .cursor : kind.translation
        let script = kind.callsScript && translation == nil && !command.isLarge ? ShortScripts.Name(request.extracting(known.frame.second)) : nil
        let isShared = kind.isShareable(blocks: kind.blocks(request), writesWait: pool.writesWait)
        let (answer, before): (Dispatcher.Answer, Int)
        before = client.inFlight.count
        if !command.isLarge, !command.isRerun, isShared || script.map({ pool.mayShare($0, as: seen.identity) }) == true {
            answer = client.dispatcher.link(for: request, script == nil ? .commands(1) : .script, reads: 0, at: pool, for: seen)
        } else {
            let use = DedicatedUse(
                isRerun: command.isRerun, blocks: kind.blocks(request), translation: translation,
                isNew: client.unfinished?.returned?.wasCutShort == true)
            answer = client.dispatcher.dedicatedLink(use, at: pool, for: seen)
        }
        guard send(command, kind, by: answer, seen, translation) else { return false }
        guard client.inFlight.count > before else { return true }
        if let script { pool.shortScripts.called(script, by: client.owner, after: before, now: context.loop.turnStamp) }
        guard client.dispatcher.isDedicated else { return true }
        client.begunWork.blocked = kind.blocks(request) || kind == .slow || kind == .unknown ? copy command : nil
        // The command may block.
        client.http.meter.stopTiming(client.owner)
        client.http2?.holdsUpNobody()
        return true
    }

    /// Sends a scan behind the client's other commands.
    private func scan(_ command: borrowing GatewayCommand, _ seen: Dispatcher.Client) -> Bool {
        let answer = client.dispatcher.linkForScan(at: pool, for: seen)
        guard case .ready(let link) = answer, !link.isDedicated else { return send(command, .scan, by: answer, seen, .cursor) }
        let isSent = link.submitTranslated(command.arguments, by: .cursor, written: command.arguments, for: client.owner)
        guard isSent || client.inFlight.isEmpty else { return false }
        noteInFlight(command.presentation, .scan)
        pool.tally.count(.scan)
        if !isSent { ScanCursor.staleReply.withUnsafeBytes { client.receivedRouted($0, completing: 1) } }
        return true
    }

    @inline(never) private func sendAlone(_ command: borrowing GatewayCommand, _ kind: CommandKind, on link: SharedLink) {
        let (request, owner) = (command.arguments, client.owner)
        if !kind.leavesLinkCleanAlone { link.spend() }
        if kind.mayForgeReplies { link.noteScripts(inTransaction: false) }
        if let translation = link.translation {
            // The cursor is another server's.
            if !link.submitTranslated(request, by: translation, written: request, for: owner) {
                ScanCursor.staleReply.withUnsafeBytes { client.receivedRouted($0, completing: 1) }
            }
            return
        }
        if pool.settings.keepsClients, let event = ScriptEvent(kind, request.span) { context.noteScriptEvent(event, pool) }
        if kind == .waitsForReplicas {
            request.withUnsafeBytes { link.submitWait($0, about: owner, for: owner) }
        } else {
            if let ends = StreamEnds(request.span) { link.ask(for: ends) }
            submit(request, count: 1, link)
        }
    }

    func submit(_ requests: [UInt8], count: Int, _ link: SharedLink) {
        if requests.count > LargeRequest.bytesMin { return link.submitLarge(requests, count: count, for: client.owner) }
        requests.withUnsafeBytes { link.submit($0, count: count, for: client.owner) }
    }

    /// Answers a read from memory. Returns nil if it must be sent.
    @inline(never) private func answer(_ command: borrowing GatewayCommand, _ frame: RequestFrame, from hotKeys: HotKeys, _ seen: Dispatcher.Client)
        -> Bool?
    {
        guard client.inFlight.isEmpty, client.unfinished?.isOverdue != true, client.dispatcher.mayRead(at: pool, for: seen) else { return nil }
        switch hotKeys.answer(command.arguments.span, frame, seen.state, for: client.owner) {
        case .ask: return nil
        case .wait: return waitForLink(command.presentation)
        case .reply(let reply, let age):
            stopWaiting()
            context.counters.countHTTPCommands(1)
            pool.tally.sentRun(1, reads: 1)
            client.inFlight.append(command.presentation.reading(true).fromMemory(age: age), &client.http.presentationReserve)
            reply.withUnsafeBytes { client.receivedRouted($0, completing: 1) }
            return true
        }
    }

    /// Begins a response without end.
    @inline(never) private func beginStream(_ command: borrowing GatewayCommand) -> Bool {
        guard client.inFlight.isEmpty else { return false }
        dropLink()
        var identity = 0
        if let isDone = waitOrRefusal(forListening: command.presentation, &identity) { return isDone }
        HTTPStream.begin(copy command, as: identity, on: client)
        return true
    }

    // MARK: Admission

    private func identity(of shown: borrowing ReplyPresentation) -> Int {
        guard let user = shown.redisUser else { return 0 }
        return pool.users.identity(user: user.name, password: user.password.revealedBytes, isConfigured: true)
    }

    /// Finds out as whom a command runs, and whether Redis serves that user. Returns nil if the command may be sent.
    @inline(never) func waitOrRefusal(for shown: borrowing ReplyPresentation, _ identity: inout Int) -> Bool? {
        let isAlone = client.inFlight.isEmpty
        guard isAlone || !client.sending.isSharedTransaction else { return false }
        client.sending.isSharedTransaction = false
        if let token = shown.batch?.presentation.syncToken ?? shown.syncToken { pool.serverGroup?.heed(syncToken: token, of: client.owner) }
        identity = self.identity(of: shown)
        guard identity == 0, !client.sending.isServed else { return nil }
        switch pool.access.verdictOnNewcomers() {
        case .served:
            client.sending.isServed = true
            return nil
        case .refused: return isAlone && withoutLink(.accessChanged, 0, shown)
        case .unknown: return isAlone && waitForLink(shown)
        }
    }

    /// Does the same for a REPLICAOF, which must not make the master follow itself.
    func waitOrRefusal(ofRoleChange request: Span<UInt8>, _ shown: borrowing ReplyPresentation) -> Bool? {
        guard let target = RoleChange.target(of: RequestArguments.all(of: request)) else { return nil }
        guard client.inFlight.isEmpty, let isMaster = context.replicationTargets.leadsToMaster(target, of: pool) else { return false }
        guard isMaster else { return nil }
        stopWaiting()
        client.responder.respond(GatewayAnswer(status: 400, message: RoleChange.selfFollowing), copy shown)
        return true
    }

    /// Does the same for a subscription, whose link is not the client's.
    func waitOrRefusal(forListening shown: borrowing ReplyPresentation, _ identity: inout Int) -> Bool? {
        if let isDone = waitOrRefusal(for: shown, &identity) { return isDone }
        let answer = identity == 0 ? nil : pool.acceptance(of: SessionState(identity: identity), slot: Int(client.owner.slot))
        guard let answer, answer.link == nil else {
            stopWaiting()
            return nil
        }
        return withoutLink(answer.refusal.map(Dispatcher.Answer.refused) ?? .awaitsLink, identity, shown)
    }

    // MARK: Without a link

    /// Lets a request that has waited for a link wait on, while there is no memory for its copies. A shared link that has room bounds
    /// them itself, and a very large request is not copied.
    func paced(_ answer: Dispatcher.Answer, byteCount: Int) -> Dispatcher.Answer {
        guard client.dispatcher.wait == .link, client.inFlight.isEmpty, byteCount <= LargeRequest.bytesMin else { return answer }
        let link: SharedLink
        switch answer {
        case .full(let full): link = full
        case .ready(let ready) where ready.isDedicated: link = ready
        default: return answer
        }
        return pool.waiters.copies.mayCopy(byteCount: byteCount, to: link, for: client) ? answer : .awaitsLink
    }

    /// Lets the command wait, or refuses it.
    func withoutLink(_ answer: Dispatcher.Answer, _ identity: Int, _ shown: borrowing ReplyPresentation) -> Bool {
        let text: String
        switch answer {
        case .ready, .routed, .full, .awaitsReplies, .needsDedicatedLink: return false
        case .awaitsLink, .exhausted: return waitForLink(shown)
        case .refused(let words): text = words
        case .accessChanged: text = RedisUsers.wantsPassword
        }
        dropLink()
        if identity != 0, ["WRONGPASS", "NOAUTH", "ERR AUTH"].contains(where: text.hasPrefix) {
            context.refusedClient(client.socket, .http, user: shown.redisUser?.name, "refused by Redis")
            client.responder.respond(.redisUserRefused, copy shown)
        } else {
            let lacksPassword: Bool = text == RedisUsers.wantsPassword && shown.framing.hasLogin && !client.rules.isWebdis
            let cause: String = lacksPassword ? " An HTTP login does not reach Redis, so Mastergate needs redis.password." : ""
            client.responder.respond(copy shown, reply: Array("-\(text)\(cause)\r\n".utf8).span)
        }
        return true
    }

    /// Answers a command of a client that has given up, or the `count` commands of its transaction.
    @inline(never) func drop(_ shown: borrowing ReplyPresentation, count: Int = 1) -> Bool {
        guard client.inFlight.isEmpty else { return false }
        stopWaiting()
        context.noteDropped(shown.isPreface ? 0 : count, client.dispatcher.departure.dropReason)
        client.responder.respond(.dropped, copy shown)
        return true
    }

    private func waitForLink(_ shown: borrowing ReplyPresentation) -> Bool {
        guard !client.dispatcher.departure.hasGivenUp else { return drop(shown) }
        guard client.unfinished?.isOverdue == true else {
            client.dispatcher.wait(for: .link, at: pool, client)
            return false
        }
        dropLink()
        pool.counters.refusedNoMaster += 1
        context.traffic.sawError(kind: "NOMASTER", for: client.owner)
        client.responder.respond(pool.isOutOfFiles ? .outOfFiles : .masterUnavailable, copy shown)
        return true
    }

    @inline(__always) func stopWaiting() { if client.dispatcher.wait == .link { client.dispatcher.stopWaiting(at: pool, client) } }

    /// Gives up the link. A router is kept for the next command, unless the last one has left anything in it.
    func dropLink(closingRouter: Bool = false) {
        if let router = pool.context.routers[client.owner], closingRouter || !router.state.isEmpty { router.close() }
        client.dispatcher.detach()?.clientLeft(client.owner)
    }
}
