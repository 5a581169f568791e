extension Array {
    /// Removes all elements and keeps the memory. For a few, this is faster than `removeAll(keepingCapacity:)`, which asks the runtime how
    /// to destroy them.
    @inlinable @inline(__always) public mutating func popAll() { while !isEmpty { removeLast() } }
}
