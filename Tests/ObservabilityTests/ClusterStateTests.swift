import Bytes
import Testing

@testable import Observability

@Suite("The state of a cluster") struct ClusterStateTests {
    private let whole = ClusterState(shards: [
        .init(address: "a:1", slots: [0...5460, 7000...7000], isAnswering: true, replicas: [Replica(Endpoint(host: "b", port: 1), isOnline: false)]),
        .init(address: "a:2", slots: [5461...6999, 7001...16383], isAnswering: true),
    ])

    @Test("slots without a master that answers are counted and named") func unservedSlots() {
        #expect(whole.problem == nil && whole.unservedSlotCount == 0)
        var partial = whole
        partial.shards[0].isAnswering = false
        #expect(partial.problem == "a:1 does not answer (slots 0-5460 7000)" && partial.unservedSlotCount == 5462)
        let empty = ClusterState(shards: [], unownedSlots: [0...16383])
        #expect(empty.problem == "no master for slots 0-16383" && empty.unservedSlotCount == 16384)
    }

    @Test("of many ranges the first are named") func manyRanges() {
        #expect(ClusterState.text((0..<10).map { ($0 * 2)...($0 * 2) }) == "0 2 4 6 and 6 more ranges")
    }

    @Test("the status page lists each master with its replicas") func page() {
        var facts = StatusFacts()
        var master = StatusFacts.Master()
        master.cluster = whole
        master.cluster?.unownedSlots = [1...2]
        facts.masters = [master]
        let page = StatusDocument.body(facts)
        for text in ["2 masters", ">a:1</code>", ">b:1</code>", "✗ offline", "no master for the slots 1-2"] {
            #expect(page.contains(text), "\(text)")
        }
    }

    @Test("the links to nodes count for their cluster, once") func links() {
        var counters = LoopCounters()
        counters.pools = [PoolCounters(), PoolCounters(), PoolCounters()]
        for index in counters.pools.indices { counters.pools[index].links = 1 + index }
        counters.pools[0].commandsByClass = [5]
        counters.pools[1].commandsByClass = [5]
        counters.assignNodes(to: [1: 0, 2: 0])
        #expect(counters.pools[0].links == 5 && counters.allPools.links == 5)
        #expect(counters.allPools.commandsByClass == [5])
        #expect(counters.nodes[2].links == 3)
    }
}
