import EventLoop

/// Waiters in the order of their arrival. Any of them can join or leave in constant time, also while the line is visited.
final class WaitingLine {
    /// Nil for one that has left.
    private var entries: [(any MasterWaiter)?] = []
    private var places = [ObjectKey: Int](minimumCapacity: 8)
    /// All entries before this one are nil.
    private var head = 0
    private var visitDepth = 0

    var count: Int { places.count }
    var all: [any MasterWaiter] { entries[head...].compactMap { $0 } }

    func contains(_ waiter: any MasterWaiter) -> Bool { places[ObjectKey(waiter)] != nil }

    /// One that is in the line already keeps its place.
    func add(_ waiter: any MasterWaiter) {
        guard !contains(waiter) else { return }
        places[ObjectKey(waiter)] = entries.count
        entries.append(waiter)
    }

    func remove(_ waiter: any MasterWaiter) {
        guard !places.isEmpty, let place = places.removeValue(forKey: ObjectKey(waiter)) else { return }
        entries[place] = nil
        while head < entries.count, entries[head] == nil { head += 1 }
        closeGaps()
    }

    /// Calls `body` for those who wait now, the earliest first, for as long as `condition` holds.
    func visit(while condition: () -> Bool = { true }, _ body: (any MasterWaiter) -> Void) {
        visitDepth += 1
        for place in head..<entries.count {
            guard let waiter = entries[place] else { continue }
            guard condition() else { break }
            body(waiter)
        }
        visitDepth -= 1
        closeGaps()
    }

    private func closeGaps() {
        guard visitDepth == 0, entries.count > 2 * places.count else { return }
        entries.removeAll { $0 == nil }
        head = 0
        for case (let place, let waiter?) in entries.enumerated() { places[ObjectKey(waiter)] = place }
    }
}
