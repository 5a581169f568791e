/// The masters to which one client has written. WAIT asks these, and can confirm nothing that a former master had.
///
///     (none) ──wrote──▶ open ──WAIT confirms it, or reports a loss──▶ settled
///                         ▲───────────────────wrote──────────────────────┘
///
/// Writes at a former master make WAIT fail until they are settled and the client has written again. So a WAIT that is repeated never
/// turns a loss into a success.
public struct WriteHistory: Sendable {
    /// One server for as long as it is the master of a pool.
    public struct Master: Equatable, Sendable {
        public let pool: Int32
        /// Changes with the pool's master.
        public let term: UInt32

        public init(pool: Int, term: UInt32) { (self.pool, self.term) = (Int32(clamping: pool), term) }
    }

    private struct Entry {
        var master: Master
        var isSettled = false
    }

    // Most clients write to one master, which needs no allocation.
    private var first: Entry?
    private var others: [Entry] = []

    private var entries: [Entry] {
        get { (first.map { [$0] } ?? []) + others }
        set { (first, others) = (newValue.first, Array(newValue.dropFirst())) }
    }

    public init() {}

    /// The pools that the client has written to.
    public var pools: [Int] { entries.map { Int($0.master.pool) } }

    /// Returns whether another write to `pool` changes nothing.
    @inline(__always) public func isOpen(at pool: Int) -> Bool {
        if let first, first.master.pool == pool { return !first.isSettled }
        return others.contains { $0.master.pool == pool && !$0.isSettled }
    }

    public mutating func wrote(to master: Master) {
        // An open entry keeps its term, because its writes come first.
        guard !isOpen(at: Int(master.pool)) else { return }
        if first == nil || first?.master.pool == master.pool {
            first = Entry(master: master)
        } else if let index = others.firstIndex(where: { $0.master.pool == master.pool }) {
            others[index] = Entry(master: master)
        } else {
            others.append(Entry(master: master))
        }
    }

    /// Notes a WAIT. Returns whether today's masters have all the writes that it is about.
    public mutating func waited(isCurrent: (Master) -> Bool) -> Bool {
        if entries.allSatisfy({ isCurrent($0.master) }) { return true }
        if entries.contains(where: { !$0.isSettled }) { entries.removeAll { $0.isSettled && !isCurrent($0.master) } }
        if entries.allSatisfy({ isCurrent($0.master) }) { return true }
        entries = entries.map { Entry(master: $0.master, isSettled: true) }
        return false
    }

    /// Notes that `master` has answered a WAIT with as many acknowledgements as the client asked for.
    public mutating func confirmed(by master: Master) {
        if first?.master == master { first?.isSettled = true }
        if let index = others.firstIndex(where: { $0.master == master }) { others[index].isSettled = true }
    }
}
