import Routing
import Settings

extension RoutingRules {
    /// - Parameter pools: the index of each pool by its name.
    package convenience init(_ routes: [Settings.Route], _ faults: [Settings.Fault], pools: [String: Int]) {
        self.init(
            KeyRoutes(
                routes.compactMap { route in
                    let mirrors = route.mirrors.compactMap { mirror in
                        pools[mirror.pool].map {
                            KeyRoutes.Mirror(
                                pool: $0, frequency: mirror.frequency, excludesReads: mirror.excludesReads, comparesReplies: mirror.comparesReplies)
                        }
                    }
                    return pools[route.pool].map {
                        KeyRoutes.Route(
                            prefix: Array(route.prefix.utf8), pool: $0, removesPrefix: route.removesPrefix,
                            hashTag: route.hashTag.isEmpty ? [] : Array("{\(route.hashTag)}".utf8), mirrors: mirrors,
                            ignoresCase: route.ignoresCase, isStandalone: route.isStandalone)
                    }
                }),
            faults: FaultPlan(faults.map { Self.fault($0, pools) }), hasReplicas: routes.contains(where: \.asksReplicas))
    }

    private static func fault(_ fault: Settings.Fault, _ pools: [String: Int]) -> FaultPlan.Fault {
        let kind: FaultPlan.Fault.Kind =
            switch fault.kind {
            case .error: .error
            case .delay: .delay
            case .reset: .reset
            case .blackhole: .blackhole
            }
        return FaultPlan.Fault(
            kind, frequency: fault.frequency, delayMilliseconds: fault.delayMilliseconds, commands: Set(fault.commands),
            scope: FaultPlan.Scope(
                prefix: Array(fault.prefix.utf8), pool: fault.pool.map { pools[$0] ?? -1 }, user: fault.user, addresses: fault.addresses))
    }
}
