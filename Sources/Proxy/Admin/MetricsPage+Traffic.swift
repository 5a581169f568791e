import Cache
import Forwarding
import Observability

extension MetricsPage {
    /// Adds the metrics about commands and links, by pool.
    ///
    /// - Parameter pools: the counters of each pool, with the labels that identify it.
    static func appendTraffic(_ pools: [(labels: [(String, String)], counters: PoolCounters)], to page: inout PrometheusText) {
        func each(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ samples: (PoolCounters) -> PrometheusText.Samples) {
            page.add(name, kind, help, pools.flatMap { pool in samples(pool.counters).map { ($0 + pool.labels, $1) } })
        }
        func one(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: (PoolCounters) -> Int) {
            each(name, kind, help) { [([], value($0))] }
        }
        one("mastergate_pool_clients", .gauge, "Clients connected now, by pool.") { $0.clients }
        each("mastergate_commands_total", .counter, "Commands sent to the master, by class.") { byClass($0.commandsByClass) }
        each(
            "mastergate_error_replies_total", .counter,
            "Error replies from Redis, by class of the command; other if it was not recorded, as with failover.connections close."
        ) { byClass($0.errorsByClass) }
        one("mastergate_refused_no_master_total", .counter, "Commands refused as not executed because there was no master.") { $0.refusedNoMaster }
        one("mastergate_unknown_outcomes_total", .counter, "Commands whose link was lost before their reply.") { $0.unknownOutcomes }
        one(
            "mastergate_requests_run_again_total", .counter, "Commands sent again to the next master because they had not run or only read data."
        ) { $0.requestsRunAgain }
        one("mastergate_scans_restarted_total", .counter, "Scans restarted because their cursor was from another server.") {
            $0.scansRestarted
        }
        one("mastergate_held_clients", .gauge, "Clients waiting for a master now.") { $0.clientsWaiting }
        one("mastergate_held_clients_total", .counter, "Clients that have waited for a master, each counted once in an outage.") { $0.clientsHeld }
        one("mastergate_readonly_replies_total", .counter, "READONLY replies from servers that are not masters.") { $0.readOnlyReplies }
        each(
            "mastergate_upstream_connections", .gauge, "Links to Redis, by state: shared by clients, owned by one client, idle, or being set up."
        ) { counters in
            [("shared", counters.linksShared), ("own", counters.linksOwn), ("idle", counters.linksIdle), ("settling", counters.linksSettling)]
                .map { ([("state", $0)], $1) }
        }
        one("mastergate_upstream_connections_total", .counter, "Attempts to open a link, the failed ones too.") { $0.linksOpened }
        one("mastergate_upstream_connections_prepared_total", .counter, "Links opened before a failover was over, to save a TLS handshake.") {
            $0.linksPrepared
        }
        each("mastergate_upstream_errors_total", .counter, "Links that failed, by kind.") { counters in
            [("not_settled", counters.linksFailed), ("fenced", counters.linksFenced), ("unclean", counters.linksUnclean)].map { ([("kind", $0)], $1) }
        }
        each("mastergate_mirrored_commands_total", .counter, "Copies of commands for a pool that is a mirror, by what became of them.") { counters in
            [("sent", counters.mirrored), ("dropped", counters.mirrorDropped), ("refused", counters.mirrorErrors)].map { ([("result", $0)], $1) }
        }
        each("mastergate_mirror_replies_total", .counter, "Replies of a mirror that were compared with those of the mirrored pool.") { counters in
            [("same", counters.mirrorCompared - counters.mirrorDiffering), ("differing", counters.mirrorDiffering)].map { ([("result", $0)], $1) }
        }
        one("mastergate_injected_faults_total", .counter, "Faults that were injected into answers.") { $0.hitsByFault.values.reduce(0, +) }
        each("mastergate_cache_reads_total", .counter, "Reads of keys that are answered from memory, by what became of them.") { counters in
            [("hit", counters.cacheHits), ("miss", counters.cacheMisses - counters.cacheOutdated), ("outdated", counters.cacheOutdated)]
                .map { ([("result", $0)], $1) }
        }
        each("mastergate_cache_dropped_total", .counter, "Remembered replies that were dropped, by reason.") { counters in
            KeyCache.Drop.allCases.map { ([("reason", "\($0)")], counters.cacheDrops[$0.rawValue] ?? 0) }
        }
        one("mastergate_cache_bytes", .gauge, "Memory of the replies that are remembered.") { $0.cacheBytes }
        page.histogram(
            "mastergate_upstream_latency_seconds",
            "Time from sending a command to its reply, on shared links. Each link times one command at a time.",
            pools.map { ($0.labels, $0.counters.latencies) })
    }

    static func appendReplicas(_ control: ControlPlane, _ counters: LoopCounters, to page: inout PrometheusText) {
        let replicas = control.readingReplicas(counters).map { (labels: [("pool", $0.pool), ("replica", $0.address)], counters: $0.counters) }
        let reads = replicas.map { ($0.labels, $0.counters.commandsByClass.reduce(0, +)) }
        page.add("mastergate_replica_reads_total", .counter, "Reads that were sent to a replica.", reads)
        page.add("mastergate_replica_links", .gauge, "Links to a replica for reads.", replicas.map { ($0.labels, $0.counters.links) })
    }

    private static func byClass(_ counts: [Int]) -> PrometheusText.Samples { zip(CommandClass.allCases, counts).map { ([("class", "\($0)")], $1) } }
}
