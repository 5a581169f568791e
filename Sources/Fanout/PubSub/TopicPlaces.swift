import Forwarding
import Routing

/// The masters at which a client hears each topic.
///
/// The nodes of a cluster pass every published message on to each other, so one of them, the home, is enough for all channels. Shard
/// channels are heard where their slot is; events about keys at every master, because each tells only its own. Pools pass nothing on, and
/// a transaction or script publishes in the pool of its keys, so every topic is heard in every pool.
///
/// Source: https://redis.io/docs/latest/develop/interact/pubsub/
public struct TopicPlaces {
    public typealias Node = ClusterMap.Node

    private struct Pool {
        let index: Int
        let cluster: ClusterMap?
        /// The master whose messages count, and the one through which messages are published. The second takes over once it has all topics.
        var home: Node?
        let nextHome: Node?

        func nodes(for topic: ChannelTopic) -> [Node] {
            guard let cluster else { return [index] }
            if topic.kind == .shard {
                let name = topic.name
                return cluster.master(of: name.span).map { [$0] } ?? []
            }
            return PublishedMessage.mayBeAboutKeys(topic) ? cluster.masters : nextHome.map { [$0] } ?? []
        }
    }

    private var pools: [Pool] = []

    public init() {}

    /// Takes over the masters that the session has now.
    public mutating func follow(_ session: ClusterSession) {
        pools = session.map.pools.map { pool in
            let next = session.masters.channelMaster(in: pool)
            return Pool(index: pool.index, cluster: pool.cluster, home: pools.first { $0.index == pool.index }?.home ?? next, nextHome: next)
        }
    }

    /// Returns whether messages are published through other masters by now.
    public func isOutdated(for session: ClusterSession) -> Bool {
        zip(pools, session.map.pools).contains { $0.nextHome != session.masters.channelMaster(in: $1) }
    }

    /// Lets the next homes take over if `mayLeave` says so. Returns whether any has.
    public mutating func moveHomes(where mayLeave: (_ home: Node, _ next: Node) -> Bool) -> Bool {
        var hasMoved = false
        for (place, pool) in pools.enumerated() {
            guard let home = pool.home, let next = pool.nextHome, home != next, mayLeave(home, next) else { continue }
            pools[place].home = next
            hasMoved = true
        }
        return hasMoved
    }

    public func isHome(_ node: Node) -> Bool { pools.contains { $0.home == node } }

    /// Returns all masters that are asked for `topic`, each with its pool.
    public func nodes(for topic: ChannelTopic) -> [(node: Node, pool: Int)] {
        pools.flatMap { pool in
            var nodes = pool.nodes(for: topic)
            if topic.kind != .shard, let home = pool.home, !nodes.contains(home) { nodes.append(home) }
            return nodes.map { ($0, pool.index) }
        }
    }

    /// Returns the masters without which a subscription to `topic` does not stand.
    public func neededNodes(for topic: ChannelTopic) -> [Node] {
        pools.prefix(PublishedMessage.mayBeAboutKeys(topic) ? .max : 1).flatMap { $0.nodes(for: topic) }
    }
}
