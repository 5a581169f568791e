import Bytes
import Durability
import Observability
import Servers

extension MasterWatch: FailoverArbiter {
    func backing(ofMasterAt context: WatchContext, since: Int, against replica: Endpoint) -> ReplicasInStep.Backing {
        guard let master = topology.master?.endpoint, sightings.trust(master, since: since, majority: topology.majority) else { return .lacking }
        return sightings.back(master, since: since, majority: topology.majority) ? .reached : .untroubled
    }

    func mayPromote(_ follower: Endpoint, at context: WatchContext) -> Bool? { prospects.mayPromote(follower) }

    func shard(at context: WatchContext) -> Shard? { shards.first }

    func askArbiters() { sentinels.askAll(about: [name]) }

    var concerns: [WriteConcern] {
        let priorities = Set(replicas.all.filter { $0.mayBePromoted && $0.isIdentified }.map(\.priority))
        return [
            priorities.count > 1 ? WriteConcern.unequalPriorities : nil,
            priorities.isEmpty && replicas.all.contains(where: \.isIdentified) ? WriteConcern.noPriority : nil,
            WriteConcern.riskOfEmptyRestart(with: context.settings.redis),
            topology.sentinels.count == 1 ? WriteConcern.singleSentinel : nil,
        ].compactMap(\.self)
    }

    func writesWereLost(_ loss: WriteLoss, at context: WatchContext) {
        context.losses.add(loss)
        failovers.lost(loss)
    }
}

extension MasterWatch: MasterReplacer {
    var canBeAsked: Bool { sentinels.monitors(of: name).contains(where: \.isAnswering) }

    var isFinishingFailover: Bool { topology.master.flatMap { prospects.unfinishedFailover(to: $0.endpoint) } != nil }

    func commonTag(at context: WatchContext) -> String? { "" }

    func replace(_ master: Endpoint, byOneOf successors: [Endpoint], isLate: Bool, _ done: @escaping (ServerFailure?) -> Void) {
        askArbiters()
        changes.rescue(master, byOneOf: successors, isLate: isLate, done)
    }

    func rescueEnded(_ outcome: RescueOutcome) { context.lastRescue = outcome }
}
