import Bytes
import RESP
import Routing
import Servers
import Testing

@testable import Leadership

@Suite("The evidence for a failover") struct EvidenceTests {
    private func obstacle(_ change: (inout Scene) -> Void) -> LeadObstacle.Kind? {
        var scene = Scene()
        change(&scene)
        var lead = FailoverLead(random: 0)
        _ = lead.began(.processEnded, at: position, isCluster: false, now: 0)
        _ = lead.examined(scene.evidence, now: 1)
        return lead.obstacle?.kind
    }

    private func successor(_ servers: ReplicaTestimony...) -> String {
        do { return try Succession(among: servers, .position(position)).successor.host } catch { return error.kind.rawValue }
    }

    @Test("anybody who reaches the master stops it") func reached() {
        #expect(obstacle { _ in } == nil)
        #expect(obstacle { $0.probe = .unclear } == .masterReached)
        #expect(obstacle { $0.sentinels[2].fields["flags"] = "master" } == .masterReached)
        #expect(obstacle { $0.replicas[1] = replica(3, link: "up") } == .masterReached)
    }

    @Test("it needs the votes that a sentinel would need") func majority() {
        #expect(obstacle { $0.sentinels.removeLast() } == nil)
        #expect(obstacle { $0.sentinels.removeLast(2) } == .noMajority)
        #expect(obstacle { $0.sentinels[0].fields["quorum"] = "1002" } == .noMajority)
        #expect(obstacle { $0.sentinels = (0..<2).map { Witness(number: $0, groupSize: 5) } } == .noMajority)
        #expect(obstacle { $0.sentinels = [Witness(number: 0), Witness(number: 7)] } == .noMajority)
        let tilted = Witness(number: 1, information: "redis_version:7.0.15\r\nredis_mode:sentinel\r\nsentinel_tilt:1\r\n")
        #expect(obstacle { $0.sentinels = [Witness(number: 0), tilted] } == .noMajority)
    }

    @Test("sentinels that are at work, or about to be, are left to it") func busy() {
        #expect(obstacle { $0.sentinels[1].fields["flags"] = "s_down,master,disconnected" } == .decidersBusy)
        #expect(obstacle { $0.sentinels[1].fields["flags"] = "master,disconnected,failover_in_progress" } == .decidersBusy)
        #expect(obstacle { $0.sentinels[1].fields["last-ping-sent"] = "4800" } == .decidersBusy)
        #expect(obstacle { $0.sentinels[1].fields["last-ping-sent"] = "4700" } == nil)
    }

    @Test("only a later claim for another master counts") func claims() {
        for (epoch, expected) in [("5", LeadObstacle.Kind.otherLeader), ("3", nil)] {
            let found = obstacle {
                $0.sentinels[2].named = endpoint(2)
                $0.sentinels[2].fields["config-epoch"] = epoch
            }
            #expect(found == expected)
        }
    }

    @Test(
        "only tested kinds of sentinel hear the protocol",
        arguments: [
            ("redis_version:6.2.14", true), ("redis_version:8.8.0", true), ("redis_version:9.0.0", false), ("redis_version:6.3.4", false),
            ("redis_version:6.0.20", false), ("redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:9.1.0", true),
            ("redis_version:7.2.4\r\nserver_name:valkey\r\nvalkey_version:10.0.0", false), ("redis_version:7.2.4\r\nserver_name:other", false),
        ])
    func kinds(version: String, isTested: Bool) {
        let found = obstacle { $0.sentinels[2].information = "\(version)\r\nredis_mode:sentinel\r\nsentinel_tilt:0\r\n" }
        #expect(found == (isTested ? nil : .unknownKind))
    }

    @Test("a refused command stops it, at one sentinel or replica too") func refusals() {
        #expect(obstacle { $0.sentinels[2].vote = .error("NOPERM no") } == .commandRefused)
        #expect(obstacle { $0.replicas[1].refusal = ServerFailure(reply: "ERR unknown command 'CONFIG'") } == .commandRefused)
    }

    @Test("a replica that is not heard stops it, unless most sentinels miss it too") func unheardReplica() {
        for (missingCount, expected) in [(1, LeadObstacle.Kind.replicaSilent), (2, nil)] {
            let found = obstacle { scene in
                scene.silent = [endpoint(4)]
                for index in 0..<missingCount { scene.sentinels[index].missed = [4] }
            }
            #expect(found == expected)
        }
        #expect(obstacle { $0.sentinels[0].fields["num-slaves"] = "4" } == .replicaSilent)
    }

    @Test("an operator's pause or permit stops it") func heldByOperator() {
        #expect(obstacle { $0.isPaused = true } == .heldByOperator)
        #expect(obstacle { $0.replicas[1].allowsRestore = true } == .heldByOperator)
    }

    @Test("the successor is the sentinels' choice, and lacks nothing that is known") func choice() {
        #expect(successor(replica(3), replica(2)) == "10.0.1.2")
        #expect(successor(replica(2), replica(3, offset: 101)) == "10.0.1.3")
        #expect(successor(replica(2), replica(3, priority: 10)) == "10.0.1.3")
        #expect(successor(replica(2, offset: 99), replica(3, offset: 99)) == "replicas_behind")
        #expect(successor(replica(2, offset: 101), replica(3, priority: 10)) == "replicas_behind")
        #expect(successor(replica(2, offset: 101, priority: 0), replica(3)) == "replicas_behind")
        #expect(successor(replica(2, priority: 0), replica(3, offset: 900, history: "other")) == "no_replica")
    }

    @Test("a promotion that another leader has begun is finished") func unfinished() {
        #expect(successor(replica(2), promoted(3)) == "10.0.1.3")
        #expect(successor(replica(2, offset: 101), promoted(3)) == "replicas_behind")
        #expect(successor(promoted(2), promoted(3)) == "deciders_busy")
    }

    @Test("a replica that a quorum of the sentinels cannot reach is passed over") func outOfReach() {
        func successor(missedBy count: Int) -> String? {
            var scene = Scene()
            for index in 0..<count { scene.sentinels[index].missed = [2] }
            return try? Succession(among: scene.replicas, .position(position), isOutOfReach: scene.panel.wouldDepose).successor.host
        }
        #expect([successor(missedBy: 1), successor(missedBy: 2)] == ["10.0.1.2", "10.0.1.3"])
    }

    @Test("nothing is led while a role would not outlast a restart, or a restoration may be allowed") func ownInitiative() {
        #expect(obstacle { $0.replicas[1].keepsRole = false } == .rolesForgotten)
        #expect(obstacle { $0.replicas[0].allowsRestore = nil } == nil)
        #expect(obstacle { for index in 0...1 { $0.replicas[index].allowsRestore = nil } } == .replicaSilent)
    }

    /// - Parameter lost: the masters to which the others have no connection.
    private func clusterAction(
        ending: String, lost: Set<String>, cause: FailoverCause = .processEnded, change: (inout ClusterPanel) -> Void = { _ in }
    ) -> String {
        let ids = ["a", "b", "c", "d", "e"]
        var panel = ClusterPanel(on: ending, among: Set(ids), isElectionUnderWay: false)
        panel.reports = ids.filter { !lost.contains($0) }.map { voter in
            let lines = ids.enumerated().map { slot, id in
                "\(id) 10.0.3.\(slot):6379@16379 \(id == voter ? "myself," : "")master - 0 0 1 \(lost.contains(id) ? "dis" : "")connected \(slot)"
            }
            return ClusterReport(lines.joined(separator: "\n"))!
        }
        change(&panel)
        var evidence = FailoverEvidence(.cluster(panel))
        evidence.master = cause == .processEnded ? .refuses : .unasked
        evidence.replicas = [replica(2), replica(3, offset: 101)]
        var lead = FailoverLead(random: 0)
        _ = lead.began(cause, at: position, isCluster: true, now: 0)
        let action = lead.examined(evidence, now: 1)
        return lead.obstacle?.kind.rawValue ?? action.summary
    }

    @Test("in a cluster, a node that has just been replaced neither stands nor is replaced again") func recentElection() {
        #expect(clusterAction(ending: "b", lost: ["b"]) { $0.wasMasterDeposed = true } == "recent_failover")
        #expect(clusterAction(ending: "b", lost: ["b"]) { $0.deposedReplicas = [endpoint(3)] } == "recent_failover")
        #expect(clusterAction(ending: "b", lost: ["b"]) { $0.deposedReplicas = [endpoint(2)] } == "nominate 10.0.1.3 by force")
    }

    @Test("in a cluster, one election begins at a time, and only with a majority") func cluster() {
        #expect(clusterAction(ending: "b", lost: ["b"]) == "nominate 10.0.1.3 by force")
        #expect(clusterAction(ending: "b", lost: []) == "master_reached")
        #expect(clusterAction(ending: "b", lost: ["b", "c"]) == "nominate 10.0.1.3 by force")
        #expect(clusterAction(ending: "c", lost: ["b", "c"]) == "other_leader")
        #expect(clusterAction(ending: "b", lost: ["b", "c", "d"]) == "no_majority")
        // The offsets still move, and every instance must choose alike.
        #expect(clusterAction(ending: "b", lost: [], cause: .shutdown) == "nominate 10.0.1.2")
    }
}
