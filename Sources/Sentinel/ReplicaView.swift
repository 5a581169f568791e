import Bytes

/// The replicas of a master by all its sentinels together: who exists, and who can be promoted. Pure: it receives the time.
package struct ReplicaView: Sendable {
    /// After SENTINEL RESET, a sentinel lists no replica until its next INFO, which is due every 10 s.
    private static let memoryMilliseconds: Int = 15_000

    /// Those that the sentinels list; while they list none, the last ones for a while.
    package private(set) var all: [ReplicaState] = []
    /// Whether a sentinel monitors this master. The leader of a failover names it earlier, and still describes the former group.
    package private(set) var isCurrent: Bool = false
    private var unlistedSince: Int?
    /// What connected replicas have last called their master. A name may stop resolving when its server dies.
    private var spellings: [Endpoint: Set<Endpoint>] = [:]

    package init() {}

    /// - Parameter isKnown: whether a majority has named a server. Those that one sentinel alone names do not count.
    package mutating func update(for master: Endpoint, by prospects: PromotionProspects, isKnown: (Endpoint) -> Bool, now: Int) {
        let reports: [SentinelReport] = prospects.reports(naming: master)
        let current: [SentinelReport] = reports.filter { $0.monitored == master }
        let early: [SentinelReport] = reports.filter { $0.monitored != master }
        isCurrent = !current.isEmpty
        // The leader of a failover lists the former master only when the failover is over.
        let predecessors: [ReplicaState] = early.compactMap(\.monitored).map {
            ReplicaState(endpoint: $0, flags: ["slave", "disconnected"], isLinkUp: false, isIdentified: false)
        }
        let described: [ReplicaState] = current.flatMap(\.replicas)
        let bestFirst: [ReplicaState] = described.filter(\.isIdentified) + described + early.flatMap(\.replicas) + predecessors
        var seen: Set<Endpoint> = [master]
        let listed: [ReplicaState] = bestFirst.filter { seen.insert($0.endpoint).inserted && isKnown($0.endpoint) }
        unlistedSince = listed.isEmpty ? unlistedSince ?? now : nil
        if let unlistedSince, reports.isEmpty || now - unlistedSince < Self.memoryMilliseconds {
            all.removeAll { $0.endpoint == master }
        } else {
            all = listed.sorted { ($0.endpoint.host, $0.endpoint.port) < ($1.endpoint.host, $1.endpoint.port) }
        }
    }

    /// Notes what the replicas that `master` itself lists call it.
    package mutating func noteFollowers(_ followers: some Collection<Endpoint>, of master: Endpoint) {
        let names: [Endpoint] = all.filter { $0.isLinkUp && followers.contains($0.endpoint) }.compactMap(\.source)
        if !names.isEmpty {
            spellings = [master: Set(names)]
        }
    }

    package func spellings(of master: Endpoint) -> Set<Endpoint> { spellings[master] ?? [] }

    /// Without those that are only remembered.
    package var listed: [ReplicaState] { unlistedSince == nil ? all : [] }

    /// Those that a sentinel could promote now.
    package var promotable: [ReplicaState] { all.filter(\.isPromotable) }

    /// The same, and those that it could promote once it has connected to them.
    package var contenders: [ReplicaState] { all.filter { $0.mayBePromoted && !$0.isDown } }
}
