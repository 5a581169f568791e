import Bytes
import Synchronization

/// Counts the writes to keys, so that no reply is remembered for longer than it is true. All loops of the process share it.
///
/// Keys share counters. So a write makes more replies outdated than those about its own key, but never fewer.
public final class KeyVersions: Sendable {
    /// Number of counters. With 10,000 writes a second to different keys, a reply lasts for seconds.
    public static let count = 65536

    /// Those of the process. A key may be reached through several pools.
    public static let shared = KeyVersions()

    private let counters = InlineArray<65536, Atomic<UInt32>> { _ in Atomic(0) }
    /// Counts what may have changed every key.
    private let all = Atomic<UInt32>(0)
    /// The sum of the fingerprints of what each loop watches.
    private let watchSum = Atomic<Int>(0)

    public init() {}

    /// Returns the counter of `key`.
    public static func place(of key: Span<UInt8>) -> Int { Int(truncatingIfNeeded: QuickHash.hash(key, seed: 0)) & (count - 1) }

    /// Returns a number that has changed if a key at `place` may have.
    @inline(__always) func version(at place: Int) -> UInt32 { counters[place].load(ordering: .acquiring) &+ all.load(ordering: .acquiring) }

    public func changed(_ key: TouchedKey) {
        switch key {
        case .any: all.wrappingAdd(1, ordering: .sequentiallyConsistent)
        case .at(let place): counters[place].wrappingAdd(1, ordering: .sequentiallyConsistent)
        }
    }

    /// Notes that one loop counts the writes to other keys from now on. A reload reaches the loops one after another.
    public func loopWatches(_ keys: WatchedKeys?, insteadOf former: WatchedKeys?) {
        watchSum.wrappingAdd((keys?.fingerprint ?? 0) &- (former?.fingerprint ?? 0), ordering: .sequentiallyConsistent)
        changed(.any)
    }

    /// Returns whether all loops count the writes to these keys. If so, a version that was read before changes as soon as one stops.
    func isWatched(_ keys: WatchedKeys, byAll loopCount: Int) -> Bool {
        watchSum.load(ordering: .sequentiallyConsistent) == keys.fingerprint &* loopCount
    }
}

/// A key that a request may change.
public enum TouchedKey: Sendable, Equatable {
    /// One of those at this place in ``KeyVersions``.
    case at(Int)
    case any
}

/// The keys that some requests may change.
public struct TouchedKeys: Sendable, Equatable {
    /// More count as any key, so that each reply takes a bounded time.
    private static let countMax = 1024

    public private(set) var keys: [TouchedKey] = []

    public init() {}

    public var isEmpty: Bool { keys.isEmpty }

    public mutating func insert(_ key: TouchedKey) {
        guard keys.first != .any, !keys.contains(key) else { return }
        if key == .any || keys.count == Self.countMax { keys = [.any] } else { keys.append(key) }
    }
}
