import Bytes
import EventLoop
import Leadership
import Sentinel

/// The one way in which Mastergate moves a master behind sentinels, whatever the cause.
///
///     with `failover.leader: mastergate`, the ``SentinelLeader`` takes votes ──it has promoted a successor──▶ the former master is demoted
///             ▼ it cannot, and an operator or a rescue wants the change                                            ▲
///     a sentinel that would choose rightly is asked ──a successor says that it is the master, or is adopted────────┘
///             └──refused, aborted or timed out──▶ the master is left as it was
final class MasterChange {
    static let limitMilliseconds = 30_000
    private static let pollMilliseconds = 10

    let master: Endpoint
    private weak var watch: MasterWatch?
    private let context: WatchContext
    /// Nil when the change is over.
    private(set) var outgoing: OutgoingMaster?
    private var cause = FailoverCause.planned
    /// The replicas among which a planned failover must choose; nil for any.
    var heirs: [Endpoint]?
    private var candidates: [ServerInterest] = []
    private var detached: ServerInterest?
    /// Why a replica that no sentinel trusts cannot be made eligible, for an operator.
    private var detachmentRefusal: ServerFailure?
    private var isUnderWay = false
    private var deadline: LoopTimer?

    init(_ watch: MasterWatch, from master: Endpoint) {
        self.watch = watch
        self.master = master
        context = watch.context
        outgoing = OutgoingMaster(watch.context, master)
    }

    var isOver: Bool { outgoing == nil }

    /// The servers at whose promotion by others the master is demoted, the best first; nil for any.
    private var successors: [Endpoint]? {
        switch cause {
        case .planned: heirs
        case .rescue(let holders): holders
        case .processEnded, .shutdown: []
        }
    }

    /// Leads the failover of a master whose process ends, if that can be done.
    func begin(for cause: FailoverCause) {
        self.cause = cause
        let stopWrites: SentinelLeader.WriteStop = { [weak self] in self?.outgoing?.freeze(milliseconds: FailoverLead.pauseMilliseconds, $0) }
        watch?.leader?.lead(self, for: cause, stopWrites: stopWrites) { [weak self] in if $0 != nil { self?.end(successor: nil) } }
    }

    /// Has the master replaced for an operator or a rescue.
    ///
    /// - Parameters:
    ///   - prepare: runs before anybody is promoted, and may end the change instead.
    ///   - done: gets why no failover has begun; nil if one has.
    func request(for cause: FailoverCause, prepare: @escaping SentinelLeader.WriteStop = { $0(nil) }, _ done: @escaping (ServerFailure?) -> Void) {
        guard cause != self.cause || watch?.leader?.isLeading(self) != true else { return }
        self.cause = cause
        deadline = LoopTimer(context.loop, milliseconds: Self.limitMilliseconds) { [weak self] in self?.end(successor: nil) }
        let leaveToSentinel = { [weak self] in prepare { _ in self?.askSentinel(done) } }
        guard let leader = watch?.leader, !isUnderWay else { return leaveToSentinel() }
        leader.lead(self, for: cause, stopWrites: prepare) { if $0 == nil { done(nil) } else { leaveToSentinel() } }
    }

    /// Demotes the master, because `successor` has been promoted.
    func promoted(_ successor: Endpoint) {
        guard let outgoing = stop() else { return }
        // A master that follows its successor for a moment and then ends would cost confirmed writes a second, as any replica that dies.
        guard cause != .shutdown, cause != .processEnded else { return outgoing.release() }
        watch?.demoted = master
        outgoing.demote(to: successor)
    }

    private func askSentinel(_ done: @escaping (ServerFailure?) -> Void) {
        guard let watch else { return }
        let successors = successors
        let leaders = { [weak watch, master] () -> Set<SentinelID> in
            guard let watch, let claim = watch.presumedMaster, claim.endpoint == master else { return [] }
            return watch.prospects.leaders(replacing: claim, byOneOf: successors.map(Set.init))
        }
        if let detachmentRefusal { return done(detachmentRefusal) }
        if let best = successors?.first, !watch.prospects.isFailoverUnderWay, watch.prospects.isTooOld(best) { detach(best) }
        if leaders().isEmpty, let obstacle { return done(obstacle) }
        let mayLead = { (sentinel: SentinelConnection) in leaders().contains(sentinel.id) }
        watch.sentinels.failOver(watch, where: mayLead) { [weak self] refusal in
            if refusal == nil { self?.awaitPromotion() }
            done(refusal)
        }
    }

    /// - Parameter successor: nil if the master stays.
    func end(successor: Endpoint?) {
        // A demotion would destroy the master's data, which may be better than those of an unforeseen successor.
        guard let successor, successors?.contains(successor) ?? true else { return stop()?.release() ?? () }
        promoted(successor)
    }

    private func stop() -> OutgoingMaster? {
        deadline = nil
        detached.take()?.cancel()
        for candidate in exchange(&candidates, with: []) { candidate.cancel() }
        watch?.leader?.changeEnded(self)
        return outgoing.take()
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
            ScriptedQuestions.line("REPLICAOF", "NO", "ONE") { [weak self, context] reply in
                guard let error = reply.errorText else { return }
                if reply.isWithheld, self?.cause == .planned {
                    let cause = "the sentinels trust no replica after so long an outage, and \(replica) refuses REPLICAOF from Mastergate"
                    let steps = "run `REPLICAOF NO ONE` at \(replica), and then this command again; or set redis.watch_user and redis.watch_password"
                    self?.detachmentRefusal = ServerFailure(.other, "\(cause); \(steps)")
                }
                context.log.warning(
                    "the sentinels promote no replica after so long a load: grant +replicaof to redis.watch_user, or else to redis.user",
                    metadata: ["replica": "\(replica)", "error": "\(error)"])
            }
        ]
        detached?.ask()
    }

    private func awaitPromotion() {
        guard let watch, !isOver, !exchange(&isUnderWay, with: true) else { return }
        let online = watch.replicas.filter { $0.mayBePromoted && $0.isAnswering && watch.follows($0) }.map(\.endpoint)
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
