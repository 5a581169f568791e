import Forwarding
import Gateway
import Routing
import Upstream

/// Sending an HTTP client's commands to the master.
extension HTTPConnection {
    /// The result of requesting a link for a step.
    enum LinkAnswer {
        case ready(SharedLink)
        /// The step must wait, and will be tried again.
        case waits
        /// The step is done: Redis refused the link, or the client has left.
        case done
    }

    /// Sends the command. Returns false if it must wait.
    func run(_ command: borrowing GatewayCommand) -> Bool {
        guard case .single = command.kind else {
            guard inFlight.isEmpty else { return false }
            dropLink()
            guard let identity = identity(of: command.presentation) else {
                respond(.tooManyRedisUsers, command.presentation)
                return true
            }
            if let answer = mayListen(as: identity, command.presentation) { return if case .waits = answer { false } else { true } }
            HTTPStream.begin(copy command, as: identity, on: self)
            return true
        }
        if let batch = command.presentation.batch {
            // A long answer is being rendered on another thread.
            if unfinished?.long != nil { return false }
            if let refusal = batch.refusal {
                guard inFlight.isEmpty else { return false }
                respond(refusal, command.presentation)
                return true
            }
            if inFlight.count >= min(batch.window, pipelineMax) || !hasRoomForReplies { return false }
        }
        if command.isRerun, !pool.dedicatedLinks.mayRerun {
            guard inFlight.isEmpty else { return false }
            pool.counters.unknownOutcomes += 1
            respond(.outcomeUnknown, command.presentation)
            return true
        }
        return send(command)
    }

    /// Sends a command with one reply that nothing holds up but its link. Returns false if it must wait.
    private func send(_ command: borrowing GatewayCommand) -> Bool {
        let client: Dispatcher.Client
        switch admit(command.presentation, database: command.database) {
        case .admitted(let admitted): client = admitted
        case .waits: return false
        case .done: return true
        }
        let request = command.arguments.span
        let (kinds, second) = (context.kinds, command.firstArgument ?? 0..<0)
        let row = kinds.place(of: request.extracting(command.name), second: request.extracting(second))
        let kind = kinds.kind(at: row, request.extracting(command.name), second: request.extracting(second))
        guard kind == .read || kind == .plain && !pool.serverIsPaused, !command.isLarge, !command.isRerun else { return place(command, kind, client) }
        if kind == .read, let isAnswered = answerFromMemory(command, client) { return isAnswered }
        let count = command.argumentCount
        let known = (second.isEmpty ? nil : row).map { Plan.Command(row: $0, second: second, argumentCount: count) }
        let hasMore = pool.cluster != nil && inputCount > 0
        let answer = dispatcher.link(for: request, .commands(1), reads: kind == .read ? 1 : 0, hasMore: hasMore, known: known, at: pool, for: client)
        switch take(answer, client, for: command.presentation) {
        case .waits: return false
        case .done: return true
        case .ready(let link):
            noteSending(command, kind, link)
            submit(command.arguments, count: 1, link)
            return true
        }
    }

    @inline(__always) private func noteSending(_ command: borrowing GatewayCommand, _ kind: CommandKind, _ link: SharedLink) {
        context.counters.countHTTPCommands(1)
        pool.tally.count(kind)
        if kind != .read { command.arguments.withUnsafeBytes { context.writes.sent($0, of: owner, to: link.pool) } }
        inFlight.append(command.presentation.reading(kind == .read || kind == .readBlocksWhenTold), &http.presentationReserve)
    }

    /// Sends any other command than a plain read or write. Returns false if it must wait.
    @inline(never) private func place(_ command: borrowing GatewayCommand, _ kind: CommandKind, _ client: Dispatcher.Client) -> Bool {
        let request = command.arguments.span
        if kind == .unknown {
            context.commands.met(request.extracting(command.name), second: request.extracting(command.firstArgument ?? 0..<0), at: pool)
        }
        let translation = kind == .eval && UpstashCommand.isScan(request) ? .cursor : kind.translation
        let isTimed = kind.callsScript && translation == nil && !command.isLarge
        let script = isTimed ? ShortScripts.Name(request.extracting(command.firstArgument ?? 0..<0)) : nil
        let placement = CommandPlacement(request, kind: kind, serverIsPaused: pool.serverIsPaused)
        var answer = Dispatcher.Answer.needsDedicatedLink
        if !command.isLarge, !command.isRerun, placement == .shared || script.map({ pool.scripts.mayShare($0, as: client.identity) }) == true {
            answer = dispatcher.link(for: request, script == nil ? .commands(1) : .script, reads: 0, at: pool, for: client)
        }
        let use = DedicatedUse(isRerun: command.isRerun, translation: translation, isNew: unfinished?.cutShortCount ?? 0 > 0)
        switch take(answer, or: use, mayBlock: placement != .shared && translation == nil, client, for: command.presentation) {
        case .waits: return false
        case .done: return true
        case .ready(let link):
            let isExclusive = link.isDedicated
            if let script { pool.shortScripts.called(script, by: owner, after: inFlight.count, now: context.loop.turnStamp) }
            noteSending(command, kind, link)
            if isExclusive {
                begunWork.blocked = linkMayBlock && command.mayLast ? copy command : nil
                if placement == .last { link.spend() }
                if kind.mayForgeReplies { link.noteScripts(inTransaction: false) }
                // The command may block.
                if http.timedRequest.owner == owner.key { http.timedRequest.owner = 0 }
                (socket?.carrier as? HTTP2Stream)?.holdsUpNobody()
            }
            if translation != nil {
                if !link.submitTranslated(command.arguments, written: command.arguments, for: owner) { refuseCursor(link) }
                return true
            }
            if isExclusive, pool.keepsClients, let event = ScriptEvent(kind, request) { context.noteScriptEvent(event, pool) }
            if kind == .waitsForReplicas {
                command.arguments.withUnsafeBytes { link.submitWait($0, about: owner, for: owner) }
            } else {
                submit(command.arguments, count: 1, link)
            }
            return true
        }
    }

    /// Answers a command whose cursor is another server's.
    private func refuseCursor(_ link: SharedLink) {
        ScanCursor.staleReply.withUnsafeBytes { received($0, completing: 1, from: link) }
    }

    @inline(__always) private func submit(_ requests: borrowing [UInt8], count: Int, _ link: SharedLink) {
        if requests.count > LargeRequest.bytesMin, link.isDedicated { return link.submitLarge(copy requests, count: count, for: owner) }
        requests.withUnsafeBytes { link.submit($0, count: count, for: owner) }
        if !hasRepliesOfUsualSize, !link.isDedicated { context.newcomers.noteQueue(link.session.ledger.count) }
    }

    /// Sends the commands of a batch. Returns false while some must wait.
    func runParts(of batch: GatewayBatch) -> Bool {
        while socket != nil, let part = batch.next {
            switch part {
            case .command(let command): guard run(command) else { return false }
            case .refused(let answer, let shown):
                guard inFlight.isEmpty else { return false }
                batch.advance()
                respond(answer, shown)
                continue
            }
            batch.advance()
        }
        return true
    }

    /// Sends a transaction, with nothing else of the client in flight. Returns false if it must wait.
    func run(_ batch: GatewayBatch) -> Bool {
        guard inFlight.isEmpty else { return false }
        let client: Dispatcher.Client
        switch admit(batch.answer.presentation, database: rules.database) {
        case .admitted(let admitted): client = admitted
        case .waits: return false
        case .done: return true
        }
        let (requests, count) = batch.transaction
        var answer = Dispatcher.Answer.needsDedicatedLink
        if !pool.serverIsPaused, pool.transactions.includes(client.identity),
            let whole = WholeTransaction(requests.span, context.kinds, countMax: pipelineMax), whole.commandCount == count
        {
            answer = dispatcher.link(for: requests.span, .transaction(count), reads: whole.readCount, at: pool, for: client)
        }
        switch take(answer, or: DedicatedUse(), mayBlock: true, client, for: batch.answer.presentation) {
        case .waits: return false
        case .done: return true
        case .ready(let link):
            context.counters.countHTTPCommands(count)
            requests.withUnsafeBytes { context.writes.sent($0, of: owner, to: link.pool) }
            var shown = batch.answer.presentation
            shown.belong(to: batch.answer)
            if !link.isDedicated {
                awaitsSharedTransaction = true
                begunWork.transaction = batch
                inFlight.append(shown)
                requests.withUnsafeBytes { link.submit($0, count: count, isTransaction: true, for: owner) }
                return true
            }
            if !leavesLinkClean(batch) { link.spend() }
            if !batch.allCommands({ !context.kinds.kind(of: $0, second: $1).mayForgeReplies }) { link.noteScripts(inTransaction: true) }
            for _ in 0..<count { inFlight.append(shown) }
            let hasWait = !batch.allCommands { context.kinds.kind(of: $0, second: $1) != .waitsForReplicas }
            submit(hasWait && !link.mayQueueWait(of: owner) ? ReplicaWait.replaced(in: requests.span, context.kinds) : requests, count: count, link)
            return true
        }
    }

    /// Returns whether a transaction leaves its link clean. Not if a step ends the transaction or watches keys: then the other
    /// steps would be outside it.
    private func leavesLinkClean(_ batch: GatewayBatch) -> Bool {
        batch.allCommands { name, firstArgument in
            let kind = context.kinds.kind(of: name, second: firstArgument)
            return kind.leavesLinkClean && kind.commandClass != .transaction
        }
    }

    private enum Admission {
        case admitted(Dispatcher.Client)
        case waits, done
    }

    /// Finds out as whom a command runs, and whether Redis serves that user.
    @inline(__always) private func admit(_ shown: borrowing ReplyPresentation, database: Int) -> Admission {
        var identity = 0
        if shown.options != nil || !isServedWithoutPassword {
            guard let known = self.identity(of: shown) else {
                guard inFlight.isEmpty else { return .waits }
                respond(.tooManyRedisUsers, copy shown)
                return .done
            }
            if known == 0, let answer = refusalWithoutPassword(shown) { return if case .waits = answer { .waits } else { .done } }
            identity = known
        }
        if shown.options != nil { heedSyncToken(shown) }
        if awaitsSharedTransaction {
            guard inFlight.isEmpty else { return .waits }
            awaitsSharedTransaction = false
        }
        return .admitted(Dispatcher.Client(owner, identity: identity, database: database, inFlight: inFlight.count, isProven: hasRepliesOfUsualSize))
    }

    /// Does the same as ``take(_:_:for:)``, with a dedicated link if `answer` asks for one.
    private func take(
        _ answer: Dispatcher.Answer, or use: DedicatedUse, mayBlock: Bool, _ client: Dispatcher.Client, for shown: borrowing ReplyPresentation
    ) -> LinkAnswer {
        guard case .needsDedicatedLink = answer else { return take(answer, client, for: shown) }
        guard inFlight.isEmpty else { return .waits }
        // Nothing should block for a client that has left.
        if hasEnded, mayBlock || use.isRerun {
            leave()
            return .done
        }
        linkMayBlock = mayBlock
        return take(dispatcher.dedicatedLink(use, at: pool, for: client), client, for: shown)
    }

    /// Returns the link in `answer`, or lets the command wait, or refuses it.
    @inline(__always) private func take(_ answer: Dispatcher.Answer, _ client: Dispatcher.Client, for shown: borrowing ReplyPresentation)
        -> LinkAnswer
    {
        switch answer {
        case .ready(let link):
            stopWaiting()
            return .ready(link)
        case .full(let link):
            // Its replies tell when there is room again. Without any, nothing would.
            guard inFlight.isEmpty else { return .waits }
            stopWaiting()
            return .ready(link)
        case .awaitsReplies, .needsDedicatedLink: return .waits
        case .awaitsLink, .exhausted:
            waitForMaster()
            return .waits
        case .refused(let text): return refuse(text, client.identity, shown)
        case .accessChanged: return refuse(UpstreamPool.wantsPassword, client.identity, shown)
        }
    }

    func dropLink() {
        dispatcher.detach()?.clientLeft(owner, awaiting: 0)
        forgetPartOfReply()
    }

    /// Drops the received part of the current reply.
    func forgetPartOfReply() {
        unfinished?.reply.removeAll()
        unfinished?.skipped = nil
        unfinished?.results = nil
    }
}
