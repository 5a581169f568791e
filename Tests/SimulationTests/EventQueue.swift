import TestSupport

extension SeededGenerator {
    mutating func number(_ range: ClosedRange<Int>) -> Int { range.lowerBound + Int(next() >> 11) % (range.upperBound - range.lowerBound + 1) }

    /// Returns true in `percent` of all cases.
    mutating func chance(_ percent: Int) -> Bool { number(1...100) <= percent }
}

/// Future events, ordered by time; at the same time, the one added first comes first.
struct EventQueue<Event> {
    /// The next one is the last. In a debug build, a sorted array costs a fraction of a heap.
    private var times: [Int] = []
    private var events: [Event] = []

    mutating func put(_ event: Event, at time: Int) {
        var low = 0
        var high = times.count
        while low < high {
            let middle = (low + high) / 2
            if times[middle] > time { low = middle + 1 } else { high = middle }
        }
        times.insert(time, at: low)
        events.insert(event, at: low)
    }

    /// Removes the next event, unless it is due after `limit`.
    mutating func take(until limit: Int = .max) -> (time: Int, event: Event)? {
        let last = times.count - 1
        guard last >= 0, times[last] <= limit else { return nil }
        return (times.remove(at: last), events.remove(at: last))
    }
}
