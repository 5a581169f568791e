import Bytes
import EventLoop
import Observability

private let emptyRestart = "a master that restarts empty loses everything"
/// Only sentinels can be asked to replace it.
private let emptyRestartWithoutSentinels =
    "\(emptyRestart): use appendonly with appendfsync always, or restart it only after a replica has taken over"

extension MasterWatch: FailoverArbiter {
    func backsMaster(of context: WatchContext, since: Int, against replica: Endpoint) -> Bool {
        topology.master.map { sightings.back($0.endpoint, since: since, majority: topology.majority) } ?? false
    }

    func mayPromote(_ replica: Endpoint) -> Bool { !replicas.contains { $0.endpoint == replica && !$0.mayBePromoted } }
    func askArbiters() { sentinels.askAll() }
    var candidates: [Endpoint]? { replicas.filter(\.mayBePromoted).map(\.endpoint) }

    func replaceMaster(_ done: @escaping (String?) -> Void) {
        failovers.noteTrouble("the master is back without its data", master: topology.master?.endpoint.description)
        sentinels.failOver(name, done)
    }

    var concerns: [String] {
        let priorities = Set(replicas.filter(\.mayBePromoted).map(\.priority))
        return [
            priorities.count > 1 ? "the replicas differ in replica-priority, so one that has fallen behind can be promoted" : nil,
            priorities.isEmpty && !replicas.isEmpty ? "every replica has replica-priority 0" : nil,
            context.settings.redis.writes.replacesEmptyMaster ? nil : "\(emptyRestart): see failover.empty_master",
        ].compactMap(\.self)
    }

    func writesWereLost(_ loss: WriteLoss, at context: WatchContext) {
        context.losses.add(loss)
        failovers.lost(loss)
    }
}

/// Something else promotes replicas here, and cannot be asked.
extension FixedUpstream: FailoverArbiter {
    func backsMaster(of context: WatchContext, since: Int, against replica: Endpoint) -> Bool { true }
    func askArbiters() {}
    var concerns: [String] { ["without sentinels, a replica that is cut off and then promoted lacks writes", emptyRestartWithoutSentinels] }
    func writesWereLost(_ loss: WriteLoss, at context: WatchContext) { context.losses.add(loss) }
}

extension ClusterWatch: FailoverArbiter {
    func backsMaster(of links: WatchContext, since: Int, against replica: Endpoint) -> Bool {
        guard let id = id(of: links) else { return false }
        // Masters hear from each other only every few seconds. A replica whose process is gone is not being promoted.
        if let gone = nodes[replica], !gone.isAnswering, gone.trouble?.contains("refused") == true { return true }
        let others = claims.owners.filter { $0.id != id }.compactMap { node($0.id)?.sightings[id] }
        return !others.contains(where: \.isSuspected) && 2 * (others.count { $0.reachedAt > since } + 1) > claims.owners.count
    }

    func isStranger(_ replica: Endpoint) -> Bool { nodes[replica].map { $0.id == nil && $0.displacedID != nil } ?? false }
    func askArbiters() { linkFailed() }
    var concerns: [String] { [emptyRestartWithoutSentinels] }

    func writesWereLost(_ loss: WriteLoss, at links: WatchContext) {
        context.losses.add(loss)
        failovers.lost(loss, shard: id(of: links) ?? "")
    }

    private func id(of links: WatchContext) -> String? { nodes.values.first { $0.links === links }?.id }
}
