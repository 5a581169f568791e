import Bytes
import Forwarding
import RESP
import Routing

/// Runs MULTI, WATCH and what belongs to them for one ``ClusterSession``.
///
///     QueuedTransaction ──EXEC──▶ SentTransaction ──its slot is elsewhere──▶ sent again, unless keys were watched
///                          └──several slots──▶ SpreadCommands, or SplitTransaction
final class TransactionRunner {
    private unowned let session: ClusterSession
    private var open: QueuedTransaction?
    /// The place of its MULTI.
    private var openedAt = 0
    private var queuedMemory = HeldBytes()
    /// A transaction that is being tried out, whose answer has no place yet.
    private var spreading: SpreadCommands?
    /// For the next EXEC.
    private var watch: KeyWatch?
    /// That one, and those of earlier ones that may be unanswered.
    private var watches: [KeyWatch] = []

    init(_ session: ClusterSession) { self.session = session }

    /// Number of commands in the open transaction; nil if there is none.
    var queuedCount: Int? { open?.placements.count }
    /// Their bytes, in whole steps: all threads share the count.
    var queuedBytes: Int { (open?.commands.count ?? 0) & ~0x3FFF }
    var isWatching: Bool { watch != nil }
    var hasEverWatched: Bool { !watches.isEmpty }
    var holdsUpRequests: Bool { spreading != nil }
    var watchedSlot: Int? { watches.last { $0.endPlace >= session.pending.head }?.slot }
    var trialMaster: ClusterMap.Node? { session.masters.forTrials(watching: watchedSlot) }

    private var rules: QueuedTransaction.Rules {
        QueuedTransaction.Rules(
            map: session.map, commands: session.commands, database: session.sender.database, splits: session.links.splitsTransactions)
    }

    // MARK: The client's requests

    /// Returns false if the request has nothing to do with a transaction.
    func take(_ bytes: Span<UInt8>, _ request: Request, _ options: SubmitOptions) -> Bool {
        switch request.kind {
        case _ where open != nil: takeQueued(bytes, request, options)
        case .multi where request.frame.argumentCount == 1:
            open = QueuedTransaction(multi: [UInt8](bytes), slot: watch.flatMap { $0.isLost ? nil : $0.slot })
            openedAt = session.pending.nextPlace
            session.answer(ClusterReply.ok)
        case .watch where request.frame.argumentCount > 1: addWatched(bytes, options)
        case .unwatch where watch != nil && request.frame.argumentCount == 1:
            endWatch()
            session.answer(ClusterReply.ok)
        default: return false
        }
        return true
    }

    /// Lets the open transaction fail at its EXEC, if there is one.
    func abort() { open?.abort() }

    private func takeQueued(_ bytes: Span<UInt8>, _ request: Request, _ options: SubmitOptions) {
        defer { queuedMemory.change(to: queuedBytes) }
        switch TransactionStep(request.kind, argumentCount: request.frame.argumentCount) {
        case .queue: queue(bytes, request, hasMoreInput: options.hasMoreInput)
        case .execute: if let queued = open.take() { execute(queued, by: [UInt8](bytes), options) }
        case .refuse where session.links.abortsNestedTransactions: queue(bytes, request, hasMoreInput: options.hasMoreInput)
        case .refuse(let reply): session.answer(reply)
        case .discard(let reply):
            open = nil
            endWatch()
            session.answer(reply)
        }
    }

    private func queue(_ bytes: Span<UInt8>, _ request: Request, hasMoreInput: Bool) {
        let rules = rules
        guard let verdict = open?.add(bytes, request, rules) else { return }
        let trialSlot: Int?
        switch verdict {
        case .refused(let reply): return session.answer(reply)
        case .doubtful(.slot(let slot)):
            // A trial would end the watching of keys, so only another master can make it.
            trialSlot = watch == nil ? slot : trialMaster == session.map.owner(of: slot) ? nil : -1
        case .doubtful: trialSlot = -1
        // Pipelined commands are not tried out; EXEC reports their errors.
        case .queued where watch != nil || hasMoreInput, .queued(.eachKey): trialSlot = nil
        case .queued(.slot(let slot)): trialSlot = slot
        case .queued(.anywhere): trialSlot = open?.slot ?? -1
        }
        guard let trialSlot else { return session.answer(ClusterReply.queued) }
        let record = session.expect(SubmitOptions())
        // No server will get the EXEC, so the trial decides between null and EXECABORT.
        if let watch, trialMaster == session.map.owner(of: watch.slot) {
            watch.trialBegan()
            record.observer = watch.trialEnded
        }
        submit(.trial(of: [UInt8](bytes), slot: trialSlot, for: openedAt), as: record)
    }

    private func execute(_ queued: QueuedTransaction, by exec: [UInt8], _ options: SubmitOptions) {
        guard !queued.isAborted else {
            endWatch()
            guard session.links.isMonitored else { return session.answer(ClusterReply.aborted) }
            // A node aborts it, so that MONITOR shows its MULTI and EXEC. A GET without a key stands for its commands.
            return submit(
                SentTransaction(slot: -1, multi: queued.multi, commands: CommandWriter.encode("GET"), ending: exec), as: session.expect(options))
        }
        session.noteCluster(ofSlot: queued.slot ?? -1)
        let watch = watch.take()
        guard !queued.isSplit else {
            if watch == nil, options.companion == nil { spreading = SpreadCommands(queued, session) }
            if spreading == nil { SplitTransaction(queued, watch, session).start(options) }
            return
        }
        let record = session.expect(options)
        let followers = TransactionFollowers(queued.followers, of: record, session)
        let sent = SentTransaction(slot: queued.slot ?? -1, multi: queued.multi, commands: queued.commands, ending: exec, watch: watch)
        submit(sent, as: record, after: watch?.trials)
        followers?.submit()
    }

    /// Runs the transaction that was being tried out, if its trial has ended.
    func proceed() { if spreading?.isTried == true { spreading.take()?.run(in: session) } }

    /// Plans the transactions again that have no place yet. Watched keys may be in another pool now.
    func routesChanged() {
        for watch in watches { watch.isLost = true }
        if let queued = open, !queued.isAborted { open = QueuedTransaction(multi: queued.multi, commands: queued.commands, rules) }
        if let queued = spreading?.transaction { spreading?.transaction = QueuedTransaction(multi: queued.multi, commands: queued.commands, rules) }
    }

    /// Does the same for one that waits. Returns its slot; nil if it is answered instead.
    func replan(_ record: PendingRequest) -> Int? {
        guard let sent = record.transaction else { return nil }
        let queued = QueuedTransaction(multi: sent.multi, commands: sent.commands, rules)
        guard !queued.isAborted, !queued.isSplit, queued.followers.isEmpty else {
            finish(record, sent.isTrial ? ClusterReply.queued : ClusterReply.abortedByReload)
            return nil
        }
        record.transaction?.slot = queued.slot ?? -1
        record.transaction?.namedSlot = nil
        return record.transaction?.slot
    }

    // MARK: On their way

    func submit(_ transaction: SentTransaction, as record: PendingRequest, after precondition: Precondition? = nil) {
        session.links.useOwnLinks()
        record.transaction = transaction
        transaction.watch?.endPlace = record.place
        var waiting = WaitingRequest(record, [], slot: transaction.slot)
        waiting.precondition = precondition
        session.wait(waiting)
    }

    func send(_ transaction: SentTransaction, of record: PendingRequest, _ answer: ReplyLane.Awaited, _ lane: ReplyLane) {
        record.transaction?.refusal = nil
        loseWatches(at: lane.node, except: transaction.watch)
        let commands = transaction.commands
        let ending = transaction.ending
        var rewrites: [Int: ReplyRewrite] = [:]
        var sent: [UInt8] = []
        var position = 0
        KeptRequest.forEach(in: commands.span, countMax: .max) { command in
            defer { position += 1 }
            guard let rewritten = session.rewritten(command, pool: session.map.pool(ofSlot: transaction.slot)) else { return sent.append(command) }
            if let preparation = rewritten.preparation, !transaction.isTrial { session.prepare(lane.node, by: preparation) }
            rewrites[position] = rewritten.rewrite
            sent += rewritten.bytes
        }
        session.prepare(lane.node, by: transaction.multi)
        KeptRequest.forEach(in: sent.span, countMax: .max) { lane.append($0, transaction.isTrial ? answer : ReplyLane.unanswered) }
        lane.append(ending.span, transaction.isTrial ? ReplyLane.unanswered : answer)
        guard !transaction.isTrial else { return }
        record.sent(
            part: -1, clientForm: nil, rewrite: rewrites.isEmpty ? nil : .results(rewrites),
            copy: session.copy(of: commands.span, slot: transaction.slot, isTransaction: true))
    }

    /// Notes the answer to a transaction or a trial. Returns false if the transaction is sent again, because only its slot was wrong.
    func accepts(_ answer: GatheredAnswer, to record: PendingRequest) -> Bool {
        guard let transaction = record.transaction else { return true }
        if let refusal = transaction.refusal, answer.reply.starts(with: "-EXECABORT".utf8) {
            sendAgain(record, refusal.span)
            return false
        }
        if !transaction.isTrial, answer.isSuccess { session.links.transactionRan(at: answer.node) }
        if transaction.triedFor == openedAt, !answer.isSuccess { abort() }
        return true
    }

    /// Handles a node's refusal of EXEC, or of the command of a trial.
    func refused(_ record: PendingRequest, _ error: Span<UInt8>, by node: ClusterMap.Node) {
        guard let trial = record.transaction, trial.isTrial else { return sendAgain(record, error, by: node) }
        // As a part of a split transaction, the command would fail after the others have run. Otherwise EXEC tells.
        let isMisplaced = record.isSilent && trial.slot >= 0 && Redirection(error)?.slot.map { $0 != ShardMap.hashSlot(of: trial.slot) } == true
        finish(record, isMisplaced ? ClusterReply.crossSlot : ClusterReply.queued)
    }

    /// - Parameter error: why the transaction did not run; empty if it was not sent.
    func sendAgain(_ record: PendingRequest, _ error: Span<UInt8> = Span(), by node: ClusterMap.Node = -1) {
        guard let transaction = record.transaction else { return }
        guard transaction.watch == nil else { return finish(record, LostTransaction.replyAfterLostWatch(protocolVersion: session.protocolVersion)) }
        if let named = Redirection(error)?.slot {
            guard transaction.namedSlot ?? named == named else { return finish(record, ClusterReply.crossSlot) }
            record.transaction?.namedSlot = named
        }
        if transaction.slot >= 0 { session.refusedSlots.insert(transaction.slot) }
        record.answer = nil
        record.takeBack([], part: -1)
        if record.refusedSince == 0 { record.refusedSince = session.now }
        if Redirection(error) == .tryAgain { record.awaitsEndOfMove() }
        var again = WaitingRequest(record, [], slot: transaction.slot)
        again.since = record.refusedSince
        if error.count > 0 {
            again.redirect(Redirection(error), session.map, by: node, now: session.now, queueLength: session.waitingCount)
            session.links.mapIsDoubted(by: node)
        }
        session.insert(again)
    }

    /// Answers for a transaction that no node has run.
    func finish(_ record: PendingRequest, _ reply: [UInt8]) {
        if let watch = record.transaction.take()?.watch { unwatch(watch) }
        record.answer = nil
        session.complete(record, reply)
    }

    // MARK: Watched keys

    private func addWatched(_ request: Span<UInt8>, _ options: SubmitOptions) {
        let plan = Plan(keysOf: request, .unknown, session.map, session.commands)
        if case .refused(let refusal) = plan { return session.answer(refusal.reply) }
        guard case .slot(let slot) = plan else { return session.answer(ClusterReply.crossSlot) }
        if let watch, watch.slot != slot, !watch.isLost { return session.answer(session.map.refusal(ofSlots: watch.slot, slot)) }
        if watch == nil {
            watches.removeAll { $0.endPlace < session.pending.head }
            watches.append(KeyWatch(slot: slot))
            watch = watches.last
        }
        let record = session.expect(options)
        record.watch = watch
        session.wait(WaitingRequest(record, [UInt8](request), slot: slot))
    }

    func watchBegins(_ watch: KeyWatch, at node: ClusterMap.Node) {
        let number = session.links.linkNumber(of: node)
        if let former = watch.link, former != (node, number) {
            watch.isLost = true
            unwatch(watch)
        }
        watch.sent(to: node, linkNumber: number)
    }

    /// Answers a WATCH that nobody needs any longer, or an EXEC whose keys were not watched all the time. Returns false for any other request.
    func answersForWatch(_ record: PendingRequest) -> Bool {
        if record.watch?.isGivenUp == true {
            session.complete(record, ClusterReply.ok)
            return true
        }
        guard let watch = record.transaction?.watch else { return false }
        if !watch.isLost, let node = watchingNode(of: watch), node == session.map.owner(of: watch.slot) { return false }
        finish(record, LostTransaction.replyAfterLostWatch(protocolVersion: session.protocolVersion))
        return true
    }

    private func watchingNode(of watch: KeyWatch) -> ClusterMap.Node? {
        watch.link.flatMap { session.links.linkNumber(of: $0.node) == $0.number ? $0.node : nil }
    }

    private func endWatch() {
        guard let former = watch.take() else { return }
        former.endPlace = -1
        unwatch(former)
    }

    /// Ends the watching of keys on a link that gets no EXEC for them. The next client would find them there.
    private func unwatch(_ watch: KeyWatch) {
        guard let node = watchingNode(of: watch) else { return }
        loseWatches(at: node, except: nil)
        session.prepare(node, by: CommandWriter.encode("UNWATCH"))
    }

    /// EXEC, DISCARD and UNWATCH end all watching on their link.
    private func loseWatches(at node: ClusterMap.Node, except kept: KeyWatch?) {
        for other in watches where other !== kept && other.link?.node == node { other.isLost = true }
    }
}
