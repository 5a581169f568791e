import Bytes
import RESP
import Testing

@testable import Sentinel

@Suite("Peers that have not answered a sentinel") struct UnheardPeerTests {
    private func list(_ words: String) -> ReplyValue { .array(words.split(separator: " ").map { .bulkString(Array($0.utf8)) }) }

    /// A report with the peers x and y, which have no flag.
    private func report(waiting: Int, answered: Int) -> SentinelReport {
        let peers = ["x", "y"].map { list("ip \($0) port 1 runid \($0) flags sentinel last-ping-sent \(waiting) last-ok-ping-reply \(answered)") }
        return SentinelReport(
            master: list("ip m port 1 config-epoch 0 quorum 2"), address: list("m 1"), replicas: .array([list("ip r port 1 runid r flags slave")]),
            sentinels: .array(peers))
    }

    @Test("it does not speak for them", arguments: [(0, 500, 1), (30, 1030, 1), (900, 901, 2), (4000, 5000, 2)])
    func majority(waiting: Int, answered: Int, expected: Int) {
        var electorate = Electorate(startWaitMilliseconds: 0, silenceMilliseconds: 3000)
        var seeds = Electorate.Seeds()
        seeds.sentinels = [SentinelID("a")]
        seeds.count = 1
        electorate.reported(report(waiting: waiting, answered: answered), by: SentinelID("a"), now: 0)
        electorate.review(seeds, isMasterServing: true, now: 0)
        #expect(electorate.majority == expected)
    }

    @Test("a rescue does not wait for them beside a whole group", arguments: [("abc", 9000, true), ("abc", 0, false), ("a", 9000, false)])
    func rescue(living: String, waiting: Int, isReached: Bool) {
        var prospects = PromotionProspects()
        for name in "xy" + living {
            prospects.reported(report(waiting: waiting, answered: waiting + 500), by: SentinelID("\(name)"), askedAt: living.contains(name) ? 9 : 0)
        }
        prospects.forget(before: 9)
        #expect(prospects.isReached(Endpoint(host: "r", port: 1), .confirmed) == isReached)
    }
}
