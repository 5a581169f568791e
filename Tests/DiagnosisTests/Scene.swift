import Diagnosis
import Leadership
import Observability
import RESP
import Settings

@testable import Sentinel

/// The evidence of a sound set-up, for a test to break.
struct Scene {
    enum Kind: CaseIterable {
        case sentinels, cluster, fixed

        var yaml: String {
            switch self {
            case .sentinels: "sentinel.addresses: [s1:26379, s2:26379, s3:26379]"
            case .cluster: "cluster: [master:6379]"
            case .fixed: "upstream: [master:6379, replica1:6379, replica2:6379]"
            }
        }
    }

    private static let sentinelHosts = ["s1", "s2", "s3"]

    /// Its groups and sentinels are filled in from the other properties.
    var pool: PoolEvidence
    let settings: Settings
    var master = Scene.server("master:6379")
    var replicas = [Scene.replica("replica1:6379"), Scene.replica("replica2:6379")]
    var otherGroups: [PoolEvidence.Group] = []
    /// One for each sentinel; nil for a sentinel that does not answer.
    var reports: [SentinelReport?] = []
    var isInTilt: Bool? = false
    /// Why those sentinels do not answer.
    var sentinelFault: ContactFault?
    var runIDs = Scene.sentinelHosts
    var missingSentinelRules: [String] = []
    var process = ProcessEvidence()

    init(_ kind: Kind, settings more: String = "", holdMilliseconds: Int = 40_000) throws {
        settings = try Settings.load(SettingsInput(file: "m.yaml") { _ in Array("\(kind.yaml)\n\(more)\n".utf8) }).settings
        var topology = Topology(masterName: "mymaster")
        topology.master = MasterClaim(.init(host: "master", port: 6379), epoch: 0)
        topology.masterState = .healthy
        topology.hasQuorum = true
        topology.majority = 2
        topology.downAfterMilliseconds = kind == .sentinels ? 5000 : nil
        pool = PoolEvidence(settings.pools[0], topology, holdMilliseconds: holdMilliseconds)
        place([["master", "s1"], ["replica1", "s2"], ["replica2", "s3"]])
        if kind == .sentinels { reports = Self.sentinelHosts.map(Self.report) }
        guard kind == .cluster else { return }
        pool.cluster = Self.cluster()
        changeServers { $0.vitals?.isClusterNode = true }
        otherGroups = [("second", "replica3"), ("third", "replica4")].map { name, replica in
            var master = Self.server("\(name):6379")
            master.vitals?.isClusterNode = true
            return PoolEvidence.Group(master: master, replicas: [Self.replica("\(replica):6379"), Self.replica("\(replica)b:6379")])
        }
        place([["master", "replica3", "replica4"], ["second", "replica1", "replica4b"], ["third", "replica2", "replica3b"]])
    }

    var findings: [Finding] { Diagnosis.findings([evidence], process: process) }

    var evidence: PoolEvidence {
        var evidence = pool
        evidence.groups = [PoolEvidence.Group(master: master, replicas: replicas)] + otherGroups
        evidence.sentinels = zip(Self.sentinelHosts + ["replaced"], reports).map {
            PoolEvidence.Witness(address: "\($0):26379", report: $1, isInTilt: isInTilt, fault: $1 == nil ? sentinelFault : nil)
        }
        for (index, runID) in zip(evidence.sentinels.indices, runIDs) {
            evidence.sentinels[index].runID = runID
            evidence.sentinels[index].missingRules = missingSentinelRules
        }
        return evidence
    }

    /// Puts the members with these host names on the machines m1, m2 and so on.
    mutating func place(_ machines: [[String]]) {
        pool.machines = [:]
        for (index, hosts) in machines.enumerated() {
            for host in hosts { pool.machines["\(host):\(Self.sentinelHosts.contains(host) ? 26379 : 6379)"] = "m\(index + 1)" }
        }
    }

    /// In a cluster, no master is left.
    mutating func killMaster() {
        master.state = .unreachable
        pool.topology.masterState = .unreachable
        pool.outage = "the master does not answer"
        otherGroups = []
    }

    mutating func changeReports(_ change: (inout SentinelReport) -> Void) {
        for index in reports.indices {
            guard var report = reports[index] else { continue }
            change(&report)
            reports[index] = report
        }
    }

    /// Lets the sentinels answer whether a failover could be led.
    mutating func testify(_ more: [String] = [], count: Int = 3, version: String = "7.0.15", hello: ReplyValue = .integer(1)) {
        func list(_ words: [String]) -> ReplyValue { .array(words.map(ReplyValue.simpleString)) }
        var panel = SentinelPanel(on: MasterClaim(.init(host: "master", port: 6379), epoch: 0), majority: 2)
        panel.testimonies = Self.sentinelHosts.prefix(count).compactMap { host in
            let master = list(["name", "mymaster", "ip", "master", "port", "6379", "config-epoch", "0"] + more)
            let peers = Self.sentinelHosts.filter { $0 != host }.map { list(["ip", $0, "port", "26379", "runid", $0]) }
            let information = ReplyValue.simpleString("redis_version:\(version)\nredis_mode:sentinel\nsentinel_tilt:0")
            let replies = [master, list(["master", "6379"]), .array([]), .array(peers), information, .array([]), hello]
            return SentinelTestimony(replies, by: SentinelID(host), runID: host, at: .init(host: host, port: 26379)) { $0 }
        }
        pool.leadPanel = panel
    }

    mutating func changeReplicas(_ change: (inout ServerEvidence) -> Void) {
        for index in replicas.indices { change(&replicas[index]) }
    }

    mutating func changeServers(_ change: (inout ServerEvidence) -> Void) {
        change(&master)
        changeReplicas(change)
    }

    private static func server(_ address: String) -> ServerEvidence {
        var vitals = ServerEvidence.Vitals()
        vitals.majorVersion = 7
        vitals.memoryBytes = 1000
        vitals.evictionPolicy = "noeviction"
        var access = AccessEvidence()
        access.hasListedClients = true
        access.rightsMissingForSentinels = ["default": []]
        access.clientRules = ["~*", "+@all"]
        access.users = ["shop": RedisUser(rules: ["on", "#1", "~shop:*", "+@all"])]
        var server = ServerEvidence(address: address)
        server.state = .healthy
        server.hasEverAnswered = true
        server.vitals = vitals
        server.access = access
        server.configuration = ["save": "3600 1", "requirepass": "hash", "masterauth": "hash", "masteruser": "", "tls-replication": "no"]
        return server
    }

    private static func replica(_ address: String) -> ServerEvidence {
        var replica = server(address)
        replica.isReportedOnline = true
        replica.vitals?.isReplica = true
        replica.vitals?.isLinkedToMaster = true
        return replica
    }

    private static func report(of host: String) -> SentinelReport {
        var report = SentinelReport()
        report.monitored = .init(host: "master", port: 6379)
        report.quorum = 2
        report.peers = sentinelHosts.filter { $0 != host }.map { SentinelPeer(endpoint: .init(host: $0, port: 26379), runID: $0) }
        report.replicas = ["replica1", "replica2"].map {
            ReplicaState(endpoint: .init(host: $0, port: 6379), flags: ["slave"], isLinkUp: true, offset: $0 == "replica2" ? 200 : 100)
        }
        return report
    }

    private static func cluster() -> ClusterState {
        var cluster = ClusterState(shards: [
            ClusterState.Shard(address: "master:6379", slots: [0...5460], isAnswering: true),
            ClusterState.Shard(address: "second:6379", slots: [5461...10921], isAnswering: true),
            ClusterState.Shard(address: "third:6379", slots: [10922...16383], isAnswering: true),
        ])
        for index in cluster.shards.indices { cluster.shards[index].replicas = [Replica(.init(host: "replica", port: 6379), isOnline: true)] }
        cluster.nodeTimeoutMilliseconds = 15_000
        return cluster
    }
}
