import Bytes
import EventLoop
import RESP
import Sentinel

/// Stops all writes at a master for a planned failover, also those of other instances and of clients that bypass the proxy.
///
///     CLIENT PAUSE WRITE ──a replica says that it is the master──▶ REPLICAOF, then UNPAUSE: the paused writes are refused
///             └──the failover fails──▶ UNPAUSE
///
/// The sentinels would demote the former master only after some seconds. The pause ends by itself if this process does.
final class WritePause {
    private static let pollMilliseconds = 10

    private let context: WatchContext
    private var master: ServerInterest?
    private var done: (() -> Void)?
    private var candidates: [ServerInterest] = []
    /// Whether the master may be paused.
    private var isPaused = true
    /// A master that does not answer after the failover is given up.
    private var roundsLeft = 5

    /// - Parameter done: called when the master has answered, or has not in time.
    init(_ context: WatchContext, master endpoint: Endpoint, milliseconds: Int, done: @escaping () -> Void) {
        (self.context, self.done) = (context, done)
        // The observer keeps this object until its last round is over.
        master = context.observers.observe(endpoint, []) { self.masterObserved($0) }
        master?.commands = [
            ScriptedQuestions.line("CLIENT", "PAUSE", "\(milliseconds)", "WRITE") { [self] in
                if $0.errorText != nil { isPaused = false }
                warn(of: $0, "writes that bypass this instance can be lost in the failover: the master cannot be paused")
            }
        ]
        master?.ask()
    }

    private func warn(of reply: ReplyValue, _ words: String) {
        if let error = reply.errorText { context.log.warning("\(words)", metadata: ["error": "\(error)"]) }
    }

    private func masterObserved(_ event: ServerInterest.Event) {
        if case .interrupted = event { return }
        done.take()?()
        guard !isPaused, let master else { return }
        roundsLeft -= 1
        if roundsLeft > 0, master.isWaiting || !master.commands.isEmpty { return master.ask() }
        master.commands = []
        self.master.take()?.cancel()
    }

    /// Watches for one of `replicas` to be promoted.
    func awaitPromotion(of replicas: [Endpoint]) {
        guard isPaused else { return }
        candidates = replicas.map { replica in
            context.observers.observe(replica, .role, every: Self.pollMilliseconds) { [weak self] event in
                if case .answered(let report, _) = event, report.role.isMaster { self?.end(successor: replica) }
            }
        }
    }

    /// - Parameter successor: nil if the master stays.
    func end(successor: Endpoint?) {
        done = nil
        for candidate in exchange(&candidates, with: []) { candidate.cancel() }
        guard exchange(&isPaused, with: false) else { return }
        let unpause = ScriptedQuestions.line("CLIENT", "UNPAUSE")
        master?.commands = successor.map { [demotion(to: $0, then: unpause)] } ?? [unpause]
        master?.ask()
    }

    private func demotion(to successor: Endpoint, then unpause: (ScriptedQuestions.Question, command: [String])) -> (
        ScriptedQuestions.Question, command: [String]
    ) {
        ScriptedQuestions.line("REPLICAOF", successor.host, "\(successor.port)") { [self] in
            warn(of: $0, "the former master takes writes again when its pause ends: it cannot be made a replica")
            if $0.errorText == nil { master?.commands = [unpause, ScriptedQuestions.line("CONFIG", "REWRITE")] }
        }
    }
}
