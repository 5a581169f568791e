import Bytes
import Servers

/// What the last checkup has learned of one Redis server.
package struct ServerEvidence {
    /// From INFO.
    package struct Vitals {
        package var majorVersion = 0
        package var memoryBytes = 0
        /// 0 for no limit.
        package var memoryBytesMax = 0
        package var evictionPolicy = ""
        package var hasExpiringKeys = false
        /// Whether there were OOM errors since the checkup before.
        package var hasRefusedForMemory = false
        package var hasFailedToSave = false
        package var hasAppendOnlyFile = false
        package var isReplica = false
        package var isSentinel = false
        package var isClusterNode = false
        package var isLinkedToMaster = false
        package var isSyncing = false
        /// The address of the master that a replica follows.
        package var master: Endpoint?
        /// How much of the replication stream it has.
        package var offset: UInt64 = 0
        package var hasPriority = true
        package var hasConfigurationFile = true
        /// Whether its process is the first of its namespace, as in a container.
        package var isContained = false
        package var hasAbortedTransactions = false
        /// Whether ROLE or INFO is not worded as Redis words it: the name of that command.
        package var unreadableCommand: String?
        package var replicas: [String] = []
        /// Nil without `min-replicas-to-write`.
        package var goodReplicaCount: Int?

        package init() {}

        /// Whether it refuses writes at its limit. A `volatile-` policy evicts only keys that expire.
        var cannotEvict: Bool { evictionPolicy == "noeviction" || evictionPolicy.hasPrefix("volatile-") && !hasExpiringKeys }
    }

    package struct RefusedLogin {
        let settings: LoginSettings
        let hasUser: Bool
        /// Whether connections go on with an earlier login.
        let hasWorked: Bool

        /// The settings that were sent.
        var names: String { hasUser ? settings.description : settings.password }

        package init(settings: LoginSettings, hasUser: Bool, hasWorked: Bool) {
            self.settings = settings
            self.hasUser = hasUser
            self.hasWorked = hasWorked
        }
    }

    package let address: String
    package var state = ServerState.unknown
    package var hasEverAnswered = false
    /// The time since the last answer.
    package var silentMilliseconds = 0
    /// Why connections to the server fail, if a setting is the likely cause.
    package var fault: ContactFault?
    /// Whether the sentinels or the cluster take this replica for sound.
    package var isReportedOnline = false
    /// Whether the sentinels or the cluster would promote this replica.
    package var isEligible = true
    /// Whether the server has missed its checkup. Only otherwise does a missing answer mean that the server has refused the question.
    package var awaitsCheckup: Bool = false
    package var vitals: Vitals?
    /// From CONFIG GET, with a hash in place of each password.
    package var configuration: [String: String] = [:]
    package var demandsPassword = false
    package var refusedLogins: [RefusedLogin] = []
    package var missingRights: [String: [RedisRight]] = [:]
    /// The commands that are renamed, or newer than the server.
    package var unknownCommands: [RedisRight] = []
    /// What the settings of ``Hint``s would need. Only `doctor` asks.
    package var rightsMissingForHints: [RedisRight] = []
    /// Whether ACL DRYRUN is refused or unknown.
    package var hidesRights = false
    /// Nil until it has been asked, and in a pool without replicas.
    package var access: AccessEvidence?
    /// Nil without TLS.
    package var certificate: CertificateTerm?

    package init(address: String) { self.address = address }

    /// How many replicas the server needs to take writes as a master. INFO tells only whether there is such a limit.
    var replicaCountMin: Int { vitals?.goodReplicaCount == nil ? 0 : max(1, configuration["min-replicas-to-write"].flatMap { Int($0) } ?? 1) }

    var follows: Bool { state.isServing ? vitals?.isLinkedToMaster ?? isReportedOnline : isReportedOnline && !hasEverAnswered }
}
