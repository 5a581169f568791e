import Forwarding
import Testing

@Suite("Round trip time") struct RoundTripTimeTests {
    @Test("one slow reply does not count, a server that stays slow does")
    func followsTheLeastRecentTime() {
        var time = RoundTripTime()
        #expect(time.microseconds == 0)
        time.replyArrived(afterMicroseconds: 200)
        time.timePassed(now: 1)
        time.replyArrived(afterMicroseconds: 300_000)
        #expect(time.microseconds == 200)
        time.timePassed(now: 5001)
        #expect(time.microseconds == 300_000)
        time.timePassed(now: 60_000)
        #expect(time.microseconds == 300_000)
    }
}
