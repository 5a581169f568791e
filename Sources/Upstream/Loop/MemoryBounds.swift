import Bytes
import EventLoop
import Settings

/// The limit for what all clients hold together (`memory.max`), as last checked by one loop.
///
///     ample ──above the limit──▶ short: large work waits, then is refused ──still more──▶ the largest client is disconnected
///       ▲                          │
///       └──────────────────────────┘
///
/// As with Redis's client eviction, the client that holds the most goes first.
public struct MemoryBounds {
    /// Memory that is always granted to a client, in bytes.
    public static let smallBytes = 64 << 10
    /// Clients that hold less are never evicted. Such small amounts are not even counted.
    static let evictableBytesMin = HeldMemory.countedBytesMin
    /// The default limit, in percent of the cgroup's limit.
    private static let sharePercent = 80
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

    package init(_ settings: Settings.Memory) {
        let limit = ControlGroup().memoryBytesMax
        maxBytes = settings.maxBytes > 0 ? settings.maxBytes : limit.map { $0 / 100 * Self.sharePercent }
        processBytesMax = limit.map { $0 / 100 * Self.processSharePercent }
        unfinishedBytesMax = min(settings.unfinishedBytes, maxBytes ?? .max)
        waitMilliseconds = settings.waitMilliseconds
    }

    /// Checks the memory in use.
    mutating func check() {
        isProcessLarge = processBytesMax.map { ProcessFigures.residentBytesNow() > $0 } ?? false
        isShort = isProcessLarge || maxBytes.map { HeldMemory.bytes > $0 } ?? false
    }

    /// Whether a client must be disconnected: slightly above the limit, so that large work waits first.
    public var isExceeded: Bool { maxBytes.map { HeldMemory.bytes > $0 + $0 / 16 } ?? false }

    /// Whether memory may be used for what clients can do without: less than half of the limit is held.
    public var isPlentiful: Bool { mayHold(HeldMemory.bytes) }

    /// Returns whether `bytes` more may be held.
    public func mayHold(_ bytes: Int) -> Bool { !isProcessLarge && maxBytes.map { HeldMemory.bytes + bytes <= $0 } ?? true }

    /// Returns whether an incomplete request that holds `held` bytes may take `more`.
    public func mayGrow(_ held: Int, by more: Int) -> Bool {
        held + more <= Self.smallBytes || (HeldMemory.unfinishedBytes + more <= unfinishedBytesMax && mayHold(more))
    }
}
