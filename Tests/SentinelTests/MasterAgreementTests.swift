import Testing

@testable import Sentinel

@Suite("Agreement: the first master") struct FirstMasterTests {
    private let first = claim("a", 1)

    @Test("the first master is queried as soon as a majority names it; a hanging sentinel costs no time")
    func majority() {
        var watched = Watched()
        #expect(watched.reports("s1", first).isEmpty)
        #expect(watched.reports("s2", first) == [.quorumReached(answering: 2, known: 3), .probe(first)])
        #expect(watched.agreement.adopted == nil)
        #expect(watched.roleIs(first, master: true) == [.adopt(first)])
        #expect(watched.agreement.adopted == first)
    }

    @Test("less than a majority can never choose the first master")
    func minority() {
        var watched = Watched(5)
        #expect(watched.reports("s3", first).isEmpty)
        #expect(watched.reports("s4", first).isEmpty)
        #expect(watched.passes(1000, saying: ["s3": first, "s4": first]).isEmpty)
        #expect(watched.reports("s1", first) == [.quorumReached(answering: 3, known: 5), .probe(first)])
    }

    @Test("a sentinel that names a replica of the others as its master is not believed against one of them")
    func loneSentinel() {
        var watched = Watched()
        _ = watched.reports("s1", claim("b", 0), replicas: [])
        #expect(watched.reports("s2", first) == [.quorumReached(answering: 2, known: 3)])
        #expect(watched.reports("s3", first) == [.probe(first)])
    }

    @Test("the highest epoch wins from the start, even if only one sentinel reports it")
    func highest() {
        var watched = Watched()
        #expect(watched.reports("s1", claim("b", 2)).isEmpty)
        #expect(watched.reports("s2", first).last == .probe(claim("b", 2)))
        #expect(watched.reports("s3", first).isEmpty)
    }

    @Test("several servers in the first epoch need a majority to decide")
    func conflict() {
        var watched = Watched()
        #expect(watched.reports("s1", claim("b", 1)).isEmpty)
        #expect(watched.reports("s2", first) == [.quorumReached(answering: 2, known: 3)])
        #expect(watched.passes(400).isEmpty)
        #expect(watched.reports("s3", first) == [.probe(first)])
    }

    @Test("if no sentinel knows the master, none is adopted")
    func unknown() {
        var watched = Watched()
        for sentinel in ["s1", "s2", "s3"] { #expect(watched.reports(sentinel, nil).allSatisfy { $0 == .quorumReached(answering: 2, known: 3) }) }
        #expect(watched.passes(1000).isEmpty)
        #expect(watched.reports("s1", first) == [.probe(first)])
    }

    @Test("a missing majority is not reported before newly known sentinels have had time to answer", arguments: [false, true])
    func justKnown(answers: Bool) {
        var watched = Watched(1)
        #expect(watched.reports("s1", first) == [.quorumReached(answering: 1, known: 1), .probe(first)])
        _ = watched.roleIs(first, master: true)
        #expect(watched.agreement.sentinelsBecameKnown([SentinelID("s1"), SentinelID("s2")], now: watched.now).isEmpty)
        #expect(watched.passes(950, saying: ["s1": first]).isEmpty)
        if answers { #expect(watched.reports("s2", first).isEmpty) }
        let actions = watched.passes(1000, saying: answers ? ["s1": first, "s2": first] : ["s1": first])
        #expect(actions == (answers ? [] : [.quorumLost(answering: 1, known: 2)]))
    }

    @Test("at startup they have the same time, however long connecting takes")
    func slowStart() {
        var timing = MasterAgreement.Timing()
        timing.answerMilliseconds = 5000
        var agreement = MasterAgreement(timing: timing, now: 0)
        #expect(agreement.sentinelsBecameKnown([SentinelID("s1")], now: 0).isEmpty)
        #expect(agreement.timePassed(now: 4999).isEmpty)
        #expect(agreement.timePassed(now: 5000) == [.quorumLost(answering: 0, known: 1)])
    }

    @Test("reports from unknown sentinels are ignored")
    func stranger() {
        var watched = Watched()
        #expect(watched.reports("s9", first).isEmpty)
        #expect(watched.passes(400).isEmpty)
        #expect(watched.agreement.fresh(watched.now).count == 0)
    }
}

@Suite("Agreement: confirmation by ROLE") struct RoleConfirmationTests {
    private let next = claim("b", 2)

    @Test("a candidate that says it is not a master is asked again after a pause")
    func refused() {
        var watched = Watched(adopted: claim("a", 1))
        #expect(watched.reports("s1", next) == [.probe(next)])
        #expect(watched.roleIs(next, master: false).isEmpty)
        #expect(watched.passes(49).isEmpty)
        #expect(watched.passes(1) == [.probe(next)])
        #expect(watched.roleIs(next, master: true) == [.adopt(next)])
    }

    @Test("a candidate that does not answer is asked again after a timeout")
    func silent() {
        var watched = Watched(adopted: claim("a", 1))
        #expect(watched.reports("s1", next) == [.probe(next)])
        #expect(watched.passes(999).isEmpty)
        #expect(watched.passes(1) == [.probe(next)])
    }

    @Test("an answer counts only for the server that was asked, and only while it is still a candidate")
    func outdated() {
        var watched = Watched(adopted: claim("a", 1))
        #expect(watched.roleIs(next, master: true).isEmpty)
        #expect(watched.reports("s1", next) == [.probe(next)])
        #expect(watched.roleIs(claim("b", 3), master: true).isEmpty)
        #expect(watched.reports("s2", claim("c", 3)) == [.suspend(claim("a", 1)), .probe(claim("c", 3))])
        #expect(watched.roleIs(next, master: true).isEmpty)
        #expect(watched.agreement.adopted == claim("a", 1))
        #expect(watched.roleIs(claim("c", 3), master: true) == [.adopt(claim("c", 3))])
    }

    @Test("a candidate is dropped if the only sentinel that named it has gone silent")
    func witness() {
        var watched = Watched(adopted: claim("a", 1))
        #expect(watched.reports("s1", next) == [.probe(next)])
        let others: [String: MasterClaim?] = ["s2": claim("a", 1), "s3": claim("a", 1)]
        #expect(watched.passes(2100, saying: others).contains(.probe(next)))
        #expect(watched.roleIs(next, master: true).isEmpty)
        #expect(watched.agreement.adopted == claim("a", 1))
    }
}

@Suite("Agreement: epochs") struct EpochTests {
    private let first = claim("a", 1)

    @Test("a higher epoch wins even from a single sentinel, once its server says that it is a master")
    func higher() {
        var watched = Watched(adopted: first)
        #expect(watched.reports("s3", claim("b", 2)) == [.probe(claim("b", 2))])
        #expect(watched.agreement.adopted == first)
        #expect(watched.roleIs(claim("b", 2), master: true) == [.adopt(claim("b", 2))])
        #expect(watched.reports("s1", first).isEmpty)
        #expect(watched.reports("s2", claim("b", 2)).isEmpty)
    }

    @Test("the same server with a newer epoch is adopted again if a majority reports it, without a suspension")
    func sameServer() {
        var watched = Watched(adopted: first)
        #expect(watched.reports("s1", claim("a", 2)).isEmpty)
        #expect(watched.reports("s2", claim("a", 2)) == [.probe(claim("a", 2))])
        #expect(!watched.agreement.isSuspended)
        #expect(watched.roleIs(claim("a", 2), master: true) == [.adopt(claim("a", 2))])
    }

    @Test("another server in the same epoch needs a majority")
    func equal() {
        var watched = Watched(adopted: first, sentinels: 5)
        #expect(watched.reports("s1", claim("b", 1)).isEmpty)
        #expect(watched.reports("s2", claim("b", 1)).isEmpty)
        #expect(watched.reports("s3", claim("c", 1)).isEmpty)
        #expect(watched.reports("s3", claim("b", 1)) == [.probe(claim("b", 1))])
        #expect(watched.roleIs(claim("b", 1), master: true) == [.adopt(claim("b", 1))])
        #expect(watched.reports("s4", first).isEmpty)
    }

    @Test("two servers in a higher epoch need a majority to decide")
    func higherConflict() {
        var watched = Watched(adopted: first)
        #expect(watched.reports("s1", claim("b", 2)) == [.probe(claim("b", 2))])
        #expect(watched.reports("s2", claim("c", 2)).isEmpty)
        #expect(watched.roleIs(claim("b", 2), master: true).isEmpty)
        #expect(watched.agreement.adopted == first)
        #expect(watched.reports("s3", claim("c", 2)).contains(.probe(claim("c", 2))))
    }

    @Test("a lower epoch is ignored while any sentinel reports the newer one")
    func lower() {
        var watched = Watched(adopted: claim("b", 2))
        let old: [String: MasterClaim?] = ["s1": first, "s2": first, "s3": claim("b", 2)]
        #expect(watched.passes(10_000, saying: old).isEmpty)
        #expect(watched.agreement.adopted == claim("b", 2))
    }

    @Test("a lower epoch that a majority reports for three seconds, and nobody a newer one, is accepted (REMOVE and MONITOR)")
    func monitoredAnew() {
        var watched = Watched(adopted: claim("b", 7))
        let anew = claim("c", 0)
        let all: [String: MasterClaim?] = ["s1": anew, "s2": anew, "s3": anew]
        for sentinel in all.keys { #expect(watched.reports(sentinel, anew).isEmpty) }
        #expect(watched.passes(2950, saying: all).isEmpty)
        #expect(watched.passes(50, saying: all) == [.probe(anew)])
        #expect(watched.roleIs(anew, master: true) == [.adopt(anew)])
    }

    @Test("the three seconds start again if the newer epoch is reported once more or the majority is lost")
    func interrupted() {
        for interruption in [claim("b", 7), claim("d", 0)] {
            var watched = Watched(adopted: claim("b", 7))
            let anew = claim("c", 0)
            let two: [String: MasterClaim?] = ["s1": anew, "s2": anew]
            _ = watched.reports("s3", nil)
            _ = watched.reports("s1", anew)
            #expect(watched.reports("s2", anew).isEmpty)
            #expect(watched.passes(2500, saying: two).isEmpty)
            #expect(watched.reports("s2", interruption).isEmpty)
            #expect(watched.reports("s2", anew).isEmpty)
            #expect(watched.passes(2950, saying: two).isEmpty)
            #expect(watched.passes(50, saying: two) == [.probe(anew)])
        }
    }
}

@Suite("Agreement: the adopted master") struct MasterInForceTests {
    private let first = claim("a", 1)

    @Test("a master that a majority considers replaced is suspended once, until its successor confirms")
    func suspension() {
        var watched = Watched(adopted: first)
        #expect(watched.reports("s1", claim("b", 2)) == [.probe(claim("b", 2))])
        #expect(watched.roleIs(claim("b", 2), master: false).isEmpty)
        #expect(watched.reports("s2", claim("b", 2)) == [.suspend(first)])
        #expect(watched.agreement.isSuspended)
        #expect(watched.agreement.adopted == first)
        #expect(watched.reports("s3", claim("b", 2)).isEmpty)
        #expect(watched.passes(50) == [.probe(claim("b", 2))])
        #expect(watched.roleIs(claim("b", 2), master: true) == [.adopt(claim("b", 2))])
        #expect(!watched.agreement.isSuspended)
    }

    @Test("a suspended master is used again if a majority names it again and it says that it is a master")
    func reprieve() {
        var watched = Watched(adopted: first)
        _ = watched.reports("s1", claim("b", 2))
        _ = watched.reports("s2", claim("b", 2))
        #expect(watched.agreement.isSuspended)
        // The sentinels lost their state: they were restarted with an old configuration.
        #expect(watched.reports("s1", first).allSatisfy { $0 == .probe(claim("b", 2)) })
        #expect(watched.reports("s2", first) == [.probe(first)])
        #expect(watched.roleIs(first, master: true) == [.adopt(first)])
        #expect(!watched.agreement.isSuspended)
    }

    @Test("if no sentinel knows a master any longer, the last one stays")
    func nils() {
        var watched = Watched(adopted: first)
        #expect(watched.passes(10_000, saying: ["s1": nil, "s2": nil, "s3": nil]).isEmpty)
        #expect(watched.agreement.adopted == first)
        #expect(!watched.agreement.isSuspended)
    }

    @Test("losing and regaining the majority of answering sentinels is reported once each")
    func quorum() {
        var watched = Watched(adopted: first)
        #expect(watched.passes(2000).isEmpty)
        #expect(watched.passes(1) == [.quorumLost(answering: 0, known: 3)])
        #expect(watched.passes(5000).isEmpty)
        #expect(watched.reports("s1", first).isEmpty)
        #expect(watched.reports("s2", first) == [.quorumReached(answering: 2, known: 3)])
        #expect(watched.reports("s3", first).isEmpty)
        #expect(watched.agreement.adopted == first)
    }

    @Test("sentinels that never answer are reported only after a while")
    func silentStart() {
        var watched = Watched()
        #expect(watched.passes(1999).isEmpty)
        #expect(watched.passes(1) == [.quorumLost(answering: 0, known: 3)])
        #expect(watched.passes(1).isEmpty)
    }

    @Test("the reports of sentinels that are no longer known are ignored")
    func forgotten() {
        var watched = Watched(adopted: first)
        #expect(watched.agreement.majority == 2)
        #expect(watched.agreement.agreeingCount(now: 0) == 3)
        #expect(watched.agreement.sentinelsBecameKnown([SentinelID("s1")], now: 0).isEmpty)
        #expect(watched.agreement.known.count == 1)
        #expect(watched.agreement.majority == 1)
        #expect(watched.agreement.fresh(0).count == 1)
        #expect(watched.reports("s2", claim("b", 2)).isEmpty)
        let four = Set((1...4).map { SentinelID("s\($0)") })
        #expect(watched.agreement.sentinelsBecameKnown(four, now: 0).isEmpty)
        #expect(watched.passes(1000, saying: ["s1": first]) == [.quorumLost(answering: 1, known: 4)])
        #expect(watched.agreement.majority == 3)
    }

    @Test("sentinels agree if they recently named the adopted server")
    func agreeing() {
        var watched = Watched(adopted: first)
        _ = watched.passes(1500)
        _ = watched.reports("s1", claim("a", 0))
        _ = watched.reports("s2", claim("z", 0))
        #expect(watched.agreement.agreeingCount(now: watched.now) == 2)
        #expect(watched.agreement.agreeingCount(now: 2001) == 1)
        #expect(watched.agreement.fresh(2001).count == 2)
    }
}
