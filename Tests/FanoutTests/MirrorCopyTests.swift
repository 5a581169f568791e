import Forwarding
import RESP
import Routing
import Testing

@testable import Fanout

@Suite("What a mirror gets") struct MirrorCopyTests {
    private func copied(_ lines: String..., reply: String) -> [[UInt8]] {
        let routes = KeyRoutes([route("", to: 1), route("u:", to: 1, removes: true, mirror: 2)])
        let requests = lines.flatMap(encoded)
        let copy = MirrorCopy(requests.span, isTransaction: lines.count > 1, routes, .acrossPools, .init(), protocolVersion: 2, draw: 0)
        var sent: [UInt8] = []
        Array(reply.utf8).withUnsafeBytes { copy?.forEachDelivery(after: $0) { sent += $0.bytes } }
        return KeptRequest.all(in: sent.span)
    }

    @Test("Each command of a transaction goes by its own keys, if it has run")
    func transaction() {
        #expect(copied("INCR n", "SET u:1 x", "INCR u:1", reply: "*3\r\n:1\r\n+OK\r\n-ERR no\r\n") == ["MULTI", "SET 1 x", "EXEC"].map(encoded))
        #expect(copied("INCR n", "SET u:1 x", reply: "*-1\r\n").isEmpty)
    }

    @Test(
        "A command that blocks, or depends on chance or the clock, is copied by its result",
        arguments: [
            ("BLPOP u:a 0", "*-1\r\n", []), ("BLPOP u:a 0", "-ERR no\r\n", []), ("BRPOPLPUSH u:a u:b 0", "$-1\r\n", []),
            ("BLMOVE u:a u:b LEFT RIGHT 0", "$1\r\nv\r\n", ["LMOVE a b LEFT RIGHT"]),
            ("BLMPOP 0 2 LEFT u:a RIGHT COUNT 5", "*2\r\n$3\r\nu:a\r\n*1\r\n$1\r\nx\r\n", ["LMPOP 1 a RIGHT COUNT 1"]),
            ("SPOP u:a 2", "~1\r\n$1\r\nx\r\n", ["SREM a x"]), ("SPOP u:a 2", "*0\r\n", []),
            ("XADD u:a NOMKSTREAM * f v", "_\r\n", []), ("XADD u:a 1-1 f *", "$3\r\n1-1\r\n", ["XADD a 1-1 f *"]),
            ("XREAD BLOCK 0 BLOCK 1 STREAMS u:a 0", "*-1\r\n", ["XREAD STREAMS a 0"]),
            ("XCLAIM u:a g c 500 1-1 2-2 JUSTID", "*1\r\n$3\r\n2-2\r\n", ["XCLAIM a g c 0 2-2 JUSTID"]),
            ("MIGRATE h 1 u:a 0 5 AUTH COPY", "+OK\r\n", ["DEL a"]), ("MIGRATE h 1 u:a 0 5 COPY", "+OK\r\n", []),
        ] as [(String, String, [String])])
    func effects(line: String, reply: String, expected: [String]) { #expect(copied(line, reply: reply) == expected.map(encoded)) }

    @Test("An entry that XNACK SILENT has released is claimed, and not read as a new one")
    func released() {
        typealias Words = CommandEffect.Words
        let entry: ReplyValue = .array([.bulkString(Array("1-1".utf8)), .array([]), .integer(1_700_000_000_000), .integer(0)])
        let reply: ReplyValue = .array([.array([.bulkString(Array("s".utf8)), .array([entry])])])
        let read: Words = Words(texts: "XREADGROUP", "GROUP", "g", "c", "CLAIM", "0", "STREAMS", "s", ">")
        #expect(CommandEffect.groupRead.commands(for: read, after: reply).last == Words(texts: "XCLAIM", "s", "g", "c", "0", "1-1"))
    }

    @Test("A sample gets the time that the pool has given it")
    func samples() {
        typealias Words = CommandEffect.Words
        let added = CommandEffect.sample.commands(for: Words(texts: "TS.ADD", "k", "*", "1"), after: .integer(7))
        #expect(added == [Words(texts: "TS.ADD", "k", "7", "1")])
        let changed = CommandEffect.sampleChange.commands(for: Words(texts: "TS.INCRBY", "k", "1"), after: .integer(7))
        #expect(changed == [Words(texts: "TS.INCRBY", "k", "1", "TIMESTAMP", "7")])
    }

    @Test("The first key does not decide")
    func laterKeys() {
        #expect(copied("DEL n u:1", reply: ":2\r\n") == [encoded("DEL 1")])
        #expect(copied("BLPOP n u:1 0", reply: "*2\r\n$3\r\nu:1\r\n$1\r\nx\r\n") == [encoded("LPOP 1")])
        #expect(copied("BLPOP u:1 n 0", reply: "*2\r\n$1\r\nn\r\n$1\r\nx\r\n").isEmpty)
    }
}
