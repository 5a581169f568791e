import Observability

/// The ids of all findings. Alerts and scripts match them, so they never change.
package enum FindingKind: String, CaseIterable, Sendable {
    case notServing = "not-serving"
    case documentRefused = "document-refused"
    case noMaster = "no-master"
    case unknownMaster = "unknown-master"
    case slotsUnserved = "slots-unserved"
    case loading
    case slowMaster = "slow-master"
    case saveFailed = "save-failed"
    case maxmemory
    case minReplicas = "min-replicas"
    case cannotConnect = "cannot-connect"
    case passwordRefused = "password-refused"
    case mirrorStuck = "mirror-stuck"
    case moveStuck = "move-stuck"
    case certificateEnds = "certificate-ends"
    case paused
    case reloadRefused = "reload-refused"
    case crossSlot = "cross-slot"

    case noQuorum = "no-quorum"
    case sentinelsDisarmed = "sentinels-disarmed"
    case sentinelDown = "sentinel-down"
    case deadSentinels = "dead-sentinels"
    case sentinelTilt = "sentinel-tilt"
    case sentinelBlind = "sentinel-blind"
    case sentinelDisagrees = "sentinel-disagrees"
    case sentinelsApart = "sentinels-apart"
    case listedTwice = "listed-twice"
    case proxyListed = "proxy-listed"
    case machineLoss = "machine-loss"
    case oneMachine = "one-machine"
    case fewVoters = "few-voters"
    case noReplica = "no-replica"
    case replicaDown = "replica-down"
    case promotionRefused = "promotion-refused"
    case cannotLead = "cannot-lead"
    case reconfigScript = "reconfig-script"

    case userMissing = "user-missing"
    case usersDiffer = "users-differ"
    case rolesForgotten = "roles-forgotten"
    case masterauth
    case tlsReplication = "tls-replication"
    case addressUnreachable = "address-unreachable"
    case fewReplicas = "few-replicas"
    case shortHold = "short-hold"
    case slowFailover = "slow-failover"
    case keyEvents = "key-events"
    case workersMayExit = "workers-may-exit"

    case noPersistence = "no-persistence"
    case writesUnprotected = "writes-unprotected"
    case writesStalled = "writes-stalled"
    case staleMaster = "stale-master"
    case confirmationLimited = "confirmation-limited"
    case rightsMissing = "rights-missing"
    case commandMissing = "command-missing"
    case notChecked = "not-checked"

    /// Returns whether `finding` says that a planned failover would begin, and end badly.
    package static func spoilsFailover(_ finding: Finding) -> Bool {
        // A critical `min-replicas` is about the present master, which a failover may cure.
        let kinds: [FindingKind?] = [.userMissing, .masterauth, .tlsReplication, .addressUnreachable, .minReplicas]
        return finding.severity == .warning && kinds.contains(FindingKind(rawValue: finding.id))
    }

    /// Whether the log has had a line about the event itself, the moment that it happened.
    package var isLoggedAsEvent: Bool {
        switch self {
        case .notServing, .documentRefused, .noMaster, .unknownMaster, .loading, .slowMaster, .moveStuck, .paused: true
        case .sentinelDown, .sentinelsDisarmed, .shortHold, .staleMaster, .reloadRefused: true
        default: false
        }
    }
}
