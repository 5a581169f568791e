import Forwarding
import Routing

/// The commands of a transaction that concern all masters, such as FLUSHALL. The other masters get them once the transaction has run.
///
/// The client gets the result only when those masters have answered, and UNKNOWN if one of them has not run its command.
final class TransactionFollowers {
    struct Command {
        let request: [UInt8]
        /// Its index among the commands of the transaction.
        let position: Int
        let route: CommandRoute
        let pools: [Int]
    }

    private unowned let session: ClusterSession
    private let commands: [Command]
    private let transaction: PendingRequest
    /// For each command, whether it has succeeded in the transaction.
    private let outcomes: [Precondition]
    private var unansweredCount: Int

    /// Returns whether the reply of one master can stand for all.
    static func canFollow(_ route: CommandRoute) -> Bool {
        switch route {
        case .everyMaster(.succeeded), .everyNode(.succeeded), .everyPresent(.succeeded): true
        default: false
        }
    }

    /// Holds the answer to `transaction` back. Returns nil without commands.
    init?(_ commands: [Command], of transaction: PendingRequest, _ session: ClusterSession) {
        guard !commands.isEmpty else { return nil }
        self.session = session
        self.commands = commands
        self.transaction = transaction
        outcomes = commands.map { _ in Precondition() }
        unansweredCount = commands.count
        transaction.isHeldBack = true
        transaction.observer = { [outcomes] answer in
            let results = answer.isResult ? ReplyMerge.elements(answer.reply) : []
            for (command, outcome) in zip(commands, outcomes) {
                let hasSucceeded = results.indices.contains(command.position) && results[command.position].first != UInt8(ascii: "-")
                outcome.state = hasSucceeded ? .met(at: answer.node) : .failed
            }
        }
    }

    /// Call it after the transaction is submitted.
    func submit() {
        for (command, outcome) in zip(commands, outcomes) {
            let record = session.expectSilently { [self] in commandEnded(isMissing: outcome.state != .failed && !$0.isSuccess) }
            var waiting = WaitingRequest(record, command.request, .every(command.route, pools: command.pools))
            waiting.precondition = outcome
            waiting.runsAlone = true
            session.wait(waiting)
        }
    }

    private func commandEnded(isMissing: Bool) {
        if isMissing, let answer = transaction.answer, !answer.hasFailed {
            session.links.count(.unknown)
            answer.failed(0, .unknown)
        }
        unansweredCount -= 1
        guard unansweredCount == 0 else { return }
        transaction.isHeldBack = false
        session.passOnReady()
    }
}
