import Bytes
import Diagnosis
import Sentinel

/// What the watch of one pool knows at one moment. It is a value, so its reader can change nothing.
package struct PoolPicture {
    package struct Follower {
        package let endpoint: Endpoint
        /// Whether the sentinels or the cluster take this replica for sound, and whether they would promote it.
        package let isReportedOnline: Bool
        package let isEligible: Bool
    }

    package struct Group {
        package let master: Endpoint?
        package let replicas: [Follower]
    }

    package struct Monitor {
        /// Nil for a name that leads nowhere.
        package let id: SentinelID?
        package let witness: PoolEvidence.Witness
        /// Where this very sentinel is reached, and the name that its certificate must carry; nil unless it answers.
        package let place: (address: Endpoint, serverName: String)?
    }

    /// It lacks the servers and sentinels, which a checkup adds.
    package let evidence: PoolEvidence
    package let groups: [Group]
    /// The servers at which a master is sought in vain.
    package let candidates: [Endpoint]
    package let sentinels: [Monitor]
    /// The key by which the replicas tell of an allowed restoration; nil unless the master behind sentinels is silent.
    package let restoreKey: String?
}
