/// Spare memory blocks for the ``ByteBuffer``s of one loop: buffers that are mostly empty needn't hold memory of their own, and
/// short-lived content needs no allocation.
public struct ByteBufferReserve: ~Copyable {
    /// Most large blocks kept.
    public static let countMax = 64
    /// Small blocks are kept up to this number, for turns that answer many clients.
    private static let smallCountMax = 1024
    static let smallBytesMax = 512
    /// Larger blocks are not kept.
    public static let blockBytesMax = 64 << 10

    // Apart, or the one buffer that needs a large block in each turn would make a small one grow each time.
    private var small: [ByteBlock] = []
    private var large: [ByteBlock] = []

    public init() {}

    deinit { for block in small + large { block.deallocate() } }

    /// Number of spare blocks.
    public var count: Int { small.count + large.count }

    /// Returns a block of the kind that `byteCount` bytes need. It may still be too small.
    mutating func take(for byteCount: Int) -> ByteBlock? {
        guard byteCount > Self.smallBytesMax else { return small.popLast() }
        let block = large.popLast()
        block?.setCounted(true)
        return block
    }

    /// Keeps `block`, or frees it if it is too large or the reserve is full.
    mutating func keep(_ block: ByteBlock) {
        guard !AddressSanitizer.isActive else { return block.deallocate() }
        switch block.capacity {
        case ...Self.smallBytesMax where small.count < Self.smallCountMax: small.append(block)
        case (Self.smallBytesMax + 1)...Self.blockBytesMax where large.count < Self.countMax:
            // No client holds it now.
            block.setCounted(false)
            large.append(block)
        default: block.deallocate()
        }
    }
}
