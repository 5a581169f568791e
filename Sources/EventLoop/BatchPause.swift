/// Decides when a busy loop sleeps for a moment while Redis works, so that more requests arrive for the next write.
///
/// Many clients whose requests trickle in wake the loop, and Redis, for a few at a time. That costs both more than the requests do. A pause
/// delays clients as well, so there is none unless many of them are known to be active at the same time.
struct BatchPause {
    private static let windowMicroseconds = 20_000
    /// A turn with this many clients is cheap enough.
    private static let batchMax = 16
    /// A pause takes at most one of this many parts of the time between two requests of a client.
    private static let parts = 6

    /// The longest pause, in microseconds; 0 for none.
    var microsecondsMax = 0
    private var windowStart = 0
    private var readCount = 0
    /// The most clients in one turn of late. Counting connections would take one client with a pool of them for many.
    private var crowd = 0
    private var pause = 0

    /// Returns how many microseconds to sleep after a turn that has read from `count` clients.
    ///
    /// - Parameter now: monotonic microseconds.
    mutating func after(readingFrom count: Int, now: Int) -> Int {
        if now &- windowStart >= Self.windowMicroseconds { endWindow(now: now) }
        readCount &+= count
        crowd = max(crowd, count)
        return count < min(Self.batchMax, crowd / 3) ? pause : 0
    }

    private mutating func endWindow(now: Int) {
        let elapsed = now - windowStart
        if elapsed > 2 * Self.windowMicroseconds { crowd = 0 }
        let gap = max(1, elapsed / max(1, readCount))
        pause = min(microsecondsMax, gap * crowd / Self.parts)
        // Fewer than two more requests are not worth it.
        if pause < 2 * gap { pause = 0 }
        (windowStart, readCount, crowd) = (now, 0, min(crowd, 16 * Self.batchMax) * 7 / 8)
    }
}
