import Leadership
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
        /// Why the sentinel cannot be used, if that is known.
        let fault: ContactFault?
        /// Its `sentinel myid`; nil if it has not told.
        package var runID: String?
        /// The ACL rules that `sentinel.user` lacks there.
        package var missingRules: [String] = []
        package var certificate: CertificateTerm?

        package init(address: String, report: SentinelReport?, isInTilt: Bool?, fault: ContactFault?) {
            self.address = address
            self.report = report
            self.isInTilt = isInTilt
            self.fault = fault
        }
    }

    package let settings: Settings.Pool
    package var topology: Topology
    /// How long commands wait for a master.
    let holdMilliseconds: Int
    package var cluster: ClusterState?
    /// Why the pool cannot be used; nil if it can.
    package var outage: String?
    /// Whether Redis refuses the login of the connections for clients.
    package var areLinksRefused = false
    /// The masters that the sentinels monitor, if the pool's master is not among them.
    package var otherMasterNames: [String]?
    /// The servers at which a master is sought in vain.
    package var candidates: [ServerEvidence] = []
    package var serverContact: ContactSettings?
    /// The members that are where an instance would listen, by their addresses. Only `doctor` can meet them.
    package var ownPorts: [String: ContactFault] = [:]
    /// The masters that may come back with older data.
    package var restorableMasters: Set<String> = []
    /// What an operator's command needs to reach this instance and this pool.
    package var commandFlags: [String] = []
    package var moveProblem: String?
    /// The masters that have had a checkup, with their replicas.
    package var groups: [Group] = []
    /// Empty before the first checkup.
    package var sentinels: [Witness] = []
    /// The sentinels that answer, but do not monitor this master.
    package var idleSentinels: Set<SentinelID> = []
    /// The name of each member's machine, by the member's address, where that can be told.
    package var machines: [String: String] = [:]
    /// In seconds since 1970.
    package var nowSeconds = 0
    /// Their last answers to whether Mastergate could lead a failover; nil if they were not asked.
    package var leadPanel: SentinelPanel?
    package var writes: [WriteFacts] = []
    /// What has become of a master that lacked writes, if that was recent.
    package var rescue: RescueOutcome?
    /// Whether the pool gets copies only, so that no client notices its failure.
    package var isOnlyMirror = false
    package var dropsCopies = false
    package var hasStandaloneRoute: Bool = false
    /// Whether clients have sent commands such as BLPOP.
    package var hasWorkers = false
    /// Whether a Redis client can get `-UNKNOWN` at any crash: with `failover.connections: keep`, and without confirmed writes.
    package var answersUnknown = false
    /// Whether clients log in to Mastergate, and so cannot bring a password for Redis.
    package var checksClientPasswords = false

    package init(_ settings: Settings.Pool, _ topology: Topology, holdMilliseconds: Int) {
        self.settings = settings
        self.topology = topology
        self.holdMilliseconds = holdMilliseconds
    }

    var servers: [ServerEvidence] { groups.flatMap { [$0.master] + $0.replicas } }

    /// The servers that should be masters.
    var masters: [ServerEvidence] { groups.map(\.master) + candidates }

    var reports: [SentinelReport] { sentinels.compactMap(\.report) }

    /// Who should take over from a dead master. A forced failover asks the sentinel with the lowest id.
    var forcedPromotion: ForcedPromotion? {
        sentinels.sorted { $0.runID ?? "" < $1.runID ?? "" }.compactMap(\.report).compactMap(ForcedPromotion.init).first
    }

    /// The addresses at which the sentinels list a proxy as a replica, because a real one connects through that proxy.
    var listedProxies: [String] {
        guard settings.source == .sentinels, let master = topology.master?.endpoint else { return [] }
        let own: [String] = groups.flatMap(\.replicas).filter { $0.fault?.kind == .ownPort }.map(\.address)
        // A master that is only listed twice does not count itself among its replicas.
        let others: [ReplicaState] = topology.replicas.filter { replica in
            replica.lagBytes != nil && reports.contains { $0.runIDs[master] != nil && $0.runIDs[master] == $0.runIDs[replica.endpoint] }
        }
        return Set(own + others.map(\.endpoint.description)).sorted()
    }

    /// Returns whether `replica` is allowed to take over. A cluster ignores `replica-priority`.
    func mayTakeOver(_ replica: ServerEvidence) -> Bool { cluster == nil ? replica.vitals?.hasPriority ?? replica.isEligible : replica.isEligible }

    func command(_ words: String) -> String { (["mastergate", words] + commandFlags).joined(separator: " ") }

    var failsOver: Bool { settings.source == .sentinels || cluster != nil }

    /// Returns whether `server` wants a password, and Mastergate has none of its own.
    func lacksLogin(at server: ServerEvidence) -> Bool {
        server.demandsPassword && settings.redis.credentials == nil && settings.redis.watchCredentials == nil
    }
}
