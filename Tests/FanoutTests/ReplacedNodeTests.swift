import Fanout
import Forwarding
import RESP
import Routing
import Testing

@Suite("Requests that wait for a node which is then replaced") struct ReplacedNodeTests {
    private let links = RecordedLinks()

    /// The key `a` belongs to the second master.
    private func map(_ first: Int, _ second: Int) -> ClusterMap {
        ClusterMap(owners: (0..<HashSlot.count).map { $0 < 8192 ? first : second }, addresses: ["h:0": 0, "h:1": 1, "h:2": 2])
    }

    @Test("the hold does not run while the client reads earlier replies") func slowReader() {
        let session = ClusterSession(links, links, map(0, 1))
        (links.closed, links.awaitsSlowReader) = ([1], true)
        session.submit(CommandWriter.encode("INCR", "a"), now: 1)
        session.pump(now: 5000)
        (links.closed, links.awaitsSlowReader) = ([], false)
        session.pump(now: 5010)
        #expect(links.answers == "" && links.sent[1] != nil)
    }

    @Test("a redirected one goes to the owner of its slot", arguments: ["MOVED", "ASK"]) func redirected(word: String) {
        let (session, request) = (ClusterSession(links, links, map(0, 1)), CommandWriter.encode("INCR", "a"))
        let error = Array("-\(word) 15495 h:0\r\n".utf8)
        session.submit(request, now: 1)
        session.flush()
        links.closed = [0]
        session.refused(request, by: error.span, from: 1, now: 2)
        session.mapChanged(map(2, 2), now: 3)
        #expect(links.sent[2]?.hasSuffix(String(decoding: request, as: UTF8.self)) == true)
    }

    @Test("a redirection to a former master is not followed, and the owner is not asked again at once") func formerMaster() {
        let (session, request) = (ClusterSession(links, links, map(0, 1)), CommandWriter.encode("INCR", "a"))
        let error = Array("-MOVED 15495 h:2\r\n".utf8)
        session.submit(request, now: 1)
        session.flush()
        links.sent = [:]
        session.refused(request, by: error.span, from: 1, now: 2)
        #expect(links.sent.isEmpty)
        session.pump(now: 20)
        #expect(links.sent == [1: String(decoding: request, as: UTF8.self)])
    }

    @Test("nodes that name each other are asked with pauses") func circle() {
        let (session, request) = (ClusterSession(links, links, map(0, 1)), CommandWriter.encode("INCR", "a"))
        session.submit(request, now: 1)
        session.flush()
        var hops = 0
        while hops < 100, let node = exchange(&links.sent, with: [:]).keys.first {
            let error = Array("-MOVED 15495 h:\(1 - node)\r\n".utf8)
            session.refused(request, by: error.span, from: node, now: 2)
            hops += 1
        }
        session.pump(now: 20)
        #expect(hops == 6 && links.sent.count == 1)
    }

    @Test("one that only prepares a link is done") func preparation() {
        let session = ClusterSession(links, links, map(0, 1))
        links.closed = [1]
        session.submit([(node: 1, request: CommandWriter.encode("CLIENT", "TRACKING", "ON"))], now: 1)
        session.mapChanged(map(0, 2), now: 2)
        #expect(links.answers == "+OK\r\n")
    }

    @Test("the part of a lost master finds its successor although its first slot has moved elsewhere") func firstSlotMoved() {
        let (session, request) = (ClusterSession(links, links, map(0, 1)), CommandWriter.encode("DBSIZE"))
        session.submit(request, now: 1)
        session.flush()
        (links.sent, links.closed) = ([:], [1])
        session.returned([.resend(request)], replyHasBegun: false, from: 1, now: 2)
        session.mapChanged(ClusterMap(owners: (0..<HashSlot.count).map { $0 <= 8192 ? 0 : 2 }), now: 3)
        #expect(Array(links.sent.keys) == [2])
    }

    @Test("the part of a lost master goes to its successor, unless that has a part of its own", arguments: [2, 0]) func part(successor: Int) {
        let (session, request) = (ClusterSession(links, links, map(0, 1)), CommandWriter.encode("DBSIZE"))
        session.submit(request, now: 1)
        session.flush()
        (links.sent, links.closed) = ([:], [1])
        session.returned([.resend(request)], replyHasBegun: false, from: 1, now: 2)
        session.mapChanged(map(0, successor), now: 3)
        #expect(Array(links.sent.keys) == (successor == 2 ? [2] : []))
        for node in Set([0, successor]) { Array(":5\r\n".utf8).withUnsafeBytes { session.received($0, ends: [4], from: node) } }
        #expect(links.answers == (successor == 2 ? ":10\r\n" : ":5\r\n"))
    }
}
