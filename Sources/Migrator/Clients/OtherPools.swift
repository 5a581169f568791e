import Certificates
import Migration
import Settings

/// Finds pools of the configuration that are the source or the target under other addresses. The check of the file sees only the spelling.
struct OtherPools {
    /// Each pool that does not answer takes seconds.
    private static let poolsMax = 64

    let move: Settings.PlannedMove
    let settings: Settings
    let tls: TLSContexts

    func concerns(_ source: Source, _ target: Target) throws -> [ClientConcern] {
        let targets = Set(try target.masters.map { try $0.processID() })
        let others = settings.pools.filter { $0.routes.isEmpty && $0.move?.origin != move.source.name && !$0.hasServers(of: move.target) }
        return try others.prefix(Self.poolsMax).compactMap { pool in
            try source.keepAlive()
            // A pool that does not answer is not one of the servers that do.
            let processes = (try? Self.processes(of: PoolConnector(pool, tls).impatient)) ?? []
            if processes.contains(source.processID) {
                let text = "the pool \(pool.name) has the same master as \(move.source.name), and its clients would not follow"
                return ClientConcern(.pools, "\(text); lead them to \(move.source.name)")
            }
            guard !processes.isDisjoint(with: targets), settings.usesKeys(of: move, in: pool) else { return nil }
            let text = "the pool \(pool.name) has the same servers as \(move.target.name), and its clients use the same keys"
            return ClientConcern(.pools, "\(text); give this move a hash_tag of its own")
        }
    }

    private static func processes(of connector: PoolConnector) throws -> Set<String> {
        let masters =
            switch connector.pool.source {
            case .cluster(let seeds): try ClusterLayout(askingAnyOf: seeds, connector).connect(connector)
            default: [try SentinelGroup(connector).map { try connector.server($0.master) } ?? connector.fixedMaster()]
            }
        return Set(try masters.map { try $0.processID() })
    }
}
