import Bytes
import RESP
import Routing
import Settings

/// The masters of a Redis Cluster at rest, as one node reports them.
struct ClusterLayout {
    let masters: [ClusterReport.Node]
    private let reporter: Endpoint

    init(askingAnyOf seeds: [Endpoint], _ connector: PoolConnector) throws {
        var problems: [String] = []
        for seed in seeds {
            do {
                self = try ClusterLayout(asking: connector.server(seed))
                return
            } catch {
                problems.append("\(error)")
            }
        }
        throw Obstacle(problems.joined(separator: "; "))
    }

    init(asking link: ServerLink) throws {
        guard let report = try link.call("CLUSTER", "NODES").text.flatMap({ ClusterReport($0) }), report.unassignedSlots.isEmpty,
            report.nodes.allSatisfy({ $0.migrating.isEmpty && $0.importing.isEmpty })
        else { throw Obstacle("\(link.title) reports slots that move or have no master; run again when the cluster is at rest") }
        masters = report.nodes.filter { !$0.slots.isEmpty }.sorted { $0.slots[0].lowerBound < $1.slots[0].lowerBound }
        reporter = link.endpoint
    }

    func hasSameOwners(as other: ClusterLayout) -> Bool { masters.elementsEqual(other.masters) { $0.id == $1.id && $0.slots == $1.slots } }

    func connect(_ connector: PoolConnector) throws -> [ServerLink] {
        try masters.map { node in
            let port = connector.pool.redis.tls == nil ? node.port : node.tlsPort ?? node.port
            return try connector.server(node.host.isEmpty ? reporter : Endpoint(host: node.host, port: port), hostname: node.hostname)
        }
    }
}
