import Bytes
import Durability
import RESP
import Servers
import Testing

@Suite("Replicas in step") struct ReplicasInStepTests {
    private static let quick = Endpoint(host: "quick", port: 1)
    private static let slow = Endpoint(host: "slow", port: 1)

    /// A master that is written to every 10 ms. Its offset is the time.
    private struct Master {
        var replicas = ReplicasInStep()
        var offsets = [quick: UInt64(0), slow: 0]
        var now = 0
        var areAsked = true

        /// Returns the longest time for which a write has waited.
        @discardableResult mutating func run(_ milliseconds: Int, stalled: [Endpoint] = [], backing: ReplicasInStep.Backing = .reached) -> Int {
            var longest = 0
            for _ in 0..<milliseconds / 10 {
                now += 10
                for replica in offsets.keys where !stalled.contains(replica) { offsets[replica] = UInt64(now) }
                var round = ReplicasInStep.Round(goal: UInt64(now), at: now, offsets: offsets)
                round.areAsked = areAsked
                replicas.roundEnded(round, now: now)
                _ = replicas.dropSilent(now: now, limit: 15_000) { _, _ in (callsItselfMaster: false, backing: backing) }
                longest = max(longest, now - Int(replicas.confirmedOffset ?? 0))
            }
            return longest
        }
    }

    private func masterWithSlowReplica() -> Master {
        var master = Master()
        master.run(100)
        #expect(master.run(1000, stalled: [Self.slow], backing: .untroubled) == 1000)
        master.run(100)
        return master
    }

    @Test("a slow replica delays writes once, and counts between its slow queries") func slowQueries() {
        var master = masterWithSlowReplica()
        for _ in 0..<4 {
            #expect(master.run(1000, stalled: [Self.slow], backing: .untroubled) == 50)
            master.run(60_000)
            #expect(master.replicas.count == 2)
        }
        master.run(61_000)
        #expect(master.run(1000, stalled: [Self.slow]) == 500)
    }

    @Test("a slow replica stays the fence in a partition, when it leaves, and when no other has the write") func fence() {
        var partitioned = masterWithSlowReplica()
        #expect(partitioned.run(3000, stalled: [Self.slow], backing: .lacking) == 3000)
        var left = masterWithSlowReplica()
        left.offsets[Self.slow] = nil
        #expect(left.run(3000, backing: .untroubled) == 3000)
        var isolated = masterWithSlowReplica()
        isolated.run(3000, stalled: [Self.slow, Self.quick], backing: .untroubled)
        #expect(isolated.replicas.count == 2)
    }

    @Test("a replica that is not asked has a second more") func unasked() {
        var master = Master()
        master.areAsked = false
        master.run(100)
        #expect(master.run(3000, stalled: [Self.slow]) == 1600)
    }

    @Test("only Redis's form of ROLE gives offsets") func role() {
        func read(_ offset: ReplyValue, _ entries: [ReplyValue]...) -> [Endpoint: UInt64]? {
            MasterOffsets(.array([.bulk("master"), offset, .array(entries.map { .array([.bulk("quick")] + $0) })]))?.replicas
        }
        #expect(read(.integer(9), [.bulk("1"), .bulk("7")]) == [Self.quick: 7])
        #expect(read(.integer(9), [.bulk("1"), .bulk("10")]) == [Self.quick: 0])
        #expect(read(.integer(9), [.bulk("1"), .bulk("3")], [.bulk("1"), .bulk("7")]) == [Self.quick: 3])
        #expect(read(.bulk("9"), [.bulk("1"), .bulk("7")]) == nil)
        #expect(read(.integer(-1)) == nil)
        #expect(read(.integer(9), [.bulk("1"), .bulk("7")], [.bulk("2"), .bulk("online")]) == nil)
        #expect(MasterOffsets(.array([.bulk("master"), .array([])])) == nil)
    }
}

extension ReplyValue {
    fileprivate static func bulk(_ text: String) -> ReplyValue { .bulkString(Array(text.utf8)) }
}
