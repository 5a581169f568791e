import Bytes
import RESP

/// Makes servers the nodes of a Redis Cluster, in which the first master has nearly all slots. All nodes learn of a change at once.
///
/// Source: `clusterHandleSlaveFailover`, `clusterSendFailoverAuthIfNeeded` and `clusterUpdateState` in Redis's cluster.c.
final class ModelCluster {
    private final class Node {
        let id: String
        unowned let server: ModelRedis
        var slots: [ClosedRange<Int>] = []
        var epoch = 0
        var deadSince: Int?
        /// When the masters last voted for a replica of this node.
        var votedOnAt = Int.min / 2
        /// When it stands, or has last stood, for election. A restart forgets that.
        var candidacy: (at: Int, runID: String, hasAsked: Bool)?
        /// The end of the time in which an operator's CLUSTER FAILOVER counts.
        var manualUntil = 0

        init(id: String, _ server: ModelRedis) {
            self.id = id
            self.server = server
        }
    }

    private static let tickMilliseconds = 100
    private static let manualMilliseconds = 5000
    /// A master that has started takes no command for this long, so that it can hear of its successor.
    private static let writableDelayMilliseconds = 2000

    var nodeTimeoutMilliseconds = 15_000
    private let timeline: Timeline
    private let nodes: [Node]
    private let nodesByEndpoint: [Endpoint: Node]
    /// The lines of the map, for as long as nothing in them can have changed.
    private var lines: (state: [Int], texts: [(head: String, tail: String)]) = ([], [])
    private var epoch = 0

    @discardableResult init(_ servers: [ModelRedis], _ timeline: Timeline) {
        self.timeline = timeline
        nodes = servers.map { Node(id: timeline.newID(), $0) }
        nodesByEndpoint = Dictionary(uniqueKeysWithValues: nodes.map { ($0.server.endpoint, $0) })
        let masters = nodes.filter(\.server.isMaster)
        for (rank, node) in masters.enumerated() {
            node.slots = [rank == 0 ? masters.count - 1...16_383 : rank - 1...rank - 1]
            epoch += 1
            node.epoch = epoch
        }
        for server in servers { server.cluster = self }
        ModelProcess(timeline).every(Self.tickMilliseconds) { [weak self] in self?.tick() }
    }

    /// The master with the slots of the clients' keys.
    var owner: ModelRedis? { nodes.first { $0.slots.contains { $0.contains(16_383) } }?.server }

    /// Gives the lowest slot of ``owner`` to `target`, as a resharding does.
    func moveSlot(to target: ModelRedis) {
        guard let source = owner.map(node), let slots = source.slots.first else { return }
        source.slots[0] = slots.lowerBound + 1...slots.upperBound
        node(target).slots.append(slots.lowerBound...slots.lowerBound)
        epoch += 1
        node(target).epoch = epoch
    }

    /// The reply to CLUSTER NODES.
    func map(at server: ModelRedis) -> String {
        let gossipMilliseconds = nodeTimeoutMilliseconds / 2
        let heardAt = timeline.nowMicroseconds / 1000 / gossipMilliseconds * gossipMilliseconds
        let state =
            [heardAt, epoch]
            + nodes.map { 8 * Int($0.server.port) + ($0.server.isMaster ? 1 : 0) + ($0.server.process.isAlive ? 2 : 0) + (hasFailed($0) ? 4 : 0) }
        if state != lines.state { lines = (state, nodes.map { line(of: $0, heardAt: heardAt) }) }
        return zip(nodes, lines.texts).map { $1.head + ($0.server === server ? "myself," : "") + $1.tail }.joined()
    }

    private func line(of node: Node, heardAt: Int) -> (head: String, tail: String) {
        let master = master(of: node)
        let flags = (master == nil ? "master" : "slave") + (hasFailed(node) ? ",fail" : "")
        let link = node.server.process.isAlive ? "connected" : "disconnected"
        let slots = node.slots.map { $0.count == 1 ? " \($0.lowerBound)" : " \($0.lowerBound)-\($0.upperBound)" }.joined()
        return ("\(node.id) \(node.server.endpoint)@16379 ", "\(flags) \(master?.id ?? "-") 0 \(heardAt) \((master ?? node).epoch) \(link)\(slots)\n")
    }

    /// Returns why `server` takes no write to the clients' keys; nil if it does.
    func refusal(ofWriteAt server: ModelRedis) -> ReplyValue? {
        let hasJustStarted = server.isMaster && server.restartedAt.map { timeline.now - $0 < Self.writableDelayMilliseconds } == true
        if hasJustStarted || nodes.contains(where: { !$0.slots.isEmpty && hasFailed($0) }) { return .error("CLUSTERDOWN The cluster is down") }
        return owner.flatMap { $0 === server ? nil : .error("MOVED 16383 \($0.endpoint)") }
    }

    /// The reply to CLUSTER FAILOVER.
    func failOver(at server: ModelRedis, isForced: Bool) -> ReplyValue {
        let replica = node(server)
        guard let master = master(of: replica) else { return .error("ERR You should send CLUSTER FAILOVER to a replica") }
        guard isForced || master.server.process.isAlive else { return .error("ERR Master is down or failed, please use CLUSTER FAILOVER FORCE") }
        replica.manualUntil = timeline.now + Self.manualMilliseconds
        if !isForced { master.server.writesPausedUntil = timeline.now + 2 * Self.manualMilliseconds }
        server.process.after(server.lagMilliseconds + 2) { [self] in stand(replica) }
        return .ok
    }

    private func node(_ server: ModelRedis) -> Node { nodes.first { $0.server === server }! }

    private func master(of node: Node) -> Node? { node.server.master.flatMap { nodesByEndpoint[$0] } }

    private func hasFailed(_ node: Node) -> Bool { node.deadSince.map { timeline.now - $0 > nodeTimeoutMilliseconds } == true }

    private func tick() {
        for node in nodes {
            node.deadSince = node.server.process.isAlive ? nil : node.deadSince ?? timeline.now
            guard node.server.process.isRunning, !node.server.isLoading else { continue }
            // A node that was away hears who has its slots, or those of its master.
            if (master(of: node) ?? node).slots.isEmpty, let owner, owner.process.isAlive {
                node.server.follow(owner.endpoint, keepingClients: true)
                epoch += 1
            }
            stand(node)
        }
    }

    private func stand(_ replica: Node) {
        let isManual = timeline.now < replica.manualUntil
        guard let master = master(of: replica), !master.slots.isEmpty, isManual || hasFailed(master) else { return }
        let electionMilliseconds = max(2 * nodeTimeoutMilliseconds, 2000)
        if replica.candidacy.map({ $0.runID != replica.server.runID || timeline.now - $0.at > 2 * electionMilliseconds }) ?? true {
            let rank = nodes.count { self.master(of: $0) === master && $0.server.data.offset > replica.server.data.offset }
            replica.candidacy = (timeline.now + (isManual ? 0 : timeline.random.number(500...1000) + 1000 * rank), replica.server.runID, false)
        }
        guard let candidacy = replica.candidacy, !candidacy.hasAsked, timeline.now >= candidacy.at else { return }
        replica.candidacy?.hasAsked = true
        guard timeline.now - master.votedOnAt >= 2 * nodeTimeoutMilliseconds else {
            return timeline.note("\(replica.server.host.label) gets no votes")
        }
        master.votedOnAt = timeline.now
        epoch += 1
        replica.epoch = epoch
        replica.slots = master.slots
        replica.manualUntil = 0
        master.slots = []
        replica.server.follow(nil, keepingClients: true)
        for node in nodes where node.server.process.isRunning && (node === master || self.master(of: node) === master) {
            node.server.follow(replica.server.endpoint, keepingClients: true)
            node.server.writesPausedUntil = 0
        }
    }
}
