import EventLoop

/// Measures how much of the time the calling thread works.
struct LoadMeter {
    private static let intervalMicroseconds = 500_000

    private var last = (at: MonotonicClock.nowMicroseconds(), worked: ProcessorTime.ofThread())

    /// Returns the percent of one core since the last result; nil until an interval has passed.
    mutating func percent() -> Int? {
        let now = MonotonicClock.nowMicroseconds()
        guard now - last.at >= Self.intervalMicroseconds else { return nil }
        let worked = ProcessorTime.ofThread()
        defer { last = (now, worked) }
        return (worked - last.worked) * 100 / (now - last.at)
    }
}
