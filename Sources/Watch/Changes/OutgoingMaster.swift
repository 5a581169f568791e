import Bytes
import EventLoop
import RESP

/// Stops all writes at a master that is being replaced, also those of other instances and of clients that bypass the proxy.
///
///     (CLIENT PAUSE WRITE) ──a successor is promoted──▶ REPLICAOF, then UNPAUSE: the paused writes are refused
///             └──the failover fails──▶ UNPAUSE
///
/// The sentinels would demote the former master only after some seconds. The pause ends by itself if this process does.
final class OutgoingMaster {
    private typealias Line = (ScriptedQuestions.Question, command: [String])

    /// A loading server refuses REPLICAOF, and takes writes the moment that it has loaded.
    private static let retryMilliseconds = 20
    private static let loadingMillisecondsMax = 3_600_000
    /// How long the sentinels may take to name a replica that has been promoted.
    private static let adoptionMillisecondsMax = 10_000

    private let context: WatchContext
    private var master: ServerInterest?
    private var pauseAnswered: (() -> Void)?
    /// Whether the master may be paused.
    private var isPaused = false
    /// Whether other instances may rely on the pause, so that only a demotion ends it early.
    private var isPauseShared = false
    private var isOver = false
    private var retry: LoopTimer?
    /// A master that does not answer after the failover is given up.
    private var roundsLeft = 5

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
            if $0.errorText != nil { isPaused = false }
            warn(of: $0, "writes that bypass this instance can be lost in the failover: the master cannot be paused")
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

    /// Makes the server a replica.
    ///
    /// - Parameter isAdopted: whether the sentinels name `successor` at the time of the call.
    func demote(to successor: Endpoint, afterMilliseconds delay: Int, isAdopted: @escaping () -> Bool) {
        let now = context.loop.nowMilliseconds
        guard delay > 0 else { return demote(to: successor, isAdopted: isAdopted, beganAt: now) }
        demoteLater(to: successor, afterMilliseconds: delay, isAdopted: isAdopted, beganAt: now)
    }

    private var unpause: [Line] { isPaused ? [ScriptedQuestions.line("CLIENT", "UNPAUSE")] : [] }

    private func demote(to successor: Endpoint, isAdopted: @escaping () -> Bool, beganAt: Int) {
        let demotion = ScriptedQuestions.line("REPLICAOF", successor.host, "\(successor.port)") { [self] reply in
            if reply.errorText?.hasPrefix("LOADING") == true { return demoteLater(to: successor, isAdopted: isAdopted, beganAt: beganAt) }
            warn(of: reply, "the former master takes writes until the sentinels demote it: it cannot be made a replica")
            if reply.errorText == nil { master?.commands = unpause + [ScriptedQuestions.line("CONFIG", "REWRITE")] }
        }
        finish(with: [demotion])
    }

    private func demoteLater(to successor: Endpoint, afterMilliseconds delay: Int = retryMilliseconds, isAdopted: @escaping () -> Bool, beganAt: Int)
    {
        retry = LoopTimer(context.loop, milliseconds: delay) { [self] in
            retry = nil
            let limit = isAdopted() ? Self.loadingMillisecondsMax : Self.adoptionMillisecondsMax
            guard context.loop.nowMilliseconds - beganAt < limit else { return release() }
            guard isAdopted() else { return demoteLater(to: successor, isAdopted: isAdopted, beganAt: beganAt) }
            demote(to: successor, isAdopted: isAdopted, beganAt: beganAt)
        }
    }

    private func finish(with commands: [Line]) {
        pauseAnswered = nil
        isOver = true
        master?.commands = commands
        if commands.isEmpty { master.take()?.cancel() } else { master?.askAfresh() }
    }

    private func masterObserved(_ event: ServerInterest.Event) {
        if case .interrupted = event { return }
        pauseAnswered.take()?()
        guard isOver, retry == nil, let master else { return }
        roundsLeft -= 1
        if roundsLeft > 0, master.isWaiting || !master.commands.isEmpty { return master.ask() }
        master.commands = []
        self.master.take()?.cancel()
    }

    private func warn(of reply: ReplyValue, _ words: String) {
        if let error = reply.errorText { context.log.warning("\(words)", metadata: ["error": "\(error)"]) }
    }
}
