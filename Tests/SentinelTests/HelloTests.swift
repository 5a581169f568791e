import Bytes
import Sentinel
import Testing

@Suite("Hellos on a server's channel") struct HelloTests {
    private let old = claim("a", 1)
    private let new = claim("b", 2)

    @Test("a hello is parsed as sentinels write it, and anything else is refused")
    func parsing() {
        let hello = SentinelHello("10.0.0.5,26379,5a48db201faa02376b8b8f4cc8a7d9a998c18f06,7,mymaster,10.0.0.2,6380,7")
        #expect(hello?.runID == "5a48db201faa02376b8b8f4cc8a7d9a998c18f06")
        #expect(hello?.masterName == "mymaster")
        #expect(hello?.claim == MasterClaim(Endpoint(host: "10.0.0.2", port: 6380), epoch: 7))
        #expect(SentinelHello("::1,26379,x,7,m,fd00::2,6380,7")?.claim.endpoint == Endpoint(host: "fd00::2", port: 6380))
        for text in [
            "", "hello", "a,1,x,1,m,b,0,1", "a,1,x,1,m,b,70000,1", "a,1,x,1,m,b,1,-1", "a,1,x,1,,b,1,1", "a,1,x,1,m,,1,1", "a,1,x,1,m,b,1",
            "a,1,x,1,m,b,1,1,1",
        ] {
            #expect(SentinelHello(text) == nil, "\(text)")
        }
    }

    @Test("the session authenticates, subscribes, and returns the hellos, however the bytes are split", arguments: [1, 7, 1000])
    func session(piece: Int) throws {
        var session = HelloSession()
        let opening = session.opened(user: bytes("u"), password: bytes("p"))
        #expect(String(decoding: opening, as: UTF8.self).hasSuffix("*2\r\n$9\r\nSUBSCRIBE\r\n$18\r\n__sentinel__:hello\r\n"))
        #expect(String(decoding: opening, as: UTF8.self).hasPrefix("*3\r\n$4\r\nAUTH\r\n"))
        let wire = bytes(
            "+OK\r\n" + array([bulk("subscribe"), bulk("__sentinel__:hello"), ":1\r\n"])
                + list("message", "__sentinel__:hello", "10.0.0.5,26379,x,7,mymaster,10.0.0.2,6380,7")
                + list("message", "__sentinel__:hello", "forged")
                + list("pong", ""))
        var hellos: [SentinelHello] = []
        for start in stride(from: 0, to: wire.count, by: piece) {
            try wire[start..<min(wire.count, start + piece)].withUnsafeBytes { hellos += try session.received($0).hellos }
        }
        #expect(hellos.map(\.claim) == [MasterClaim(Endpoint(host: "10.0.0.2", port: 6380), epoch: 7)])
    }

    @Test("if no sentinel answers, a hello with a higher epoch leads to a ROLE query, whose answer decides")
    func unanswered() {
        var watched = Watched(adopted: old)
        _ = watched.passes(10)
        let heard1 = watched.agreement.helloReceived(new, now: watched.now)
        #expect(heard1.isEmpty)
        #expect(watched.passes(100).isEmpty)
        #expect(watched.passes(100) == [.probe(new)])
        #expect(watched.roleIs(new, master: false).isEmpty)
        #expect(watched.passes(60) == [.probe(new)])
        #expect(watched.roleIs(new, master: true) == [.adopt(new)])
        #expect(watched.passes(500).isEmpty)
    }

    @Test("a majority of sentinels that answers later overrules the hello")
    func overruled() {
        var watched = Watched(adopted: old)
        _ = watched.passes(10)
        _ = watched.agreement.helloReceived(new, now: watched.now)
        #expect(watched.reports("s1", old).isEmpty)
        #expect(watched.reports("s2", old).isEmpty)
        #expect(watched.passes(400).isEmpty)
        #expect(watched.agreement.adopted == old)
    }

    @Test("one sentinel that still names the old master does not overrule the hello, and one that confirms it makes it an ordinary claim")
    func minority() {
        var watched = Watched(adopted: old)
        _ = watched.passes(10)
        _ = watched.agreement.helloReceived(new, now: watched.now)
        #expect(watched.reports("s1", old).isEmpty)
        #expect(watched.passes(200) == [.probe(new)])
        var other = Watched(adopted: old)
        _ = other.agreement.helloReceived(new, now: other.now)
        #expect(other.reports("s1", new) == [.probe(new)])
    }

    @Test("a hello counts only if its epoch is higher, and only once there is a master")
    func notNews() {
        var watched = Watched(adopted: claim("a", 5))
        for claim in [claim("b", 5), claim("b", 4)] {
            let heard2 = watched.agreement.helloReceived(claim, now: watched.now)
            #expect(heard2.isEmpty)
            #expect(watched.passes(300).isEmpty)
        }
        var fresh = Watched()
        let heard3 = fresh.agreement.helloReceived(new, now: fresh.now)
        #expect(heard3.isEmpty)
        #expect(fresh.passes(250).isEmpty)
    }
}

@Suite("Confirmation time for the lease") struct LeaseTests {
    private let master = claim("a", 1)

    @Test("the time is that of the last confirmation by a majority")
    func majority() {
        var watched = Watched(adopted: master)
        _ = watched.passes(1000)
        #expect(watched.agreement.confirmedAt == 0)
        _ = watched.reports("s1", master)
        #expect(watched.agreement.confirmedAt == 0)
        _ = watched.passes(200)
        _ = watched.reports("s2", master)
        #expect(watched.agreement.confirmedAt == 1000)
        _ = watched.passes(300)
        _ = watched.reports("s3", master)
        #expect(watched.agreement.confirmedAt == 1200)
        _ = watched.reports("s2", claim("b", 1))
        #expect(watched.agreement.confirmedAt == 1000)
    }

    @Test("there is none without a master, or if too few sentinels have ever named it")
    func none() {
        #expect(Watched().agreement.confirmedAt == nil)
        var watched = Watched(adopted: master)
        _ = watched.agreement.sentinelsBecameKnown(Set((1...7).map { SentinelID("s\($0)") }), now: 0)
        #expect(watched.agreement.adopted == master)
        #expect(watched.agreement.confirmedAt == nil)
    }
}

@Suite("Time until a dead master is noticed") struct NoticingTimeTests {
    private func time(_ told: Int...) -> NoticingTime {
        var time = NoticingTime()
        for (index, milliseconds) in told.enumerated() { time.said(milliseconds, by: SentinelID("\(index)")) }
        return time
    }

    @Test("commands wait for 10 s longer than most sentinels need, if that is more than configured")
    func needed() {
        #expect(time().needed == nil)
        #expect(time(1200, 1200, 1200).needed == 11_200)
        #expect(time(30_000, 30_000, 30_000).needed == 40_000)
    }

    @Test("a lying sentinel changes nothing, and no wait is endless")
    func liars() {
        #expect(time(30_000, .max, 30_000).needed == 40_000)
        #expect(time(30_000, .min, 30_000).needed == 40_000)
        #expect(time(.max).needed == 120_000)
        #expect(time(.min).needed == 10_000)
        var time = time(.max, 1200)
        time.keep([SentinelID("1")])
        #expect(time.milliseconds == 1200)
    }
}

@Suite("Hints of a promotion") struct PromotionHintTests {
    @Test("the wait begins when the leader has chosen a replica, and ends if the failover is aborted")
    func hints() {
        func hint(_ channel: String) -> PromotionHint? { PromotionHint(SentinelEvent(channel: channel, payload: "slave x 1 2 @ mymaster 1 2")) }
        #expect(hint("+selected-slave") == .begins)
        #expect(hint("+failover-state-send-slaveof-noone") == .begins)
        for name in ["-failover-abort-slave-timeout", "-failover-abort-no-good-slave", "-failover-abort-not-elected"] {
            #expect(hint(name) == .isGivenUp)
        }
        for name in ["+failover-state-wait-promotion", "+promoted-slave"] {
            #expect(hint(name) == .isUnderWay(Endpoint(host: "1", port: 2)))
            for payload in ["slave x 1 0 @ m 1 2", "slave x 1 65536 @ m 1 2", "slave x", "master m 1 2", ""] {
                #expect(PromotionHint(SentinelEvent(channel: name, payload: payload)) == nil)
            }
        }
        for name in ["+odown", "+switch-master", "+try-failover", "+slave"] { #expect(hint(name) == nil) }
        // The events that begin and end it are among the subscribed ones.
        for name in ["+selected-slave", "+failover-state-send-slaveof-noone", "-failover-abort-slave-timeout"] {
            #expect(SentinelEvent.channels.contains(name))
        }
    }

    @Test("an event names the master concerned; a switch names the old one")
    func masters() {
        func master(_ channel: String, _ payload: String) -> String? { SentinelEvent(channel: channel, payload: payload).masterAddress?.description }
        #expect(master("+switch-master", "mymaster 127.0.0.1 6379 127.0.0.1 6380") == "127.0.0.1:6379")
        #expect(master("+switch-master", "mymaster 127.0.0.1") == nil)
        #expect(master("+promoted-slave", "slave 127.0.0.1:6380 127.0.0.1 6380 @ mymaster 127.0.0.1 6379") == "127.0.0.1:6379")
        #expect(master("-role-change", "master mymaster 127.0.0.1 6379 new reported role is slave") == "127.0.0.1:6379")
        #expect(master("+tilt", "#tilt mode entered") == nil)
    }

    @Test("only events about the master itself are signs of trouble")
    func signs() {
        func isSign(_ channel: String, _ payload: String) -> Bool { SentinelEvent(channel: channel, payload: payload).isSignOfTrouble }
        #expect(isSign("+sdown", "master mymaster 127.0.0.1 6379"))
        #expect(!isSign("+sdown", "slave 127.0.0.1:6380 127.0.0.1 6380 @ mymaster 127.0.0.1 6379"))
        #expect(isSign("+switch-master", "mymaster 127.0.0.1 6379 127.0.0.1 6380"))
        #expect(!isSign("+slave", "slave 127.0.0.1:6380 127.0.0.1 6380 @ mymaster 127.0.0.1 6379"))
        #expect(!isSign("+sentinel", "sentinel x 127.0.0.1 26379 @ mymaster 127.0.0.1 6379"))
    }
}
