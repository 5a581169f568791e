import Bytes
import RESP
import Servers

/// Stops all writes at a master that is being replaced, also those of other instances and of clients that bypass the proxy.
///
///     (CLIENT PAUSE WRITE) ──a successor is promoted──▶ REPLICAOF, then UNPAUSE: the paused writes are refused
///             └──the failover fails──▶ UNPAUSE
///
/// It tries once; a ``ChangeFinisher`` does the rest. The pause ends by itself if this process does.
final class OutgoingMaster {
    private let context: WatchContext
    private var master: ServerInterest?
    private var pauseAnswered: (() -> Void)?
    /// Whether the master may be paused.
    private var isPaused = false
    /// Whether other instances may rely on the pause, so that only a demotion ends it early.
    private var isPauseShared = false
    private var isOver = false

    init(_ context: WatchContext, _ endpoint: Endpoint) {
        self.context = context
        // The observer keeps this object until its last round is over.
        master = context.observers.observe(endpoint, []) { self.masterObserved($0) }
    }

    /// - Parameter done: called when the master has answered, or has not in time.
    func pauseWrites(milliseconds: Int, _ done: @escaping () -> Void) {
        pauseAnswered = done
        isPaused = true
        let pause = ScriptedQuestions.line("CLIENT", "PAUSE", "\(milliseconds)", "WRITE") { [self] in
            guard let error = $0.errorText else { return }
            isPaused = false
            context.log.warning(
                "writes that bypass this instance can be lost in the failover: the master cannot be paused", metadata: ["error": "\(error)"])
        }
        master?.commands = [pause]
        master?.ask()
    }

    /// Pauses a master that shuts down, as every instance does. It may fall silent at any moment, and its shutdown may fail.
    ///
    /// - Parameter done: gets its last offset; nil if it has not told that, or has refused the pause.
    func freeze(milliseconds: Int, _ done: @escaping (UInt64?) -> Void) {
        var information = ServerInformation()
        isPauseShared = true
        pauseAnswered = { [self] in done(isPaused && information.isUsableMaster ? information.position?.offset : nil) }
        master?.commands = [
            ScriptedQuestions.line("CLIENT", "PAUSE", "\(milliseconds)", "WRITE") { [self] in isPaused = $0.errorText == nil },
            ScriptedQuestions.line("INFO", "replication") { information.add($0) },
        ]
        master?.askAfresh()
    }

    /// Leaves the server as it was.
    func release() { finish(with: isPauseShared ? [] : unpause) }

    /// Makes the server a replica. Its clients stay connected for now, so that other instances learn that their paused writes have not run.
    func demote(to successor: Endpoint) {
        let demotion = ScriptedQuestions.line("REPLICAOF", successor.host, "\(successor.port)") { [self] reply in
            if reply.errorText == nil { master?.commands = unpause + [ScriptedQuestions.line("CONFIG", "REWRITE")] }
        }
        finish(with: [demotion])
    }

    private var unpause: ScriptedQuestions.Script { isPaused ? [ScriptedQuestions.line("CLIENT", "UNPAUSE")] : [] }

    private func finish(with commands: ScriptedQuestions.Script) {
        pauseAnswered = nil
        isOver = true
        master?.commands = commands
        if commands.isEmpty { master.take()?.cancel() } else { master?.askAfresh() }
    }

    private func masterObserved(_ event: ServerInterest.Event) {
        if case .interrupted = event { return }
        pauseAnswered.take()?()
        guard isOver, let master else { return }
        if case .answered = event, master.isWaiting || !master.commands.isEmpty { return master.ask() }
        master.commands = []
        self.master.take()?.cancel()
    }
}
