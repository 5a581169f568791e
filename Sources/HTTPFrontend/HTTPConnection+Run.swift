import Forwarding
import Gateway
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
            begin(command, identity)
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
        if command.isRerun, pool.hasRoute, !pool.mayRerun {
            guard inFlight.isEmpty else { return false }
            pool.counters.unknownOutcomes += 1
            respond(.outcomeUnknown, command.presentation)
            return true
        }
        return send(command)
    }

    /// Sends a command with one reply that nothing holds up but its link. Returns false if it must wait.
    private func send(_ command: borrowing GatewayCommand) -> Bool {
        let request = command.arguments.span
        let kind = context.kinds.kind(of: request.extracting(command.name), second: request.extracting(command.firstArgument ?? 0..<0))
        if kind == .read || kind == .plain && !pool.serverIsPaused, let link, isUsual(command, for: link) {
            if kind == .read, let isAnswered = answerFromMemory(command, link) { return isAnswered }
            noteSending(command, kind)
            submit(command.arguments, count: 1, link)
            return true
        }
        return place(command, kind)
    }

    /// Returns whether a command that may share a link can follow the last one on `link`, without the questions of `takeLink`.
    @inline(__always) private func isUsual(_ command: borrowing GatewayCommand, for link: SharedLink) -> Bool {
        guard command.presentation.options == nil, !command.isLarge, !command.isRerun, command.database == linkDatabase else { return false }
        return isServedWithoutPassword && hasRepliesOfUsualSize && !isLinkExclusive && !awaitsSharedTransaction && heldSince == nil
            && link.state.identity == 0 && !link.isForNewcomers && link.takesMore
    }

    @inline(__always) private func noteSending(_ command: borrowing GatewayCommand, _ kind: CommandKind) {
        context.counters.countHTTPCommands(1)
        pool.tally.count(kind)
        if kind != .read { command.arguments.withUnsafeBytes { context.writes.sent($0, of: owner, to: pool) } }
        inFlight.append(command.presentation.reading(kind == .read || kind == .readBlocksWhenTold), &http.presentationReserve)
    }

    /// Finds the link for a command, and sends it there. Returns false if it must wait.
    @inline(never) private func place(_ command: borrowing GatewayCommand, _ kind: CommandKind) -> Bool {
        let request = command.arguments.span
        if kind == .unknown {
            context.commands.met(request.extracting(command.name), second: request.extracting(command.firstArgument ?? 0..<0), at: pool)
        }
        let translation = kind == .eval && UpstashCommand.isScan(request) ? .cursor : kind.translation
        let isTimed = kind.callsScript && translation == nil && !command.isLarge
        let script = isTimed ? ShortScripts.Name(request.extracting(command.firstArgument ?? 0..<0)) : nil
        let placement = mayShare(script, command.presentation) ? .shared : CommandPlacement(request, kind: kind, serverIsPaused: pool.serverIsPaused)
        let isExclusive = placement != .shared || command.isLarge || command.isRerun
        switch takeLink(
            command.database, isExclusive: isExclusive, mayBlock: placement != .shared && translation == nil, isRerun: command.isRerun, translation,
            for: command.presentation)
        {
        case .waits: return false
        case .done: return true
        case .ready(let link):
            if kind == .read, !isExclusive, let isAnswered = answerFromMemory(command, link) { return isAnswered }
            heedSyncToken(command.presentation)
            if let script { pool.shortScripts.called(script, by: owner, after: inFlight.count, now: context.loop.turnStamp) }
            noteSending(command, kind)
            if isExclusive {
                begunWork.sentAt = context.loop.nowMilliseconds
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

    @inline(__always) private func mayShare(_ script: ShortScripts.Name?, _ shown: borrowing ReplyPresentation) -> Bool {
        guard let script, let identity = identity(of: shown) else { return false }
        return pool.mayShare(script, as: identity)
    }

    /// Answers a command whose cursor is another server's.
    private func refuseCursor(_ link: SharedLink) {
        ScanCursor.staleReply.withUnsafeBytes { received($0, completing: 1, from: link) }
    }

    @inline(__always) private func submit(_ requests: borrowing [UInt8], count: Int, _ link: SharedLink) {
        if requests.count > LargeRequest.bytesMin, isLinkExclusive { return link.submitLarge(copy requests, count: count, for: owner) }
        requests.withUnsafeBytes { link.submit($0, count: count, for: owner) }
        if !isLinkExclusive, !hasRepliesOfUsualSize { context.newcomers.noteQueue(link.session.ledger.count) }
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
        let (requests, count) = batch.transaction
        let isShared =
            !pool.serverIsPaused && identity(of: batch.answer.presentation).map(pool.transactions.includes) == true
            && WholeTransaction(requests.span, context.kinds, countMax: pipelineMax)?.commandCount == count
        switch takeLink(rules.database, isExclusive: !isShared, mayBlock: !isShared, for: batch.answer.presentation) {
        case .waits: return false
        case .done: return true
        case .ready(let link):
            heedSyncToken(batch.answer.presentation)
            context.counters.countHTTPCommands(count)
            requests.withUnsafeBytes { context.writes.sent($0, of: owner, to: pool) }
            var shown = batch.answer.presentation
            shown.belong(to: batch.answer)
            if isShared {
                awaitsSharedTransaction = true
                inFlight.append(shown)
                requests.withUnsafeBytes { link.submit($0, count: count, isTransaction: true, for: owner) }
                return true
            }
            if !leavesLinkClean(batch) { link.spend() }
            if !batch.allCommands({ !context.kinds.kind(of: $0, second: $1).mayForgeReplies }) { link.noteScripts(inTransaction: true) }
            for _ in 0..<count { inFlight.append(shown) }
            begunWork.sentAt = context.loop.nowMilliseconds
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

    private func takeLink(
        _ database: Int, isExclusive: Bool, mayBlock: Bool, isRerun: Bool = false, _ translation: ReplyTranslation? = nil,
        for shown: borrowing ReplyPresentation
    ) -> LinkAnswer {
        guard let identity = identity(of: shown) else { return inFlight.isEmpty ? refuse(.tooManyRedisUsers, shown) : .waits }
        if identity == 0, !isServedWithoutPassword, let answer = refusalWithoutPassword(shown) { return answer }
        let state = SessionState(identity: identity, database: database)
        let fits =
            link != nil && database == linkDatabase && isLinkExclusive == isExclusive && link?.state.identity == identity
            && link?.isForRerun == isRerun && link?.translation == translation
        // If the link is lost, the commands in flight are answered first.
        if !inFlight.isEmpty, !fits || isLinkExclusive || awaitsSharedTransaction || link?.isGone == true { return .waits }
        awaitsSharedTransaction = false
        // Nothing should block for a client that has left.
        if hasEnded, isExclusive, mayBlock || isRerun {
            leave()
            return .done
        }
        if isExclusive {
            // If Redis refuses a shared link of this kind, it will refuse this one as well.
            if case .refused(let text) = pool.sharedLink(carrying: state, slot: Int(owner.slot)) { return refuse(text, identity, shown) }
            if !fits || link?.isGone == true {
                dropLink()
                isLinkExclusive = true
                linkDatabase = database
                link = ownLink(carrying: state, isRerun: isRerun, translation)
            }
            return readyLink(mayBlock: mayBlock)
        }
        let isNewcomer = !hasRepliesOfUsualSize && context.newcomers.isCautious
        if !fits || link?.isAccepting != true || link?.isForNewcomers != isNewcomer {
            let answer = pool.sharedLink(
                after: link, inFlight: inFlight.count, carrying: state, slot: Int(owner.slot), isNewcomer: isNewcomer)
            switch answer {
            case .ready(let ready):
                dropLink()
                linkDatabase = database
                link = ready
            case .refused(let text): return refuse(text, identity, shown)
            case .accessChanged: return refuse(UpstreamPool.wantsPassword, identity, shown)
            case .waiting, .exhausted:
                waitForMaster()
                return .waits
            case nil: return .waits
            }
        }
        return readyLink(mayBlock: mayBlock)
    }

    /// Returns the link once it is settled and has room.
    private func readyLink(mayBlock: Bool) -> LinkAnswer {
        guard let link, link.isReady else {
            waitForMaster()
            return .waits
        }
        guard link.hasRoom || inFlight.isEmpty else { return .waits }
        stopWaiting()
        linkMayBlock = mayBlock
        return .ready(link)
    }

    private func ownLink(carrying state: SessionState, isRerun: Bool, _ translation: ReplyTranslation?) -> SharedLink? {
        if isRerun { return pool.rerunLink(carrying: state, translation) }
        if let translation { return pool.translatingLink(carrying: state, translation) }
        return pool.exclusiveLink(identity: state.identity, database: state.database)
    }

    func dropLink() {
        if isLinkExclusive { link?.release() } else { link?.clientDrained(owner) }
        link = nil
        isLinkExclusive = false
        forgetPartOfReply()
    }

    /// Drops the received part of the current reply.
    func forgetPartOfReply() {
        unfinished?.reply.removeAll()
        unfinished?.skipped = nil
    }
}
