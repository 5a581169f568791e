import TestSupport
import Testing

@testable import EventLoop

@Suite("Pauses for larger batches", .exclusive) struct BatchPauseTests {
    /// Returns the longest pause in the last half of a second in which a request comes every `gap` microseconds.
    ///
    /// - Parameter batch: returns the number of clients in a turn.
    private func longestPause(gap: Int, most: Int = 100, batch: (_ turn: Int) -> Int) -> Int {
        var pause = BatchPause()
        pause.microsecondsMax = most
        var (now, turn, longest) = (0, 0, 0)
        while now < 1_000_000 {
            let microseconds = pause.after(readingFrom: batch(turn), now: now)
            if now > 500_000 { longest = max(longest, microseconds) }
            now += gap * batch(turn)
            turn += 1
        }
        return longest
    }

    private func trickle(_ turn: Int) -> Int { turn % 100 == 0 ? 50 : 3 }

    @Test("many busy clients in small batches get one, up to the limit", arguments: [0, 60, 100]) func crowd(most: Int) {
        #expect(longestPause(gap: 15, most: most, batch: trickle) == most)
    }

    @Test("it is a small part of the time between a client's requests") func fastClients() { #expect(longestPause(gap: 4, batch: trickle) == 33) }

    @Test("few clients get none, however fast they are", arguments: [1, 2, 11]) func few(count: Int) {
        #expect(longestPause(gap: 10) { 1 + $0 % count } == 0)
    }

    @Test("there is none at a low rate, with large batches, or once the crowd has left") func useless() {
        #expect(longestPause(gap: 80, batch: trickle) == 0)
        #expect(longestPause(gap: 10) { $0 % 2 == 0 ? 200 : 16 } == 0)
        #expect(longestPause(gap: 10) { $0 == 0 ? 1000 : 1 } == 0)
    }
}
