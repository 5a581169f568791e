import Foundation
import Observability
import Servers
import Testing

@testable import Diagnosis
@testable import Sentinel

@Suite("One cause, one finding") struct CauseTests {
    /// Returns each group as the ids of its cause and of its consequences.
    private func groups(_ scene: Scene) -> [String] { FindingGroup.all(of: scene.findings).map { $0.members.map(\.id).joined(separator: " ") } }

    private func fault(_ kind: ServerFailure.Kind, of peer: ContactSettings.Peer) -> ContactFault? {
        ContactFault(kind, ContactSettings(peer, showsPassword: true, speaksTLS: false).unproven(true))
    }

    @Test(
        "the rights that replace an empty master are needed only where that is asked for",
        arguments: [("{hold: 20s}", true), ("{empty_master: replace}", false)])
    func rightsOfReplacement(failover: String, isOptional: Bool) throws {
        let settings = try Scene(.cluster, settings: "failover: \(failover)").settings
        let pauses = RequiredRights(settings.pools[0], in: settings).watch.filter { $0.command == "client|pause" }
        #expect(pauses.map(\.isOptional) == [isOptional])
    }

    @Test("sentinels that refuse are not dead") func refusingSentinels() throws {
        var scene = try Scene(.sentinels)
        scene.pool.outage = "no master found yet"
        scene.pool.topology.hasQuorum = false
        scene.reports = [nil, nil, nil]
        scene.sentinelFault = fault(.wrongPassword, of: .sentinel)
        #expect(groups(scene) == ["password-refused no-master no-quorum sentinel-down sentinel-down sentinel-down"])
        #expect(Set(scene.findings.map(\.fix.text)) == ["Correct sentinel.password. If it is the password of an ACL user, set sentinel.user too."])
        #expect(scene.findings.first { $0.id == "no-quorum" }?.severity == .notice)
        #expect(Diagnosis.headline(scene.findings)?.components(separatedBy: "refuses the password").count == 2)
    }

    @Test("settings that the other sentinels accept are not to be changed") func oneRefusingSentinel() throws {
        var scene = try Scene(.sentinels)
        scene.reports[2] = nil
        scene.sentinelFault = fault(.wrongPassword, of: .sentinel)
        #expect(groups(scene) == ["password-refused sentinel-down"])
        #expect(scene.findings[0].severity == .warning && !scene.findings[0].fix.text.contains("sentinel.password"))
    }

    @Test("dead sentinels are one cause, and a dead master is another") func deadSentinels() throws {
        var scene = try Scene(.sentinels)
        scene.changeReports { $0.lostPeers = [.init("s2"), .init("s3")] }
        scene.reports = [scene.reports[0], nil, nil]
        scene.pool.topology.hasQuorum = false
        #expect(groups(scene) == ["sentinel-down sentinel-down no-quorum dead-sentinels"])
        scene.killMaster()
        #expect(groups(scene) == ["no-master", "sentinel-down sentinel-down no-quorum dead-sentinels"])
        let lines = FindingText.lines(scene.findings)
        #expect(lines[1...5].map { $0.prefix(5) } == ["  1. ", "  2. ", "  3. ", "  4. ", "     "])
        #expect(lines[5] == "       mastergate failover --force")
    }

    @Test("sentinels that run, and refuse each other, are not to be started") func estrangedSentinels() throws {
        var scene = try Scene(.sentinels)
        scene.changeReports { $0.lostPeers = [.init("s2"), .init("s3")] }
        scene.pool.topology.sentinels = ["s1", "s2", "s3"].map {
            .init(id: .init($0), endpoint: .init(host: $0, port: 26379), isAnswering: true, isSubscribed: true, claim: nil, lastEvent: nil)
        }
        #expect(scene.findings[0].fix.steps[0].command == "SENTINEL CONFIG SET sentinel-pass PASSWORD")
    }

    @Test("a changed password is given to the sentinels too, if they are locked out") func lockedOutSentinels() throws {
        var scene = try Scene(.sentinels)
        scene.master.refusedLogins = [.init(settings: LoginSettings(prefix: "redis."), hasUser: false, hasWorked: false)]
        scene.master.state = .refusing
        #expect(!scene.findings[0].fix.text.contains("auth-pass"))
        scene.changeReports { $0.unansweredMilliseconds[.init(host: "master", port: 6379)] = 9000 }
        #expect(scene.findings[0].id == "password-refused" && scene.findings[0].fix.text.contains("`SENTINEL SET mymaster auth-pass PASSWORD`"))
    }

    @Test("servers that want a password are one finding, which names the setting") func forgottenPassword() throws {
        var scene = try Scene(.sentinels)
        scene.testify(hello: .error("NOAUTH Authentication required."))
        scene.master.demandsPassword = true
        scene.changeReplicas { $0.demandsPassword = true }
        let risk = "without a login, failover.empty_master, sentinel.on_quorum_loss cannot protect your data"
        #expect(scene.findings.map(\.problem) == ["the servers are not checked: Redis wants a password, and redis.password is not set; \(risk)"])
    }

    @Test("dead replicas lead the refused writes, whose way out comes last") func deadReplicas() throws {
        var scene = try Scene(.sentinels)
        scene.changeReplicas { $0.state = .unreachable }
        scene.master.vitals?.goodReplicaCount = 0
        #expect(groups(scene) == ["replica-down replica-down no-replica min-replicas"])
        #expect(FindingText.lines(scene.findings)[0].hasPrefix("critical [replica-down]"))
        #expect(scene.findings.map(\.severity) == [.notice, .notice, .warning, .critical])
        #expect(scene.findings[0].fix.text.contains("At the redis-cli prompt of master:6379, run `CONFIG SET min-replicas-to-write 0`."))
    }

    @Test("one command names all servers that need it, and the change is kept") func sameCommand() throws {
        var scene = try Scene(.sentinels)
        scene.changeReplicas { $0.missingRights = ["watch": [RedisRight("wait 0 1", for: "writes.confirm", isOptional: false)]] }
        #expect(groups(scene) == ["rights-missing rights-missing"])
        #expect(
            scene.findings[0].fix.steps == [
                .run("ACL SETUSER watch +wait", after: "At the redis-cli prompt of replica1:6379, replica2:6379, run"), .keepUser,
            ])
    }

    @Test("no fix proposes a hold that hides an hour without failover", arguments: [40_000, 4_000_000]) func forgottenTimer(hold: Int) throws {
        var scene = try Scene(.sentinels, holdMilliseconds: hold)
        scene.pool.topology.downAfterMilliseconds = 3_600_000
        #expect(scene.findings.first?.id == "slow-failover" && scene.findings[0].severity == .warning)
        #expect(scene.findings.allSatisfy { !$0.fix.text.contains("failover.hold") })
    }

    @Test("during a restore, the master is to be started", arguments: [Scene.Kind.sentinels, .cluster]) func restore(kind: Scene.Kind) throws {
        var scene = try Scene(kind)
        if kind == .cluster { scene.pool.cluster?.shards[0].isAnswering = false } else { scene.killMaster() }
        scene.pool.restorableMasters = ["master:6379"]
        #expect(scene.findings[0].fix.text.hasPrefix("A restore is allowed, so start master:6379 with the backup."))
        #expect(!scene.findings[0].fix.text.contains("Do not start"))
    }

    @Test("where no server has ever answered, the address is checked first") func wrongAddress() throws {
        var scene = try Scene(.fixed)
        scene.killMaster()
        scene.pool.topology.master = nil
        scene.replicas = []
        scene.master.fault = ContactFault(.refused, ContactSettings(.redis, showsPassword: false, speaksTLS: false).unproven(true))
        #expect(scene.findings[0].fix.text.hasPrefix("Check the host and the port"))
        #expect(scene.findings[0].fix.text.contains("Do not start a dead master"))
    }

    @Test("every step is whole sentences, with at most one command", arguments: Fault.all) func steps(fault: Fault) throws {
        for finding in try fault.findings() where finding.id != "confirmation-limited" {
            #expect(!finding.fix.allSteps.isEmpty, "\(finding.id)")
            #expect(finding.fix.text.hasPrefix("Do not start a dead") == finding.fix.text.contains("Do not start a dead"), "\(finding.id)")
            for step in finding.fix.allSteps {
                #expect(step.text.first?.isUppercase == true && step.text.hasSuffix(".") == (step.command == nil), "\(step)")
                #expect(step.text.split(separator: " ").count <= 35 && step.text.count { $0 == "`" } <= 2, "\(step)")
            }
        }
    }
}

@Suite("Hints") struct HintTests {
    private func hints(_ scene: Scene) -> [Hint] { Hint.all(for: [scene.evidence], scene.settings).map(\.hint) }

    private func soundScene(settings: String = "") throws -> Scene {
        var scene = try Scene(.sentinels, settings: settings)
        scene.testify()
        return scene
    }

    @Test("a hint is no finding, and ends when it is taken") func taken() throws {
        let scene = try soundScene()
        #expect(hints(scene) == Hint.allCases && scene.findings == [])
        #expect(DoctorReport([scene.evidence], scene.settings).exitStatus == 0)
        let printed = DoctorReport([scene.evidence], scene.settings).text.split(separator: "\n").drop { !$0.hasPrefix("Hint:") }.dropFirst()
        let after = try soundScene(settings: "redis:\n  connect_timeout: 1s\n" + printed.dropLast().joined(separator: "\n"))
        #expect(hints(after) == [] && after.findings == [])
    }

    @Test("only what would work is hinted") func unfit() throws {
        #expect(hints(try Scene(.fixed)) == [])
        var scene = try soundScene()
        scene.replicas.removeLast()
        #expect(hints(scene) == [.leader, .connections])
        scene = try soundScene()
        scene.replicas[0].vitals?.hasConfigurationFile = false
        #expect(hints(scene) == [.confirmation, .connections])
        scene = try soundScene()
        scene.testify(hello: .error("NOPERM no"))
        scene.master.rightsMissingForHints = [RedisRight("wait 0 1", for: "writes.confirm", isOptional: false)]
        #expect(hints(scene) == [.connections])
    }

    @Test("the sample files have the same lines", arguments: ["docker/debian/mastergate.yaml", "Sources/mastergate/Documentation.docc/GoingLive.md"])
    func samples(path: String) throws {
        let root = URL(filePath: #filePath).deletingLastPathComponent().appending(path: "../..")
        let text = try String(contentsOf: root.appending(path: path), encoding: .utf8)
        for hint in Hint.allCases { #expect(text.contains(hint.lines().map { $0.hasPrefix("#") ? $0 : "# " + $0 }.joined(separator: "\n"))) }
    }
}
