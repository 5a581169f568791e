import Bytes
import Testing

@testable import Sentinel

@Suite("Which sentinel may be asked for a failover") struct PromotionProspectsTests {
    private let master = MasterClaim(Endpoint(host: "master", port: 1), epoch: 1)

    private func replica(_ host: String, offset: UInt64, priority: Int = 100, linkDown: Int = 0) -> ReplicaState {
        ReplicaState(
            endpoint: Endpoint(host: host, port: 1), flags: ["slave"], isLinkUp: false, offset: offset, priority: priority,
            linkDownMilliseconds: linkDown)
    }

    /// - Parameter predecessor: the server that another sentinel still monitors, because it is finishing a failover.
    private func mayAsk(among replicas: [ReplicaState], for successors: [String]?, predecessor: String? = nil) -> Bool {
        var report = SentinelReport()
        report.claim = master
        report.monitored = master.endpoint
        report.downAfterMilliseconds = 1000
        report.replicas = replicas
        var prospects = PromotionProspects()
        prospects.reported(report, by: SentinelID("asked"), askedAt: 0)
        if let predecessor {
            report.monitored = Endpoint(host: predecessor, port: 1)
            report.flags = ["failover_in_progress"]
            prospects.reported(report, by: SentinelID("finishing"), askedAt: 0)
        }
        let endpoints = successors.map { Set($0.map { Endpoint(host: $0, port: 1) }) }
        return prospects.leaders(replacing: master, byOneOf: endpoints) == [SentinelID("asked")]
    }

    @Test("none that would promote a replica without the writes") func choice() {
        let whole = replica("whole", offset: 9)
        #expect(mayAsk(among: [whole, replica("behind", offset: 8)], for: ["whole"]))
        #expect(!mayAsk(among: [whole, replica("behind", offset: 8, priority: 1)], for: ["whole"]))
        #expect(!mayAsk(among: [whole, replica("restarted", offset: 9)], for: ["whole"]))
        #expect(!mayAsk(among: [replica("whole", offset: 9, linkDown: 11_000), replica("empty", offset: 0)], for: ["whole"]))
    }

    @Test("a replica's age counts from the time at which the sentinel says that the master went down") func downTime() {
        var report = SentinelReport(flags: ["s_down"], downAfterMilliseconds: 1000, reachedAgoMilliseconds: 20_000)
        let old = replica("old", offset: 9, linkDown: 20_000)
        #expect(!report.isTooOld(old))
        report.downMilliseconds = 10
        #expect(report.isTooOld(old))
    }

    @Test("the last replica is remembered through a reset of the sentinels, and then forgotten") func lastReplica() {
        var prospects = PromotionProspects()
        var view = ReplicaView()
        for (now, isListed, expectedCount) in [(0, true, 1), (1000, false, 1), (12_000, false, 1), (17_000, false, 0)] {
            let report = SentinelReport(claim: master, monitored: master.endpoint, replicas: isListed ? [replica("last", offset: 9)] : [])
            prospects.reported(report, by: SentinelID("only"), askedAt: now)
            view.update(for: master.endpoint, by: prospects, isKnown: { _ in true }, now: now)
            #expect(view.all.count == expectedCount)
        }
    }

    @Test("one that trusts no replica only if no other one does") func lateStarter() {
        var prospects = PromotionProspects()
        for (name, linkDown) in [("late", 11_000), ("survivor", 0)] {
            var report = SentinelReport()
            report.claim = master
            report.monitored = master.endpoint
            report.downAfterMilliseconds = 1000
            report.replicas = [replica("whole", offset: 9, linkDown: linkDown)]
            prospects.reported(report, by: SentinelID(name), askedAt: 0)
            #expect(prospects.leaders(replacing: master, byOneOf: [Endpoint(host: "whole", port: 1)]) == [SentinelID(name)])
        }
    }

    @Test("none that would promote the server which an unfinished failover replaces") func unfinished() {
        let former = replica("former", offset: 0)
        #expect(mayAsk(among: [former], for: ["former"]))
        #expect(!mayAsk(among: [former], for: ["former"], predecessor: "former"))
        #expect(!mayAsk(among: [former], for: nil, predecessor: "former"))
        #expect(mayAsk(among: [former, replica("whole", offset: 9)], for: ["former", "whole"], predecessor: "former"))
    }
}
