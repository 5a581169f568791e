import TestSupport

extension SeededGenerator {
    mutating func number(_ range: ClosedRange<Int>) -> Int { range.lowerBound + Int(next() >> 11) % (range.upperBound - range.lowerBound + 1) }

    /// Returns true in `percent` of all cases.
    mutating func chance(_ percent: Int) -> Bool { number(1...100) <= percent }
}

/// Future events, ordered by time; at the same time, the one added first comes first. A binary heap.
struct EventQueue<Event> {
    private struct Entry {
        var key: (time: Int, sequence: Int)
        var event: Event
    }

    private var entries: [Entry] = []
    private var sequence = 0

    mutating func put(_ event: Event, at time: Int) {
        entries.append(Entry(key: (time, sequence), event: event))
        sequence += 1
        var child = entries.count - 1
        while child > 0, entries[child].key < entries[(child - 1) / 2].key {
            entries.swapAt(child, (child - 1) / 2)
            child = (child - 1) / 2
        }
    }

    /// Removes the next event, unless it is due after `limit`.
    mutating func take(until limit: Int = .max) -> (time: Int, event: Event)? {
        guard let first = entries.first, first.key.time <= limit else { return nil }
        let last = entries.removeLast()
        guard !entries.isEmpty else { return (first.key.time, first.event) }
        entries[0] = last
        var parent = 0
        while true {
            var least = parent
            for child in [2 * parent + 1, 2 * parent + 2] where child < entries.count && entries[child].key < entries[least].key { least = child }
            guard least != parent else { return (first.key.time, first.event) }
            entries.swapAt(parent, least)
            parent = least
        }
    }
}
