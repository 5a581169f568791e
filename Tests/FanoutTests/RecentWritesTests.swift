import Bytes
import RESP
import Testing

@testable import Routing

@Suite("Which reads must find a write at the master") struct RecentWritesTests {
    private static let master = RecentWrites.Server(address: "10.0.0.1:6379")
    private let table = RecentWrites()
    private let link: LinkWrites

    init() { link = LinkWrites(to: Self.master, table, CommandCatalog()) }

    private func encoded(_ commands: String) -> [UInt8] {
        commands.split(separator: ";").flatMap { CommandWriter.encode($0.split(separator: " ").map { Array($0.utf8) }) }
    }

    private func send(_ commands: String, awaited: Int = 1, scriptsDeclareKeys: Bool = false) {
        let bytes = encoded(commands)
        link.sent(bytes.span, awaited: awaited, scriptsDeclareKeys: scriptsDeclareKeys, now: 100)
    }

    private func allows(_ reads: String, coveredUntil: Int = 500, master: RecentWrites.Server? = master) -> Bool {
        let bytes = encoded(reads)
        return ReadCheck(table, master: master, coveredUntil: coveredUntil, scriptsDeclareKeys: false).allows(bytes.span, .standard)
    }

    @Test(
        "a key counts from its request until the replica is past the reply",
        arguments: ["SET a cold", "MSET b cold a cold", "RENAME b a", "BLMOVE b a LEFT LEFT 0", "SORT b STORE a", "XGROUP CREATE a g 0"])
    func named(write: String) {
        send(write)
        #expect(!allows("GET a") && !allows("MGET cold a") && !allows("GET cold;GET a") && !allows("ZUNION 2 cold a"))
        #expect(!allows("EVAL_RO s 1 cold") && !allows("SORT_RO cold BY *") && !allows("GET a", master: nil))
        #expect(allows("GET cold") && allows("HGET cold a") && allows("GET cold", coveredUntil: 0))
        link.answered(awaited: 0, now: 200)
        #expect(!allows("GET a", coveredUntil: 200))
        #expect(allows("GET a;EVAL_RO s 1 cold", coveredUntil: 201))
    }

    @Test("unknown keys are all keys of one master", arguments: ["evalsha s 1 a", "FCALL f 0", "FLUSHDB", "SWAPDB 0 1", "NEW.COMMAND a"])
    func unknown(write: String) {
        let other = RecentWrites.Server(address: "10.0.0.2:6379")
        send(write)
        #expect(!allows("GET cold"))
        #expect(allows("GET cold", master: other) && allows("GET cold", master: nil))
        #expect(!allows("GET cold", coveredUntil: 0, master: other), "it may be the successor")
        link.answered(awaited: 0, now: 200)
        #expect(allows("GET cold"))
    }

    @Test("other commands write nothing") func harmless() {
        send("GET a;PING;PUBLISH a b;EVAL_RO s 1 a;WATCH a;CLIENT NEWS on;SCRIPT LOAD s")
        #expect(allows("GET a"))
    }

    @Test("declared keys are believed if there are any") func declared() {
        send("EVAL s 1 a cold", scriptsDeclareKeys: true)
        #expect(!allows("GET a") && allows("GET cold"))
        send("EVAL s 0", scriptsDeclareKeys: true)
        #expect(!allows("GET cold"))
    }

    @Test("writes end in turn on a link that is never idle") func pipeline() {
        send("SET a 1;SET b 1", awaited: 2)
        send("SET b 2", awaited: 3)
        link.answered(awaited: 1, now: 200)
        #expect(allows("GET a") && !allows("GET b"))
    }

    @Test("a queued write lasts until EXEC is answered") func transaction() {
        send("MULTI;SET a 1", awaited: 2)
        link.answered(awaited: 0, now: 200)
        send("EXEC")
        #expect(!allows("GET a"))
        link.answered(awaited: 0, now: 300)
        #expect(allows("GET a"))
    }

    @Test("requests may be cut anywhere") func pieces() {
        let bytes = encoded("SET a *1\r\n$5\r\nMULTI\r\n;SET b 1")
        for cut in 1..<bytes.count {
            link.sent(bytes.span.extracting(0..<cut), awaited: 2, scriptsDeclareKeys: false, now: 100)
            link.sent(bytes.span.extracting(cut..<bytes.count), awaited: 2, scriptsDeclareKeys: false, now: 100)
            #expect(!allows("GET a") && !allows("GET b"))
            link.answered(awaited: 0, now: 200)
            #expect(allows("MGET a b"))
        }
    }

    @Test("a write without a reply is given time", arguments: [0, 1]) func unanswered(awaited: Int) {
        send("SET a 1", awaited: awaited)
        if awaited > 0 { link.abandoned(now: 100) }
        #expect(!allows("GET a"))
        #expect(allows("GET a", coveredUntil: 101 + LinkWrites.unansweredMilliseconds))
    }

    @Test("too many keys in flight count as all, and afterwards few others seem written") func bounds() {
        let keys = (0..<20_000).map { "hot:\($0)" }
        for part in [keys[..<10_000], keys[10_000...]] {
            send("DEL " + part.joined(separator: " "))
            link.answered(awaited: 0, now: 500)
        }
        #expect((0..<2000).count { !allows("GET cold:\($0)") } < 70)
        send("DEL " + keys.joined(separator: " "))
        #expect(!allows("GET cold", coveredUntil: 700))
        link.answered(awaited: 0, now: 600)
        #expect(allows("MGET cold hot:1", coveredUntil: 700))
    }
}
