import Leadership

/// Keeps a ``ShardLeader`` for each master of a Redis Cluster that has slots, while `failover.leader` is `mastergate`.
final class ShardLeaders {
    /// An election takes a few round trips, or a tick of the replica's timer.
    private static let electionMilliseconds = 200
    private static let usualNodeTimeoutMilliseconds = 15_000

    private unowned let watch: ClusterWatch
    private var leaders: [String: ShardLeader] = [:]
    private var lastElection: (shard: String, at: Int)?
    /// When each node has last lost its slots, for as long as that matters.
    private var deposedAt: [String: Int] = [:]

    init(_ watch: ClusterWatch) { self.watch = watch }

    func review() {
        let context = watch.context
        let owners = context.settings.redis.leadsFailovers && !context.isReadOnly ? watch.claims.ownerIDs : []
        for (id, leader) in leaders where !owners.contains(id) || watch.node(id)?.endpoint != leader.master {
            leaders.removeValue(forKey: id)?.stop()
            if !watch.isOwner(id) { deposedAt[id] = context.loop.nowMilliseconds }
        }
        deposedAt = deposedAt.filter { wasDeposed($0.key) }
        for id in owners.sorted() where leaders[id] == nil { leaders[id] = watch.node(id).map { ShardLeader(watch, id: id, at: $0.endpoint) } }
    }

    func stop() { for leader in exchange(&leaders, with: [:]).values { leader.stop() } }

    /// Returns whether the node has lost its slots so recently that the cluster's votes still count.
    func wasDeposed(_ id: String) -> Bool {
        guard let time = deposedAt[id] else { return false }
        let timeout: Int = min(watch.nodeTimeoutMilliseconds ?? Self.usualNodeTimeoutMilliseconds, 1 << 40)
        return watch.context.loop.nowMilliseconds - time < ClusterPanel.memoryNodeTimeouts * max(0, timeout)
    }

    func electionBegan(in shard: String) { lastElection = (shard, watch.context.loop.nowMilliseconds) }

    func isElectionUnderWay(besides shard: String) -> Bool {
        guard let lastElection, lastElection.shard != shard, watch.isOwner(lastElection.shard) else { return false }
        return watch.context.loop.nowMilliseconds - lastElection.at < Self.electionMilliseconds
    }
}
