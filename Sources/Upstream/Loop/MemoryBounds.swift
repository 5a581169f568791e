import Bytes
import EventLoop
import Settings

/// The limit for what all clients hold together (`memory.max`), as last checked by one loop.
///
///     ample ──above the limit──▶ short: large work waits, then is refused ──still more──▶ the largest client is disconnected
///       ▲                          │
///       └──────────────────────────┘
///
/// See ``ClientEviction`` for the last step.
public struct MemoryBounds {
    /// Memory that is always granted to a client, in bytes.
    public static let smallBytes = 64 << 10
    /// What the process takes without any client's data, in bytes.
    private static let ownBytes: Int = 16 << 20
    /// The default limit, in percent of what the process and its caches leave of the cgroup's limit. The rest is for the excess before an
    /// eviction, for small clients, and for the gaps of the heap.
    private static let sharePercent: Int = 70
    /// A cache that is allowed much may hold little, so it never lowers the default below this percentage of the cgroup's limit.
    private static let sharePercentMin: Int = 25
    /// Size of the process from which on there is no memory for large work, in percent of the cgroup's limit. The process is
    /// larger than what clients hold, and it is killed above the limit.
    private static let processSharePercent = 92

    /// Nil if there is no limit.
    public let maxBytes: Int?
    /// Nil if the cgroup has no limit.
    private let processBytesMax: Int?
    private let unfinishedBytesMax: Int
    public let waitMilliseconds: Int
    /// Whether memory was short at the last check.
    public private(set) var isShort = false
    /// Whether the process was too large at the last check.
    private var isProcessLarge = false

    /// - Parameter limit: that of the cgroup, in bytes.
    package init(_ all: Settings, limit: Int? = ControlGroup().memoryBytesMax) {
        let settings: Settings.Memory = all.memory
        maxBytes = settings.maxBytes > 0 ? settings.maxBytes : limit.map { Self.defaultBytes(limit: $0, cacheBytes: all.cacheBytesMax) }
        processBytesMax = limit.map { $0 / 100 * Self.processSharePercent }
        unfinishedBytesMax = min(settings.unfinishedBytes, maxBytes ?? .max)
        waitMilliseconds = settings.waitMilliseconds
    }

    private static func defaultBytes(limit: Int, cacheBytes: Int) -> Int {
        max((limit - ownBytes - cacheBytes) / 100 * sharePercent, limit / 100 * sharePercentMin)
    }

    /// Checks the size of the process, which takes a system call, and the memory that clients hold.
    mutating func check() {
        isProcessLarge = processBytesMax.map { ProcessFigures.residentBytesNow() > $0 } ?? false
        checkHeld()
    }

    mutating func checkHeld() { isShort = isProcessLarge || excessBytes(aboveParts: 0) > 0 }

    /// Returns by how many bytes clients hold more than the limit and so many 64ths of it; 0 or less if they do not.
    func excessBytes(aboveParts parts: Int) -> Int { maxBytes.map { HeldMemory.bytes - $0 - $0 / 64 * parts } ?? 0 }

    /// The level at which the memory must be checked again: the limit, and above it every 64th part.
    var alarmBytes: Int { maxBytes.map { HeldMemory.bytes > $0 ? HeldMemory.bytes + $0 / 64 : $0 } ?? .max }

    /// Whether memory may be used for what clients can do without: less than half of the limit is held.
    public var isPlentiful: Bool { mayHold(HeldMemory.bytes) }

    public func mayHold(_ bytes: Int) -> Bool { !isProcessLarge && maxBytes.map { HeldMemory.bytes + bytes <= $0 } ?? true }

    /// Returns whether `bytes` more may be held until Redis has answered. They may exceed the limit as far as an eviction would leave it.
    func mayBorrow(_ bytes: Int) -> Bool { mayHold(bytes - (maxBytes ?? 0) / 64 * ClientEviction.endParts) }

    /// Returns whether a link's buffers that hold `bytes` may take more requests. They double when they grow, and are freed as Redis answers,
    /// so a request that waits for that costs nobody the connection.
    @inline(__always) func mayDouble(_ bytes: Int) -> Bool { bytes <= Self.smallBytes || mayHold(2 * bytes) }

    /// Returns whether an incomplete request that holds `held` bytes may take `more`.
    public func mayGrow(_ held: Int, by more: Int) -> Bool {
        held + more <= Self.smallBytes || (HeldMemory.unfinishedBytes + more <= unfinishedBytesMax && mayHold(more))
    }
}
