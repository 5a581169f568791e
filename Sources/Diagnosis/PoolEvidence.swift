import Observability
import Sentinel
import Settings

/// All that is known of one pool at one moment.
package struct PoolEvidence {
    package struct Group {
        package let master: ServerEvidence
        package let replicas: [ServerEvidence]

        package init(master: ServerEvidence, replicas: [ServerEvidence]) {
            self.master = master
            self.replicas = replicas
        }
    }

    package struct Witness {
        package let address: String
        /// Nil if the sentinel does not answer.
        package let report: SentinelReport?
        /// Nil if the sentinel refuses INFO.
        let isInTilt: Bool?

        package init(address: String, report: SentinelReport?, isInTilt: Bool?) {
            self.address = address
            self.report = report
            self.isInTilt = isInTilt
        }
    }

    package let settings: Settings.Pool
    package let topology: Topology
    package var cluster: ClusterState?
    /// Why the pool cannot be used; nil if it can.
    package var outage: String?
    package var moveProblem: String?
    /// The masters that have had a checkup, with their replicas.
    package var groups: [Group] = []
    /// Empty before the first checkup.
    package var sentinels: [Witness] = []
    package var writes: [WriteFacts] = []
    /// Whether the pool gets copies only, so that no client notices its failure.
    package var isOnlyMirror = false
    package var dropsCopies = false

    package init(_ settings: Settings.Pool, _ topology: Topology) {
        self.settings = settings
        self.topology = topology
    }

    var failsOver: Bool { settings.source == .sentinels || cluster != nil }
}
