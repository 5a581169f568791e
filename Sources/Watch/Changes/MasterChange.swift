import Bytes
import EventLoop
import Sentinel

/// The one way in which Mastergate moves a master behind sentinels, for an operator or for a rescue.
///
///     a sentinel that would choose rightly is asked ──a successor says that it is the master, or is adopted──▶ the former master is demoted
///             └──refused, aborted or timed out──▶ the master is left as it was
final class MasterChange {
    static let limitMilliseconds = 30_000
    private static let pollMilliseconds = 10

    let master: Endpoint
    private weak var watch: MasterWatch?
    private let context: WatchContext
    /// Nil when the change is over.
    private(set) var outgoing: OutgoingMaster?
    /// The servers that may take over; nil for any.
    private var successors: [Endpoint]?
    private var candidates: [ServerInterest] = []
    private var detached: ServerInterest?
    private var isUnderWay = false
    private var deadline: LoopTimer?

    init(_ watch: MasterWatch, from master: Endpoint) {
        self.watch = watch
        self.master = master
        context = watch.context
        outgoing = OutgoingMaster(watch.context, master)
    }

    var isOver: Bool { outgoing == nil }

    /// Asks one sentinel for the failover.
    ///
    /// - Parameters:
    ///   - successors: the servers that may take over, the best first; nil for any.
    ///   - done: gets why no failover has begun; nil if one has.
    func request(successors: [Endpoint]?, _ done: @escaping (ServerFailure?) -> Void) {
        guard let watch else { return }
        self.successors = successors
        deadline = LoopTimer(context.loop, milliseconds: Self.limitMilliseconds) { [weak self] in self?.end(successor: nil) }
        let leaders = { [weak watch, master] () -> Set<SentinelID> in
            guard let watch, let claim = watch.topology.master, claim.endpoint == master else { return [] }
            return watch.prospects.leaders(replacing: claim, byOneOf: successors.map(Set.init))
        }
        if let best = successors?.first, !watch.prospects.isFailoverUnderWay, watch.prospects.isTooOld(best) { detach(best) }
        if leaders().isEmpty, let obstacle { return done(obstacle) }
        watch.sentinels.failOver(watch, where: { leaders().contains($0.id) }) { [weak self] refusal in
            if refusal == nil { self?.awaitPromotion() }
            done(refusal)
        }
    }

    /// - Parameter successor: nil if the master stays.
    func end(successor: Endpoint?) {
        deadline = nil
        detached.take()?.cancel()
        for candidate in exchange(&candidates, with: []) { candidate.cancel() }
        guard let outgoing = outgoing.take() else { return }
        // A demotion would destroy the master's data, which may be better than those of an unforeseen successor.
        guard let successor, successors?.contains(successor) ?? true else { return outgoing.release() }
        outgoing.demote(to: successor) { [weak watch] in watch?.topology.master?.endpoint == successor }
    }

    /// Why no sentinel may be asked; nil if none answers.
    private var obstacle: ServerFailure? {
        guard let watch, watch.canBeAsked else { return nil }
        if watch.prospects.isFailoverUnderWay { return ServerFailure(.other, "the sentinels are busy with a failover; try again in a few seconds") }
        return successors == nil ? nil : ServerFailure(.other, "the sentinels would promote a replica that lacks the writes; see replica-priority")
    }

    /// Makes a replica eligible that has been without its master for too long, as after a slow load: the sentinels do not ask the age of a
    /// server that follows nobody. If no failover follows, they make it a replica again.
    private func detach(_ replica: Endpoint) {
        guard detached == nil else { return }
        detached = context.observers.observe(replica, []) { _ in }
        detached?.commands = [
            ScriptedQuestions.line("REPLICAOF", "NO", "ONE") { [context] reply in
                guard let error = reply.errorText else { return }
                context.log.warning(
                    "the sentinels promote no replica after so long a load: grant +replicaof to redis.watch_user, or else to redis.user",
                    metadata: ["replica": "\(replica)", "error": "\(error)"])
            }
        ]
        detached?.ask()
    }

    private func awaitPromotion() {
        guard let watch, !isOver, !exchange(&isUnderWay, with: true) else { return }
        let online = watch.replicas.filter { $0.mayBePromoted && $0.isOnline }.map(\.endpoint)
        candidates = (successors ?? online).map { replica in
            // A former master still calls itself one, so only its adoption counts.
            var wasReplica = false
            let candidate = context.observers.observe(replica, .role, every: Self.pollMilliseconds) { [weak self] event in
                guard case .answered(let report, _) = event else { return }
                if case .replica = report.role { wasReplica = true }
                if wasReplica, report.role.isMaster { self?.end(successor: replica) }
            }
            candidate.ask()
            return candidate
        }
    }
}
