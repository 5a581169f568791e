import Bytes

/// Who takes over from a master, and who follows. The choice is that of the sentinels, but by fresh offsets.
package struct Succession: Sendable, Equatable {
    /// What a successor must have.
    enum Demand {
        /// That history, in which the master still writes.
        case history(String)
        /// That position, and whatever another server has beyond it.
        case position(StreamPosition)
        /// As much as any other of these servers.
        case mostOf([Endpoint])

        func offset(of server: ReplicaTestimony) -> UInt64? {
            switch self {
            case .history(let id): server.offset(in: id) == nil ? nil : 0
            case .position(let position): server.offset(in: position.historyID)
            case .mostOf(let servers): servers.contains(server.endpoint) ? server.replication.offset : nil
            }
        }

        var leastOffset: UInt64 { if case .position(let position) = self { position.offset } else { 0 } }
    }

    package let successor: Endpoint
    /// Whether the successor is a master already, because another leader has begun and not finished.
    let isPromoted: Bool
    /// The other servers, those first that could take over next.
    package let followers: [Endpoint]
    /// Those of them that the sentinels could promote although they have less.
    let laggards: [Endpoint]

    /// - Parameter isOutOfReach: whether those who decide on failovers cannot reach a server.
    init(among servers: [ReplicaTestimony], _ demand: Demand, isOutOfReach: (Endpoint) -> Bool = { _ in false }) throws(LeadObstacle) {
        // A promotion ends the sentinels' connections to that server too.
        let ranks = servers.map { $0.rank(having: !$0.replication.isMaster && isOutOfReach($0.endpoint) ? nil : demand.offset(of: $0)) }
        let order = zip(servers, ranks).sorted { $0.1 < $1.1 }
        let ranked = order.map(\.0)
        let fit = order.filter(\.1.mayTakeOver).map(\.0)
        let promoted = fit.filter(\.replication.isMaster)
        guard promoted.count < 2 else { throw LeadObstacle(.decidersBusy, "two replicas have been promoted") }
        guard let best = promoted.first ?? fit.first else { throw LeadObstacle(.noReplica, "no replica with the master's data may be promoted") }
        let goal = servers.filter { !$0.isLoading }.compactMap(demand.offset).reduce(demand.leastOffset, max)
        guard demand.offset(of: best) == goal else { throw LeadObstacle(.replicasBehind, "\(best.endpoint) would be next, and lacks writes") }
        successor = best.endpoint
        laggards = ranked.filter { !$0.isLoading && $0.priority != 0 && demand.offset(of: $0) != goal }.map(\.endpoint)
        isPromoted = best.replication.isMaster
        followers = ranked.map(\.endpoint).filter { $0 != best.endpoint }
    }
}
