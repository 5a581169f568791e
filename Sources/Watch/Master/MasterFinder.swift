import Bytes
import Leadership
import Observability
import Sentinel
import Servers

/// Finds the masters of one pool: by sentinels, in a cluster, or among fixed servers.
package protocol MasterFinder: AnyObject {
    var topology: Topology { get }
    /// Whether the master serves, if only slowly.
    var isAnswering: Bool { get }
    /// The recorded failovers; nil if there can be none.
    var recorder: FailoverRecorder? { get }
    /// The masters of a Redis Cluster; nil for a single master.
    var cluster: ClusterState? { get }
    var shards: [Shard] { get }
    /// The servers at which a master is sought in vain. A server that only some sentinel names is none: it must not get the passwords.
    var candidates: [Endpoint] { get }
    /// How long commands wait for a master, in milliseconds; nil if the configured time applies.
    var holdMilliseconds: Int? { get }
    /// What weakens confirmed writes here.
    var concerns: [WriteConcern] { get }
    /// The sentinels' last answers to whether Mastergate could lead a failover; nil if they were not asked.
    var leadPanel: SentinelPanel? { get }
    /// Renews ``leadPanel``, and changes nothing. `done` is called once.
    func surveyLead(_ done: @escaping () -> Void)
    /// Confirms the master again after the process was suspended, because it may have missed anything meanwhile.
    func confirmAfterSleep()
    /// Confirms the master after a worker loop received a reply that only an unusable master gives. The loop has stopped sending. So the
    /// route must then be opened again, closed, or led to another master.
    func masterDoubted(_ reason: String)
    /// Called when a link of `links` was lost or could not be established, or when that node of a cluster has redirected a command.
    func linkFailed(at links: WatchContext)
    /// Asks the masters of a cluster for their slots now. `done` is called once, after any change has been published.
    func checkMap(_ done: @escaping () -> Void)
    /// Called after a reload has changed which servers answer reads.
    func readPolicyChanged()
    /// Called after a reload may have changed what happens without a majority of the sentinels.
    func quorumPolicyChanged()
}

extension MasterFinder {
    /// What is wrong with the master, to follow its name in a sentence; nil if nothing is.
    package var masterProblem: String? {
        let state: ServerState = topology.masterState
        return (state == .unknown ? nil : state.problem) ?? (isAnswering ? nil : ServerState.unreachable.problem)
    }
    package var cluster: ClusterState? { nil }
    package var holdMilliseconds: Int? { topology.holdMilliseconds }
    package var leadPanel: SentinelPanel? { nil }
    package func surveyLead(_ done: @escaping () -> Void) { done() }
    package func checkMap(_ done: @escaping () -> Void) { done() }
    package func readPolicyChanged() {}
    package func quorumPolicyChanged() {}
}
