import Certificates
import Observability
import Sentinel
import Watch

/// The metrics of the whole process, in the text format of Prometheus.
enum MetricsPage {
    static func text(_ control: ControlPlane, _ admissions: AdmissionCounts, _ counters: LoopCounters) -> String {
        var page = PrometheusText()
        appendMasters(control, to: &page)
        appendFindings(control.health.findings, to: &page)
        appendFailovers(control, to: &page)
        appendWrites(control, to: &page)
        appendClusters(control, counters, to: &page)
        appendReplicas(control, counters, to: &page)
        appendRules(control, counters, to: &page)
        appendTraffic(labelled(control.pools.current, counters), to: &page)
        appendClients(admissions, counters, to: &page)
        appendProcess(control, to: &page)
        appendCertificates(control.tls, to: &page)
        appendServerCertificates(control, to: &page)
        return page.text
    }

    /// Returns the counters of each pool with its labels. Without `pools` in the configuration, a single pool has none.
    private static func labelled(_ pools: [WatchedPool], _ counters: LoopCounters) -> [(labels: [(String, String)], counters: PoolCounters)] {
        let areNamed = pools.count > 1 || pools.contains { $0.settings.isDescribed }
        return pools.compactMap { pool in
            guard counters.pools.indices.contains(pool.context.pool) else { return nil }
            return (areNamed ? [("pool", pool.name)] : [], counters.pools[pool.context.pool])
        }
    }

    private static func appendFindings(_ findings: [Finding], to page: inout PrometheusText) {
        let groups = Dictionary(grouping: findings) { [$0.pool, $0.id, $0.severity.name] }.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        let samples: PrometheusText.Samples = groups.map { (Array(zip(["name", "id", "severity"], $0.key)), $0.value.count) }
        page.add("mastergate_findings", .gauge, "Findings of this kind; mastergate status has their texts and fixes.", samples)
    }

    private static func appendCertificates(_ tls: TLSContexts, to page: inout PrometheusText) {
        let left = Front.allCases.compactMap { front in tls[front]?.certificateSecondsLeft.map { (front.name, $0) } } + tls.clientCertificatesLeft
        let help = "Seconds until a certificate of Mastergate expires: for clients, for Redis or for the sentinels."
        page.add("mastergate_certificate_remaining_seconds", .gauge, help, left.map { ([("front", $0)], $1) })
    }

    private static func appendServerCertificates(_ control: ControlPlane, to page: inout PrometheusText) {
        let name = "mastergate_server_certificate_end_timestamp_seconds"
        page.metric(name, .gauge, "When the certificate of a server or sentinel expires.")
        for pool in control.pools.current {
            for (address, term) in control.health.checkups.certificates(of: pool).sorted(by: { $0.key < $1.key }) {
                page.sample(name, labels: [("name", pool.name), ("addr", address)], term.end)
            }
        }
    }

    private static func appendMasters(_ control: ControlPlane, to page: inout PrometheusText) {
        let topologies = control.topologies
        func each(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ samples: (Topology) -> PrometheusText.Samples) {
            page.add(name, kind, help, topologies.flatMap { topology in samples(topology).map { ([("name", topology.masterName)] + $0, $1) } })
        }
        let clusters = Set(control.pools.current.filter { $0.finder?.cluster != nil }.map(\.name))
        each("mastergate_master_info", .gauge, "The adopted master, by address; none for a Redis Cluster.") { topology in
            guard let master = topology.master, !clusters.contains(topology.masterName) else { return [] }
            return [([("addr", master.endpoint.description)], 1)]
        }
        each("mastergate_master_epoch", .gauge, "Config epoch of the adopted master.") { [([], Int(clamping: $0.master?.epoch ?? 0))] }
        each("mastergate_serving", .gauge, "Whether requests are sent to the master (1) or held (0).") {
            [([], $0.availability == .serving && !$0.isPaused ? 1 : 0)]
        }
        each("mastergate_route_generation", .gauge, "Increases whenever the route to the master is opened, moved or closed.") {
            [([], Int(clamping: $0.generation))]
        }
        each("mastergate_paused", .gauge, "Whether an operator has paused the service.") { [([], $0.isPaused ? 1 : 0)] }
        each("mastergate_master_since_timestamp_seconds", .gauge, "When the master was adopted.") { topology in
            topology.master == nil ? [] : [([], topology.sinceMilliseconds / 1000)]
        }
        each("mastergate_sentinels_known", .gauge, "Sentinels known.") { [([], $0.sentinels.count)] }
        each("mastergate_sentinel_quorum", .gauge, "Whether a majority of the known sentinels answers.") {
            $0.sentinels.isEmpty ? [] : [([], $0.hasQuorum ? 1 : 0)]
        }
        each("mastergate_sentinel_up", .gauge, "Whether a sentinel answers.") { topology in
            topology.sentinels.map { ([("addr", $0.endpoint.description)], $0.isAnswering ? 1 : 0) }
        }
        each("mastergate_sentinel_agree", .gauge, "Whether a sentinel names the adopted master.") { topology in
            topology.sentinels.map { ([("addr", $0.endpoint.description)], topology.isAgreed(by: $0) ? 1 : 0) }
        }
        let listing = control.pools.current.filter { $0.finder?.cluster != nil || $0.shards.contains { $0.source != .nowhere } }
        let known = listing.reduce(into: [String: [Replica]]()) { $0[$1.name] = $1.shards.flatMap(\.replicas) }
        each("mastergate_replicas", .gauge, "Replicas by state.") { topology in
            guard let replicas = known[topology.masterName] else { return [] }
            let online = replicas.count { $0.isOnline }
            return [([("state", "online")], online), ([("state", "offline")], replicas.count - online)]
        }
        each("mastergate_replica_lag_bytes", .gauge, "Bytes that a replica is behind, according to the master.") { topology in
            topology.replicas.compactMap { replica in
                replica.lagBytes.map { ([("addr", replica.endpoint.description)], Int(clamping: $0)) }
            }
        }
    }
}
