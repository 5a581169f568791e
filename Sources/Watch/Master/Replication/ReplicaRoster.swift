import Bytes
import Durability
import EventLoop
import Logs
import Observability

/// Keeps the ``ReplicasInStep`` of one master, and gathers the evidence by which replicas count or are dropped.
final class ReplicaRoster {
    private unowned let context: WatchContext
    private(set) var inStep = ReplicasInStep()
    /// The replicas for which writes stood still at the end of the last round.
    private(set) var laggards: [WriteFacts.Laggard] = []
    let census: FollowerCensus
    /// Ask silent replicas whether they have been promoted.
    private var probes: [Endpoint: ServerInterest] = [:]
    /// A slow replica may be dropped at each of its slow queries.
    private var logPace = LinePace(linesMax: 6, milliseconds: 60_000)

    init(_ context: WatchContext) {
        self.context = context
        census = FollowerCensus(context)
    }

    private var now: Int { context.loop.nowMilliseconds }

    /// Whether a replica in step is known to be able to take over.
    var hasSuccessor: Bool { inStep.members.contains(where: census.isKnownToBePromotable) }

    func forgetReplicas() {
        inStep = ReplicasInStep()
        closeProbes()
    }

    func closeProbes() {
        laggards = []
        for probe in exchange(&probes, with: [:]).values { probe.cancel() }
        census.closeProbes()
    }

    func roundEnded(_ round: ReplicasInStep.Round, _ arbiter: any FailoverArbiter, limit: Int) {
        var round = round
        census.review(round.offsets.keys, arbiter)
        for follower in census.excluded {
            round.offsets[follower] = nil
            inStep.exclude(follower)
        }
        inStep.roundEnded(round, now: now)
        dropSilent(arbiter, limit: limit)
        laggards = inStep.laggards(now: now).map { WriteFacts.Laggard("\($0)", callsItselfMaster: callsItselfMaster($0)) }
    }

    private func callsItselfMaster(_ replica: Endpoint) -> Bool {
        probes[replica]?.record?.role?.isMaster == true && probes[replica]?.observer.failure?.kind != .refused
    }

    private func dropSilent(_ arbiter: any FailoverArbiter, limit: Int) {
        let suspects = inStep.suspects(now: now)
        for replica in probes.keys where !suspects.contains(replica) { probes.removeValue(forKey: replica)?.cancel() }
        guard !suspects.isEmpty else { return }
        arbiter.askArbiters()
        for replica in suspects {
            probes[replica] = probes[replica] ?? context.observers.observe(replica, .role) { _ in }
            probes[replica]?.ask()
        }
        let dropped = inStep.dropSilent(now: now, limit: limit) { replica, since in
            if arbiter.isStranger(replica) { return (callsItselfMaster: false, backing: .reached) }
            return (callsItselfMaster: callsItselfMaster(replica), backing: arbiter.backing(ofMasterAt: context, since: since, against: replica))
        }
        for replica in dropped where logPace.takes(now: now) {
            context.log.warning(
                "writes no longer wait for a replica that has fallen behind", metadata: ["replica": "\(replica)", "in_step": "\(inStep.count)"])
        }
    }
}
