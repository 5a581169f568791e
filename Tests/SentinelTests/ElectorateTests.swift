import Bytes
import Testing

@testable import Sentinel

/// Each letter is a sentinel.
@Suite("Who votes on a master") struct ElectorateTests {
    private struct Group {
        /// Those that answer.
        var living: String
        /// Whom each of them knows; nil for each other.
        var known: String?
        var lost = ""
        var quorum = 2
        var master = "ours"
    }

    private final class Driven {
        var electorate = Electorate(startWaitMilliseconds: 300, silenceMilliseconds: 2000)
        var seeds = Electorate.Seeds()
        var now = 0
        var isMasterServing = true

        init(seeds letters: String, of count: Int) {
            seeds.count = count
            lead(to: letters)
            seeds.original = seeds.sentinels
            seeds.successors = []
        }

        var result: String { "\(electorate.majority) of \(electorate.voters.map(\.text).sorted().joined())" }

        func lead(to letters: String, byName: Bool = false) {
            seeds.sentinels = Set(letters.map { SentinelID("\($0)") })
            seeds.named = byName ? seeds.sentinels : []
            seeds.original.formIntersection(seeds.sentinels)
            seeds.successors = byName ? [] : seeds.sentinels.subtracting(seeds.original)
        }

        func hear(_ groups: Group..., rounds: Int = 8) {
            for _ in 0..<rounds {
                now += 500
                for group in groups {
                    for letter in group.living { hear(letter, of: group) }
                }
            }
        }

        private func hear(_ letter: Character, of group: Group) {
            var report = SentinelReport(claim: claim(group.master, 1), quorum: group.quorum)
            let others = (group.known ?? group.living).filter { $0 != letter } + group.lost
            report.peers = others.map { SentinelPeer(endpoint: Endpoint(host: "\($0)", port: 26379), runID: "\($0)") }
            report.lostPeers = Set(group.lost.map { SentinelID("\($0)") })
            electorate.reported(report, by: SentinelID("\(letter)"), now: now)
            electorate.review(seeds, isMasterServing: isMasterServing, now: now)
        }
    }

    @Test("the sentinels' own quorum and peers say what a majority is") func majority() {
        let cases: [(Group, String)] = [
            (Group(living: "a", quorum: 1), "1 of a"),
            (Group(living: "a", quorum: SentinelQuorum(1).disarmed), "1 of a"),
            (Group(living: "a"), "2 of a"),
            (Group(living: "a", lost: "bc"), "2 of a"),
            (Group(living: "ab", lost: "c", quorum: 3), "2 of ab"),
            (Group(living: "ab", lost: "cde"), "3 of ab"),
            (Group(living: "abc", lost: "defg"), "3 of abc"),
            (Group(living: "abc", lost: "defg", quorum: 4), "4 of abc"),
            (Group(living: "abc", quorum: 99), "3 of abc"),
        ]
        for (group, expected) in cases {
            let driven = Driven(seeds: "a", of: 1)
            driven.hear(group)
            #expect(driven.result == expected, "\(group)")
        }
    }

    @Test("after the start wait, a sentinel speaks for peers that only it reaches, unless they are configured", arguments: [1, 3])
    func translatedAddresses(seedCount: Int) {
        let driven = Driven(seeds: "a", of: seedCount)
        driven.hear(Group(living: "a", known: "abc"), rounds: 1)
        #expect(driven.result == "2 of a")
        driven.hear(Group(living: "a", known: "abc"), rounds: 1)
        #expect(driven.result == (seedCount == 1 ? "1 of a" : "2 of a"))
    }

    @Test("a liar adds no sentinel, neither before the others have answered nor after a stall") func inventedPeers() {
        let driven = Driven(seeds: "abx", of: 3)
        driven.seeds.awaitedCount = 2
        driven.hear(Group(living: "xyz"))
        #expect(driven.result == "2 of x" && driven.electorate.peers.isEmpty)
        driven.seeds.awaitedCount = 0
        driven.hear(Group(living: "ab"), Group(living: "xyz"))
        driven.now += 60_000
        driven.hear(Group(living: "xyz"), rounds: 2)
        #expect(driven.result == "2 of abx")
    }

    @Test("a liar gets no further votes by changing its id") func changingID() {
        let driven = Driven(seeds: "ab", of: 3)
        for id in ["x", "y", "z"] {
            driven.lead(to: "ab" + id)
            driven.hear(Group(living: "ab"), Group(living: id, known: "xyz"), rounds: 1)
        }
        #expect(driven.result == "2 of abz")
    }

    @Test("a stray sentinel does not stand in for silent ones") func strayBesideSurvivor() {
        let driven = Driven(seeds: "abcx", of: 1)
        let stray = Group(living: "x", master: "theirs")
        driven.hear(Group(living: "abc"), stray)
        driven.hear(Group(living: "a", lost: "bc"), stray)
        #expect(driven.result == "3 of abcx")
    }

    @Test("one sentinel cannot declare the others gone", arguments: [1, 3]) func survivor(seedCount: Int) {
        let driven = Driven(seeds: String("abc".prefix(seedCount)), of: seedCount)
        driven.hear(Group(living: "abc"))
        driven.hear(Group(living: "a", quorum: 1), Group(living: "bc", known: "abc"))
        #expect(driven.result == "2 of abc")
        driven.hear(Group(living: "a", quorum: 1))
        #expect(driven.result == "2 of abc")
    }

    @Test("two sentinels can be replaced at once, and those that the configured ones do not know lose their votes") func replacement() {
        let driven = Driven(seeds: "abc", of: 3)
        driven.hear(Group(living: "abc"))
        driven.hear(Group(living: "ade"))
        #expect(driven.result == "2 of ade")
        driven.hear(Group(living: "bc", known: "abc"), Group(living: "ade"))
        #expect(driven.result == "2 of abc")
    }

    @Test("another installation at one configured address brings no peers, even while ours are silent") func reusedAddress() {
        let driven = Driven(seeds: "abc", of: 3)
        driven.hear(Group(living: "abc"))
        driven.lead(to: "abx")
        driven.isMasterServing = false
        driven.hear(Group(living: "xyz", master: "theirs"))
        #expect(driven.result == "3 of abcx")
    }

    @Test("strangers at all numeric seeds take over from sentinels that were there, and not from their silent successors", arguments: [false, true])
    func reusedSeeds(hasGroupMoved: Bool) {
        let driven = Driven(seeds: "abc", of: 3)
        for living in hasGroupMoved ? ["abc", "ade", "def"] : ["abc"] { driven.hear(Group(living: living)) }
        driven.lead(to: "xyz")
        driven.hear(Group(living: "xyz", master: "theirs"))
        #expect(driven.result == (hasGroupMoved ? "2 of def" : "2 of xyz"))
    }

    @Test("a group with a quorum of 1 does not shrink to one sentinel step by step") func shrinking() {
        let driven = Driven(seeds: "a", of: 1)
        for (living, lost) in [("abc", ""), ("ab", "c"), ("a", "bc")] { driven.hear(Group(living: living, lost: lost, quorum: 1)) }
        #expect(driven.result == "2 of ab")
    }

    @Test("a name overrules a living group, and an address does not", arguments: [true, false]) func otherGroup(isName: Bool) {
        let driven = Driven(seeds: "a", of: 1)
        driven.hear(Group(living: "abc"))
        driven.lead(to: "x", byName: isName)
        driven.hear(Group(living: "abc"), Group(living: "xyz", master: "theirs"))
        #expect(driven.result == (isName ? "2 of xyz" : "2 of abc"))
    }
}
