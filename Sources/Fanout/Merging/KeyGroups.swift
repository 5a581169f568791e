import Routing

/// The keys of one command, grouped into one part for each slot, and the parts grouped by server. It takes no memory but the stack's.
struct KeyGroups: ~Copyable {
    /// A set of positions below 64, in rising order.
    struct Positions: Sequence, IteratorProtocol {
        var bits: UInt64 = 0

        func contains(_ position: Int) -> Bool { bits &>> UInt64(truncatingIfNeeded: position) & 1 != 0 }
        func adding(_ position: Int) -> Positions { Positions(bits: bits | 1 &<< UInt64(truncatingIfNeeded: position)) }
        mutating func insert(_ position: Int) { self = adding(position) }

        mutating func next() -> Int? {
            guard bits != 0 else { return nil }
            defer { bits &= bits &- 1 }
            return bits.trailingZeroBitCount
        }
    }

    typealias Part = (slot: Int, keys: Positions)
    typealias Server = (node: ClusterMap.Node, parts: Positions)

    static let keysMax = 64

    private(set) var keyCount = 0
    private(set) var partCount = 0
    /// The places in ``servers`` that are in use.
    private(set) var serverPlaces = Positions()
    // Bare memory: the compiler copies a whole inline array to read one of its elements.
    /// Where each key begins in the request. It ends, with what belongs to it, where the next one begins.
    private let starts: UnsafeMutableBufferPointer<Int>
    private let parts: UnsafeMutableBufferPointer<Part>
    /// A hash table with open addressing.
    private let servers: UnsafeMutableBufferPointer<Server>
    /// The last twelve bits of the parts' slots. A slot whose bits are not among them needs no search.
    private let seenSlots: UnsafeMutableBufferPointer<Positions>

    /// Calls `body` with empty groups.
    @inline(__always) static func withEmpty(_ body: (inout KeyGroups) -> Bool) -> Bool {
        withUnsafeTemporaryAllocation(of: Int.self, capacity: keysMax + 1) { starts in
            withUnsafeTemporaryAllocation(of: Part.self, capacity: keysMax) { parts in
                withUnsafeTemporaryAllocation(of: Server.self, capacity: keysMax) { servers in
                    withUnsafeTemporaryAllocation(of: Positions.self, capacity: 64) { seenSlots in
                        seenSlots.initialize(repeating: Positions())
                        var groups = KeyGroups(starts: starts, parts: parts, servers: servers, seenSlots: seenSlots)
                        return body(&groups)
                    }
                }
            }
        }
    }

    func bytes(ofKey key: Int) -> Range<Int> { starts[key]..<starts[key &+ 1] }
    func part(_ index: Int) -> Part { parts[index] }
    func server(at place: Int) -> Server { servers[place] }

    /// Adds the next key, of at most ``keysMax``. The server of a slot's first key counts for all of its keys.
    @inline(__always) mutating func add(_ bytes: Range<Int>, slot: Int, node: ClusterMap.Node) {
        precondition(keyCount < Self.keysMax, "Cannot group that many keys")
        (starts[keyCount], starts[keyCount &+ 1]) = (bytes.lowerBound, bytes.upperBound)
        defer { keyCount &+= 1 }
        // Elements are replaced whole: with the thread sanitizer, Swift 6.3 cannot compile a change in place.
        if seenSlots[slot >> 6 & 63].contains(slot & 63) {
            for index in 0..<partCount where parts[index].slot == slot {
                parts[index] = (slot, parts[index].keys.adding(keyCount))
                return
            }
        }
        seenSlots[slot >> 6 & 63] = seenSlots[slot >> 6 & 63].adding(slot & 63)
        parts[partCount] = (slot, Positions().adding(keyCount))
        var place = node & 63
        while serverPlaces.contains(place), servers[place].node != node { place = (place &+ 1) & 63 }
        if !serverPlaces.contains(place) { servers[place] = (node, Positions()) }
        serverPlaces.insert(place)
        servers[place] = (node, servers[place].parts.adding(partCount))
        partCount &+= 1
    }
}
