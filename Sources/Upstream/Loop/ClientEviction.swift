import Bytes

/// Disconnects the clients of one loop that hold the most memory, as Redis's client eviction does, once all clients together hold more than
/// `memory.max`. A loop can close only its own clients, so it spares them while another loop has a much larger one.
final class ClientEviction {
    private typealias Holder = (slot: Int, bytes: Int)

    // The levels are in 64ths above the limit.
    /// Eviction begins slightly above the limit, so that large work waits first.
    private static let beginningParts: Int = 4
    /// It frees a batch, because each time all clients are sorted.
    static let endParts: Int = 2
    /// From here on no other loop is waited for.
    private static let urgentParts: Int = 8

    private unowned let context: LoopContext
    /// What the largest client of each other loop holds, rounded down to a power of two.
    private var largestByLoop: [Int: Int] = [:]
    /// The same for this loop, as the others know it.
    private var reportedBytes: Int = 0

    init(_ context: LoopContext) { self.context = context }

    func sweep() {
        evictIfExceeded()
        guard context.loopCount > 1 else { return }
        report(largest: context.memory.isPlentiful ? 0 : holders().map(\.bytes).max() ?? 0)
    }

    func evictIfExceeded() {
        let memory: MemoryBounds = context.memory
        guard memory.excessBytes(aboveParts: Self.beginningParts) > 0 else { return }
        let isUrgent: Bool = memory.excessBytes(aboveParts: Self.urgentParts) > 0
        let bytesMin: Int = isUrgent ? 0 : (largestByLoop.values.max() ?? 0) / 2
        // Some memory is freed only at the end of the turn, and other loops free theirs meanwhile. So either figure can end the batch.
        var dueBytes: Int = memory.excessBytes(aboveParts: Self.endParts)
        var hasEvicted: Bool = false
        for holder in holders().sorted(by: { $0.bytes > $1.bytes }) {
            guard dueBytes > 0, memory.excessBytes(aboveParts: Self.endParts) > 0, holder.bytes >= bytesMin else { break }
            dueBytes -= holder.bytes
            context.counters.memoryEvictions += 1
            context.clients[slot: holder.slot]?.evict()
            hasEvicted = true
        }
        if hasEvicted {
            context.trimmer.clientsWereEvicted()
        }
    }

    /// Clients that hold less than is counted are never evicted.
    private func holders() -> [Holder] {
        (0..<context.clients.slotCount).compactMap { slot in
            guard let bytes = context.clients[slot: slot]?.heldBytes, bytes >= HeldMemory.countedBytesMin else { return nil }
            return (slot, bytes)
        }
    }

    /// Rounding keeps the messages rare.
    private func report(largest bytes: Int) {
        let rounded: Int = bytes > 0 ? 1 << (Int.bitWidth - 1 - bytes.leadingZeroBitCount) : 0
        guard exchange(&reportedBytes, with: rounded) != rounded else { return }
        context.tellOthers { [index = context.index] in $0.eviction.largestByLoop[index] = rounded }
    }
}
