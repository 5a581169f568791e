import Servers
import Testing

@Suite("How often nodes are asked") struct ClusterPaceTests {
    @Test("only a troubled shard is asked often, and only while a failover may come") func trouble() {
        var pace = ClusterPace()
        func intervals(_ troubled: Set<String>, now: Int) -> [Int] {
            pace.ownersChecked(troubled: troubled, isComplete: true, failoverMilliseconds: 35_000, now: now)
            return ["a", "b"].map { pace.roleMilliseconds(shard: $0, now: now) }
        }
        pace.shardDoubted("b", now: 0)
        #expect(intervals([], now: 100) == [1000, 20])
        #expect(intervals([], now: 500) == [1000, 1000])
        #expect(intervals(["a"], now: 1000) == [20, 1000])
        #expect(intervals(["a"], now: 36_000) == [1000, 1000])
        #expect(intervals(["a", "b"], now: 37_000) == [1000, 20])
    }

    @Test("only a node whose slots move is asked for the map out of turn, and less often for a larger map") func change() {
        var pace = ClusterPace()
        pace.changeNoticed(at: "a", now: 0)
        #expect([6, 200].map { pace.mapMilliseconds(node: "a", sharesReads: false, nodeCount: $0, now: 100) } == [20, 200])
        #expect(pace.mapMilliseconds(node: "b", sharesReads: false, nodeCount: 6, now: 100) == nil)
        #expect(pace.mapMilliseconds(node: "a", sharesReads: true, nodeCount: 6, now: 500) == 500)
    }

    @Test("jitter lengthens an interval by less than a tenth") func jitter() {
        #expect(Set((0..<1000).map { Pace.jittered(100, by: $0) }) == Set(100...109))
    }
}
