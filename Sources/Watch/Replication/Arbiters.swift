import Bytes
import Cluster
import Durability
import EventLoop
import Observability

private func riskOfEmptyRestart(_ context: WatchContext) -> WriteConcern? {
    context.settings.redis.writes.replacesEmptyMaster ? nil : .emptyMasterIsServed
}

extension MasterWatch: FailoverArbiter {
    func backing(ofMasterAt context: WatchContext, since: Int, against replica: Endpoint) -> ReplicasInStep.Backing {
        guard let master = topology.master?.endpoint, sightings.trust(master, since: since, majority: topology.majority) else { return .lacking }
        return sightings.back(master, since: since, majority: topology.majority) ? .reached : .untroubled
    }

    func mayPromote(_ follower: Endpoint, at context: WatchContext) -> Bool? { prospects.mayPromote(follower) }

    func shard(at context: WatchContext) -> Shard? { shards.first }

    func askArbiters() { sentinels.askAll(about: [name]) }

    var concerns: [WriteConcern] {
        let priorities = Set(replicas.filter { $0.mayBePromoted && $0.isIdentified }.map(\.priority))
        return [
            priorities.count > 1 ? WriteConcern.unequalPriorities : nil,
            priorities.isEmpty && replicas.contains(where: \.isIdentified) ? WriteConcern.noPriority : nil,
            riskOfEmptyRestart(context),
            topology.sentinels.count == 1 ? WriteConcern.singleSentinel : nil,
        ].compactMap(\.self)
    }

    func writesWereLost(_ loss: WriteLoss, at context: WatchContext) {
        context.losses.add(loss)
        failovers.lost(loss)
    }
}

/// Something else promotes replicas here, and cannot be asked.
extension FixedUpstream: FailoverArbiter {
    func backing(ofMasterAt context: WatchContext, since: Int, against replica: Endpoint) -> ReplicasInStep.Backing { .reached }
    func mayPromote(_ follower: Endpoint, at context: WatchContext) -> Bool? { nil }
    func shard(at context: WatchContext) -> Shard? { shards.first }
    var replacer: (any MasterReplacer)? { nil }
    func askArbiters() {}
    var concerns: [WriteConcern] { [.noSentinels, .emptyMasterIsIrreplaceable] }
    func writesWereLost(_ loss: WriteLoss, at context: WatchContext) { context.losses.add(loss) }
}

extension ClusterWatch: FailoverArbiter {
    func backing(ofMasterAt links: WatchContext, since: Int, against replica: Endpoint) -> ReplicasInStep.Backing {
        guard let id = id(of: links) else { return .lacking }
        let others = claims.owners.filter { $0.id != id }.compactMap { node($0.id) }
        let sightings = others.compactMap { $0.sightings[id] }
        guard !sightings.contains(where: \.isSuspected) else { return .lacking }
        // Masters hear from each other only every few seconds. A replica whose process is gone is not being promoted.
        if node(announcedAs: replica, at: links)?.interest?.observer.failure?.kind == .refused { return .reached }
        let othersNeeded = claims.owners.count / 2
        if sightings.count(where: { $0.reachedAt > since }) >= othersNeeded { return .reached }
        return others.count { $0.askedAt > since && $0.sightings[id] != nil } >= othersNeeded ? .untroubled : .lacking
    }

    func mayPromote(_ follower: Endpoint, at links: WatchContext) -> Bool? {
        report(of: links)?.nodes.first { !$0.isMyself && $0.host == follower.host && $0.port == follower.port }?.mayFailOver
    }

    func isStranger(_ replica: Endpoint) -> Bool { nodes[replica].map { $0.id == nil && $0.displacedID != nil } ?? false }
    func askArbiters() { askOwners() }
    var concerns: [WriteConcern] { riskOfEmptyRestart(context).map { [$0] } ?? [] }

    func writesWereLost(_ loss: WriteLoss, at links: WatchContext) {
        context.losses.add(loss)
        failovers.lost(loss, shard: id(of: links) ?? "")
    }

    /// The watch may know that node by a name, or by another of its addresses.
    private func node(announcedAs replica: Endpoint, at links: WatchContext) -> Node? {
        report(of: links)?.nodes.first { $0.host == replica.host && $0.port == replica.port }.flatMap { node($0.id) } ?? nodes[replica]
    }

    private func report(of links: WatchContext) -> ClusterReport? { nodes.values.first { $0.links === links }?.report }
    private func id(of links: WatchContext) -> String? { nodes.values.first { $0.links === links }?.id }
}
