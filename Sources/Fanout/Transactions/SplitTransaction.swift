import Forwarding
import RESP
import Routing

/// A transaction with keys of several slots, which runs as one for each slot (`redis.cross_slot_transactions: split`).
///
///     each command is queued at its node, and discarded ──▶ the part with the watched keys ──▶ all other parts ──▶ one result
///                         └──one is refused──▶ EXECABORT            └──a key has changed──▶ null       └──only some ran──▶ UNKNOWN
///
/// A connection can hold only one open transaction, and a node may have several parts. So they are queued twice.
final class SplitTransaction {
    private struct Part {
        let slot: Int
        var commands: [[UInt8]] = []
        var answer: GatheredAnswer?
    }

    /// Where the result of one of the client's commands is found.
    private struct Source {
        var pieces: [(part: Int, index: Int)]
        var merge = MergePolicy.succeeded
        var keyPlaces: [[Int]] = []
    }

    private unowned let session: ClusterSession
    private var parts: [Part] = []
    private var partsBySlot: [Int: Int] = [:]
    private var sources: [Source] = []
    private let watch: KeyWatch?
    private var isWatched: Bool { watch != nil }
    private let (queued, watchHeld) = (Precondition(), Precondition())
    private var trialsLeft = 0
    /// The first trial that has kept the parts from running.
    private var refusal: GatheredAnswer?
    /// The place of the client's EXEC; nil until all parts have theirs.
    private var place: Int?

    init(_ transaction: QueuedTransaction, _ watch: KeyWatch?, _ session: ClusterSession) {
        self.session = session
        self.watch = watch
        let commands = transaction.commands
        if let slot = transaction.slot { _ = index(of: slot) }
        var last = 0
        for (command, placement) in zip(KeptRequest.all(in: commands.span), transaction.placements) {
            switch placement {
            case .anywhere:
                if parts.isEmpty { _ = index(of: -1) }
                sources.append(Source(pieces: [add(command, to: last)]))
            case .slot(let slot):
                last = index(of: slot)
                sources.append(Source(pieces: [add(command, to: last)]))
            case .eachKey(let step, let merge):
                let pieces = CommandSplit(RequestArguments.all(of: command.span), step: step) { session.map.slot(of: $0) }.parts
                sources.append(
                    Source(pieces: pieces.map { add($0.request, to: index(of: $0.slot)) }, merge: merge, keyPlaces: pieces.map(\.keyPlaces)))
            }
        }
    }

    private func index(of slot: Int) -> Int {
        if let known = partsBySlot[slot] { return known }
        partsBySlot[slot] = parts.count
        parts.append(Part(slot: slot))
        return parts.count - 1
    }

    private func add(_ command: [UInt8], to part: Int) -> (part: Int, index: Int) {
        parts[part].commands.append(command)
        return (part, parts[part].commands.count - 1)
    }

    func start(_ options: SubmitOptions) {
        tryOut()
        let (multi, exec) = (CommandWriter.encode("MULTI"), CommandWriter.encode("EXEC"))
        for (index, part) in parts.enumerated() {
            let transaction = SentTransaction(
                slot: part.slot, multi: multi, commands: Array(part.commands.joined()), ending: exec, watch: index == 0 ? watch : nil)
            let record = session.expectSilently { [self] in partEnded(index, $0) }
            record.options.companion = options.companion
            session.transactions.submit(transaction, as: record, after: isWatched && index > 0 ? watchHeld : queued)
        }
        place = session.expect()
        finishIfOver()
    }

    /// The part with the watched keys runs first, and aborts itself. A trial at its node would end the watching, so another node makes it.
    private func tryOut() {
        let watching = watch.flatMap { session.map.owner(of: $0.slot) }
        var trials: [SentTransaction] = []
        for part in parts.dropFirst(isWatched ? 1 : 0) {
            let isElsewhere = isWatched && (part.slot < 0 || session.map.owner(of: part.slot) == watching)
            guard !isElsewhere || session.transactions.trialMaster != watching else { continue }
            trials += part.commands.map { .trial(of: $0, slot: isElsewhere ? -1 : part.slot) }
        }
        trialsLeft = trials.count
        if trials.isEmpty { queued.state = .met(at: -1) }
        for trial in trials { session.transactions.submit(trial, as: session.expectSilently { [self] in trialEnded($0) }) }
    }

    private func trialEnded(_ answer: GatheredAnswer) {
        trialsLeft -= 1
        if refusal == nil, answer.reply != ClusterReply.queued { refusal = answer }
        guard trialsLeft == 0 else { return }
        queued.state = refusal == nil ? .met(at: -1) : .failed
    }

    private func partEnded(_ index: Int, _ answer: GatheredAnswer) {
        parts[index].answer = answer
        // After a DISCARD that was refused, it would have no result.
        if answer.isResult, !isWatched { session.links.trialPassed(at: answer.node) }
        if index == 0 { watchHeld.state = answer.isResult ? .met(at: -1) : .failed }
        finishIfOver()
    }

    private func finishIfOver() {
        guard let place, parts.allSatisfy({ $0.answer != nil }) else { return }
        let answers = parts.compactMap(\.answer)
        if answers.allSatisfy(\.isResult) {
            return session.complete(place, result(answers.map { ReplyMerge.elements($0.reply) }))
        }
        // If a node has refused MULTI, it has run the command of the trial.
        if answers.contains(where: { $0.isResult || $0.verdict == .unknown }) || refusal?.isSuccess == true { return session.fail(place, .unknown) }
        if let failure = (refusal ?? answers[0]).verdict { return session.fail(place, failure) }
        session.complete(place, answers[0].reply)
    }

    private func result(_ results: [[ArraySlice<UInt8>]]) -> [UInt8] {
        ReplyMerge.list(
            sources.map { source in
                let pieces = source.pieces.compactMap { results[$0.part].dropFirst($0.index).first }
                return pieces.count == 1 ? pieces[0] : ReplyMerge.by(source.merge).merged(pieces.map { Array($0) }, places: source.keyPlaces)[...]
            })
    }
}
