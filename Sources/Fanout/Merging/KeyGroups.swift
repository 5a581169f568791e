import Routing

/// The keys of one command, grouped into one part for each slot, and the parts grouped by server. Up to 64 keys, it takes no memory but the stack's.
struct KeyGroups: ~Copyable {
    /// A list of keys or of parts, each of which names the next.
    struct Positions: Sequence, IteratorProtocol {
        fileprivate var first: Int32
        fileprivate let successors: UnsafeMutableBufferPointer<Int32>

        mutating func next() -> Int? {
            guard first != KeyGroups.none else { return nil }
            defer { first = successors[Int(first)] }
            return Int(first)
        }
    }

    /// A slot with its keys, or a node with its parts.
    private struct Group {
        let name: Int32
        let first: Int32
        let last: Int32
    }

    /// A longer command is sent as its links have room.
    static let keysMax: Int = 4096
    private static let none: Int32 = -1

    private(set) var keyCount: Int = 0
    private(set) var partCount: Int = 0
    private(set) var serverCount: Int = 0
    // Bare memory: the compiler copies a whole inline array to read one of its elements.
    /// Where each key begins in the request. It ends, with what belongs to it, where the next one begins.
    private let starts: UnsafeMutableBufferPointer<Int>
    private let parts: UnsafeMutableBufferPointer<Group>
    private let servers: UnsafeMutableBufferPointer<Group>
    private let nextKeys: UnsafeMutableBufferPointer<Int32>
    private let nextParts: UnsafeMutableBufferPointer<Int32>
    /// The parts by their slots: a hash table with open addressing, at most half full.
    private let partsBySlot: UnsafeMutableBufferPointer<Int32>

    @inline(always) static func withEmpty(capacity: Int, _ body: (inout KeyGroups) -> Bool) -> Bool {
        assert((1...keysMax).contains(capacity), "Cannot group that many keys")
        let tableCount: Int = 1 << (Int.bitWidth - (2 * capacity - 1).leadingZeroBitCount)
        return withUnsafeTemporaryAllocation(of: Int.self, capacity: capacity + 1) { starts in
            withUnsafeTemporaryAllocation(of: Group.self, capacity: capacity) { parts in
                withUnsafeTemporaryAllocation(of: Group.self, capacity: capacity) { servers in
                    withUnsafeTemporaryAllocation(of: Int32.self, capacity: 2 * capacity + tableCount) { links in
                        links.initialize(repeating: none)
                        var groups: KeyGroups = KeyGroups(
                            starts: starts, parts: parts, servers: servers, nextKeys: links.extracting(0..<capacity),
                            nextParts: links.extracting(capacity..<2 * capacity),
                            partsBySlot: links.extracting(2 * capacity..<2 * capacity + tableCount))
                        return body(&groups)
                    }
                }
            }
        }
    }

    func bytes(ofKey key: Int) -> Range<Int> { starts[key]..<starts[key &+ 1] }
    func part(_ index: Int) -> (slot: Int, keys: Positions) { (Int(parts[index].name), Positions(first: parts[index].first, successors: nextKeys)) }

    func server(at place: Int) -> (node: ClusterMap.Node, parts: Positions) {
        (ClusterMap.Node(servers[place].name), Positions(first: servers[place].first, successors: nextParts))
    }

    var keyParts: [Int] {
        var keyParts: [Int] = Array(repeating: 0, count: keyCount)
        for index in 0..<partCount {
            for key in part(index).keys { keyParts[key] = index }
        }
        return keyParts
    }

    /// Adds the next key. The server of a slot's first key counts for all of its keys.
    @inline(always) mutating func add(_ bytes: Range<Int>, slot: Int, node: ClusterMap.Node) {
        precondition(keyCount < nextKeys.count, "Cannot group that many keys")
        (starts[keyCount], starts[keyCount &+ 1]) = (bytes.lowerBound, bytes.upperBound)
        let (key, part): (Int32, Int32) = (Int32(keyCount), Int32(partCount))
        keyCount &+= 1
        let mask: Int = partsBySlot.count &- 1
        var place: Int = slot & mask
        while partsBySlot[place] != Self.none {
            let index: Int = Int(partsBySlot[place])
            guard parts[index].name != slot else { return Self.append(key, to: index, of: parts, nextKeys) }
            place = (place &+ 1) & mask
        }
        partsBySlot[place] = part
        parts[partCount] = Group(name: Int32(slot), first: key, last: key)
        partCount &+= 1
        for index in 0..<serverCount where servers[index].name == node { return Self.append(part, to: index, of: servers, nextParts) }
        servers[serverCount] = Group(name: Int32(node), first: part, last: part)
        serverCount &+= 1
    }

    /// Elements are replaced whole: with the thread sanitizer, Swift 6.3 cannot compile a change in place.
    @inline(always) private static func append(
        _ member: Int32, to index: Int, of groups: UnsafeMutableBufferPointer<Group>, _ successors: UnsafeMutableBufferPointer<Int32>
    ) {
        let group: Group = groups[index]
        successors[Int(group.last)] = member
        groups[index] = Group(name: group.name, first: group.first, last: member)
    }
}
