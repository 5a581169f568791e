/// A growable byte queue in one block of memory: written at the tail, consumed at the head.
///
/// An empty buffer releases its memory if it is larger than ``retainedBytesMax``, so an idle connection costs next to nothing: a
/// buffer without memory takes one word.
///
/// The bytes are lent only for the length of a call, so a debug build traps if a buffer changes while it is read. Whoever calls out while
/// reading moves the buffer into a local variable first (``takeAll()``), and returns the rest afterwards (``putBack(_:)``).
public struct ByteBuffer: ~Copyable {
    /// Largest capacity that an empty buffer keeps.
    public static let retainedBytesMax = 4096
    private static let capacityMin = 512

    private var block: ByteBlock?

    public init() {}

    deinit { block?.deallocate() }

    /// Number of unread bytes.
    public var count: Int { block.map { $0.tail &- $0.head } ?? 0 }

    public var isEmpty: Bool { count == 0 }

    /// Allocated memory in bytes.
    public var capacity: Int { block?.capacity ?? 0 }

    private var readable: UnsafeRawBufferPointer {
        guard let block else { return UnsafeRawBufferPointer(start: nil, count: 0) }
        return UnsafeRawBufferPointer(start: block.bytes + block.head, count: block.tail &- block.head)
    }

    /// Calls `body` with the unread bytes.
    public func withSpan<R>(_ body: (Span<UInt8>) throws -> R) rethrows -> R {
        try body(readable.bindMemory(to: UInt8.self).span)
    }

    /// Calls `body` with the unread bytes, for a callee that takes a pointer. The pointer must not outlast the call.
    @inline(__always) public func withUnsafeBytes<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R { body(readable) }

    public mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let source = bytes.baseAddress, bytes.count > 0 else { return }
        let block = reserve(bytes.count)
        (block.bytes + block.tail).copyMemory(from: source, byteCount: bytes.count)
        block.tail &+= bytes.count
    }

    /// Appends a copy of `bytes` if it fits without allocating; otherwise appends nothing and returns false.
    @inline(__always) public mutating func appendIfRoom(_ bytes: UnsafeRawBufferPointer) -> Bool {
        guard let block, block.capacity &- block.tail >= bytes.count, let source = bytes.baseAddress else { return false }
        (block.bytes + block.tail).copyMemory(from: source, byteCount: bytes.count)
        block.tail &+= bytes.count
        return true
    }

    /// Returns ``place(for:)`` if that needs no more memory; otherwise nil.
    @inline(__always) public func room(for count: Int) -> UnsafeMutableRawPointer? {
        guard let block, block.capacity &- block.tail >= count else { return nil }
        return block.bytes + block.tail
    }

    /// Returns the place where up to `count` bytes can be written after the unread ones. Report what was written with
    /// ``noteWritten(_:)``. A buffer without memory takes a block from the reserve first.
    @inline(__always) public mutating func place(for count: Int, _ reserve: inout ByteBufferReserve) -> UnsafeMutableRawPointer {
        room(for: count) ?? newPlace(for: count, &reserve)
    }

    /// Does the same without a reserve.
    @inline(__always) public mutating func place(for count: Int) -> UnsafeMutableRawPointer {
        let block = reserve(count)
        return block.bytes + block.tail
    }

    private mutating func newPlace(for count: Int, _ spare: inout ByteBufferReserve) -> UnsafeMutableRawPointer {
        borrowRoom(for: count, &spare)
        return place(for: count)
    }

    /// Takes a spare block if the buffer has none, or if `extra` more bytes do not fit into its small one.
    private mutating func borrowRoom(for extra: Int, _ spare: inout ByteBufferReserve) {
        guard let small = block else {
            block = spare.take(for: extra)
            return
        }
        guard small.capacity <= ByteBufferReserve.smallBytesMax, count + extra > small.capacity, let large = spare.take(for: .max) else { return }
        let waiting = readable
        block = large
        append(waiting)
        (small.head, small.tail) = (0, 0)
        spare.keep(small)
    }

    /// Adds the `count` bytes that were written at ``place(for:_:)``.
    @inline(__always) public func noteWritten(_ count: Int) {
        guard let block else { return }
        precondition(count >= 0 && count <= block.capacity &- block.tail, "More has been written than there was room for")
        block.tail &+= count
    }

    public mutating func append(_ bytes: [UInt8]) { bytes.withUnsafeBytes { append($0) } }

    /// Drops the first `count` bytes.
    ///
    /// - Parameter retainedBytesMax: the largest capacity to keep once the buffer is empty.
    public mutating func consume(_ count: Int, retainedBytesMax: Int = Self.retainedBytesMax) {
        precondition(count <= self.count, "Cannot consume more bytes than wait")
        guard let block else { return }
        block.head &+= count
        guard block.head == block.tail else { return }
        block.head = 0
        block.tail = 0
        if block.capacity > retainedBytesMax { removeAll() }
    }

    /// Returns the whole content along with its memory, and leaves the buffer empty.
    public mutating func takeAll() -> ByteBuffer {
        var taken = ByteBuffer()
        swap(&self, &taken)
        return taken
    }

    /// Returns what is left of a ``takeAll()``, along with its memory. Those bytes come before any that were appended meanwhile.
    @inline(__always) public mutating func putBack(_ taken: consuming ByteBuffer) {
        swap(&self, &taken)
        if !taken.isEmpty { append(taken.readable) }
    }

    /// Appends a copy of `bytes`. A buffer without memory takes a block from the reserve first.
    public mutating func append(_ bytes: UnsafeRawBufferPointer, _ reserve: inout ByteBufferReserve) {
        borrowRoom(for: bytes.count, &reserve)
        append(bytes)
    }

    /// Returns the memory to the reserve. The buffer must be empty.
    public mutating func returnMemory(to reserve: inout ByteBufferReserve) {
        precondition(isEmpty, "Cannot give away memory that is in use")
        guard let block else { return }
        reserve.keep(block)
        self.block = nil
    }

    /// Drops the content and releases the memory.
    public mutating func removeAll() {
        block?.deallocate()
        block = nil
    }

    /// Returns the block, made large enough for `extra` more bytes after the unread ones.
    @inline(__always) private mutating func reserve(_ extra: Int) -> ByteBlock {
        if let block, block.capacity &- block.tail >= extra { return block }
        return makeRoom(for: extra)
    }

    @inline(never) private mutating func makeRoom(for extra: Int) -> ByteBlock {
        let waiting = count
        if let block, block.capacity - waiting >= extra, block.head >= waiting {
            // There is room once the consumed part is reused. Moving pays off when less is moved than was consumed.
            block.bytes.copyMemory(from: block.bytes + block.head, byteCount: waiting)
            block.head = 0
            block.tail = waiting
            return block
        }
        var capacity = max(Self.capacityMin, self.capacity)
        while capacity < waiting + extra { capacity += capacity }
        if var block, block.head == 0 {
            block.grow(to: capacity)
            self.block = block
            return block
        }
        let larger = ByteBlock(capacity: capacity)
        if let block {
            larger.bytes.copyMemory(from: block.bytes + block.head, byteCount: waiting)
            block.deallocate()
        }
        larger.tail = waiting
        block = larger
        return larger
    }
}
