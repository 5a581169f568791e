import Forwarding
import Gateway
import RESP
import Routing
import Upstream

/// Sends the commands of a `/pipeline` one after another, and those of a `/multi-exec` as one. Its functions return false if the batch must
/// wait; it is tried again then.
struct BatchRunner {
    let client: HTTPConnection
    private var pool: UpstreamPool { client.pool }
    private var context: LoopContext { client.context }
    private var commands: CommandRunner { client.sender }

    func run(_ batch: GatewayBatch) -> Bool {
        if batch.answer.isTransaction { return commands.logging(batch.transaction.requests) { runTransaction(batch) } }
        while client.socket != nil, let part = batch.next {
            guard !awaitsRendering else { return false }
            let refused: (answer: GatewayAnswer, shown: ReplyPresentation)
            switch (part, batch.answer.refusal) {
            case (.command(let command), nil):
                guard run(batch, from: command) else { return false }
                continue
            case (.command(let command), let answer?): refused = (answer, command.presentation)
            case (.refused(let answer, let shown), _): refused = (answer, shown)
            }
            guard client.inFlight.isEmpty else { return false }
            batch.advance()
            client.responder.respond(refused.answer, refused.shown)
        }
        return true
    }

    /// Sends the batch's `first` command, and those behind it that need no closer look.
    private func run(_ batch: GatewayBatch, from first: consuming GatewayCommand) -> Bool {
        repeat {
            guard client.inFlight.count < client.batchWindow, client.hasRoomForReplies, commands.run(inPlace: &first) else { return false }
            batch.advance()
        } while client.socket != nil && !awaitsRendering && batch.answer.refusal == nil && batch.loadNext(into: &first)
        return true
    }

    /// Whether a long answer is being rendered on another thread.
    private var awaitsRendering: Bool { client.unfinished?.replies?.answeredCount ?? 0 > 0 }

    /// Sends a transaction, with nothing else of the client in flight.
    private func runTransaction(_ batch: GatewayBatch) -> Bool {
        guard client.inFlight.isEmpty else { return false }
        guard !client.dispatcher.departure.hasGivenUp else { return commands.drop(batch.answer.presentation, count: batch.commandCount) }
        var (shown, identity) = (batch.answer.presentation, 0)
        if let isDone = commands.waitOrRefusal(for: shown, &identity) { return isDone }
        let (seen, (requests, count)) = (commands.seen(as: identity, database: batch.database), batch.transaction)
        let (kinds, run) = (context.kinds, context.run)
        let whole = WholeTransaction(requests.span, kinds, countMax: client.pipelineMax, run: run)
        if whole?.commandCount != count { run.read(requests.span, kinds) }
        var start: Int = 0
        for request in run.requests {
            let bytes: Span<UInt8> = requests.span.extracting(start..<start + request.frame.byteCount)
            if request.kind == .changesRole, let isDone = commands.waitOrRefusal(ofRoleChange: bytes, shown) { return isDone }
            start += bytes.count
        }
        var answer = Dispatcher.Answer.needsDedicatedLink
        if !pool.writesWait, pool.transactions.includes(identity), let whole, whole.commandCount == count {
            answer = client.dispatcher.link(for: requests.span, .transaction(count), reads: whole.readCount, at: pool, for: seen)
        }
        switch answer {
        // Its replies come one by one, so that nothing may be sent after it.
        case .needsDedicatedLink, .routed: answer = client.dispatcher.dedicatedLink(DedicatedUse(), at: pool, for: seen)
        default: break
        }
        answer = commands.paced(answer, byteCount: requests.count)
        client.unfinished?.blocked = nil
        shown = shown.reading(run.requests.dropFirst().dropLast().allSatisfy { $0.kind == .read })
        shown.belong(to: batch.answer)
        switch answer {
        case .routed(let router): router.submit(requests.span, run)
        case .ready(let link), .full(let link):
            requests.withUnsafeBytes { context.writes.sent($0, of: client.owner, to: link.pool) }
            client.begunWork.transaction = batch
            if link.isDedicated {
                sendAlone(transaction: requests, run.requests.map(\.kind), on: link)
            } else {
                client.sending.isSharedTransaction = true
                requests.withUnsafeBytes { link.submit($0, count: count, isTransaction: true, for: client.owner) }
            }
        default: return commands.withoutLink(answer, identity, batch.answer.presentation)
        }
        commands.stopWaiting()
        context.counters.countHTTPCommands(count)
        for _ in 0..<(client.sending.isSharedTransaction ? 1 : count) { client.inFlight.append(shown) }
        return true
    }

    private func sendAlone(transaction requests: [UInt8], _ kinds: [CommandKind], on link: SharedLink) {
        // If a step ends the transaction or watches keys, the other steps would be outside it.
        if !kinds.dropFirst().dropLast().allSatisfy({ $0.leavesLinkClean && $0.commandClass != .transaction }) { link.spend() }
        if kinds.contains(where: \.mayForgeReplies) { link.noteScripts(inTransaction: true) }
        let replacesWait = kinds.contains(.waitsForReplicas) && !link.mayQueueWait(of: client.owner)
        commands.submit(replacesWait ? ReplicaWait.replaced(in: requests.span, context.kinds) : requests, count: kinds.count, link)
    }
}
