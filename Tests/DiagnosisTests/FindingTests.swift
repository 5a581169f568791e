import Observability
import Testing

@testable import Diagnosis
@testable import Sentinel

@Suite("Findings") struct FindingTests {
    @Test("a sound set-up has no finding", arguments: Scene.Kind.allCases, ["", "writes.confirm: replicas"])
    func soundSetUp(kind: Scene.Kind, settings: String) throws {
        #expect(try Scene(kind, settings: settings).findings == [])
    }

    @Test("each fault raises its finding", arguments: Fault.all) func raised(fault: Fault) throws {
        let findings = try fault.findings()
        let isRaised = findings.contains {
            $0.id == fault.kind.rawValue && $0.severity == fault.severity && "\($0.problem)\n\($0.fix.text)".contains(fault.words)
        }
        #expect(isRaised, "\(findings)")
    }

    @Test("every kind of finding has a fault that raises it") func everyKind() {
        #expect(Set(FindingKind.allCases).subtracting(Fault.all.map(\.kind)) == [])
    }

    @Test("a hold that is meant for libraries with short timeouts raises no finding", arguments: [0, 2000, 4000]) func shortHold(hold: Int) throws {
        #expect(try Scene(.sentinels, holdMilliseconds: hold).findings.map(\.id) == [])
        #expect(try Scene(.cluster, holdMilliseconds: hold).findings.map(\.id) == [])
    }

    @Test("what only resembles a fault raises no finding") func nearMisses() throws {
        var scene = try Scene(.sentinels, holdMilliseconds: 7000)
        // A server that evicts stays at its limit.
        scene.master.vitals?.evictionPolicy = "allkeys-lru"
        scene.master.vitals?.memoryBytesMax = 999
        scene.master.vitals?.hasAppendOnlyFile = true
        scene.master.vitals?.goodReplicaCount = 2
        scene.master.configuration["save"] = ""
        scene.replicas[1].vitals?.hasPriority = false
        // The sentinel may still be connecting again.
        scene.reports[0]?.unansweredMilliseconds = [.init(host: "master", port: 6379): 1500]
        scene.master.certificate = CertificateTerm(start: 0, end: 2 * 86_400)
        scene.replicas[0].vitals?.evictionPolicy = "volatile-lru"
        scene.replicas[0].vitals?.hasExpiringKeys = true
        scene.replicas[0].vitals?.memoryBytesMax = 999
        scene.replicas[0].access?.users?["shop"] = RedisUser(rules: ["on", "#1", "#2", "~*", "+@all"])
        // The master outlives this machine, whose replica cannot be promoted, and the others outlive the master's.
        scene.place([["master", "s1"], ["replica1"], ["replica2", "s2", "s3"]])
        #expect(scene.findings == [])
    }

    @Test("a set-up on one machine gets a notice, however it would fail with that machine") func oneMachine() throws {
        var scene = try Scene(.sentinels)
        scene.place([["master", "replica1", "replica2", "s1", "s2", "s3"]])
        #expect(scene.findings.map(\.id) == ["one-machine"])
    }

    @Test("no failover is due in a pool without a quorum") func obstructedFailover() throws {
        var scene = try Scene(.sentinels)
        let name = scene.pool.settings.name
        scene.killMaster()
        #expect(!Diagnosis.obstructsFailover(scene.findings, in: name))
        scene.pool.topology.hasQuorum = false
        #expect(Diagnosis.obstructsFailover(scene.findings, in: name))
        #expect(!Diagnosis.obstructsFailover(scene.findings, in: "other"))
    }

    @Test("the cause of an outage leads the list") func order() throws {
        var scene = try Scene(.sentinels)
        scene.killMaster()
        scene.pool.topology.hasQuorum = false
        scene.reports = [nil]
        #expect(scene.findings.map(\.id) == ["sentinel-down", "no-master", "no-quorum"])
    }
}

@Suite("Cures that would lose data") struct HarmfulCureTests {
    @Test("no cure advises to start a dead master, and each outage warns against it") func deadMaster() throws {
        let findings = try Fault.all.flatMap { try $0.findings() }
        let advice = ["start master:6379", "start second:6379", "start the master", "start the missing master"]
        #expect(findings.filter { finding in advice.contains { finding.fix.text.lowercased().contains($0) } } == [])

        var outages = findings.filter { $0.id == "slots-unserved" && $0.severity == .critical }
        outages += findings.filter { $0.fix.text.contains("No failover will come") }
        for kind in Scene.Kind.allCases {
            var scene = try Scene(kind)
            scene.killMaster()
            outages.append(scene.findings[0])
        }
        #expect(outages.filter { !$0.fix.text.contains("Do not start a dead master") } == [])
    }

    @Test("a silent master is no reason to promote a replica by hand", arguments: Scene.Kind.allCases) func promotion(kind: Scene.Kind) throws {
        var scene = try Scene(kind)
        scene.killMaster()
        let cure = try #require(scene.findings.first { $0.id == "no-master" }).fix.text
        #expect(!cure.contains("REPLICAOF") && !cure.contains("TAKEOVER"))
    }

    @Test("a cure that restarts a master lets a replica take over first") func restart() throws {
        var scene = try Scene(.sentinels)
        scene.changeServers {
            $0.unknownCommands = [RedisRight("wait 0 1", for: "writes.confirm", isOptional: false)]
            $0.access?.commands = ["info", "multi", "slaveof", "client", "exec"]
        }
        let cautious = scene.findings.filter { $0.fix.text.contains("First let a replica take over") }
        #expect(cautious.map { "\($0.id) \($0.server)" } == ["command-missing master:6379", "promotion-refused master:6379"])
    }

    @Test("sentinels that do not know each other are not told to lower their quorum") func quorum() throws {
        var scene = try Scene(.sentinels)
        scene.changeReports { $0.peers = [] }
        let cure = try #require(scene.findings.first { $0.id == "no-quorum" }).fix.text
        #expect(cure.contains("__sentinel__:hello") && !cure.contains("quorum"))
    }

    @Test("while the master is dead, the sentinels are not told to forget its replicas") func reset() throws {
        var scene = try Scene(.sentinels)
        scene.killMaster()
        scene.changeReports { $0.lostPeers = Set($0.peers.map(\.id)) }
        #expect(scene.findings.map(\.id) == ["no-master", "dead-sentinels", "no-quorum"])
        #expect(scene.findings.filter { "\($0.problem) \($0.fix.text)".contains("RESET") } == [])
    }
}
