import Bytes
import Observability
import Sentinel

extension ClusterWatch {
    /// Each node once, without the addresses that it had before.
    private var presentNodes: [Node] { Dictionary(grouping: nodes.values, by: \.id).compactMap { $0 == nil ? nil : $1.max(by: Node.isWorse) } }

    /// The nodes beside each master, by its id. A master that has failed returns as a replica of its successor.
    private var followers: [String?: [Node]] { Dictionary(grouping: presentNodes) { $0.masterID ?? $0.successorID } }

    var shards: [Shard] {
        let present = followers
        return claims.owners.compactMap { id, _ in node(id).flatMap { shard(of: $0, among: present) } }
    }

    func shard(at links: WatchContext) -> Shard? { nodeBehind(links).flatMap { shard(of: $0, among: followers) } }

    var candidates: [Endpoint] {
        guard topology.master == nil || cluster?.unservedSlotCount != 0 else { return [] }
        return nodes.values.filter { $0.id == nil && $0.trouble != nil }.map(\.endpoint)
    }

    private func shard(of master: Node, among present: [String?: [Node]]) -> Shard? {
        guard let id = master.id, isOwner(id), let pool = master.links?.pool else { return nil }
        return Shard(pool: pool, master: master.endpoint, replicas: replicas(of: id, among: present), source: .deciders)
    }

    private func replicas(of id: String, among present: [String?: [Node]]) -> [Replica] {
        let listed = node(id)?.report?.nodes.filter { $0.masterID == id && $0.mayFailOver && !$0.hasFailed } ?? []
        let heard = present[id, default: []].filter { $0.id.map(isOwner) != true }.map { node in
            var replica = Replica(node.endpoint, isOnline: node.isAnswering)
            replica.problem = node.isAnswering ? nil : node.health.problem
            replica.isFormerMaster = node.masterID == nil
            replica.isCandidate = !replica.isFormerMaster && node.report?.myself?.mayFailOver != false
            replica.successorAddress = listed.first { $0.id == node.id }.map { Endpoint(host: $0.host, port: $0.port) }
            return replica
        }
        let unheard = listed.filter { $0.isReachable && node($0.id) == nil }.map { entry in
            var replica = Replica(Endpoint(host: entry.host, port: port(of: entry)), isOnline: false)
            replica.isCandidate = nodes[replica.endpoint] != nil
            replica.successorAddress = Endpoint(host: entry.host, port: entry.port)
            return replica
        }
        return (heard + unheard).sorted { $0.address < $1.address }
    }

    var cluster: ClusterState? {
        let present = followers
        // An owner's claim outlasts its word, so that no slot is without one while it changes hands.
        var served = claims
        for id in claims.ownerIDs { served.withdraw(node(id)?.record?.unassignedSlots ?? [], of: id) }
        let ranges = served.ranges
        let slots = Dictionary(grouping: ranges) { $0.owner }.mapValues { $0.map(\.slots) }
        let shards = claims.owners.map { id, _ in
            let master = node(id)
            var shard = ClusterState.Shard(
                address: (master ?? nodes.values.first { $0.displacedID == id })?.endpoint.description ?? id, slots: slots[id] ?? [],
                isAnswering: master?.isAnswering == true && master?.health.isServing == true,
                replicas: replicas(of: id, among: present), pool: master?.links?.pool, epoch: Int(clamping: master?.state.epoch ?? 0))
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
