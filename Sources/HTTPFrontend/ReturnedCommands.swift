import Bytes
import Forwarding
import Gateway
import Upstream

/// The commands of an HTTP client that have returned from a link, each with the presentation of its reply.
final class ReturnedCommands: RetryingClient {
    private unowned let client: HTTPConnection
    private let queue = RetryQueue()
    private var commands = FirstInFirstOut<(shown: ReplyPresentation, database: Int)>()

    private init(_ client: HTTPConnection) { self.client = client }

    var isEmpty: Bool { queue.isEmpty }
    var unsentCount: Int { queue.all.count(where: \.isToRun) }
    var heldBytes: Int { queue.byteCount }
    var wasCutShort: Bool { queue.wasCutShort }
    func replyArrived() { queue.replyArrived() }

    /// Takes all commands in flight that have no reply yet, with the verdicts on them, and continues.
    static func takeBack(_ verdicts: [ReturnedRequest], of client: HTTPConnection, database: Int, isRedirection: Bool) {
        let work = client.begunWork
        work.replies?.forgetPart()
        if work.replies?.takesResults == true {
            client.pool.count(.unknown)
            return client.requestFailed(.unknown)
        }
        let (awaited, answeredCount) = (client.inFlight.takeAll(), work.replies?.answeredCount ?? 0)
        for shown in awaited.prefix(answeredCount) { client.inFlight.append(shown) }
        var lost = Array(zip(awaited.dropFirst(answeredCount), verdicts))
        if let shown = awaited.last, shown.batch?.isTransaction == true, let verdict = verdicts.last {
            lost = [(shown, Self.verdict(on: work.transaction, endingIn: verdict, client.context.kinds))]
        }
        let returned = work.returned ?? ReturnedCommands(client)
        work.returned = returned
        returned.commands.putFirst(lost.map { ($0.0, database) })
        returned.queue.add(lost.map(\.1), countingAt: isRedirection || client.dispatcher.departure.hasGivenUp ? nil : client.pool)
        client.pump()
    }

    private static func verdict(on transaction: GatewayBatch?, endingIn exec: ReturnedRequest, _ kinds: CommandKinds) -> ReturnedRequest {
        guard let transaction else { return .unknown }
        let (requests, count) = transaction.transaction
        // With an EXEC or a DISCARD among its commands, the last EXEC does not tell what has run.
        var endsEarly = false
        KeptRequest.forEach(in: requests.span, countMax: count - 1) { request in
            let kind = KeptRequest.kind(of: request, kinds)
            endsEarly = endsEarly || kind == .exec || kind == .discard
        }
        let verdict = RecoveryPolicy.verdict(onTransactionEndingIn: endsEarly ? .unknown : exec, canBeginAgain: transaction.answer.beginAgain())
        // The bound on tries depends on the size of all its requests.
        return verdict.isToRun ? .resend(requests) : verdict
    }

    /// Returns false while some must wait.
    func run() -> Bool { queue.isEmpty || queue.run(for: self, client.owner, at: client.pool, isOverdue: client.unfinished?.isOverdue == true) }

    var awaitsReplies: Bool { !client.inFlight.isEmpty }

    func sendAgain(_ requests: [UInt8], isRerun: Bool) -> Int {
        guard let (shown, database) = commands.first, let work = client.unfinished, client.socket != nil else { return 0 }
        let transaction = shown.batch?.isTransaction == true ? work.transaction : nil
        guard
            transaction.map(BatchRunner(client: client).run)
                ?? client.sender.run(GatewayCommand(again: requests, database: database, shown, isRerun: isRerun, sender: work.blocked?.sender))
        else { return 0 }
        commands.dropFirst()
        return requests.count
    }

    func answerReturned(with reply: [UInt8]) { client.responder.respond(commands.removeFirst().shown, reply: reply.span) }

    func answerReturned(with failure: RequestFailure, awaitsData: Bool) {
        let shown: ReplyPresentation = commands.removeFirst().shown
        guard failure == .unknown || !client.dispatcher.departure.hasGivenUp else {
            _ = client.sender.drop(shown)
            return
        }
        client.context.traffic.sawError(kind: failure == .unknown ? "UNKNOWN" : "NOMASTER", for: client.owner)
        client.responder.respond(GatewayAnswer(failure), shown)
    }
}

extension GatewayAnswer {
    init(_ failure: RequestFailure) {
        self =
            switch failure {
            case .unknown: .outcomeUnknown
            case .outOfFiles: .outOfFiles
            case .dropped: .dropped
            case .cutShort, .noMasterInPool, .noMasterInCluster, .masterLoading, .slotMoves, .abandoned: .masterUnavailable
            }
    }
}
