import EventLoop
import Upstream

/// Decides when a loop returns freed memory to the system: every few seconds, and in each sweep while `memory.max` is near.
struct MemoryTrimmer {
    private static let intervalMilliseconds: Int = 2000
    /// All loops together keep no more free memory than one of so many parts of `memory.max`.
    private static let limitParts: Int = 8

    private var dueAt: Int = 0
    private var gaps: HeapGaps = HeapGaps()

    mutating func sweep(_ context: LoopContext, now: Int) {
        guard now >= dueAt || !context.memory.isPlentiful else { return }
        dueAt = now + Self.intervalMilliseconds
        trim(context)
    }

    mutating func trim(_ context: LoopContext) {
        let memory = MemoryReturn(keptBytes: (context.memory.maxBytes ?? .max) / Self.limitParts / context.loopCount)
        memory.trimOwnHeap()
        context.runningSideMailbox?.post { _ in memory.trimOwnHeap() }
        // The first loop never rests, so it acts for all.
        if context.index == 0 {
            gaps.trimIfGrown()
        }
    }
}
