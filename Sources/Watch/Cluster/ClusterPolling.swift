import Routing
import Servers

/// Asks the nodes of a cluster at the pace of ``ClusterPace``, and asks a node for the map as soon as anything suggests that it has changed.
final class ClusterPolling {
    /// How long a failover is expected at least, also if no node tells its timeout.
    private static let failoverMillisecondsMin: Int = 35_000

    private unowned let watch: ClusterWatch
    private var pace: ClusterPace = ClusterPace()

    init(_ watch: ClusterWatch) { self.watch = watch }

    private var now: Int { watch.context.loop.nowMilliseconds }

    /// Gives each node its intervals.
    func adapt() {
        let prompt: [ClusterWatch.Node] = watch.nodes.values.filter(\.isPrompt)
        let sound: Set<String> = Set(prompt.compactMap(\.id)).subtracting(prompt.flatMap(\.suspects))
        pace.ownersChecked(
            troubled: watch.claims.ownerIDs.subtracting(sound), isComplete: watch.claims.isComplete,
            failoverMilliseconds: max(Self.failoverMillisecondsMin, watch.failoverMilliseconds ?? 0), now: now)
        let readsReplicas: Bool = watch.context.settings.redis.reading.policy != .master
        for node in watch.nodes.values { adapt(node, readsReplicas: readsReplicas) }
    }

    /// Asks the node whose map is the oldest.
    func takeTurn() {
        let due = watch.nodes.values.filter { $0.isAnswering && $0.interest?.isWaiting == false && now - $0.mapAskedAt >= pace.mapAgeMilliseconds }
        due.min { $0.mapAskedAt < $1.mapAskedAt }?.interest?.ask()
    }

    /// Asks `node` once, and its shard for their roles for a while. A node that is known to be down brings no news.
    func doubt(_ node: ClusterWatch.Node) {
        guard node.state.isAnswering else { return }
        node.interest?.ask()
        if let shard = node.shardID { pace.shardDoubted(shard, now: now) }
        adapt()
    }

    /// Asks these nodes for the map often, because their slots are moving.
    func expectChange(at ids: [String]) {
        for id in ids { pace.changeNoticed(at: id, now: now) }
        adapt()
    }

    /// Asks for the map if the node's short reply differs from what is known of it.
    func roleAnswered(_ report: ServerReport, by node: ClusterWatch.Node) {
        let role: ServerRole? =
            switch report.role {
            case .master: .master(offset: nil, replicas: [:])
            case .replica: report.role
            case .sentinel, .undisclosed, .refused: nil
            }
        let former: ServerRole? = exchange(&node.role, with: role)
        let hasChanged: Bool = role == nil || role?.isMaster != node.ownEntry?.isMaster || former ?? role != role
        let isKnown: Bool = node.isPrompt && report.connectionNumber == node.mapConnectionNumber && node.isLoading == (node.health == .loading)
        if hasChanged || !isKnown, !report.topics.contains(.clusterNodes) { node.interest?.ask() }
    }

    /// Asks the nodes of which `report` says something else than they last did themselves.
    ///
    /// - Parameter isNews: whether the reporting node has changed itself. Otherwise it may be behind, and stay so.
    func compare(_ report: ClusterReport, isNews: Bool) {
        for other in report.nodes where !other.isMyself {
            guard let node = watch.node(other.id), let own = node.ownEntry, node.isAnswering else { continue }
            guard own.slots != other.slots || own.masterID != other.masterID else { continue }
            if isNews { pace.changeNoticed(at: other.id, now: now) }
            if isNews || now - node.mapAskedAt >= Pace.calm { node.interest?.ask() }
        }
    }

    private func adapt(_ node: ClusterWatch.Node, readsReplicas: Bool) {
        let map: Int? = node.id.flatMap { id in
            pace.mapMilliseconds(node: id, sharesReads: readsReplicas && node.masterID == nil, nodeCount: watch.nodes.count, now: now)
        }
        node.interest?.intervalMilliseconds = node.isAnswering ? map : nil
        // An address that a node has left is not promoted.
        let isPresent: Bool = node.id.flatMap(watch.node) === node
        node.pulse?.intervalMilliseconds = pace.roleMilliseconds(shard: isPresent ? node.shardID : nil, now: now)
    }
}
