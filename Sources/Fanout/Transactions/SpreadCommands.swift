import Bytes
import Forwarding
import Routing

/// The usual ``SplitTransaction``: each command has one key, in a slot of its own. A single command is atomic by itself, so the parts need
/// no MULTI and no links of their own.
///
///     each node queues its commands, and discards them ──all accepted──▶ they are sent as a pipeline is ──▶ one result
///                                  └──anything else──▶ ``SplitTransaction`` finds out what it means
struct SpreadCommands {
    private static let (multi, discard) = (OwnCommand.encode("MULTI"), OwnCommand.encode("DISCARD"))

    var transaction: QueuedTransaction
    private let trial: GatheredAnswer
    /// The parts of the trial that answer MULTI.
    private var openings: [Int] = []

    /// Sends the trial. Returns nil if the transaction is of another kind, or if anything is in the way.
    init?(_ transaction: QueuedTransaction, _ session: ClusterSession) {
        let commands = transaction.singleKeyCommands
        guard commands.count == transaction.placements.count, session.waiting.isEmpty, !session.hasFormerPlans,
            !session.isAloneInFlight, Set(commands.lazy.map(\.slot)).count == commands.count
        else { return nil }
        var nodes: [ClusterMap.Node] = []
        for command in commands {
            guard let node = session.map.owner(of: command.slot) else { return nil }
            if !nodes.contains(node) { nodes.append(node) }
        }
        guard nodes.allSatisfy({ session.links.sharesTrials(at: $0) && session.links.canSend(to: $0) }) else { return nil }
        let record = session.expectSilently()
        let place = record.place
        self.transaction = transaction
        trial = GatheredAnswer(place: place, partCount: commands.count + 2 * nodes.count)
        record.answer = trial
        var awaited = ReplyLane.Awaited(place: place, part: 0, slot: Int32(ReplyLane.bound))
        let (requests, multi, discard) = (transaction.commands, Self.multi, Self.discard)
        for node in nodes {
            let lane = session.lane(of: node)
            func append(_ request: Span<UInt8>) {
                lane.append(request, awaited)
                awaited.part += 1
            }
            openings.append(Int(awaited.part))
            append(multi.span)
            for command in commands where session.map.owner(of: command.slot) == node { append(requests.span.extracting(command.bytes)) }
            append(discard.span)
        }
    }

    var isTried: Bool { trial.isComplete }

    /// Runs the transaction once it ``isTried``.
    func run(in session: ClusterSession) {
        let (commands, requests) = (transaction.singleKeyCommands, transaction.commands)
        // If a node has refused MULTI, it has run the commands.
        if openings.contains(where: trial.isError) { return session.fail(session.expect(), .unknown) }
        if transaction.isAborted { return session.answer(ClusterReply.abortedByReload) }
        guard commands.count == transaction.placements.count, Set(commands.map(\.slot)).count == commands.count, trial.isSuccess,
            trial.heldBytes == commands.count * ClusterReply.queued.count + openings.count * 2 * ClusterReply.ok.count
        else {
            return SplitTransaction(transaction, nil, session).start(SubmitOptions())
        }
        let record = session.expect(SubmitOptions())
        let place = record.place
        record.answer = GatheredAnswer(place: place, partCount: commands.count, .results)
        for (part, command) in commands.enumerated() {
            let request = requests.span.extracting(command.bytes)
            if let node = session.map.owner(of: command.slot), !session.mustWait(command.slot, for: node, isRead: false),
                session.links.canSend(to: node)
            {
                session.lane(of: node).append(request, ReplyLane.Awaited(place: place, part: Int32(part), slot: Int32(command.slot)))
            } else {
                session.wait(WaitingRequest(record, [UInt8](request), slot: command.slot, part: part))
            }
        }
    }
}
