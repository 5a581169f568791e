import Observability

extension MetricsPage {
    /// Adds the metrics about replicas that answer reads.
    static func appendReplicas(_ control: ControlPlane, _ counters: LoopCounters, to page: inout PrometheusText) {
        let replicas = control.readingReplicas(counters).map { (labels: [("pool", $0.pool), ("replica", $0.address)], counters: $0.counters) }
        page.metric("mastergate_replica_reads_total", .counter, "Reads that were sent to a replica.")
        for replica in replicas {
            page.sample("mastergate_replica_reads_total", labels: replica.labels, replica.counters.commandsByClass.reduce(0, +))
        }
        page.metric("mastergate_replica_links", .gauge, "Links to a replica for reads.")
        for replica in replicas { page.sample("mastergate_replica_links", labels: replica.labels, replica.counters.links) }
    }
}
