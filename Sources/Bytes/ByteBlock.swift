import Glibc

/// The memory of a ``ByteBuffer``: one allocation that starts with its own header, so a buffer without memory takes one word.
struct ByteBlock {
    private struct Header {
        /// Usable bytes, without the header.
        var capacity: Int
        /// Whether the block counts towards ``HeldMemory``.
        var isCounted: Bool
        /// The unread bytes are those from `head` to `tail`.
        var head = 0
        var tail = 0
    }

    private static let headerBytes = 32
    private var start: UnsafeMutableRawPointer
    private var header: UnsafeMutablePointer<Header> { start.assumingMemoryBound(to: Header.self) }

    init(capacity: Int, isCounted: Bool = true) {
        start = Self.memory(nil, capacity)
        start.initializeMemory(as: Header.self, to: Header(capacity: capacity, isCounted: isCounted))
        count(capacity)
    }

    /// Enlarges the block. The C library copies nothing if there is room behind it, or if it is so large that it has pages of its own.
    mutating func grow(to larger: Int) {
        count(-capacity)
        start = Self.memory(start, larger)
        header.pointee.capacity = larger
        count(larger)
    }

    func deallocate() {
        count(-capacity)
        free(start)
    }

    /// Lets the block count towards ``HeldMemory``, or no longer.
    func setCounted(_ isCounted: Bool) {
        count(-capacity)
        header.pointee.isCounted = isCounted
        count(capacity)
    }

    private static func memory(_ old: UnsafeMutableRawPointer?, _ capacity: Int) -> UnsafeMutableRawPointer {
        guard let memory = realloc(old, headerBytes + capacity) else { preconditionFailure("the system has no memory of \(capacity) bytes") }
        return memory
    }

    private func count(_ change: Int) {
        if header.pointee.isCounted, abs(change) >= HeldMemory.countedBytesMin { HeldMemory.add(change) }
    }

    var capacity: Int { header.pointee.capacity }
    var bytes: UnsafeMutableRawPointer { start + Self.headerBytes }

    var head: Int {
        get { header.pointee.head }
        nonmutating set { header.pointee.head = newValue }
    }

    var tail: Int {
        get { header.pointee.tail }
        nonmutating set { header.pointee.tail = newValue }
    }
}
