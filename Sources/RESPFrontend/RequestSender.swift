import EventLoop
import Forwarding
import RESP
import Routing
import Upstream

/// Takes a RESP client's requests through the cache and the ``Dispatcher``, or refuses them.
struct RequestSender {
    typealias StepResult = RESPConnection.StepResult

    let client: RESPConnection
    private var pool: UpstreamPool { client.pool }
    private var context: LoopContext { client.context }

    @inline(__always) func seen(with state: borrowing SessionState) -> Dispatcher.Client {
        Dispatcher.Client(
            client.owner, identity: state.identity, database: state.database, protocolVersion: state.protocolVersion,
            inFlight: client.session.inFlight, isProven: client.session.isProven)
    }

    /// Sends the `count` requests in `range` of the input, unless the first ones are answered from memory. Returns where the next one begins.
    @inline(always) func share(
        _ input: UnsafeRawBufferPointer, _ range: Range<Int>, count: Int, reads: Int, at pool: UpstreamPool, _ binding: Binding
    ) -> (next: Int, StepResult) {
        let requests = UnsafeRawBufferPointer(rebasing: input[range])
        if reads > 0, client.session.inFlight == 0, let hotKeys = pool.hotKeys(of: client.service),
            let (answered, result) = answerFromMemory(requests.bindMemory(to: UInt8.self).span, hotKeys)
        {
            return (range.lowerBound + answered, result)
        }
        return (range.upperBound, share(requests, .commands(count), reads: reads, hasMore: range.upperBound < input.count, at: pool, binding))
    }

    /// Sends whole requests that leave no state behind.
    func share(_ requests: UnsafeRawBufferPointer, _ unit: RunPlan.Unit, reads: Int, hasMore: Bool = false) -> StepResult {
        share(requests, unit, reads: reads, hasMore: hasMore, at: pool, pool.binding(of: client.owner))
    }

    @inline(always) private func share(
        _ requests: UnsafeRawBufferPointer, _ unit: RunPlan.Unit, reads: Int, hasMore: Bool, at pool: UpstreamPool, _ binding: Binding
    ) -> StepResult {
        let count = unit.count
        if client.refusesDespiteLink { return refuseIfOverdue(count) }
        if binding.isPlanned, client.session.window.expectsLargeReplies || pool.serverGroup == nil {
            return route(requests, by: router(), count: count, hasMore: hasMore)
        }
        let (seen, isRerun) = (seen(with: client.session.state), client.session.isRerunning)
        if client.session.state.identity == SessionState.unauthenticated, endsLink(requests) {
            return client.session.inFlight > 0 ? .waits : keepOwnLink(count: count)
        }
        let isTransaction = if case .transaction = unit { true } else { false }
        let answer =
            isRerun && pool.serverGroup == nil
            ? client.dispatcher.dedicatedLink(DedicatedUse(isRerun: true), at: pool, for: seen)
            : client.dispatcher.link(
                for: requests.bindMemory(to: UInt8.self).span, unit, reads: reads, hasMore: hasMore && isTransaction, at: pool, for: seen)
        guard case .ready(let link) = answer else { return route(requests, by: answer, count: count, hasMore: hasMore) }
        client.stopWaiting()
        pool.context.countCommands(count, of: client.owner)
        pool.tally.sentRun(count, reads: reads)
        if reads < count { pool.context.writes.sent(requests, of: client.owner, to: link.pool) }
        link.submit(requests, count: count, isTransaction: isTransaction, onlyReads: reads == count, for: client.owner)
        client.session.shared(isTransaction ? 1 : count)
        if !seen.isProven { link.limitNewcomers() }
        if isRerun, link.isDedicated { link.retire() }
        return .done
    }

    /// Returns whether Redis would answer these requests of a client without a login by closing their link, which other such clients share.
    @inline(never) private func endsLink(_ requests: UnsafeRawBufferPointer) -> Bool {
        pool.serverGroup == nil && RequestScanner.exceedsLimitsBeforeLogin(requests.bindMemory(to: UInt8.self).span)
    }

    /// Sends the call of a script over a shared link if it is short, otherwise over one of the client's own.
    func call(_ script: ShortScripts.Name, _ kind: CommandKind, _ request: UnsafeRawBufferPointer) -> StepResult {
        let (before, pool) = (client.session.inFlight, pool)
        let isShared = client.refusal == nil && pool.mayShare(script, as: client.session.state.identity)
        guard isShared || before == 0 || pool.serverGroup != nil else { return .waits }
        let result =
            isShared ? share(request, .script, reads: 0) : pool.serverGroup != nil ? route(request, hasMore: false) : useOwnLink(endsHere: true)
        let isSent = client.session.inFlight > before
        if isSent, client.dispatcher.link != nil { pool.tally.recountWrite(as: kind) }
        if isSent || client.session.isPinned { pool.shortScripts.called(script, by: client.owner, after: before, now: pool.context.loop.turnStamp) }
        return result
    }

    /// Sends a request whose reply is translated: a scan over the shared link, any other over a link for itself.
    func translate(_ translation: ReplyTranslation, _ request: [UInt8]) -> StepResult {
        if client.refusesDespiteLink { return refuseIfOverdue(1) }
        if pool.serverGroup != nil {
            context.run.read(request.span, context.kinds)
            return request.withUnsafeBytes { route($0, hasMore: false) }
        }
        var (translation, sent) = (client.fitting(translation), request)
        if case .client(let named) = translation {
            guard !client.isRefusing else { return refuseIfOverdue(1) }
            guard let found = context.search(for: named.number, by: client.owner, pool: pool.index) else { return .waits }
            if named.action == .unblock, let linkID = found?.linkID {
                sent = NamedClient.request(RequestArguments.all(of: request.span), linkID: linkID)
            }
            // Redis knows no client with this number, but it checks whether the user may run the command.
            if found == nil || named.action == .killOthers && named.number == client.number { translation = .client(named.spared) }
        }
        let (use, seen) = (DedicatedUse(isRerun: client.session.isRerunning, translation: translation), seen(with: client.session.state))
        let answer =
            translation == .cursor && !use.isRerun
            ? client.dispatcher.linkForScan(at: pool, for: seen) : client.dispatcher.dedicatedLink(use, at: pool, for: seen)
        guard case .ready(let link) = answer else { return withoutLink(answer) }
        client.stopWaiting()
        if link.submitTranslated(sent, by: translation, written: request, for: client.owner) {
            client.sent(translation)
            context.countCommands(1, of: client.owner)
            pool.tally.count(translation.kind)
            client.session.shared(1)
        } else {
            guard client.session.inFlight == 0 else { return .waits }
            client.answer(ScanCursor.staleReply)
        }
        if link.isDedicated { link.retire() }
        return .done
    }

    /// Answers the first requests from memory. Returns how many bytes they have; nil if the first one must be sent.
    @inline(never) private func answerFromMemory(_ requests: Span<UInt8>, _ hotKeys: HotKeys) -> (byteCount: Int, StepResult)? {
        let seen = seen(with: client.session.state)
        guard !client.isRefusing, !client.session.isRerunning, client.dispatcher.mayRead(at: pool, for: seen) else { return nil }
        var offset = 0
        // What is beyond the limit is sent to Redis, whose replies wait while the client does not read.
        while offset < requests.count, client.bufferedBytes <= context.comfortableOutputBytes {
            let rest = requests.extracting(offset..<requests.count)
            guard let frame = RequestScanner.wholeRequest(rest, limits: .checkedBefore) else { break }
            switch hotKeys.answer(rest.extracting(0..<frame.byteCount), frame, client.session.state, for: client.owner) {
            case .reply(let reply, _):
                client.stopWaiting()
                context.countCommands(1, of: client.owner)
                pool.tally.sentRun(1, reads: 1)
                reply.withUnsafeBytes { client.send($0) }
                offset += frame.byteCount
            case .wait where offset == 0:
                client.waitForLink()
                return (0, .waits)
            case .ask, .wait: return offset > 0 ? (offset, .done) : nil
            }
        }
        return offset > 0 ? (offset, .done) : nil
    }

    // MARK: The router

    private func router() -> Dispatcher.Answer {
        let seen = seen(with: client.session.state)
        guard let group = client.group, !client.refusesDespiteLink else { return .awaitsLink }
        return client.dispatcher.router(of: group, for: seen)
    }

    /// Gives the router a request that before one master would need a link for itself.
    func route(_ request: UnsafeRawBufferPointer, hasMore: Bool) -> StepResult {
        let answer = router()
        // A refused MULTI must not let the commands after it run.
        if case .awaitsLink = answer, client.isRefusing { return refuseOverdue(endsHere: true) }
        return route(request, by: answer, count: 1, hasMore: hasMore)
    }

    @inline(never) private func route(_ requests: UnsafeRawBufferPointer, by answer: Dispatcher.Answer, count: Int, hasMore: Bool) -> StepResult {
        guard case .routed(let router) = answer else { return withoutLink(answer, count: count) }
        var manner = Router.Manner()
        (manner.isRepeat, manner.isRerun) = (client.hasReturnedRequests, client.session.isRerunning)
        (manner.hasMore, manner.needsOwnLinks) = (hasMore, client.session.window.expectsLargeReplies)
        if count == 1, let translation = context.run.requests.first?.kind.translation {
            manner.translation = client.fitting(translation)
            client.sent(translation)
        }
        client.stopWaiting()
        context.countCommands(count, of: client.owner)
        router.submit(requests.bindMemory(to: UInt8.self).span, context.run, manner)
        client.session.shared(count)
        return .done
    }

    func routeBeginning(_ bytes: UnsafeRawBufferPointer, _ head: RequestFrame, byteCount: Int) -> StepResult {
        switch router() {
        case .routed(let router):
            client.stopWaiting()
            guard router.beginPieces(bytes.bindMemory(to: UInt8.self).span, head: head, byteCount: byteCount) else { return .waits }
            context.countCommands(1, of: client.owner)
            client.session.beganPassing()
            return .again
        case .awaitsLink where client.isRefusing: return refuseOverdue(endsHere: false)
        case .refused(let text): return refuse(Array("-\(text)\r\n".utf8), endsHere: false)
        case let answer: return withoutLink(answer)
        }
    }

    // MARK: Without a link

    /// Handles `count` commands for which no link is ready.
    func withoutLink(_ answer: Dispatcher.Answer, count: Int = 1) -> StepResult {
        switch answer {
        case .ready, .routed, .awaitsReplies: return .waits
        case .full:
            client.dispatcher.wait(for: .room, at: pool, client)
            return .waits
        case .awaitsLink:
            // Otherwise each of many users would hold two connections.
            client.own?.dropIfLingering()
            return refuseIfOverdue(count)
        case .needsDedicatedLink: return client.session.inFlight > 0 ? .waits : useOwnLink(endsHere: true)
        case .refused(let text):
            client.stopWaiting()
            let reply = Array("-\(text)\r\n".utf8)
            if ClientAuthentication.isRefusal(reply) { ConnectionCommands(client: client).noteRefusal(reply, of: Span()) }
            for _ in 0..<count { client.answer(reply) }
            return .done
        case .accessChanged:
            // Redis has closed the older links, so the client is treated like one that connects now.
            client.session.state.identity = client.session.state.identity == 0 ? SessionState.unauthenticated : 0
            return .again
        case .exhausted: return keepOwnLink(count: count)
        }
    }

    /// Takes a link of the client's own for good, although its next `count` commands leave no state behind.
    private func keepOwnLink(count: Int) -> StepResult {
        guard !client.isRefusing, OwnLinkChoice(client: client).pin() else { return refuseIfOverdue(count) }
        client.session.pin?.keepForGood()
        return .again
    }

    /// Makes the client wait for a link, or refuses `count` commands that have waited too long.
    func refuseIfOverdue(_ count: Int) -> StepResult {
        guard client.isRefusing else {
            client.waitForLink()
            return .waits
        }
        let reply = overdueReply(count: count)
        for _ in 0..<count where client.socket != nil { client.fail(with: reply, awaitsData: false) }
        return .done
    }

    /// Refuses a request that cannot share a link, and has waited too long.
    private func refuseOverdue(endsHere: Bool) -> StepResult {
        let reply = overdueReply(count: 1)
        let awaitsData = client.session.unsharedKind.mayAwaitData
        guard client.disconnectionInPlaceOfError(awaitsData: awaitsData) != nil else { return refuse(reply, endsHere: endsHere) }
        client.fail(with: reply, awaitsData: awaitsData)
        return .done
    }

    private func overdueReply(count: Int) -> [UInt8] {
        pool.counters.refusedNoMaster += count
        guard client.refusal != .abandoned else { return RequestFailure.abandoned.reply }
        return Array("-NOMASTER \(pool.awaited.unavailableReason); the command was not executed\r\n".utf8)
    }

    /// Takes a link of the client's own for the next request, or refuses the request.
    ///
    /// - Parameter endsHere: whether the request has arrived whole.
    func useOwnLink(endsHere: Bool) -> StepResult {
        if case .link(let reply)? = client.refusal, !client.session.needsLinkForLogin { return refuse(reply, endsHere: endsHere) }
        if client.isRefusing { return refuseOverdue(endsHere: endsHere) }
        client.awaitOwnLink()
        return OwnLinkChoice(client: client).pin() ? .again : refuseIfOverdue(1)
    }

    private func refuse(_ reply: [UInt8], endsHere: Bool) -> StepResult {
        // The client expects no reply to this, and would take each later reply for that of another command.
        guard client.session.unsharedKind != .clientReply else {
            client.close(client.isRefusing ? .noMaster : .refused)
            return .done
        }
        client.answer(client.session.refused(reply, isWhole: endsHere))
        return .done
    }
}
