import Bytes
import Synchronization

/// When each key was last written through this process, so that no client reads the key at a replica that lacks the write.
/// ``LinkWrites`` fills the table, and ``ReadCheck`` consults it.
///
/// A write counts from the moment it is sent, because another client may hear of it from Redis before the writer has the reply.
/// All loops share one table of fixed size. As in a Bloom filter, a key has two cells, which it shares with other keys: a key may seem
/// written although it is not, but never the reverse.
public final class RecentWrites: Sendable {
    /// What is written, as the indices of its cells.
    struct Subject: Sendable, Equatable {
        fileprivate let first: Int32
        fileprivate let second: Int32

        fileprivate init(hash: UInt64, among range: Range<Int>) {
            first = Int32(range.lowerBound + Int(hash >> 32) % range.count)
            second = Int32(range.lowerBound + Int(hash & 0xFFFF_FFFF) % range.count)
        }

        /// A key by the server's name for it. Pools and databases are not told apart, because a key can move between them.
        init(key: Span<UInt8>) { self.init(hash: QuickHash.hash(key, seed: 0), among: RecentWrites.keyCells) }
    }

    /// A master, whichever pools lead to it.
    public struct Server: Sendable, Equatable {
        /// Written by requests whose keys are not known.
        let allKeys: Subject
        /// Written by requests whose keys are known.
        let someKey: Subject

        public init(address: String) {
            let bytes = Array(address.utf8)
            let hash = QuickHash.hash(bytes.span, seed: 0)
            allKeys = Subject(hash: hash, among: RecentWrites.allKeysCells)
            someKey = Subject(hash: hash, among: RecentWrites.someKeyCells)
        }
    }

    /// The table of the process, 2 MB. It is created when first used.
    public static let shared = RecentWrites()

    // Servers have cells apart, or two busy keys could keep all reads from the replicas.
    private static var allKeysCells: Range<Int> { 0..<2048 }
    private static var someKeyCells: Range<Int> { 2048..<4096 }
    private static var keyCells: Range<Int> { 4096..<262144 }
    /// A cell has the time of its last write below this bit, and the number of its writes in flight from there up.
    private static var oneInFlight: UInt64 { 1 << 40 }

    private let cells = InlineArray<262144, Atomic<UInt64>> { _ in Atomic(0) }
    private let hasUnknownKeys = Atomic(false)

    public init() {}

    /// Whether any server was ever sent a write whose keys are not known.
    var includesUnknownKeys: Bool { hasUnknownKeys.load(ordering: .acquiring) }

    func began(_ subject: Subject) {
        if Self.allKeysCells.contains(Int(subject.first)), !includesUnknownKeys { hasUnknownKeys.store(true, ordering: .releasing) }
        cells[Int(subject.first)].wrappingAdd(Self.oneInFlight, ordering: .releasing)
        cells[Int(subject.second)].wrappingAdd(Self.oneInFlight, ordering: .releasing)
    }

    /// - Parameter time: by when the master has run the write, in monotonic milliseconds.
    func ended(_ subject: Subject, at time: Int) {
        end(Int(subject.first), at: UInt64(time))
        end(Int(subject.second), at: UInt64(time))
    }

    private func end(_ index: Int, at time: UInt64) {
        var cell = cells[index].load(ordering: .relaxed)
        // An attempt fails only when another thread's has succeeded.
        while true {
            let formerTime = cell % Self.oneInFlight
            let next = cell &- Self.oneInFlight &- formerTime &+ max(formerTime, time)
            let result = cells[index].compareExchange(expected: cell, desired: next, ordering: .releasing)
            if result.exchanged { return }
            cell = result.original
        }
    }

    /// Returns whether a write is in flight, or has ended at `time` or later.
    func isWritten(_ subject: Subject, since time: Int) -> Bool {
        // A cell that was never written is 0, and one with a write in flight exceeds every time.
        let least = UInt64(max(1, time))
        return cells[Int(subject.first)].load(ordering: .acquiring) >= least && cells[Int(subject.second)].load(ordering: .acquiring) >= least
    }
}
