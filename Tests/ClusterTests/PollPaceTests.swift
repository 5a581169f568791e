import Cluster
import Testing

@Suite("How often nodes are asked") struct PollPaceTests {
    @Test("only a troubled shard is asked often, and only while a failover may come") func trouble() {
        var pace = PollPace()
        func intervals(_ troubled: Set<String>, now: Int) -> [Int] {
            pace.ownersChecked(troubled: troubled, isComplete: true, failoverMilliseconds: 35_000, now: now)
            return ["a", "b"].map { pace.intervalMilliseconds(shard: $0, now: now) }
        }
        pace.changeNoticed(now: 0)
        #expect(intervals([], now: 100) == [20, 20])
        #expect(intervals([], now: 500) == [500, 500])
        #expect(intervals(["a"], now: 1000) == [20, 200])
        #expect(intervals(["a"], now: 36_000) == [200, 200])
        #expect(intervals(["a", "b"], now: 37_000) == [200, 20])
    }
}
