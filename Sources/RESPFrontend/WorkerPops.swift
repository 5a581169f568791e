import Forwarding
import Upstream

/// Tries a worker's blocking pop on the shared link while its queue is busy (``PopTrial``).
///
///     own link ──jobs come at once──▶ shared link ──a trial finds nothing──▶ the same pop on the own link
///
/// Nothing is sent behind a trial, because it would overtake a pop that must block after all.
struct WorkerPops {
    /// What it keeps for each client.
    struct State {
        fileprivate var history: PopHistory = PopHistory()
        /// When the pop in flight was sent, on either link, in monotonic milliseconds.
        fileprivate var sentAt: Int?
        /// The last pop that was tried, and its trial. Their memory serves the next ones.
        fileprivate var pop: [UInt8] = []
        fileprivate var trial: [UInt8] = []

        var isOver: Bool { sentAt == nil && history == PopHistory() }

        /// Notes the first bytes of a reply on the client's own link.
        mutating func ownReplyBegan(_ bytes: UnsafeRawBufferPointer, at pool: UpstreamPool, now: Int) {
            guard let sentAt = sentAt.take() else { return }
            let isPrompt: Bool = now - sentAt <= PopHistory.promptMilliseconds + pool.usualReplyMilliseconds
            history.popAnswered(withJobAtOnce: isPrompt && PopTrial.bringsJob(bytes.bindMemory(to: UInt8.self).span))
        }
    }

    let client: RESPConnection
    private var now: Int { client.context.loop.nowMilliseconds }

    /// Returns false if the pop needs the client's own link.
    func tryOnSharedLink(_ pop: UnsafeRawBufferPointer) -> Bool {
        let pool: UpstreamPool = client.pool
        // A limit on rates would charge a pop twice if it must block after all.
        guard pool.serverGroup == nil, pool.context.rates == nil else { return false }
        let state: SlowPathState = client.begunSlowPath
        state.pops.sentAt = now
        guard state.pops.history.isQueueBusy, mayShare(state) else { return false }
        state.pops.trial.removeAll(keepingCapacity: true)
        guard PopTrial.append(pop.bindMemory(to: UInt8.self).span, to: &state.pops.trial) else { return false }
        let seen: Dispatcher.Client = RequestSender(client: client).seen(with: client.session.state)
        state.pops.pop.removeAll(keepingCapacity: true)
        state.pops.pop.append(contentsOf: pop)
        guard case .ready(let link) = client.dispatcher.sharedLink(at: pool, for: seen),
            link.submit(trial: state.pops.trial, of: state.pops.pop, for: client.owner)
        else { return false }
        pool.context.writes.sent(pop, of: client.owner, to: pool)
        client.stopWaiting()
        client.session.shared(1)
        client.triesPop = true
        return true
    }

    private func mayShare(_ state: SlowPathState) -> Bool {
        let isFirstTry: Bool = state.refusal == nil && !client.hasReturnedRequests
        return isFirstTry && !client.hasEnded && !client.session.writesWait && !client.session.window.expectsLargeReplies
    }

    private var lateAt: Int { (client.slowPath?.pops.sentAt ?? now) + Departure.stallMilliseconds + client.pool.usualReplyMilliseconds }

    /// Whether the server has kept the trial waiting, as in a pause. It would cancel the pop of a direct client that closes then.
    var isStalled: Bool { client.triesPop && now >= lateAt }

    /// Returns the part of the trial's `replies` that the client gets; nil for none.
    func result(in replies: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        let state: SlowPathState = client.begunSlowPath
        let outcome: PopTrial.Outcome = PopTrial.outcome(of: replies.bindMemory(to: UInt8.self).span)
        if client.hasEnded, isStalled || outcome == .empty {
            client.close(.clientClosed)
            return nil
        }
        if replies.first == UInt8(ascii: "-") {
            client.pool.transactions.forget()
        }
        guard case .taken(let place) = outcome else {
            state.pops.history.trialFoundNothing()
            client.sendOnOwnLink(endTrial(state))
            return nil
        }
        state.pops.history.popAnswered(withJobAtOnce: true)
        state.pops.sentAt = nil
        client.triesPop = false
        count(state.pops.pop)
        return UnsafeRawBufferPointer(rebasing: replies[place])
    }

    /// Returns the verdict on the pop, after its trial has returned from the link.
    func verdict(from verdicts: [ReturnedRequest]) -> ReturnedRequest {
        let state: SlowPathState = client.begunSlowPath
        let verdict: ReturnedRequest = PopTrial.verdict(on: endTrial(state), from: verdicts)
        if !verdict.isToRun {
            count(state.pops.pop)
        }
        return verdict
    }

    /// Leaves the trial to its link, because the client is closed.
    func abandon() {
        client.dispatcher.link?.abandon(client.slowPath?.pops.pop ?? [], of: client.owner, lateAt: lateAt)
        client.triesPop = false
    }

    /// Returns the pop with the rest of its timeout.
    private func endTrial(_ state: SlowPathState) -> [UInt8] {
        client.triesPop = false
        return client.context.kinds.resumed(state.pops.pop, after: now - (state.pops.sentAt.take() ?? now))
    }

    /// A pop that goes on over the own link is counted there.
    private func count(_ pop: [UInt8]) {
        client.context.countCommands(1, of: client.owner)
        client.pool.tally.count(client.session.unsharedKind)
        pop.withUnsafeBytes { client.context.offer($0, count: 1, of: client.owner) }
    }
}
