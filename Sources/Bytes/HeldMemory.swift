import Synchronization

/// Memory that clients hold in this process, over all loops: large buffers, unfinished bodies and messages, replies. Small
/// buffers are not counted; each client has at most one, of a few kilobytes.
public enum HeldMemory {
    /// Smallest capacity in bytes at which a buffer is counted.
    public static let countedBytesMin = 16 << 10

    private static let all = Atomic<Int>(0)
    private static let unfinished = Atomic<Int>(0)

    /// All memory held, in bytes.
    public static var bytes: Int { all.load(ordering: .relaxed) }
    /// Memory held by requests that are still incomplete, in bytes.
    public static var unfinishedBytes: Int { unfinished.load(ordering: .relaxed) }

    static func add(_ bytes: Int) { all.wrappingAdd(bytes, ordering: .relaxed) }
    static func addUnfinished(_ bytes: Int) { unfinished.wrappingAdd(bytes, ordering: .relaxed) }
}

/// A share of ``HeldMemory`` for data outside a ``ByteBuffer``. It is released with its owner.
public struct HeldBytes: ~Copyable {
    public private(set) var count = 0
    private let isUnfinished: Bool

    /// - Parameter isUnfinished: whether the bytes belong to a request that is still incomplete.
    public init(isUnfinished: Bool = false) { self.isUnfinished = isUnfinished }

    deinit {
        HeldMemory.add(-count)
        if isUnfinished { HeldMemory.addUnfinished(-count) }
    }

    public mutating func change(to bytes: Int) {
        let difference = bytes - count
        guard difference != 0 else { return }
        HeldMemory.add(difference)
        if isUnfinished { HeldMemory.addUnfinished(difference) }
        count = bytes
    }

    /// Does the same, but counts nothing below ``HeldMemory/countedBytesMin``. All loops share the counter, so small requests leave it alone.
    @inline(__always) public mutating func change(toLarge bytes: Int) {
        change(to: bytes >= HeldMemory.countedBytesMin ? bytes : 0)
    }
}

/// The same share for a value that can be copied. It is released with the last copy.
public final class HeldShare: Equatable {
    private var held: HeldBytes = HeldBytes()

    /// Returns nil below ``HeldMemory/countedBytesMin``.
    public init?(_ bytes: Int) {
        guard bytes >= HeldMemory.countedBytesMin else { return nil }
        held.change(to: bytes)
    }

    /// A share is no part of its owner's value.
    public static func == (left: HeldShare, right: HeldShare) -> Bool { true }
}
