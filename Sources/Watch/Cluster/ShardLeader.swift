import Bytes
import Leadership
import RESP

/// Makes a replica of one master of a Redis Cluster stand for election, as ``FailoverLead`` decides (`failover.leader: mastergate`).
///
/// The command names no master, so a late one must do nothing: all instances choose the same replica, which refuses it once it is the master.
final class ShardLeader: LedShard {
    var lead: FailoverLead
    private(set) var signs: MasterSigns?
    let master: Endpoint
    private unowned let watch: ClusterWatch
    private let context: WatchContext
    private let id: String
    private var attempt: LeadAttempt?
    private var voters: [ServerInterest] = []

    init(_ watch: ClusterWatch, id: String, at master: Endpoint) {
        self.watch = watch
        self.id = id
        self.master = master
        context = watch.context
        lead = FailoverLead(random: context.random())
        signs = MasterSigns(context, master, permitTag: Self.tag(of: id, in: watch)) { [unowned self] in signSeen($0) }
    }

    /// A replica that stands for no election still follows whoever wins.
    var replicas: [Endpoint] {
        let failed = Set(watch.nodes.values.compactMap(\.report).flatMap(\.nodes).filter(\.hasFailed).map(\.id))
        let all = watch.shards.first { $0.master == master }?.replicas ?? []
        return all.filter { $0.isCandidate && watch.nodes[$0.endpoint]?.id.map(failed.contains) != true }.map(\.endpoint)
    }

    private static func tag(of id: String, in watch: ClusterWatch) -> String { watch.node(id).flatMap { watch.markerTag(of: $0, former: nil) } ?? "" }

    var clusterTag: String? { Self.tag(of: id, in: watch) }
    var isPaused: Bool { watch.topology.isPaused }

    func stop() {
        endAttempt()
        signs.take()?.close()
    }

    func askDeciders(_ heard: @escaping (FailoverEvidence.Deciders, Bool) -> Void) -> FailoverEvidence.Deciders {
        let owners = watch.claims.owners.map(\.id)
        var panel = ClusterPanel(on: id, among: Set(owners), isElectionUnderWay: watch.leaders.isElectionUnderWay(besides: id))
        panel.wasMasterDeposed = watch.leaders.wasDeposed(id)
        panel.deposedReplicas = Set(replicas.filter { watch.nodes[$0]?.id.map(watch.leaders.wasDeposed) == true })
        var awaited = Set(owners.filter { $0 != id }.compactMap(watch.node).map(\.endpoint))
        if awaited.isEmpty { context.loop.atTurnEnd { heard(.cluster(panel), true) } }
        let former = voters
        voters = awaited.sorted { $0.description < $1.description }.map { voter in
            context.observers.observe(voter, .clusterNodes) { event in
                switch event {
                case .answered(let report, _) where awaited.contains(voter): panel.reports += report.cluster.map { [$0] } ?? []
                case .lost where awaited.contains(voter): break
                default: return
                }
                awaited.remove(voter)
                heard(.cluster(panel), awaited.isEmpty)
            }
        }
        for voter in former { voter.cancel() }
        for voter in voters { voter.ask() }
        return .cluster(panel)
    }

    func attemptIsHeldUp(by obstacle: LeadObstacle) { watch.failovers.leadDecided(obstacle, shard: id, isExpected: true) }

    func perform(_ action: FailoverLead.Action, in attempt: LeadAttempt) {
        switch action {
        case .nominate(let replica, let isForced):
            watch.leaders.electionBegan(in: id)
            attempt[replica]?.order([["CLUSTER", "FAILOVER"] + (isForced ? ["FORCE"] : [])]) { [weak self] in self?.nominated(replica, $0) }
        case .leave(let obstacle): leave(obstacle)
        case .examine, .requestVotes, .stopWrites, .promote, .announce: leave(.unknownStep)
        }
    }

    private func signSeen(_ cause: FailoverCause) {
        watch.recordTrouble(cause == .shutdown ? "is shutting down" : "has closed its connections", ofOwner: id)
        watch.failovers.leadDecided(.otherLeader, shard: id, isExpected: true)
        endAttempt()
        attempt = LeadAttempt(context, cause, for: self)
        attempt?.begin()
    }

    private func nominated(_ replica: Endpoint, _ reply: ReplyValue?) {
        guard let reply else { return leave(LeadObstacle(.replicaSilent, "the replica \(replica) does not answer")) }
        if let refusal = reply.failure {
            return leave(refusal.kind == .other ? .otherLeader : LeadObstacle(.commandRefused, "\(replica) refuses CLUSTER FAILOVER: \(refusal)"))
        }
        watch.failovers.leadDecided(nil, shard: id)
        context.log.notice("Mastergate has asked a replica to take over", metadata: ["old": "\(master)", "new": "\(replica)"])
        endAttempt()
        watch.expectElection(of: replica)
    }

    private func leave(_ obstacle: LeadObstacle) {
        watch.failovers.leadDecided(obstacle, shard: id)
        context.log.notice("Mastergate leads no failover", metadata: ["master": "\(master)", "reason": "\(obstacle)"])
        endAttempt()
    }

    private func endAttempt() {
        attempt.take()?.end()
        for voter in exchange(&voters, with: []) { voter.cancel() }
    }
}
