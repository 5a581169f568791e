import Fanout
import Forwarding
import RESP
import Routing
import Testing

@Suite("Requests that lose their link before they are sent whole") struct CutShortTests {
    @Test("a large one is sent twice at most, a small one until it runs", arguments: [(2 << 20, 2), (100, 4)])
    func attempts(size: Int, count: Int) throws {
        let links = RecordedLinks()
        let session = ClusterSession(links, links, ClusterMap(owners: Array(repeating: 0, count: HashSlot.count)))
        let request = CommandWriter.encode("SET", "k", String(repeating: "x", count: size))
        session.submit(request, now: 1)
        session.flush()
        for _ in 0..<3 where links.answers.isEmpty { session.returned([.resend(request)], replyHasBegun: false, from: 0, now: 2) }
        #expect(links.sent[0]?.utf8.count == count * request.count)
        #expect(links.answers.hasPrefix("-NOMASTER") == (count == 2))
    }
}
