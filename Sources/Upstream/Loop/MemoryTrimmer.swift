import EventLoop

/// Decides when a loop returns freed memory to the system: every few seconds, in each sweep while `memory.max` is near, and after an eviction.
package final class MemoryTrimmer {
    private static let intervalMilliseconds: Int = 2000
    /// All loops together keep no more free memory than one of so many parts of `memory.max`.
    private static let limitParts: Int = 8

    private unowned let context: LoopContext
    private var dueAt: Int = 0
    private var gaps: HeapGaps = HeapGaps()

    init(_ context: LoopContext) { self.context = context }

    func sweep() {
        let now: Int = context.loop.nowMilliseconds
        guard now >= dueAt || !context.memory.isPlentiful else { return }
        dueAt = now + Self.intervalMilliseconds
        trim()
    }

    /// The eviction makes room for the clients of every loop, but the other threads cannot use the gaps in this thread's heap. In a burst,
    /// their heaps could fill the container before the next sweep.
    func clientsWereEvicted() { gaps.trimIfGrown() }

    package func trim() {
        let memory = MemoryReturn(keptBytes: (context.memory.maxBytes ?? .max) / Self.limitParts / context.loopCount)
        memory.trimOwnHeap()
        context.runningSideMailbox?.post { _ in memory.trimOwnHeap() }
        // The first loop never rests, so it acts for all.
        if context.index == 0 {
            gaps.trimIfGrown()
        }
    }
}
