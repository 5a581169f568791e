import Observability

extension MetricsPage {
    /// Adds the metrics about replicas that answer reads.
    static func appendReplicas(_ control: ControlPlane, _ counters: LoopCounters, to page: inout PrometheusText) {
        let replicas = control.readingReplicas(counters).map { (labels: [("pool", $0.pool), ("replica", $0.address)], counters: $0.counters) }
        let reads = replicas.map { ($0.labels, $0.counters.commandsByClass.reduce(0, +)) }
        page.add("mastergate_replica_reads_total", .counter, "Reads that were sent to a replica.", reads)
        page.add("mastergate_replica_links", .gauge, "Links to a replica for reads.", replicas.map { ($0.labels, $0.counters.links) })
    }
}
