import TestSupport
import Testing

@testable import Fanout

@Suite("What a client awaits from one node") struct ReplyLaneTests {
    @Test("the slots of a long pipeline are found as by a search") func slots() {
        var random = SeededGenerator(seed: 1)
        let lane = ReplyLane(node: 1)
        for place in 0..<5000 {
            lane.add(ReplyLane.Awaited(place: place, part: -1, slot: .random(in: -1..<90, using: &random), isRead: .random(using: &random)))
            if Int.random(in: 0..<40, using: &random) == 0 { lane.awaited.dropFirst(.random(in: 0...lane.awaited.count, using: &random)) }
            guard Bool.random(using: &random) else { continue }
            let slot = Int.random(in: -1..<90, using: &random)
            let kinds = lane.awaited.all.filter { $0.slot == slot }.map(\.isRead)
            #expect(lane.awaits(slot: slot) == kinds.contains(false) && lane.awaitsRead(of: slot) == kinds.contains(true))
        }
    }

    @Test("a node that refuses reads is avoided for a moment, and longer each time that it refuses again soon")
    func avoidance() {
        let lane = ReplyLane(node: 1)
        var (now, times) = (10_000, [Int]())
        for _ in 0..<7 {
            lane.readWasRefused(now: now, avoidanceMax: 1000)
            lane.readWasRefused(now: now + 1, avoidanceMax: 1000)
            times.append(lane.avoidedUntil - now)
            now = lane.avoidedUntil
        }
        #expect(times == [50, 100, 200, 400, 800, 1000, 1000])
        lane.readWasRefused(now: now + 1000, avoidanceMax: 1000)
        #expect(lane.avoidedUntil == now + 1050)
    }
}
