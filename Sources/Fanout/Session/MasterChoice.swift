import Routing

/// Chooses masters for requests without a slot, by the map and by who is there.
public struct MasterChoice {
    public typealias Node = ClusterMap.Node

    let map: ShardMap
    let links: any ClusterLinks

    private func isPresent(_ node: Node) -> Bool { links.isServing(node) && map.state(of: node)?.isAnswering != false }

    /// The master for what has no key: always the same, as long as it is there.
    var one: Node? { map.pools.first.flatMap(one) }

    private func one(in pool: ShardMap.Pool) -> Node? {
        guard let masters = pool.cluster?.masters else { return pool.index }
        if let master = standaloneMaster { return master }
        return masters.first(where: isPresent) ?? masters.first(where: links.isServing) ?? masters.first
    }

    /// Returns the master through which all channels of `pool` go.
    func channelMaster(in pool: ShardMap.Pool) -> Node? { standaloneMaster ?? pool.cluster?.channelMaster ?? one(in: pool) }

    /// The master that has all keys. Its scripts and transactions must find the subscribers there, to count them.
    private var standaloneMaster: Node? { map.routes?.soleStandaloneServer.flatMap { map.owner(of: $0.slot(in: map)) } }

    /// Returns the owner of `slot`; without one, the master through which channels go.
    public func master(ofSlot slot: Int) -> Node? { slot >= 0 ? map.owner(of: slot) : map.pools.first.flatMap(channelMaster) }

    /// In each pool, the masters that are there; all of them if none is.
    public var present: [Node] { map.pools.flatMap(present) }

    private func present(in pool: ShardMap.Pool) -> [Node] {
        let present = pool.masters.filter(isPresent)
        return present.isEmpty ? pool.masters : present
    }

    /// Returns the master that tries out commands: preferably not the one that watches keys, because DISCARD would end that.
    func forTrials(watching slot: Int?) -> Node? {
        guard let slot, let watching = map.owner(of: slot) else { return one }
        return (map.cluster(ofSlot: slot)?.masters ?? map.masters).first { $0 != watching && isPresent($0) } ?? watching
    }

    /// Returns the nodes that get a request to all of `pools`; nil while one is unknown whose keys must not be left out.
    func nodes(for route: CommandRoute, in pools: [Int]) -> [Node]? {
        var nodes: [Node] = []
        for pool in map.pools where pools.contains(pool.index) {
            switch route {
            case .everyServing(let excepted): nodes += pool.masters.filter { $0 != excepted && links.isServing($0) }
            case _ where pool.masters.isEmpty: return nil
            case .everyPresent: nodes += present(in: pool)
            case _ where pool.cluster?.lacksMaster == true: return nil
            case .everyNode: nodes += pool.masters + (pool.cluster?.nodes ?? []).dropFirst(pool.masters.count).filter(links.isServing)
            default: nodes += pool.masters
            }
        }
        return nodes
    }

    /// Returns who runs the part for `node` of such a request once more: that node, or its successor. Nil if there is none, or if the
    /// successor has a part of its own, and would count twice.
    func successor(of node: Node, among addressees: [Node], in former: ShardMap) -> Node? {
        if map.masters.contains(node) { return node }
        guard let pool = former.pool(of: node), let before = pool.cluster, let cluster = map.cluster(ofPool: pool.index) else { return nil }
        guard before.slot(of: node) != nil else { return cluster.nodes.contains(node) && links.isServing(node) ? node : nil }
        guard let successor = cluster.successor(of: node, in: before) else { return node }
        return addressees.contains(successor) ? nil : successor
    }
}
