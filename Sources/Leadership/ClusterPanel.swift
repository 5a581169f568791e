import Bytes
import Routing

/// What the masters of a Redis Cluster say of one among them.
package struct ClusterPanel: Sendable {
    private let masterID: String
    private let ownerIDs: Set<String>
    private let isElectionUnderWay: Bool
    package var reports: [ClusterReport] = []
    /// Whether the master has lost an earlier mastership within ``memoryNodeTimeouts``, and the replicas that have.
    package var wasMasterDeposed = false
    package var deposedReplicas: Set<Endpoint> = []

    /// The masters vote on a node only once in two node timeouts, and a replica stands only once in four. The cluster's own election begins one
    /// node timeout after a death, so after three, no led failover can be in its way.
    ///
    /// Source: `clusterSendFailoverAuthIfNeeded` and `clusterHandleSlaveFailover` in Redis's cluster.c.
    package static let memoryNodeTimeouts = 3

    /// - Parameters:
    ///   - ownerIDs: the masters with slots, which vote.
    ///   - isElectionUnderWay: whether this instance has just begun an election in another shard.
    package init(on masterID: String, among ownerIDs: Set<String>, isElectionUnderWay: Bool) {
        self.masterID = masterID
        self.ownerIDs = ownerIDs
        self.isElectionUnderWay = isElectionUnderWay
    }

    var hasMajority: Bool { reports.compactMap(\.myself).count { $0.id != masterID && ownerIDs.contains($0.id) } > ownerIDs.count / 2 }

    /// A replica that loses an election waits for four node timeouts, which is worse than not having tried. So there must be a majority,
    /// and no second election that would share its votes.
    func obstacle(to cause: FailoverCause) -> LeadObstacle? {
        guard hasMajority else { return LeadObstacle(.noMajority, "no majority of the cluster's masters can vote") }
        let entries = entries(of: masterID)
        if entries.contains(where: \.slots.isEmpty) { return .otherLeader }
        if entries.contains(where: { $0.isSuspected || $0.hasFailed }) {
            return LeadObstacle(.decidersBusy, "the cluster has begun to replace the master")
        }
        if isElectionUnderWay || ownerIDs.contains(where: { $0 < masterID && isMissed($0) }) {
            return LeadObstacle(.otherLeader, "another master of the cluster is being replaced first")
        }
        guard cause == .processEnded, entries.contains(where: \.isConnected) else { return nil }
        return LeadObstacle(.masterReached, "a node of the cluster is connected to the master")
    }

    /// Returns why the election of `successor` would be refused, or would have the cluster's own next one refused.
    func obstacle(toElectionOf successor: Endpoint) -> LeadObstacle? {
        guard wasMasterDeposed || deposedReplicas.contains(successor) else { return nil }
        return LeadObstacle(.recentFailover, "the master or its successor was replaced within the last \(Self.memoryNodeTimeouts) node timeouts")
    }

    private func entries(of id: String) -> [ClusterReport.Node] { reports.compactMap { $0.nodes.first { $0.id == id } } }

    /// A master that is still there after it has failed has no replica that could stand for election.
    private func isMissed(_ id: String) -> Bool { entries(of: id).contains { !$0.isConnected && !$0.hasFailed && !$0.slots.isEmpty } }
}
