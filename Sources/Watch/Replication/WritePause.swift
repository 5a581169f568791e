import Bytes
import EventLoop
import RESP

/// Stops all writes at a master for a planned failover, also those of other instances and of clients that bypass the proxy.
///
///     CLIENT PAUSE WRITE ──a replica says that it is the master──▶ REPLICAOF, then UNPAUSE: the paused writes are refused
///             └──the failover fails──▶ UNPAUSE
///
/// The sentinels would demote the former master only after some seconds. The pause ends by itself if this process does.
final class WritePause {
    private static let pollMilliseconds = 10

    private let context: WatchContext
    private var master: ServerConnection<ScriptedQuestions>?
    private var script: ScriptedQuestions.Script = []
    private var done: (() -> Void)?
    private var candidates: [ServerConnection<ReplicationQuestions>] = []
    private var timer: LoopTimer?
    /// Whether the master may be paused.
    private var isPaused = true
    /// A master that cannot be reached is given up.
    private var roundsLeft = 5

    /// - Parameter done: called when the master has answered, or has not in time.
    init(_ context: WatchContext, master endpoint: Endpoint, milliseconds: Int, done: @escaping () -> Void) {
        (self.context, self.done) = (context, done)
        // The connection keeps this object until its last round is over.
        master = ServerConnection(context, endpoint, ScriptedQuestions { _ in exchange(&self.script, with: []) }) { _ in self.roundEnded() }
        script = [
            ScriptedQuestions.line("CLIENT", "PAUSE", "\(milliseconds)", "WRITE") { [unowned self] in
                if $0.errorText != nil { isPaused = false }
                warn(of: $0, "writes that bypass this instance can be lost in the failover: the master cannot be paused")
            }
        ]
        master?.ask()
    }

    private func warn(of reply: ReplyValue, _ words: String) {
        if let error = reply.errorText { context.log.warning("\(words)", metadata: ["error": "\(error)"]) }
    }

    private func roundEnded() {
        done.take()?()
        roundsLeft -= 1
        if !script.isEmpty, roundsLeft > 0 { master?.ask() } else if !isPaused, master?.askedAt == nil { master.take()?.close() }
    }

    /// Watches for one of `replicas` to be promoted.
    func awaitPromotion(of replicas: [Endpoint]) {
        guard isPaused else { return }
        candidates = replicas.map { replica in
            ServerConnection(context, replica, ReplicationQuestions(asksForZone: false)) { [weak self] answer in
                if case .found(let report, _, _) = answer, report.isMaster { self?.end(successor: replica) }
            }
        }
        timer = LoopTimer(context.loop, milliseconds: Self.pollMilliseconds, repeating: true) { [weak self] in
            for candidate in self?.candidates ?? [] { candidate.ask() }
        }
    }

    /// - Parameter successor: nil if the master stays.
    func end(successor: Endpoint?) {
        (timer, done) = (nil, nil)
        for candidate in exchange(&candidates, with: []) { candidate.close() }
        guard exchange(&isPaused, with: false) else { return }
        let unpause = ScriptedQuestions.line("CLIENT", "UNPAUSE")
        script = successor.map { [demotion(to: $0, then: unpause)] } ?? [unpause]
        master?.ask()
    }

    private func demotion(to successor: Endpoint, then unpause: (ScriptedQuestions.Question, command: [String])) -> (
        ScriptedQuestions.Question, command: [String]
    ) {
        ScriptedQuestions.line("REPLICAOF", successor.host, "\(successor.port)") { [unowned self] in
            warn(of: $0, "the former master takes writes again when its pause ends: it cannot be made a replica")
            if $0.errorText == nil { script = [unpause, ScriptedQuestions.line("CONFIG", "REWRITE")] }
        }
    }
}
