import Observability
import Sentinel

extension ClusterWatch {
    /// Each node once, without the addresses that it had before.
    private var presentNodes: [Node] { Dictionary(grouping: nodes.values, by: \.id).compactMap { $0 == nil ? nil : $1.max(by: Node.isWorse) } }

    var replicaGroups: [ReplicaGroup] {
        let present = presentNodes
        return claims.owners.compactMap { id, _ in
            guard let master = node(id), let pool = master.links?.pool else { return nil }
            return ReplicaGroup(pool: pool, master: master.endpoint, replicas: present.filter { $0.masterID == id }.map(\.endpoint))
        }
    }

    var knownReplicas: [StatusFacts.Replica]? {
        cluster?.shards.flatMap(\.replicas).map { StatusFacts.Replica(address: $0.address, isOnline: $0.isAnswering, lagBytes: nil) }
    }

    var cluster: ClusterState? {
        let present = presentNodes
        // An owner's claim outlasts its word, so that no slot is without one while it changes hands.
        var served = claims
        for node in present { if let id = node.id { served.withdraw(node.record?.cluster?.unassignedSlots ?? [], of: id) } }
        let ranges = served.ranges
        let slots = Dictionary(grouping: ranges) { $0.owner }.mapValues { $0.map(\.slots) }
        let shards = claims.owners.map { id, _ in
            let master = node(id)
            // A master that has failed returns as a replica of its successor.
            let replicas = present.filter { $0.masterID ?? $0.successorID == id && $0.id.map(isOwner) != true }.map {
                ClusterState.Replica(address: "\($0.endpoint)", isAnswering: $0.isAnswering)
            }
            var shard = ClusterState.Shard(
                address: (master ?? nodes.values.first { $0.displacedID == id })?.endpoint.description ?? id, slots: slots[id] ?? [],
                isAnswering: master?.isAnswering == true && master?.health.isServing == true,
                replicas: replicas.sorted { $0.address < $1.address }, pool: master?.links?.pool, epoch: Int(clamping: master?.state.epoch ?? 0))
            shard.state = (master?.health ?? .unknown).name
            shard.stateProblem = master?.health.problem
            return shard
        }
        var state = ClusterState(
            shards: shards, unownedSlots: slots[nil] ?? [], isComplete: nodes.values.allSatisfy { $0.isAnswering || $0.trouble != nil })
        state.nodeTimeoutMilliseconds = nodeTimeoutMilliseconds
        let unreached = nodes.values.filter { node in
            guard node.address == nil, !seeds.contains(node.endpoint), let observer = node.interest?.observer else { return false }
            return observer.failure?.isAboutReach ?? observer.isOverdue
        }
        state.unreachedNode = unreached.map { "\(context.tried($0.endpoint)): \($0.trouble ?? "")" }.min()
        return state
    }
}
