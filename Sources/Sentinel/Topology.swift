import Bytes
import Servers

/// An immutable snapshot of a monitored master and everything around it.
package struct Topology: Sendable, Equatable {
    /// Whether requests may be sent to the master, and if not, why.
    package enum Availability: Sendable, Equatable {
        case serving
        /// There is no confirmed master, or policy forbids using it; with the reason as text.
        case unavailable(String)
    }

    package struct SentinelState: Sendable, Equatable {
        package var id: SentinelID
        package var endpoint: Endpoint
        /// Whether its last answer is recent.
        package var isAnswering: Bool
        /// Whether we receive its events.
        package var isSubscribed: Bool
        package var claim: MasterClaim?
        package var lastEvent: String?
        /// Whether it has named another master than the majority for longer than a switch explains.
        package var isContradicting = false
        /// Whether it runs, and refuses Mastergate.
        package var isRefusing: Bool = false

        /// Why it cannot be used; nil if it can.
        package var problem: String? { isAnswering ? nil : (isRefusing ? ServerState.refusing : .unreachable).problem }

        package init(id: SentinelID, endpoint: Endpoint, isAnswering: Bool, isSubscribed: Bool, claim: MasterClaim?, lastEvent: String?) {
            self.id = id
            self.endpoint = endpoint
            self.isAnswering = isAnswering
            self.isSubscribed = isSubscribed
            self.claim = claim
            self.lastEvent = lastEvent
        }
    }

    package var masterName: String
    /// Increases whenever the route to the master is opened, moved or closed. Every link records the generation in which it was opened.
    package var generation: UInt64 = 0
    package var master: MasterClaim?
    /// Wall-clock time of the adoption in milliseconds since 1970; 0 before the first.
    package var sinceMilliseconds = 0
    package var availability = Availability.unavailable("no master found yet")
    /// What the observer of the master has concluded. For a Redis Cluster, see its shards.
    package var masterState = ServerState.unknown
    /// Why the sentinels could not replace the master; nil if they could.
    package var failoverObstacle: FailoverObstacle?
    /// Whether an operator has paused the service.
    package var isPaused = false
    /// How long commands wait for a master where that is longer than the default, in milliseconds; nil where it is not.
    package var holdMilliseconds: Int?
    package var hasQuorum = false
    /// The replicas for which writes are stopped; see ``Isolation``.
    package var lostReplicas: [Endpoint] = []
    /// Number of known sentinels that form a majority.
    package var majority = 1
    /// After how long without an answer the sentinels take a master for dead, in milliseconds; nil if they have not said.
    package var downAfterMilliseconds: Int?
    package var replicas: [ReplicaState] = []
    package var sentinels: [SentinelState] = []

    package init(masterName: String) { self.masterName = masterName }

    /// Returns whether a sentinel answers and names the adopted master.
    package func isAgreed(by sentinel: SentinelState) -> Bool {
        sentinel.isAnswering && master != nil && sentinel.claim?.endpoint == master?.endpoint
    }
}
