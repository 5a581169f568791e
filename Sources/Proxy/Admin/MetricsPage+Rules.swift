import Observability
import Watch

extension MetricsPage {
    /// Adds the metrics about each route and each fault.
    static func appendRules(_ control: ControlPlane, _ counters: LoopCounters, to page: inout PrometheusText) {
        let all = control.pools.current.compactMap { pool in control.ruleFigures(of: pool, counters).map { (pool.name, $0) } }
        page.metric("mastergate_route_keys_total", .counter, "Keys in commands, by the route that takes them.")
        for (pool, figures) in all {
            for route in figures.routes {
                page.sample("mastergate_route_keys_total", labels: [("pool", pool), ("prefix", route.prefix), ("to", route.pool)], route.keyCount)
            }
        }
        page.metric("mastergate_fault_hits_total", .counter, "Commands that a fault has hit, by its place in the list.")
        for (pool, figures) in all {
            for (index, fault) in figures.faults.enumerated() {
                page.sample("mastergate_fault_hits_total", labels: [("pool", pool), ("fault", "\(index + 1)"), ("type", fault.type)], fault.hitCount)
            }
        }
    }
}
