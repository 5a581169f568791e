/// Spare memory blocks for the ``ByteBuffer``s of one loop: buffers that are mostly empty needn't hold memory of their own, and
/// short-lived content needs no allocation.
public struct ByteBufferReserve: ~Copyable {
    /// Most blocks kept of any size.
    public static let countMax = 64
    /// Small blocks are kept up to this number, for turns that answer many clients.
    private static let smallCountMax = 1024
    private static let smallBytesMax = 512
    /// Larger blocks are not kept.
    public static let blockBytesMax = 64 << 10

    private var blocks: [ByteBlock] = []

    public init() {}

    deinit { for block in blocks { block.deallocate() } }

    /// Number of spare blocks.
    public var count: Int { blocks.count }

    mutating func take() -> ByteBlock? { blocks.popLast() }

    /// Keeps `block`; returns false if it is too large or the reserve is full.
    mutating func keep(_ block: ByteBlock) -> Bool {
        guard blocks.count < (block.capacity <= Self.smallBytesMax ? Self.smallCountMax : Self.countMax), block.capacity <= Self.blockBytesMax else {
            return false
        }
        blocks.append(block)
        return true
    }
}
