import Cluster
import RESP
import Testing

@Suite("Shortcuts") struct ShortcutTests {
    private func shortcut(_ lines: [String], _ map: ClusterMap) -> Shortcut? {
        var requests: [UInt8] = []
        for line in lines { CommandWriter.append(line.split(separator: " ").map { Array($0.utf8) }, to: &requests) }
        return Shortcut(requests.span, count: lines.count, map)
    }

    private func route(_ prefix: String, _ pool: Int, removes: Bool = false, mirrors: [KeyRoutes.Mirror] = []) -> KeyRoutes.Route {
        KeyRoutes.Route(prefix: Array(prefix.utf8), pool: pool, removesPrefix: removes, mirrors: mirrors)
    }

    @Test(
        "requests have one if each has one key, and all go to one pool unchanged",
        arguments: [
            (["GET a:1"], 1), (["SET a:1 v", "GET a-long-prefix:1"], 1), (["GET b:"], 2), (["GET a:1", "GET b:1"], nil), (["GET cut:1"], nil),
            (["GET A:1"], nil), (["GET a-long-prefab:1"], nil), (["RENAME a:1 b:1"], nil), (["GET"], nil), (["ECHO a:1"], nil),
            (["SORT a:1 STORE b:1"], nil),
        ] as [([String], Int?)])
    func routes(lines: [String], pool: Int?) {
        let routes = KeyRoutes([route("a:", 1), route("a-long-prefix:", 1), route("b:", 2), route("cut:", 1, removes: true)])
        #expect(shortcut(lines, ClusterMap(routes))?.node == pool)
        #expect(shortcut(lines, ClusterMap(routes, hasReplicas: true)) == nil)
    }

    @Test("there is none for what a mirror may get, because that depends on the reply") func mirrors() {
        let map = { (frequency: Int) in ClusterMap(KeyRoutes([route("", 1, mirrors: [.init(pool: 2, frequency: frequency, excludesReads: true)])])) }
        #expect(shortcut(["SET a 1", "INCR b"], map(1_000_000)) == nil)
        #expect(shortcut(["GET a"], map(500_000))?.node == 1)
        #expect(shortcut(["SET a 1", "GET a"], map(1_000_000)) == nil)
        #expect(shortcut(["SET a 1"], map(500_000)) == nil)
    }

    @Test("a Redis Cluster has them for one request at a time") func cluster() {
        let map = ClusterMap(owners: Array(repeating: 4, count: HashSlot.count))
        #expect(shortcut(["GET a"], map)?.node == 4)
        #expect(shortcut(["GET a", "GET a"], map) == nil)
        #expect(shortcut(["GET a"], .empty) == nil)
    }
}
