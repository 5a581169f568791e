import Sentinel

/// The watch of one node's links: whatever happens to them, the whole cluster is asked.
package final class ClusterNodeWatch: PoolWatch {
    private weak var cluster: (any PoolWatch)?
    package let topology: Topology
    package var isAnswering: Bool { cluster?.isAnswering ?? false }
    package var recorder: FailoverRecorder? { nil }

    /// - Parameter cluster: nil for a replica, which says nothing about its master.
    init(_ cluster: (any PoolWatch)?, name: String) {
        self.cluster = cluster
        topology = Topology(masterName: name)
    }

    package func start() {}
    package func stop() {}
    package func confirmAfterSleep() {}
    package func masterDoubted(_ reason: String) { cluster?.masterDoubted(reason) }
    package func linkFailed() { cluster?.linkFailed() }
    package func pause(_ isPaused: Bool) {}
    package func failOver(isForced: Bool, _ done: @escaping (PlannedFailover.Outcome) -> Void) { done(.failed("this is a node of a cluster")) }
}
