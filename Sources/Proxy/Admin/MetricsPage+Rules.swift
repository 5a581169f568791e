import Observability
import Watch

extension MetricsPage {
    static func appendRules(_ control: ControlPlane, _ counters: LoopCounters, to page: inout PrometheusText) {
        let all = control.pools.current.compactMap { pool in control.ruleFigures(of: pool, counters).map { (pool.name, $0) } }
        let keys: PrometheusText.Samples = all.flatMap { pool, figures -> PrometheusText.Samples in
            figures.routes.map { ([("pool", pool), ("prefix", $0.prefix), ("to", $0.pool)], $0.keyCount) }
        }
        page.add("mastergate_route_keys_total", .counter, "Keys in commands, by the route that takes them.", keys)
        let hits: PrometheusText.Samples = all.flatMap { pool, figures -> PrometheusText.Samples in
            figures.faults.enumerated().map { index, fault in ([("pool", pool), ("fault", "\(index + 1)"), ("type", fault.type)], fault.hitCount) }
        }
        page.add("mastergate_fault_hits_total", .counter, "Commands that a fault has hit, by its place in the list.", hits)
    }
}
