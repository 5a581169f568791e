/// What the configuration says of a service that is more than one pool. Immutable: a reload creates other rules.
public final class RoutingRules: Sendable {
    public let routes: KeyRoutes
    /// Injected into the answers; nil for none.
    public let faults: FaultPlan?
    /// Whether replicas of a single master may answer reads.
    let hasReplicas: Bool

    public init(_ routes: KeyRoutes, faults: FaultPlan? = nil, hasReplicas: Bool = false) {
        self.routes = routes
        self.faults = faults
        self.hasReplicas = hasReplicas
    }

    /// The pool that has every key under the client's name, without a mirror; nil if there is none.
    var poolOfAllKeys: Int? {
        let takesAll = routes.pools.count == 1 && routes.route(of: Span()) != nil
        return takesAll && !routes.renamesKeys && !routes.hasMirrors ? routes.pools.first : nil
    }

    public var withoutFaults: RoutingRules { RoutingRules(routes, hasReplicas: hasReplicas) }
}
