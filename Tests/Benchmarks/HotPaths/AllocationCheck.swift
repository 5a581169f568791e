import CMeasurement
import Glibc

/// Checks that allocations are really counted. Otherwise a count of zero would mean nothing.
enum AllocationCheck {
    /// Returns the names of the C functions whose calls are not counted, and of Swift's allocation if it is not.
    static func uncounted() -> [String] {
        var missing: [String] = []
        func check(_ name: String, _ allocate: () -> Void) {
            let before = measurement_allocation_count()
            allocate()
            // The runtime may have allocated memory for itself as well.
            if measurement_allocation_count() == before { missing.append(name) }
        }
        var block: UnsafeMutableRawPointer?
        check("malloc") { block = hidden(malloc(64)) }
        check("realloc") { block = hidden(realloc(block, 128)) }
        free(block)
        check("calloc") { block = hidden(calloc(2, 64)) }
        free(block)
        check("aligned_alloc") { block = hidden(aligned_alloc(64, 64)) }
        free(block)
        check("posix_memalign") { posix_memalign(&block, 64, 64) }
        free(block)
        var array: [UInt8] = []
        check("Swift's array") { array.reserveCapacity(100) }
        keep(array.capacity)
        return missing
    }

    /// Prevents the optimiser from removing the allocation.
    private static func hidden(_ pointer: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
        UnsafeMutableRawPointer(mutating: measurement_hide(pointer))
    }
}
