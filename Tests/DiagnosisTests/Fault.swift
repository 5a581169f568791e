import Bytes
import Observability
import Servers
import Testing

@testable import Diagnosis
@testable import Sentinel

/// One way to break a sound set-up, and the finding that must follow.
struct Fault: Sendable, CustomTestStringConvertible {
    let kind: FindingKind
    let severity: Finding.Severity
    /// A part of the problem or of the cure.
    let words: String
    private let setUp: Scene.Kind
    private let settings: String
    private let holdMilliseconds: Int
    private let change: @Sendable (inout Scene) -> Void

    init(
        _ kind: FindingKind, _ severity: Finding.Severity, _ words: String, in setUp: Scene.Kind = .sentinels, settings: String = "",
        holdMilliseconds: Int = 40_000, _ change: @escaping @Sendable (inout Scene) -> Void = { _ in }
    ) {
        self.kind = kind
        self.severity = severity
        self.words = words
        self.setUp = setUp
        self.settings = settings
        self.holdMilliseconds = holdMilliseconds
        self.change = change
    }

    var testDescription: String { "\(kind.rawValue): \(words)" }

    func findings() throws -> [Finding] {
        var scene = try Scene(setUp, settings: settings, holdMilliseconds: holdMilliseconds)
        change(&scene)
        return scene.findings
    }

    static let all: [Fault] = ofService + ofOutages + ofServers + ofSentinels + ofMachines + ofDeadMasters + ofSuccession + ofRights + ofLeading

    private static let confirming = "writes.confirm: replicas"
    private static var refusedLogin: ServerEvidence.RefusedLogin {
        .init(settings: LoginSettings(prefix: "redis."), hasUser: false, hasWorked: false)
    }

    private static func right(_ example: String, isOptional: Bool = false) -> RedisRight {
        RedisRight(example, for: "writes.confirm", isOptional: isOptional)
    }

    private static let ofService: [Fault] = [
        Fault(.notServing, .critical, "Kubernetes API") { $0.process.outage = "the documents are unknown" },
        Fault(.documentRefused, .warning, "service account") { $0.process.refusedDocuments = ["secrets are forbidden"] },
        Fault(.reloadRefused, .warning, "mastergate upgrade") { $0.process.reloadProblems = ["threads: changes with a restart only"] },
        Fault(.loading, .critical, "the master is loading") { $0.pool.topology.masterState = .loading },
        Fault(.loading, .critical, "second:6379 is loading", in: .cluster) { $0.pool.cluster?.shards[1].state = "loading" },
        Fault(.slowMaster, .warning, "SCRIPT KILL") { $0.pool.topology.masterState = .slow },
        Fault(.saveFailed, .critical, "BGSAVE") { $0.pool.topology.masterState = .refusingWrites },
        Fault(.paused, .warning, "mastergate resume") { $0.pool.topology.isPaused = true },
        Fault(.workersMayExit, .notice, "`failover.connections: direct`") {
            $0.pool.hasWorkers = true
            $0.pool.answersUnknown = true
        },
        Fault(.crossSlot, .notice, "`hash_tag`") { $0.process.poolsWithCrossSlot = ["main"] },
        Fault(.mirrorStuck, .warning, "copies of commands are dropped") { $0.pool.dropsCopies = true },
        Fault(.moveStuck, .warning, "restore the target pool") { $0.pool.moveProblem = "the target does not answer" },
        Fault(.moveStuck, .critical, "`mastergate migrate --cutover`") {
            $0.pool.moveProblem = "the target does not answer"
            $0.pool.outage = $0.pool.moveProblem
        },
        Fault(.shortHold, .warning, "`failover.hold: 15s`, if the timeout of every client library exceeds", holdMilliseconds: 5000),
        Fault(.shortHold, .warning, "lower cluster-node-timeout instead. The price", in: .cluster, holdMilliseconds: 20_000),
        Fault(.slowFailover, .warning, "`SENTINEL SET mymaster down-after-milliseconds 5000`") { $0.pool.topology.downAfterMilliseconds = 3_600_000 },
        Fault(.slowFailover, .notice, "only after 5 min 2 s", in: .cluster) { $0.pool.cluster?.nodeTimeoutMilliseconds = 200_000 },
        Fault(.slotsUnserved, .critical, "wait for the failover", in: .cluster) { $0.pool.cluster?.shards[1].isAnswering = false },
        Fault(.slotsUnserved, .critical, "Without a majority of masters", in: .cluster) {
            $0.pool.cluster?.shards[1].isAnswering = false
            $0.pool.cluster?.shards[2].isAnswering = false
        },
        Fault(.slotsUnserved, .critical, "--cluster fix", in: .cluster) { $0.pool.cluster?.unownedSlots = [7...7] },
        Fault(.fewVoters, .warning, "fewer than three masters", in: .cluster) { $0.pool.cluster?.shards.removeLast() },
        Fault(.writesUnprotected, .critical, "no replica of master:6379 is in sync", settings: confirming) {
            $0.pool.writes = [WriteFacts(master: "master:6379", replicasInStep: [], concerns: [])]
        },
        Fault(.writesUnprotected, .warning, "Start a replica", settings: confirming + "\nwrites.without_replica: accept") {
            $0.pool.writes = [WriteFacts(master: "master:6379", replicasInStep: [], concerns: [])]
        },
        Fault(.writesStalled, .critical, "If you have taken the replica out", settings: confirming) {
            let laggard = WriteFacts.Laggard("replica1:6379", callsItselfMaster: true)
            $0.pool.writes = [WriteFacts(master: "master:6379", replicasInStep: [laggard.address], concerns: [], laggards: [laggard])]
        },
        Fault(.staleMaster, .notice, "`mastergate allow-restore`") {
            $0.pool.rescue = RescueOutcome(master: "replica1:6379", obstacle: nil, atMilliseconds: 0)
        },
        Fault(.staleMaster, .notice, "was not replaced: no time") {
            $0.pool.rescue = RescueOutcome(master: "master:6379", obstacle: "no time", atMilliseconds: 0)
        },
        Fault(.writesStalled, .critical, "redis.watch_password", settings: confirming) { $0.replicas[0].demandsPassword = true },
        Fault(.confirmationLimited, .notice, "its cure", settings: confirming) {
            $0.pool.writes = [WriteFacts(master: "master:6379", replicasInStep: ["replica1:6379"], concerns: [.init("a risk", fix: ["its cure"])])]
        },
    ]

    private static let leading = "failover.leader: mastergate"
    private static let ofLeading: [Fault] = [
        Fault(.cannotLead, .warning, "three masters", in: .cluster, settings: leading) { $0.pool.cluster?.shards.removeLast() },
        Fault(.cannotLead, .warning, "no configuration file", settings: leading) { $0.replicas[0].vitals?.hasConfigurationFile = false },
        Fault(.cannotLead, .warning, "redis.watch_password", settings: leading) { $0.replicas[0].demandsPassword = true },
        Fault(.cannotLead, .warning, "0 of the 2 sentinels", settings: leading) { $0.testify(count: 1) },
        Fault(.cannotLead, .warning, "+publish", settings: leading) { $0.testify(hello: .error("NOPERM no")) },
        Fault(.cannotLead, .warning, "has not been tested", settings: leading) { $0.testify(version: "9.0.0") },
        Fault(.reconfigScript, .warning, "role observer", settings: leading) { $0.testify(["client-reconfig-script", "/move-address"]) },
    ]

    private static let ofOutages: [Fault] = [
        Fault(.noMaster, .critical, "wait for the failover") { $0.killMaster() },
        Fault(.noMaster, .critical, "restore the network to master:6379", in: .fixed) { $0.killMaster() },
        Fault(.noMaster, .critical, "restore the network to master:6379", in: .cluster) { $0.killMaster() },
        Fault(.noMaster, .warning, "does not answer", in: .fixed) {
            $0.killMaster()
            $0.pool.isOnlyMirror = true
        },
        Fault(.noMaster, .critical, "No failover will come because of [no-quorum]") {
            $0.killMaster()
            $0.changeReports { $0.quorum = 4 }
        },
        Fault(.noMaster, .critical, "No failover will come because of [no-replica]") {
            $0.killMaster()
            $0.changeReports { $0.replicas = [] }
        },
        Fault(.noMaster, .critical, "Start each sentinel that is down") {
            $0.killMaster()
            $0.pool.topology.hasQuorum = false
            $0.reports = [nil, nil, nil]
        },
        Fault(.noMaster, .critical, "Correct redis.password") {
            $0.pool.outage = "no master found yet"
            $0.master.refusedLogins = [refusedLogin]
        },
        Fault(.cannotConnect, .critical, "Raise the server's maxclients", in: .fixed) {
            $0.killMaster()
            $0.master.fault = ContactFault(.tooManyClients, ContactSettings(.redis, showsPassword: false, speaksTLS: false))
        },
        Fault(.noMaster, .critical, "to sentinel.addresses", in: .fixed) {
            $0.pool.outage = "no master found yet"
            $0.master.vitals?.isSentinel = true
        },
        Fault(.noMaster, .critical, "is a replica", in: .fixed) {
            $0.replicas = []
            $0.master.vitals?.isReplica = true
        },
        Fault(.unknownMaster, .critical, "`sentinel.master_names: shop`") {
            $0.pool.outage = "no master found yet"
            $0.pool.otherMasterNames = ["shop"]
        },
        Fault(.passwordRefused, .critical, "master:6379 refuses redis.password") { $0.master.refusedLogins = [refusedLogin] },
        Fault(.passwordRefused, .warning, "a restart forgets") {
            $0.master.refusedLogins = [.init(settings: LoginSettings(prefix: "redis."), hasUser: false, hasWorked: true)]
        },
        Fault(.passwordRefused, .critical, "Set redis.password", in: .fixed) {
            $0.master.demandsPassword = true
            $0.pool.checksClientPasswords = true
        },
    ]

    private static let ofServers: [Fault] = [
        Fault(.maxmemory, .critical, "has reached maxmemory") { $0.master.vitals?.memoryBytesMax = 999 },
        Fault(.maxmemory, .critical, "Only for a cache") {
            $0.master.vitals?.evictionPolicy = "volatile-lru"
            $0.master.vitals?.memoryBytesMax = 999
        },
        Fault(.maxmemory, .warning, "will evict keys as a master") {
            $0.replicas[0].vitals?.evictionPolicy = "allkeys-lru"
            $0.replicas[0].vitals?.memoryBytesMax = 500
        },
        Fault(.certificateEnds, .warning, "expires within 10 days") { $0.master.certificate = .init(start: -80 * 86_400, end: 10 * 86_400) },
        Fault(.certificateEnds, .critical, "has expired") { $0.master.certificate = .init(start: -86_400, end: -1) },
        Fault(.maxmemory, .warning, "is close to maxmemory") { $0.master.vitals?.memoryBytesMax = 1040 },
        Fault(.maxmemory, .warning, "the replica replica1:6379 is above") { $0.replicas[0].vitals?.memoryBytesMax = 999 },
        Fault(.saveFailed, .warning, "replica1:6379 has failed to save") { $0.replicas[0].vitals?.hasFailedToSave = true },
        Fault(.minReplicas, .critical, "`CONFIG SET min-replicas-to-write 2`") {
            $0.master.vitals?.goodReplicaCount = 2
            $0.master.configuration["min-replicas-to-write"] = "3"
        },
        Fault(.noPersistence, .notice, "appendonly yes") { $0.master.configuration["save"] = "" },
        Fault(.slotsUnserved, .warning, "(--cluster)", in: .fixed) { $0.master.vitals?.isClusterNode = true },
        Fault(.notChecked, .unchecked, "refuses CONFIG GET") { $0.master.configuration = [:] },
        Fault(.notChecked, .unchecked, "refuses ACL DRYRUN") { $0.master.hidesRights = true },
        Fault(.notChecked, .unchecked, "Redis wants a password") {
            $0.master.vitals = nil
            $0.master.demandsPassword = true
        },
    ]

    private static let ofSentinels: [Fault] = [
        Fault(.noQuorum, .warning, "no majority of sentinels answers") { $0.pool.topology.hasQuorum = false },
        Fault(.noQuorum, .warning, "1 of the 3") { $0.changeReports { $0.lostPeers = Set($0.peers.map(\.id)) } },
        Fault(.noQuorum, .warning, "of s2:26379, s3:26379, run `SENTINEL MONITOR mymaster") {
            $0.reports.removeLast(2)
            $0.pool.idleSentinels = [.init("s2"), .init("s3")]
        },
        Fault(.sentinelsApart, .warning, "s1:26379, s3:26379 have the same id") { $0.runIDs[2] = "s1" },
        Fault(.sentinelsApart, .warning, "but s2:26379 does not know all the others") { $0.reports[1]?.peers = [] },
        Fault(.sentinelsApart, .warning, "s3:26379 does not monitor mymaster") {
            $0.reports.removeLast()
            $0.pool.idleSentinels = [.init("s3")]
        },
        Fault(.proxyListed, .warning, "Mastergate's port 10.0.0.9:6379") { scene in
            let (master, proxy) = (Endpoint(host: "10.0.0.1", port: 6379), Endpoint(host: "10.0.0.9", port: 6379))
            scene.pool.topology.master = MasterClaim(master, epoch: 1)
            scene.pool.topology.replicas = [ReplicaState(endpoint: proxy, flags: ["slave"], isLinkUp: false, lagBytes: 0)]
            scene.reports[0]?.runIDs = [master: "a", proxy: "a"]
        },
        Fault(.listedTwice, .warning, "take 10.0.0.2:6379 and replica1:6379 for different servers") {
            $0.reports[0]?.runIDs = [.init(host: "replica1", port: 6379): "a", .init(host: "10.0.0.2", port: 6379): "a"]
        },
        Fault(.rightsMissing, .warning, "lacks rights for SUBSCRIBE") { $0.missingSentinelRules = ["+subscribe"] },
        Fault(.rightsMissing, .notice, "lacks rights for SENTINEL FAILOVER") { $0.missingSentinelRules = ["+sentinel|failover"] },
        Fault(.noQuorum, .warning, "the quorum is 4, but the sentinels number only 3") { $0.changeReports { $0.quorum = 4 } },
        Fault(.sentinelsDisarmed, .warning, "migrate --abort") { $0.pool.topology.failoverObstacle = .disarmed },
        Fault(.sentinelDown, .warning, "s3:26379 does not answer") { $0.reports[2] = nil },
        Fault(.sentinelDown, .notice, "the other sentinels do not know it") { $0.reports.append(nil) },
        Fault(
            .deadSentinels, .warning,
            "gone for good, then at each sentinel, once the one before knows its peers and replicas again, run `SENTINEL RESET mymaster`"
        ) {
            $0.reports[0]?.lostPeers = [.init("a")]
        },
        Fault(.sentinelTilt, .warning, "TILT mode") { $0.isInTilt = true },
        Fault(.notChecked, .unchecked, "TILT mode is not checked") { $0.isInTilt = nil },
        Fault(.sentinelBlind, .warning, "auth-pass PASSWORD") { $0.reports[0]?.unansweredMilliseconds = [.init(host: "master", port: 6379): 2000] },
        Fault(.sentinelBlind, .warning, "the replica replica1:6379") {
            $0.reports[0]?.unansweredMilliseconds = [.init(host: "replica1", port: 6379): 2000]
        },
        Fault(.sentinelDisagrees, .warning, "`SENTINEL MONITOR mymaster master 6379 2`") {
            var stray = Topology.SentinelState(
                id: SentinelID("s3"), endpoint: .init(host: "s3", port: 26379), isAnswering: true, isSubscribed: true, claim: nil, lastEvent: nil)
            stray.isContradicting = true
            $0.pool.topology.sentinels = [stray]
        },
        Fault(.machineLoss, .warning, "sentinel.on_quorum_loss: serve") {
            $0.place([["master", "s1"], ["replica1", "s2", "s3"], ["replica2"]])
        },
        Fault(.writesStalled, .critical, "sentinel.on_quorum_loss: serve") { $0.pool.topology.lostReplicas = [.init(host: "replica1", port: 6379)] },
        Fault(.fewVoters, .notice, "Run three sentinels") {
            $0.changeReports { $0.peers.removeLast() }
            $0.place([["master"], ["replica1", "s1"], ["replica2", "s2"], ["s3"]])
        },
        Fault(.fewVoters, .notice, "`SENTINEL SET mymaster quorum 2`") {
            $0.changeReports { $0.quorum = 3 }
            $0.place([["master"], ["replica1", "s1"], ["replica2", "s2"], ["s3"]])
        },
        Fault(.noReplica, .warning, "Do not start an empty replica") {
            $0.killMaster()
            $0.changeReports { $0.replicas = [] }
        },
    ]

    private static let ofMachines: [Fault] = [
        Fault(.machineLoss, .warning, "if the machine m1 is lost, no failover comes: 1 of the 3 sentinels is left, and 2 must vote") {
            $0.place([["master", "s1", "s2"], ["replica1", "replica2", "s3"]])
        },
        Fault(.machineLoss, .warning, "`SENTINEL SET mymaster quorum 2`") { $0.changeReports { $0.quorum = 3 } },
        Fault(.machineLoss, .warning, "1 of the 3 sentinels is left") {
            $0.changeReports { $0.lostPeers = [.init("s3")] }
            $0.reports[2] = nil
        },
        Fault(.machineLoss, .warning, "no replica is left to take over from master:6379") {
            $0.replicas[1].vitals?.hasPriority = false
            $0.place([["master", "s1", "replica1"], ["s2"], ["replica2", "s3"]])
        },
        Fault(.machineLoss, .warning, "master:6379 refuses writes") {
            $0.master.vitals?.goodReplicaCount = 2
            $0.place([["master", "s1"], ["s2"], ["replica1", "replica2", "s3"]])
        },
        Fault(.machineLoss, .warning, "no majority of the sentinels is left", settings: confirming) {
            $0.place([["master", "s1"], ["replica1"], ["replica2", "s2", "s3"]])
        },
        Fault(.machineLoss, .warning, "1 of the 3 masters is left", in: .cluster) { $0.pool.machines["second:6379"] = "m1" },
        Fault(.machineLoss, .warning, "only after 600 s") {
            $0.changeReports { $0.downAfterMilliseconds = 5000 }
            $0.reports[1]?.downAfterMilliseconds = 600_000
        },
        Fault(.oneMachine, .notice, "three machines") { $0.place([["master", "replica1", "replica2", "s1", "s2", "s3"]]) },
        Fault(.notChecked, .unchecked, "an address of its own") { $0.place([["master"], ["replica1"], ["replica2"], ["s1"], ["s2"], ["s3"]]) },
        Fault(.notChecked, .unchecked, "in containers") { $0.master.vitals?.isContained = true },
        Fault(.notChecked, .unchecked, "s3:26379 does not tell its machine") { $0.pool.machines["s3:26379"] = nil },
        Fault(.notChecked, .unchecked, "replica-announced yes") {
            $0.master.vitals?.replicas = ["replica1:6379"]
            $0.replicas = []
            $0.changeReports { $0.unlistedReplicaCount = 1 }
        },
    ]

    private static let ofDeadMasters: [Fault] = [
        Fault(.noMaster, .critical, "prefer replica1:6379, which lacks writes") {
            $0.killMaster()
            $0.changeReports { $0.replicas[0].priority = 10 }
            $0.changeReports { $0.quorum = 4 }
        },
        Fault(.noReplica, .warning, "promote the best replica, replica2:6379") {
            $0.killMaster()
            $0.changeReports { report in
                report.downAfterMilliseconds = 5000
                for index in report.replicas.indices { report.replicas[index].linkDownMilliseconds = 60_000 }
            }
        },
        Fault(.noMaster, .critical, "promote the best replica, replica2:6379, with `mastergate failover --force`") {
            $0.killMaster()
            $0.pool.topology.hasQuorum = false
            $0.reports = [$0.reports[0], nil, nil]
        },
        Fault(.noMaster, .critical, "have not replaced master:6379 in time. Fix [sentinel-tilt]") {
            $0.killMaster()
            $0.isInTilt = true
            $0.changeReports { $0.reachedAgoMilliseconds = 11_000 }
        },
        Fault(.noMaster, .critical, "A sentinel reaches master:6379, so do not replace it") {
            $0.killMaster()
            $0.master.silentMilliseconds = 4000
            $0.changeReports { $0.reachedAgoMilliseconds = 500 }
        },
        Fault(.noMaster, .critical, "`SENTINEL MONITOR mymaster replica1 6379 2`") {
            $0.pool.outage = "no master found yet"
            $0.master.vitals?.master = .init(host: "replica1", port: 6379)
        },
        Fault(.slotsUnserved, .critical, "at replica2:6379, run `CLUSTER FAILOVER FORCE`", in: .cluster) {
            $0.pool.cluster?.shards[0].isAnswering = false
            $0.master.state = .unreachable
            $0.master.silentMilliseconds = 60_000
            $0.replicas[1].vitals?.offset = 9
        },
        Fault(.slotsUnserved, .critical, "no replica of master:6379 answers", in: .cluster) {
            $0.pool.cluster?.shards[0].isAnswering = false
            $0.changeServers { $0.state = .unreachable }
        },
    ]

    private static let ofSuccession: [Fault] = [
        Fault(.noReplica, .warning, "resolve-hostnames yes") {
            $0.master.vitals?.replicas = ["replica1:6379"]
            $0.replicas = []
        },
        Fault(.replicaDown, .notice, "Wait for its sync") {
            $0.replicas[0].vitals?.isLinkedToMaster = false
            $0.replicas[0].vitals?.isSyncing = true
        },
        Fault(.rolesForgotten, .notice, "the role of replica1:6379") { $0.replicas[0].vitals?.hasConfigurationFile = false },
        Fault(.usersDiffer, .warning, "or keys: shop") { $0.replicas[0].access?.users = [:] },
        Fault(.usersDiffer, .warning, "or keys: shop") { $0.replicas[0].access?.users?["shop"] = .init(rules: ["on", "#2", "~*", "+@all"]) },
        Fault(.usersDiffer, .warning, "or keys: shop") { $0.replicas[0].access?.users?["shop"] = .init(rules: ["on", "#1", "~a:*", "+@all"]) },
        Fault(.notChecked, .unchecked, "other rules for commands") {
            $0.replicas[0].access?.users?["shop"] = .init(rules: ["on", "nopass", "~*", "+get"])
        },
        Fault(.noReplica, .warning, "has no replica left") { $0.replicas = [] },
        Fault(.noReplica, .warning, "replica-priority 100") { $0.changeReplicas { $0.vitals?.hasPriority = false } },
        Fault(.noReplica, .warning, "cluster-replica-no-failover no", in: .cluster) { $0.changeReplicas { $0.isEligible = false } },
        Fault(.replicaDown, .notice, "Start each replica that is down") { $0.replicas[0].state = .unreachable },
        Fault(.replicaDown, .notice, "is not connected to its master") { $0.replicas[0].vitals?.isLinkedToMaster = false },
        Fault(.replicaDown, .notice, "go to replica1:6379 and run `REPLICAOF master 6379`") {
            $0.replicas[0].vitals?.master = .init(host: "replica2", port: 6379)
            $0.replicas[0].vitals?.isLinkedToMaster = false
            $0.replicas[1].state = .unreachable
        },
        Fault(.replicaDown, .warning, "is a second master", in: .fixed) {
            $0.replicas[0].vitals?.isLinkedToMaster = false
            $0.replicas[0].vitals?.isReplica = false
        },
        Fault(.addressUnreachable, .warning, "redis.address_map") {
            $0.replicas[0].state = .unreachable
            $0.replicas[0].hasEverAnswered = false
        },
        Fault(.userMissing, .warning, "replica1:6379 refuses redis.password") { $0.replicas[0].refusedLogins = [refusedLogin] },
        Fault(.masterauth, .warning, "has no masterauth") { $0.master.configuration["masterauth"] = "" },
        Fault(.masterauth, .warning, "has a wrong masterauth") { $0.master.configuration["masterauth"] = "another hash" },
        Fault(.tlsReplication, .warning, "master:6379 would replicate without TLS") {
            $0.changeReplicas { $0.configuration["tls-replication"] = "yes" }
        },
        Fault(.keyEvents, .warning, "`CONFIG SET notify-keyspace-events AEK`") {
            $0.changeServers { $0.configuration["notify-keyspace-events"] = "" }
            $0.master.configuration["notify-keyspace-events"] = "AKE"
        },
        Fault(.keyEvents, .notice, "key events differ") {
            $0.changeServers { $0.configuration["notify-keyspace-events"] = "AKE" }
            $0.master.configuration["notify-keyspace-events"] = "xE"
        },
        Fault(.fewReplicas, .warning, "`CONFIG SET min-replicas-to-write 1`") {
            $0.replicas[0].vitals?.goodReplicaCount = 0
            $0.replicas[0].configuration["min-replicas-to-write"] = "2"
        },
        Fault(.minReplicas, .warning, "whenever replica1:6379 takes over,") {
            $0.replicas[0].vitals?.goodReplicaCount = 0
            $0.replicas[0].configuration["min-replicas-to-write"] = "3"
        },
        Fault(.fewReplicas, .warning, "`writes.without_replica: accept`", settings: confirming) { $0.replicas.removeLast() },
    ]

    private static let ofRights: [Fault] = [
        Fault(.rightsMissing, .warning, "`ACL SETUSER watch +wait`") { $0.master.missingRights = ["watch": [right("wait 0 1")]] },
        Fault(.rightsMissing, .notice, "+eval") { $0.master.missingRights = ["watch": [right("eval x 0", isOptional: true)]] },
        Fault(.rightsMissing, .critical, "+role", settings: confirming) { $0.master.missingRights = ["watch": [right("role")]] },
        Fault(.commandMissing, .warning, "rename-command for PEXPIREAT") { $0.master.unknownCommands = [right("pexpireat x 1")] },
        Fault(.commandMissing, .warning, "replica1:6379 is Redis 6") {
            $0.pool.hasStandaloneRoute = true
            $0.replicas[0].vitals?.majorVersion = 6
        },
        Fault(.promotionRefused, .warning, "replica1:6379 has SLAVEOF disabled") {
            $0.replicas[0].access?.commands = ["info", "multi", "config", "client", "exec"]
        },
        Fault(.promotionRefused, .warning, "`ACL SETUSER sentinel +slaveof`") {
            $0.replicas[0].access?.rightsMissingForSentinels = ["sentinel": [right("slaveof no one")]]
        },
        Fault(.notChecked, .unchecked, "CONFIG, which is renamed") { $0.replicas[0].access?.unknownCommands = ["config"] },
        Fault(.promotionRefused, .warning, "CONFIG renamed and has aborted a transaction") {
            $0.replicas[0].access?.unknownCommands = ["config"]
            $0.replicas[0].vitals?.hasAbortedTransactions = true
        },
        Fault(.userMissing, .warning, "`ACL SETUSER default ~*`") { $0.replicas[0].access?.clientRules = ["+@all"] },
        Fault(.masterauth, .warning, "lacks the masteruser copier") {
            $0.changeServers { $0.configuration["masteruser"] = "copier" }
            $0.replicas[0].access?.rightsMissingForReplicas = AccessEvidence.replicaRights
        },
    ]
}
