import CLibevent

/// How freed memory goes back to the system. Under a steady load it is reused instead, because the kernel clears each new page, which
/// costs more than passing the page's bytes on.
///
/// Source: mallopt(3) and malloc_trim(3).
public struct MemoryReturn: Sendable {
    /// The C library accepts no higher limit for blocks from the heap than half of the upper bound.
    private static let keptBytesRange: ClosedRange<Int> = (512 << 10)...(64 << 20)
    /// The C library shortens a thread's heap only when that thread frees a block of 64 KB or more.
    private static let triggerBytes: Int = 128 << 10

    private let keptBytes: Int

    /// - Parameter keptBytes: the free memory that a thread may keep at the end of its heap.
    public init(keptBytes: Int) { self.keptBytes = min(max(keptBytes, Self.keptBytesRange.lowerBound), Self.keptBytesRange.upperBound) }

    /// Returns the free end of the calling thread's heap, and sets how much all threads keep from now on.
    public func trimOwnHeap() {
        guard Simulation.current == nil else { return }
        mallopt(M_MMAP_THRESHOLD, Int32(keptBytes / 2))
        mallopt(M_TRIM_THRESHOLD, Int32(Self.keptBytesRange.lowerBound))
        let block: UnsafeMutableRawPointer? = malloc(Self.triggerBytes)
        // The compiler would remove an allocation that nothing looks at.
        _ = malloc_usable_size(block)
        free(block)
        mallopt(M_TRIM_THRESHOLD, Int32(keptBytes))
    }
}

/// Returns the free pages between the used blocks of all threads to the system. The C library makes a system call for each gap, also for one
/// that it has returned before, so it is asked only after more memory has become free.
public struct HeapGaps {
    private static let worthwhileBytes: Int = 1 << 20

    /// The least resident memory that was not in use since the last trim, in bytes.
    private var unusedBytesMin: Int = 0

    public init() {}

    private var unusedBytes: Int { ProcessFigures.residentBytesNow() - Int(mg_allocated_bytes()) }

    public mutating func trimIfGrown() {
        guard Simulation.current == nil else { return }
        let unused: Int = unusedBytes
        unusedBytesMin = min(unusedBytesMin, unused)
        guard unused - unusedBytesMin >= Self.worthwhileBytes else { return }
        malloc_trim(0)
        unusedBytesMin = unusedBytes
    }
}
