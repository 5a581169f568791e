import Bytes
import Observability
import Routing
import Servers

/// The failovers of each shard, for the status page, the log and the metrics.
extension ClusterWatch {
    /// Notes that a node has failed to answer, before it is marked so.
    func recordSilence(of node: Node, _ reason: ServerFailure) {
        guard let id = node.id, isOwner(id), node.state.isAnswering, let best = self.node(id) else { return }
        // A master that is known by several names is in trouble only when no better name answers.
        guard best === node || !best.state.isAnswering else { return }
        recordTrouble("does not answer: \(reason)", ofOwner: id)
    }

    func recordTrouble(_ text: String, ofOwner id: String) {
        guard let node = node(id) else { return }
        failovers.noteTrouble(text, from: "node \(node.endpoint)", master: "\(node.endpoint)", shard: id) {
            ClusterState.text(claims.ranges.filter { $0.owner == id }.map(\.slots))
        }
    }

    /// Notes that a node without slots has got some. That is a failover if their former owner has none left.
    func recordPromotion(of new: ClusterReport.Node, at endpoint: Endpoint, over losers: Set<String>) {
        guard let former = losers.first(where: { !isOwner($0) }) else { return }
        // A master that has got the last slots by resharding continues no stream.
        if nodes[endpoint]?.isEmptyMaster == true, node(former)?.isAnswering == true { return }
        if nodes[endpoint]?.isEmptyMaster == false { nodes[endpoint]?.predecessor = node(former)?.links }
        for node in nodes.values where node.id == former || node.successorID == former { node.successorID = new.id }
        failovers.noteTrouble(
            "is the master, epoch \(new.epoch)", from: "node \(endpoint)", master: node(former)?.endpoint.description, shard: former
        ) {
            ClusterState.text(new.slots)
        }
        failovers.note("switched to \(endpoint)", shard: former)
        failovers.switched(to: "\(endpoint)", shard: former, successor: new.id)
    }
}
