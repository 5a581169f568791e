import Bytes
import Diagnosis
import EventLoop
import RESP
import Servers
import Settings

/// Asks the sentinels or the cluster nodes that a reload names for one pool, before the present watch is given up for them.
final class SeedTrial {
    private let pool: Settings.Pool
    private let context: ServerContext
    private var trials: [LoginTrial] = []
    private var problems: [String] = []
    private var deadline: LoopTimer?
    private var done: ((String?) -> Void)?

    /// - Parameter context: has the settings of the reload.
    init(_ pool: Settings.Pool, _ context: ServerContext) {
        self.pool = pool
        self.context = context
        context.settingsPrefix = pool.settingsPrefix
    }

    private var seeds: [Endpoint] { if case .cluster(let nodes) = pool.source { nodes } else { pool.sentinel.addresses } }

    /// - Parameter done: gets why the reload must be refused; nil once a seed has answered.
    func start(_ done: @escaping (String?) -> Void) {
        self.done = done
        let limit: Int = pool.sentinel.connectTimeoutMilliseconds + pool.sentinel.silenceTimeoutMilliseconds
        // The timer keeps this object.
        deadline = LoopTimer(context.loop, milliseconds: limit) { [self] in end(refusal) }
        trials = seeds.map { seed in
            let trial: LoginTrial = pool.source == .sentinels ? askSentinel(seed) : askNode(seed)
            trial.failed = { [weak self] in self?.failed(seed, "\($0)") }
            return trial
        }
    }

    private func askSentinel(_ seed: Endpoint) -> LoginTrial {
        let question: [String] = ["SENTINEL", "GET-MASTER-ADDR-BY-NAME", pool.masterName]
        let options: ConnectOptions = context.sentinelConnectOptions(serverName: seed.host)
        return LoginTrial(context, seed, context.sentinelLogin.shown, options: options, commands: [question]) { [weak self, pool] outcome in
            self?.answered(seed, outcome) { $0.elements?.count == 2 ? nil : $0.errorText ?? "it does not monitor \(pool.masterName)" }
        }
    }

    private func askNode(_ seed: Endpoint) -> LoginTrial {
        LoginTrial(context, seed, context.redisLogin.shown, commands: [["CLUSTER", "NODES"]]) { [weak self] outcome in
            self?.answered(seed, outcome) { $0.errorCode?.isPassing ?? true ? nil : $0.errorText }
        }
    }

    private func answered(_ seed: Endpoint, _ outcome: LoginTrial.Outcome, problem: (ReplyValue) -> String?) {
        guard case .accepted(let replies) = outcome, let reply = replies.last else { return failed(seed, "it refuses the password") }
        if let problem = problem(reply) { failed(seed, ErrorText.withoutArguments(problem)) } else { end(nil) }
    }

    private func failed(_ seed: Endpoint, _ problem: String) {
        problems.append("\(seed): \(problem)")
        if problems.count == seeds.count { end(refusal) }
    }

    private var refusal: String {
        let (kind, setting): (String, String) =
            pool.source == .sentinels ? ("sentinel", context.sentinelContact.addresses) : ("node", context.serverContact.addresses)
        let cause: String = problems.min() ?? "no answer in time"
        let cure: String =
            pool.source == .sentinels
            ? "correct the addresses or the master's name, or start the sentinels" : "correct the settings or start the nodes"
        return "no \(kind) in \(setting) names a master for \(pool.name) (\(cause)); \(cure), and reload again"
    }

    private func end(_ refusal: String?) {
        guard let done = done.take() else { return }
        // A trial may be in the middle of its reply.
        context.loop.atTurnEnd { [self] in
            for trial in trials { trial.close() }
            done(refusal)
        }
        deadline = nil
    }
}
