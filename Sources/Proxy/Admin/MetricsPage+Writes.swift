import Observability
import Watch

extension MetricsPage {
    static func appendWrites(_ control: ControlPlane, to page: inout PrometheusText) {
        let pools = control.pools.current.filter(\.settings.routes.isEmpty)
        func each(_ name: String, _ kind: PrometheusText.Kind, _ help: String, _ value: (WatchedPool) -> Int?) {
            page.add(name, kind, help, pools.compactMap { pool in value(pool).map { ([("name", pool.name)], $0) } })
        }
        each("mastergate_write_losses_total", .counter, "Times that a master lacked writes which the former one had acknowledged.") {
            $0.context.losses.count
        }
        each("mastergate_lost_write_bytes_total", .counter, "Bytes of the replication stream that were missing then, at least.") {
            $0.context.losses.bytes
        }
        each("mastergate_replicas_in_step", .gauge, "Replicas that confirmed writes wait for; in a cluster, at the master with the fewest.") {
            $0.settings.redis.writes.areConfirmed ? control.pools.writeFacts(of: $0).map(\.replicasInStep.count).min() ?? 0 : nil
        }
    }
}
