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

    public var withoutFaults: RoutingRules { RoutingRules(routes, hasReplicas: hasReplicas) }
}
