import Bytes
import EventLoop
import Leadership

/// Asks the master, its replicas and the deciders at once, and waits until the ``FailoverEvidence`` can be judged.
final class EvidenceRound {
    /// How long answers are awaited that can be done without.
    private static let patienceMilliseconds = 100
    private static let limitMilliseconds = 500

    private let context: WatchContext
    private var evidence: FailoverEvidence
    private var done: ((FailoverEvidence) -> Void)?
    private var probe: ServerConnection<ScriptedQuestions>?
    private var patience: LoopTimer?
    private var deadline: LoopTimer?

    /// - Parameter done: never called before the end of the turn.
    init(_ context: WatchContext, from evidence: FailoverEvidence, _ done: @escaping (FailoverEvidence) -> Void) {
        self.context = context
        self.evidence = evidence
        self.done = done
        deadline = LoopTimer(context.loop, milliseconds: Self.limitMilliseconds) { [weak self] in self?.end() }
        context.loop.atTurnEnd { [weak self] in self?.review() }
    }

    func cancel() {
        done = nil
        patience = nil
        deadline = nil
        probe.take()?.close()
    }

    /// Opens a new connection to the master. An accepted one proves nothing: a process that ends closes its port last.
    func askMaster(at address: SocketAddress, serverName: String) {
        evidence.master = .awaited
        let endpoint = Endpoint(host: serverName, port: address.endpoint.port)
        probe = ServerConnection(context, endpoint, at: address, ScriptedQuestions { _ in [] }) { [weak self] answer in
            guard let self, evidence.master == .awaited else { return }
            evidence.master = .answers
            if case .lost(let failure) = answer, !failure.isRejection, !failure.isAboutPassword {
                evidence.master = failure.kind == .refused ? .refuses : .unclear
            }
            review()
        }
        probe?.ask()
    }

    func ask(_ replica: ReplicaInquiry) {
        let endpoint = replica.endpoint
        evidence.silentReplicas.insert(endpoint)
        evidence.awaitedReplicas.insert(endpoint)
        replica.ask { [weak self] testimony in
            guard let self else { return }
            evidence.awaitedReplicas.remove(endpoint)
            if let testimony {
                evidence.silentReplicas.remove(endpoint)
                evidence.replicas.append(testimony)
            }
            review()
        }
    }

    /// Takes what the deciders have said so far.
    func heard(_ deciders: FailoverEvidence.Deciders, isComplete: Bool) {
        evidence.deciders = deciders
        evidence.awaitsDeciders = !isComplete
        review()
    }

    private func review() {
        guard done != nil else { return }
        guard !evidence.isComplete else { return end() }
        guard evidence.isSufficient, patience == nil else { return }
        patience = LoopTimer(context.loop, milliseconds: Self.patienceMilliseconds) { [weak self] in self?.end() }
    }

    private func end() {
        let done = done
        cancel()
        done?(evidence)
    }
}
