import Routing
import Testing

@testable import Cluster

@Suite("What a mirror gets") struct MirrorCopyTests {
    private func copied(_ lines: String..., reply: String) -> [[UInt8]] {
        let routes = KeyRoutes([route("", to: 1), route("u:", to: 1, removes: true, mirror: 2)])
        let requests = lines.flatMap(encoded)
        let copy = MirrorCopy(requests.span, isTransaction: lines.count > 1, routes, .acrossPools, .init(), protocolVersion: 2, draw: 0)
        return copy?.deliveries(after: Array(reply.utf8)).flatMap(\.requests) ?? []
    }

    @Test("Each command of a transaction goes by its own keys, if it has run")
    func transaction() {
        #expect(copied("INCR n", "SET u:1 x", "INCR u:1", reply: "*3\r\n:1\r\n+OK\r\n-ERR no\r\n") == ["MULTI", "SET 1 x", "EXEC"].map(encoded))
        #expect(copied("INCR n", "SET u:1 x", reply: "*-1\r\n").isEmpty)
    }

    @Test("The first key does not decide")
    func laterKeys() {
        #expect(copied("DEL n u:1", reply: ":2\r\n") == [encoded("DEL 1")])
        #expect(copied("BLPOP n u:1 0", reply: "*2\r\n$3\r\nu:1\r\n$1\r\nx\r\n") == [encoded("LPOP 1")])
        #expect(copied("BLPOP u:1 n 0", reply: "*2\r\n$1\r\nn\r\n$1\r\nx\r\n").isEmpty)
    }
}
