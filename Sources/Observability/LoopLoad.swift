import Synchronization

/// What the acceptor knows of a worker loop when it deals a new client.
///
/// A small load is cheaper on one loop, because each write to Redis then carries more commands. So a loop that is at work gets the new clients
/// until it is filled. While a loop is idle, nothing tells what its clients will ask for, and they never move: then they are dealt evenly.
package final class LoopLoad: Sendable {
    /// Below this load, in percent of one core, a loop counts as idle.
    private static let percentMin = 10

    package let clients = SharedFrontCounts()
    /// The number of clients with which it would be filled.
    private let capacity = Atomic<Int>(0)

    package init() {}

    /// Notes that the present clients have kept the loop busy for `percent` of the time.
    ///
    /// - Parameter fill: the setting `thread_fill`.
    package func measured(percent: Int, fill: Int) {
        capacity.store(percent < Self.percentMin ? 0 : clients.total * fill / percent, ordering: .relaxed)
    }

    /// Returns the index of the loop for a new client.
    package static func next(among loads: [LoopLoad]) -> Int {
        loads.firstIndex { $0.clients.total < $0.capacity.load(ordering: .relaxed) }
            ?? loads.indices.min { loads[$0].clients.total < loads[$1].clients.total } ?? 0
    }
}
