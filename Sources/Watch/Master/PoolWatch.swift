import Leadership
import Routing
import Sentinel

/// Opens the route of one pool, and takes an operator's commands. A pool with servers of its own has a ``MasterFinder``.
package protocol PoolWatch: AnyObject {
    var topology: Topology { get }
    /// Nil for a pool that routes to others.
    var finder: (any MasterFinder)? { get }
    /// The routes and faults in force; nil for a pool with servers of its own.
    var routing: RoutingRules? { get }
    func start()
    /// Ends the watch without further callbacks. The route stays as it is.
    func stop()
    /// Pauses or resumes all commands for an operator.
    func pause(_ isPaused: Bool)
    /// Injects the configured faults, or leaves them out until the configuration changes. Returns false if there are none.
    func injectFaults(_ isOn: Bool) -> Bool
    /// Holds all commands for a failover that another process is about to ask for, or ends that hold.
    func expectFailover(_ isExpected: Bool)
    /// Moves the master to a replica. `done` is called once.
    ///
    /// - Parameter isForced: whether to go on if nothing shows that the replicas have the last writes.
    func failOver(isForced: Bool, _ done: @escaping (FailoverOutcome) -> Void)
}

extension PoolWatch {
    package var finder: (any MasterFinder)? { nil }
    package var routing: RoutingRules? { nil }
    package func injectFaults(_ isOn: Bool) -> Bool { false }
    package func expectFailover(_ isExpected: Bool) {}
}

extension PoolWatch where Self: MasterFinder {
    package var finder: (any MasterFinder)? { self }
}

/// A watch that publishes its topology through the context of its pool.
protocol PublishingWatch: PoolWatch {
    var context: WatchContext { get }
    var topology: Topology { get set }
}

extension PublishingWatch {
    func pause(_ isPaused: Bool) {
        topology.isPaused = isPaused
        let published: Topology = topology
        // Clients that have waited for longer than a failover may take must not see the end of the pause before the route is open.
        if !isPaused { context.routes.facts.isPaused = false }
        context.publish(published)
        if isPaused { context.routes.facts.isPaused = true }
    }
}
