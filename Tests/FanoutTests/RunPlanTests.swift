import Forwarding
import RESP
import Routing
import Testing

@Suite("Plans of runs") struct RunPlanTests {
    private static func route(_ prefix: String, _ pool: Int, removes: Bool = false, mirrors: [KeyRoutes.Mirror] = []) -> KeyRoutes.Route {
        KeyRoutes.Route(prefix: Array(prefix.utf8), pool: pool, removesPrefix: removes, mirrors: mirrors)
    }

    private let routes = KeyRoutes([route("a:", 1), route("a-long-prefix:", 1), route("b:", 2), route("cut:", 1, removes: true)])

    private func encoded(_ lines: [String]) -> [UInt8] {
        var requests: [UInt8] = []
        for line in lines { CommandWriter.append(line.split(separator: " ").map { Array($0.utf8) }, to: &requests) }
        return requests
    }

    private func plan(_ lines: [String], _ map: ShardMap, as unit: RunPlan.Unit? = nil) -> RunPlan? {
        let requests = encoded(lines)
        let run = RequestRun()
        run.read(requests.span, .standard)
        return RunPlan(requests.span, run, unit ?? .commands(lines.count), map)
    }

    @Test(
        "requests have one if all their keys belong to one pool",
        arguments: [
            (["GET a:1"], 1), (["SET a:1 v", "GET a-long-prefix:1"], 1), (["GET b:"], 2), (["GET a:1", "GET b:1"], nil), (["GET cut:1"], 1),
            (["GET A:1"], nil), (["GET a-long-prefab:1"], nil), (["RENAME a:1 b:1"], nil), (["GET"], nil), (["ECHO a:1"], nil),
            (["SORT a:1 STORE b:1"], nil), (["RENAME b:1 b:2"], 2), (["MSET a:1 b:1 a:2 b:2"], 1), (["MSET a:1 a:1 b:2 a:2"], nil),
            (["DEL b:1"], 2), (["MGET a:1 cut:1"], nil), (["OBJECT ENCODING b:1"], 2), (["SPUBLISH a:1 m"], nil), (["EVAL s 1 a:1"], nil),
        ] as [([String], Int?)])
    func pools(lines: [String], pool: Int?) { #expect(plan(lines, ShardMap(RoutingRules(routes)))?.master == pool) }

    @Test(
        "a script has the plan of the keys that it declares",
        arguments: [
            ("EVAL s 1 a:1 b:1", 1), ("EVALSHA s 2 b:1 b:2", 2), ("FCALL f 2 a:1 b:1", nil), ("EVAL s 0 a:1", nil), ("EVAL s 2 a:1", nil),
            ("EVAL s -1 a:1", nil), ("EVAL s x a:1", nil), ("EVAL s", nil),
        ] as [(String, Int?)])
    func scripts(line: String, pool: Int?) { #expect(plan([line], ShardMap(RoutingRules(routes)), as: .script)?.master == pool) }

    @Test(
        "a transaction has that of its commands",
        arguments: [(["INCR b:1", "DEL b:2 b:3"], 2), (["INCR a:1", "INCR b:1"], nil), (["INCR a:1", "DBSIZE"], nil), ([], nil)] as [([String], Int?)]
    )
    func transactions(lines: [String], pool: Int?) {
        #expect(plan(["MULTI"] + lines + ["EXEC"], ShardMap(RoutingRules(routes)), as: .transaction(lines.count + 2))?.master == pool)
    }

    @Test("requests are not sent verbatim if a prefix is removed, a mirror may get them, or faults are injected") func verbatim() {
        #expect(plan(["GET a:1"], ShardMap(RoutingRules(routes)))?.isVerbatim == true)
        #expect(plan(["GET cut:1"], ShardMap(RoutingRules(routes)))?.isVerbatim == false)
        let mirrored = ShardMap(RoutingRules(KeyRoutes([Self.route("", 1, mirrors: [.init(pool: 2, frequency: 500_000, excludesReads: true)])])))
        #expect(plan(["GET a", "GET b"], mirrored)?.isVerbatim == true)
        #expect(plan(["GET a", "SET a 1"], mirrored)?.isVerbatim == false)
        #expect(plan(["SET a 1", "GET a"], mirrored)?.isVerbatim == false)
        let faults = FaultPlan([.init(.error, frequency: 1, delayMilliseconds: 0, commands: [])])
        #expect(plan(["GET a:1"], ShardMap(RoutingRules(routes, faults: faults)))?.isVerbatim == false)
    }

    @Test("it tells how many commands a replica may answer") func replicas() {
        let map = ShardMap(RoutingRules(routes, hasReplicas: true))
        #expect(plan(["GET a:1", "MGET a:2 a:3"], map)?.replicaReads == .all)
        #expect(plan(["GET a:1", "SET a:1 v", "GET a:1"], map)?.replicaReads == RunPlan.ReplicaReads.some)
        #expect(plan(["SET a:1 v", "TOUCH a:1"], map)?.replicaReads == RunPlan.ReplicaReads.none)
        #expect(plan(["GET a:1"], ShardMap(RoutingRules(routes)))?.replicaReads == RunPlan.ReplicaReads.none)
    }

    @Test("in a Redis Cluster, all keys must be in one slot") func cluster() {
        let map = ShardMap(ClusterMap(owners: Array(repeating: 4, count: HashSlot.count)))
        #expect(plan(["MGET {a}1 {a}2"], map)?.master == 4)
        #expect(plan(["MGET a b"], map) == nil)
        #expect(plan(["GET a"], ShardMap(.empty)) == nil)
    }

    @Test("its keys are counted by their routes") func tally() throws {
        var tally = RouteTally()
        tally.routesChanged(routes)
        for lines in [["MGET a:1 a:2"], ["GET a:1", "DEL a-long-prefix:1 a:2"]] {
            let requests = encoded(lines)
            let planned = try #require(plan(lines, ShardMap(RoutingRules(routes))))
            let run = RequestRun()
            run.read(requests.span, .standard)
            tally.count(requests.span, run, .commands(lines.count), planned)
        }
        #expect(tally.byPrefix[Array("a:".utf8)] == 4)
        #expect(tally.byPrefix[Array("a-long-prefix:".utf8)] == 1)
    }
}
