import EventLoop
import Forwarding
import RESP
import Upstream

/// Gives each ``SessionStep`` of a client to the part that carries it out. The connection itself takes the usual step, a run of shared requests.
struct StepRunner {
    typealias StepResult = RESPConnection.StepResult

    let client: RESPConnection
    private var pool: UpstreamPool { client.pool }
    private var context: LoopContext { client.context }
    private var sender: RequestSender { RequestSender(client: client) }
    private var commands: ConnectionCommands { ConnectionCommands(client: client) }

    /// Returns where the next request begins if the step is done.
    @inline(never) func carryOut(_ step: SessionStep, _ bytes: UnsafeRawBufferPointer, from start: Int) -> (next: Int, StepResult) {
        func upTo(_ end: Int) -> UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: bytes[start..<end]) }
        func answerGreeting(_ end: Int) -> StepResult? {
            client.session.unsharedKind == .unknown && !client.session.isPinned
                ? commands.answerGreeting(upTo(end).bindMemory(to: UInt8.self).span) : nil
        }
        switch step {
        case .needInput, .wait: return (start, .waits)
        case .skip(let end): return (end, .done)
        case .share(let end, let count, let reads):
            return sender.share(bytes, start..<end, count: count, reads: reads, at: pool, pool.binding(of: client.owner))
        case .shareTransaction(let end, let count, let reads):
            return (end, sender.share(upTo(end), .transaction(count), reads: reads, hasMore: end < bytes.count))
        case .callScript(let name, let kind, let end): return (end, sender.call(name, kind, upTo(end)))
        case .shareRewritten(let request, let end, let reads): return (end, request.withUnsafeBytes { sender.share($0, .commands(1), reads: reads) })
        case .translate(let translation, let rewritten, let end): return (end, sender.translate(translation, rewritten ?? Array(upTo(end))))
        case .route(let request, let end):
            if let result = answerGreeting(end) {
                return (end, result)
            }
            return (
                end, request?.withUnsafeBytes { sender.route($0, hasMore: end < bytes.count) } ?? sender.route(upTo(end), hasMore: end < bytes.count)
            )
        case .routeBeginning(let head, let byteCount): return (start, sender.routeBeginning(upTo(bytes.count), head, byteCount: byteCount))
        case .routePiece(let end, let isLast):
            client.router?.pass(piece: upTo(end), isLast: isLast)
            return (end, .done)
        case .checkRights(let question, let end):
            if let result = commands.checkRights(question) {
                return (end, result)
            }
            let next = client.session.nextSingle(
                bytes.bindMemory(to: UInt8.self).span, from: start, pool.binding(of: client.owner), isPermitted: true)
            return carryOut(next, bytes, from: start)
        case .checkScan(let request, let end): return carryOut(checkScan(request, end: end), bytes, from: start)
        case .needLink(let end?) where asksForIDAtReplicas: return (end, commands.tellNumber())
        case .needLink(let end?) where client.session.unsharedKind == .select && client.isRefusing:
            defer { selectWasRefused(hasMore: end < bytes.count) }
            return (end, sender.useOwnLink(endsHere: true))
        case .needLink(let end?) where client.session.unsharedKind.mayTakeJob:
            return (end, WorkerPops(client: client).tryOnSharedLink(upTo(end)) ? .done : sender.useOwnLink(endsHere: true))
        case .needLink(let end): return (end ?? start, end.flatMap(answerGreeting) ?? sender.useOwnLink(endsHere: end != nil))
        case .forward(let end):
            client.own?.forward(upTo(end), atOnce: true)
            return (end, .done)
        case .forwardRewritten(let request, let end):
            request.withUnsafeBytes { client.own?.forward($0, atOnce: false) }
            return (end, .done)
        case .waitForReplicas(let request, let isQueued, let end):
            client.own?.waitForReplicas(request, isQueued: isQueued)
            return (end, .done)
        case .readNewEntries(let request, let end):
            client.own?.readNewEntries(request)
            return (end, .done)
        case .select(let database, let end): return (end, select(database, hasMore: end < bytes.count))
        case .greet(let version, let name, let end): return (end, commands.greet(version, name))
        case .logIn(let user, let password, let version, let name, let end):
            return (end, commands.logIn(user, password, version: version, name: name, by: upTo(end).bindMemory(to: UInt8.self).span))
        case .answer(let reply, let end): return (end, commands.answer(reply, to: upTo(end).bindMemory(to: UInt8.self).span))
        case .describeCluster(let arguments, let end): return (end, commands.describeCluster(arguments))
        case .name(let reply, let end): return (end, commands.showName(thenAnswer: reply))
        case .reset(let reply, let end): return (end, reset(thenAnswer: reply))
        case .fail(let failure, let end):
            client.fail(with: failure.reply, awaitsData: false)
            return (end, .done)
        case .close(let reply, let reason):
            client.close(reason, with: reply)
            return (bytes.count, .done)
        }
    }

    /// Returns the step for a scan on the client's own link.
    private func checkScan(_ request: [UInt8], end: Int) -> SessionStep {
        guard let issuer = pool.issuer(forPinned: client.owner, client.session.state, mayWait: !client.isRefusing) else {
            client.waitForLink()
            return .wait
        }
        client.stopWaitingIfRestored()
        let checked: [UInt8]? = pool.unreadScan(request, of: client.owner, to: issuer)
        return client.session.scanWasChecked(checked, end: end, pool.binding(of: client.owner))
    }

    private func reset(thenAnswer reply: [UInt8]) -> StepResult {
        let isSilent = client.router?.skipsNextReply ?? false
        client.forgetAll()
        if !isSilent {
            client.answer(reply)
        }
        return .done
    }

    private func select(_ database: Int, hasMore: Bool) -> StepResult {
        let result = commands.select(database)
        if result == .done, client.isRefusing, client.session.state.database != database {
            selectWasRefused(hasMore: hasMore)
        }
        return result
    }

    /// Commands that were sent behind a SELECT which has found no link must not run in the former database.
    private func selectWasRefused(hasMore: Bool) {
        let mayOthersRun = !client.refusesDespiteLink && (client.group != nil || pool.isAnswering)
        // Younger commands are not refused with an abandoned one.
        if mayOthersRun && (hasMore || client.hasReturnedRequests) || client.refusal == .abandoned {
            client.close(.noMaster)
        }
    }

    /// Whether the request that needs a link is CLIENT ID, while only replicas serve.
    private var asksForIDAtReplicas: Bool {
        guard client.session.unsharedKind == .clientID, let group = client.group else { return false }
        return group.isServedByReplicas && context.run.requests.first?.frame.argumentCount == 2
    }

    /// Returns the next step, with no more requests than the client may send now. If there are none, the next request is refused.
    func nextLimited(_ bytes: Span<UInt8>, from start: Int, _ binding: Binding) -> SessionStep {
        // Requests that are sent again were charged the first time.
        guard let rates = context.rates, !client.hasReturnedRequests else { return client.session.next(bytes, from: start, binding) }
        let (now, identity, sentCount) = (
            context.loop.nowMilliseconds, client.heldIdentity, context.counters.commands &+ client.session.ownAwaitedCount
        )
        rates.chargeSent(to: client.owner, upTo: sentCount, now: now)
        rates.sentBefore = sentCount
        let allowance = rates.allowance(
            of: client.owner, client.socket?.peer?.ip, login: UInt64(bitPattern: Int64(identity)), user: { pool.users.hash(of: identity) }, now: now)
        guard let refusal = RateAllowance(allowance).refusal(bytes, from: start, binding, &client.session) else {
            return RateAllowance(allowance).next(bytes, from: start, binding, &client.session)
        }
        if case .answer = refusal {
            context.refusedForRate()
        }
        return refusal
    }
}
