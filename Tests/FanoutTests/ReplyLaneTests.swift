import Testing

@testable import Fanout

@Suite("What a client awaits from one node") struct ReplyLaneTests {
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
