import Observability
import Watch

extension MetricsPage {
    static func appendClusters(_ control: ControlPlane, _ counters: LoopCounters, to page: inout PrometheusText) {
        let clusters = control.pools.current.compactMap { pool in control.cluster(of: pool).map { (pool.name, $0) } }
        func each(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: (ClusterState.Shard) -> Int) {
            page.add(
                name, kind, help, clusters.flatMap { pool, cluster in cluster.shards.map { ([("pool", pool), ("node", $0.address)], value($0)) } })
        }
        each("mastergate_cluster_slots", .gauge, "Slots of each master of a Redis Cluster.") { $0.slotCount }
        each("mastergate_cluster_epoch", .gauge, "Config epoch of each master of a Redis Cluster.") { $0.epoch }
        each("mastergate_cluster_node_connections", .gauge, "Links to each master of a Redis Cluster.") { $0.linkCount }
        each("mastergate_cluster_node_commands_total", .counter, "Commands sent to each master of a Redis Cluster.") { shard in
            guard let pool = shard.pool, counters.nodes.indices.contains(pool) else { return 0 }
            return counters.nodes[pool].commandsByClass.reduce(0, +)
        }
        page.metric("mastergate_cluster_node_up", .gauge, "Whether a node of a Redis Cluster answers.")
        for (pool, cluster) in clusters {
            for shard in cluster.shards {
                let nodes = [("master", shard.address, shard.isAnswering)] + shard.replicas.map { ("replica", $0.address, $0.isOnline) }
                for (role, address, isAnswering) in nodes {
                    page.sample("mastergate_cluster_node_up", labels: [("pool", pool), ("node", address), ("role", role)], isAnswering ? 1 : 0)
                }
            }
        }
        page.add(
            "mastergate_cluster_slots_unserved", .gauge, "Slots without a master that answers.",
            clusters.map { ([("pool", $0)], $1.unservedSlotCount) })
    }
}
