import Bytes
import Leadership
import Observability
import Routing
import Sentinel
import Servers

/// Finds the master of one pool and opens the route to it: ``MasterWatch`` with sentinels, ``FixedUpstream`` without.
package protocol PoolWatch: AnyObject {
    var topology: Topology { get }
    /// Whether the master serves, if only slowly.
    var isAnswering: Bool { get }
    /// The recorded failovers; nil if there can be none.
    var recorder: FailoverRecorder? { get }
    /// The masters of a Redis Cluster; nil for a single master.
    var cluster: ClusterState? { get }
    /// The routes and faults in force; nil for a pool with servers of its own.
    var routing: RoutingRules? { get }
    var shards: [Shard] { get }
    /// The servers at which a master is sought in vain. A server that only some sentinel names is none: it must not get the passwords.
    var candidates: [Endpoint] { get }
    /// How long commands wait for a master, in milliseconds; nil if the configured time applies.
    var holdMilliseconds: Int? { get }
    /// What weakens confirmed writes here.
    var concerns: [WriteConcern] { get }
    func start()
    /// Ends the watch without further callbacks. The route stays as it is.
    func stop()
    /// Confirms the master again after the process was suspended, because it may have missed anything meanwhile.
    func confirmAfterSleep()
    /// Confirms the master after a worker loop received a reply that only an unusable master gives. The loop has stopped sending. So the
    /// route must then be opened again, closed, or led to another master.
    func masterDoubted(_ reason: String)
    /// Called when a link of `links` was lost or could not be established, or when that node of a cluster has redirected a command.
    func linkFailed(at links: WatchContext)
    /// Asks the masters of a cluster for their slots now. `done` is called once, after any change has been published.
    func checkMap(_ done: @escaping () -> Void)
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
    /// What is wrong with the master, to follow its name in a sentence; nil if nothing is.
    package var masterProblem: String? {
        let state = topology.masterState
        return (state == .unknown ? nil : state.problem) ?? (isAnswering ? nil : ServerState.unreachable.problem)
    }
    package var cluster: ClusterState? { nil }
    package var routing: RoutingRules? { nil }
    package var holdMilliseconds: Int? { topology.holdMilliseconds }
    package func injectFaults(_ isOn: Bool) -> Bool { false }
    package func expectFailover(_ isExpected: Bool) {}
    package func checkMap(_ done: @escaping () -> Void) { done() }
}
