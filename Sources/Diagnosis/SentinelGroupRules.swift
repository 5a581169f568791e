import Bytes
import Observability
import Sentinel

/// Finds where the sentinels mistake who is who: each other, or the servers.
struct SentinelGroupRules {
    let pool: PoolEvidence
    let list: FindingList

    private var name: String { pool.settings.masterName }

    func apply() {
        checkAcquaintance()
        checkIdlers()
        checkProxies()
        checkSpellings()
        checkLostPeers()
        let reports = pool.reports
        guard !reports.isEmpty, !list.has(.noQuorum), !list.has(.machineLoss) else { return }
        if reports.allSatisfy({ $0.knownCount < 3 }) {
            list.add(.fewVoters, .notice, "with fewer than three sentinels, the loss of one prevents a failover", fix: ["Run three sentinels."])
        } else if reports.allSatisfy({ $0.votesNeeded == $0.knownCount && $0.knownCount >= reports.count }) {
            list.add(
                .fewVoters, .notice, "the quorum takes every sentinel, so the loss of one prevents a failover",
                fix: [.run("SENTINEL SET \(name) quorum \(reports[0].knownCount / 2 + 1)", after: "At each sentinel, run")])
        }
    }

    private func checkAcquaintance() {
        let answering = pool.sentinels.filter { $0.report != nil }
        let copies = Dictionary(grouping: answering, by: \.runID).filter { $0.key != nil && $0.value.count > 1 }.values
        for twins in copies.map({ $0.map(\.address).joined(separator: ", ") }).sorted() {
            list.add(
                .sentinelsApart, .warning, "the sentinels \(twins) have the same id, so they ignore each other",
                fix: ["Stop all but one of these sentinels.", "Remove the line `sentinel myid` from their files.", "Start them again."])
        }
        // After a failover, those that lag monitor another server.
        let informed = answering.filter { $0.report?.monitored == pool.topology.master?.endpoint }
        let lonely = informed.filter { $0.report?.knownCount ?? 0 < informed.count }
        guard copies.isEmpty, !lonely.isEmpty else { return }
        list.add(
            .sentinelsApart, .warning,
            "\(informed.count) sentinels monitor \(name), but \(lonely.map(\.address).joined(separator: ", ")) "
                + "\(lonely.count == 1 ? "does" : "do") not know all the others, so they may elect no leader, or several",
            fix: [
                "Give the sentinels' auth-user at the servers the rights +publish +subscribe &__sentinel__:hello. The sentinels meet on that channel.",
                "If the sentinels announce names, set resolve-hostnames yes at each.",
            ])
    }

    private func checkIdlers() {
        guard let report = pool.reports.first, let master = report.monitored else { return }
        let idlers = Set(pool.reports.flatMap(\.peers).filter { pool.idleSentinels.contains($0.id) }.map(\.endpoint.description))
        for idler in idlers.sorted() {
            list.add(
                .sentinelsApart, .warning, at: idler, "the sentinel \(idler) does not monitor \(name), but the others count on its vote",
                fix: [
                    .runThere("SENTINEL MONITOR \(name) \(master.host) \(master.port) \(report.quorum)"),
                    "Set the master's auth-pass and timers there.",
                ])
        }
    }

    private func checkProxies() {
        for address in pool.listedProxies {
            let steps: [Fix.Step] = [
                "Find the replica that is pointed at Mastergate or announces that address. Point it at the master, and let it announce its own address."
            ]
            list.add(
                .proxyListed, .warning, at: address, "the sentinels list Mastergate's port \(address) as a replica, and may try to promote it",
                fix: Fix(steps + Fix.Step.resetSentinels(of: pool, if: "Then,")))
        }
    }

    /// Once such a server is promoted, the sentinels tell it to follow itself.
    private func checkSpellings() {
        let twins = pool.reports.flatMap { Dictionary(grouping: $0.runIDs, by: \.value).values.filter { $0.count > 1 } }
        for spellings in twins.map({ $0.map(\.key.description).sorted() }).sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            guard !spellings.contains(where: { list.has(.proxyListed, at: $0) }) else { continue }
            list.add(
                .listedTwice, .warning, at: spellings[0],
                "the sentinels take \(spellings.joined(separator: " and ")) for different servers, and may tell that server to follow itself",
                fix: Fix(
                    ["Name each server in one way, in the line `sentinel monitor` and in replica-announce-ip."]
                        + Fix.Step.resetSentinels(of: pool, if: "Then,")))
        }
    }

    private func checkLostPeers() {
        guard pool.reports.contains(where: { !$0.lostPeers.isEmpty }) else { return }
        let areAllRunning: Bool = pool.reports.flatMap(\.lostPeers).allSatisfy { peer in
            pool.topology.sentinels.contains { $0.id == peer && $0.isAnswering }
        }
        let whileRunning: Fix = [
            .run("SENTINEL CONFIG SET sentinel-pass PASSWORD", after: "All sentinels run. If they have a password, go to each one and run"),
            "If the finding stays, check their sentinel-user, the addresses that they announce, and the network between them.",
        ]
        let whileMissing: Fix = Fix(
            ["Start the sentinels that are down.", .checkPeerLogin],
            fallback: Fix.Step.resetSentinels(of: pool, if: "Only if a sentinel is gone for good, then"))
        list.add(
            .deadSentinels, .warning, "the sentinels still count peers that do not answer, so a majority is harder to reach",
            lacking: [.sentinels], fix: areAllRunning ? whileRunning : whileMissing)
    }
}
