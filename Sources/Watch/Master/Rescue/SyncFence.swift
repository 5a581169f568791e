import Bytes
import EventLoop
import RESP

/// Keeps replicas from copying a stale master: it disconnects them there, and pauses the master so that they cannot begin again.
///
/// No setting changes, and the last pause ends by itself if this process does. Each pause is renewed halfway, so that the sentinels' pings get
/// through between two pauses. Otherwise the sentinels would elect a second failover beside the one that is asked for.
final class SyncFence {
    private static let pauseMilliseconds = 200
    /// How long the fence stands after ``extend()``.
    private static let leaseMilliseconds = 2000

    private unowned let context: WatchContext
    private let master: Endpoint
    private var connection: ServerConnection<ScriptedQuestions>?
    private var renewal: LoopTimer?
    private var standsUntil = 0
    /// Whether the master has refused a part of the fence.
    private(set) var isRefused = false

    init(_ context: WatchContext, master: Endpoint, at address: SocketAddress) {
        self.context = context
        self.master = master
        let questions = ScriptedQuestions { [unowned self] _ in script }
        connection = ServerConnection(context, master, at: address, questions) { [unowned self] _ in scheduleRenewal() }
    }

    func extend() {
        standsUntil = context.loop.nowMilliseconds + Self.leaseMilliseconds
        if renewal == nil { connection?.ask() }
    }

    func close() {
        renewal = nil
        connection.take()?.close()
    }

    private var script: ScriptedQuestions.Script {
        guard context.loop.nowMilliseconds < standsUntil else { return [] }
        return [
            ScriptedQuestions.line("CLIENT", "KILL", "TYPE", "slave") { [unowned self] in warn(of: $0) },
            ScriptedQuestions.line("CLIENT", "PAUSE", "\(Self.pauseMilliseconds)") { [unowned self] in warn(of: $0) },
        ]
    }

    private func scheduleRenewal() {
        renewal = LoopTimer(context.loop, milliseconds: Self.pauseMilliseconds / 2) { [weak self] in
            guard let self else { return }
            renewal = nil
            if context.loop.nowMilliseconds < standsUntil { connection?.ask() }
        }
    }

    private func warn(of reply: ReplyValue) {
        guard reply.isWithheld, let error = reply.errorText, !exchange(&isRefused, with: true) else { return }
        context.log.warning(
            "the replicas may copy the stale master: grant +client|kill +client|pause to redis.watch_user, or else to redis.user",
            metadata: ["master": "\(master)", "error": "\(error)"])
    }
}
