import TestSupport

@testable import Fanout
@testable import Routing

extension SeededGenerator {
    mutating func number(_ range: ClosedRange<Int>) -> Int { range.lowerBound + Int(next() >> 11) % (range.upperBound - range.lowerBound + 1) }
    /// Returns true in `percent` of all cases.
    mutating func chance(_ percent: Int) -> Bool { number(1...100) <= percent }
    mutating func choice<Element>(_ elements: [Element]) -> Element { elements[number(0...(elements.count - 1))] }
}

/// Keys in few slots, so that a map is small.
enum ModelKeys {
    static let slotCount = 32
    /// Texts in braces that give keys different slots.
    static let tags: [String] = {
        var tags: [String] = []
        var slots: Set<Int> = []
        var number = 0
        while tags.count < 8 {
            let slot = HashSlot.of(Array("t\(number)".utf8).span)
            if slot < slotCount, slots.insert(slot).inserted { tags.append("{t\(number)}") }
            number += 1
        }
        return tags
    }()
    static let slots: [String: Int] = Dictionary(uniqueKeysWithValues: tags.map { ($0, HashSlot.of(Array($0.utf8).span)) })

    static func slot(_ key: String) -> Int { slots[String(key.prefix { $0 != "}" }) + "}"] ?? 0 }
}

/// A cluster of a few masters, each with one replica that has all of its data.
///
/// Each node answers by its own view of the slots, which may be old. A master that is replaced by plan answers nothing until it knows.
final class ModelCluster {
    struct Mark: Hashable {
        let key: String
        let request: Int
    }

    struct Migration {
        let slot: Int
        let source: Int
        let target: Int
    }

    let shardCount: Int
    /// The data of each shard. Its nodes are `shard` and `shard + shardCount`.
    let stores: [ModelServer]
    var masters: [Int]
    /// The shard of each slot.
    var slots: [Int]
    /// For each node, the master of each slot as it believes.
    private var views: [[Int]]
    var isAlive: [Bool]
    var isPaused: [Bool]
    var migration: Migration?
    /// Whether no keys are served while a shard has no master.
    let needsAll: Bool
    let hasEqualHosts: Bool
    /// The last request that wrote each key.
    private var lastWrites: [String: Int] = [:]
    /// The requests whose writes ran.
    private(set) var marks: Set<Mark> = []
    /// How often each request may still write each of its keys: once for each time that it names it.
    private var writesLeft: [Mark: Int] = [:]
    /// The number of keys of each MSET that has all of them in one slot.
    private var wholeCounts: [Int: Int] = [:]
    /// The last DEL of each spelling. If one is sent key by key, not every piece has its number.
    private var deletions: [String: Int] = [:]
    /// The keys that each FLUSHALL removed.
    private(set) var flushed: [Int: [String]] = [:]
    private var flushedShards: Set<[Int]> = []
    private(set) var violations: [String] = []
    /// Keys that were changed.
    var changed: (String, Int) -> Void = { _, _ in }

    init(_ random: inout SeededGenerator) {
        shardCount = random.number(2...4)
        stores = (0..<shardCount).map { _ in ModelServer() }
        masters = Array(0..<shardCount)
        let count = shardCount
        slots = (0..<ModelKeys.slotCount).map { $0 * count / ModelKeys.slotCount }
        views = Array(repeating: slots, count: 2 * count)
        isAlive = Array(repeating: true, count: 2 * count)
        isPaused = Array(repeating: false, count: 2 * count)
        needsAll = random.chance(50)
        hasEqualHosts = random.chance(30)
        for shard in 0..<count { stores[shard].noteWrite = { [unowned self] in wrote($0, shard) } }
    }

    var nodeCount: Int { 2 * shardCount }
    var owners: [Int] { slots.map { masters[$0] } }
    func isMaster(_ node: Int) -> Bool { masters[node % shardCount] == node }

    /// Returns the address of a node, as a redirection of `other` names it.
    func address(_ node: Int, by other: Int) -> String { hasEqualHosts ? ":\(7000 + node)" : "10.0.0.\(node):7000" }

    var addresses: [String: Int] {
        Dictionary(uniqueKeysWithValues: (0..<nodeCount).map { (hasEqualHosts ? "10.0.0.1:\(7000 + $0)" : "10.0.0.\($0):7000", $0) })
    }

    // MARK: Commands

    func run(_ words: [String], at node: Int, _ connection: inout ModelConnection) -> String {
        let store = stores[node % shardCount]
        store.refusal = { [unowned self] in refusal($0, $1, node) }
        store.seed = node
        return store.run(words, &connection)
    }

    static func keys(of words: [String]) -> [String] {
        switch words[0].uppercased() {
        case "MGET", "DEL", "WATCH": Array(words.dropFirst())
        case "XREAD": [words[4]]
        case "MSET": stride(from: 1, to: words.count, by: 2).map { words[$0] }
        case "PING", "DBSIZE", "KEYS", "SCAN", "FLUSHALL": []
        default: words.count > 1 ? [words[1]] : []
        }
    }

    private func refusal(_ words: [String], _ connection: ModelConnection, _ node: Int) -> String? {
        let keys = Self.keys(of: words)
        guard let first = keys.first else {
            return words[0].uppercased() == "FLUSHALL" && !isMaster(node) ? "-READONLY You can't write against a read only replica.\r\n" : nil
        }
        let slot = ModelKeys.slot(first)
        if needsAll, masters.contains(where: { !isAlive[$0] }) { return "-CLUSTERDOWN The cluster is down\r\n" }
        let owner = views[node][slot]
        let presentCount = keys.count { stores[node % shardCount].values[$0] != nil }
        if owner == node {
            guard let migration, migration.slot == slot, migration.source == node, presentCount < keys.count else { return nil }
            return presentCount > 0 ? Self.tryAgain : "-ASK \(slot) \(address(migration.target, by: node))\r\n"
        }
        if connection.isAsking, let migration, migration.slot == slot, migration.target == node {
            return keys.count > 1 && presentCount < keys.count ? Self.tryAgain : nil
        }
        if !isAlive[owner] { return "-CLUSTERDOWN Hash slot not served\r\n" }
        return "-MOVED \(slot) \(address(owner, by: node))\r\n"
    }

    private static let tryAgain = "-TRYAGAIN Multiple keys request during rehashing of slot\r\n"

    /// Returns the number of the request that a write has in its last argument, or FLUSHALL in the case of its letters.
    static func request(of words: [String]) -> Int {
        if words[0].uppercased() == "FLUSHALL" { return words[0].utf8.reduce(0) { $0 << 1 | ($1 & 0x20 == 0 ? 0 : 1) } }
        return Int(words[words.count - 1].split(separator: "#").last?.prefix { $0.isNumber } ?? "") ?? -1
    }

    /// Notes that the client has sent a request.
    func expect(_ words: [String]) {
        if words[0].uppercased() == "DEL" { deletions[words[0]] = Self.request(of: words) }
        let keys = Self.keys(of: words)
        if words[0] == "MSET", Set(keys.map(ModelKeys.slot)).count == 1 { wholeCounts[Self.request(of: words)] = keys.count }
        for key in keys { writesLeft[Mark(key: key, request: Self.request(of: words)), default: 0] += 1 }
    }

    private func wrote(_ words: [String], _ shard: Int) {
        let request = Self.request(of: words) < 0 ? deletions[words[0]] ?? -1 : Self.request(of: words)
        let keys = Self.keys(of: words)
        guard !keys.isEmpty else {
            if !flushedShards.insert([request, shard]).inserted { violations.append("FLUSHALL \(request) ran twice") }
            flushed[request, default: []] += stores[shard].values.keys
            for key in stores[shard].values.keys { changed(key, shard) }
            return
        }
        for key in keys { changed(key, shard) }
        // The other client's writes have no number.
        guard request >= 0 else { return }
        if keys.count < wholeCounts[request, default: 0] { violations.append("request \(request) ran in parts: \(words)") }
        for key in keys {
            let mark = Mark(key: key, request: request)
            marks.insert(mark)
            writesLeft[mark, default: 0] -= 1
            if writesLeft[mark, default: 0] < 0 { violations.append("request \(request) ran twice: \(words)") }
            if let last = lastWrites[key], last > request { violations.append("request \(request) ran after \(last): \(words)") }
            lastWrites[key] = request
        }
    }

    // MARK: Changes

    func learn(_ node: Int) {
        views[node] = owners
        isPaused[node] = false
    }

    func learnAll() { for node in 0..<nodeCount { learn(node) } }

    /// Replaces a master by its replica, by plan. Returns false if that is not possible now.
    func failOver(_ shard: Int) -> Bool {
        let (old, new) = (masters[shard], (masters[shard] + shardCount) % nodeCount)
        guard migration == nil, isAlive[old], isAlive[new] else { return false }
        learnAll()
        masters[shard] = new
        learn(new)
        isPaused[old] = true
        return true
    }

    /// Promotes the replicas of dead masters.
    func promote() {
        for shard in 0..<shardCount where !isAlive[masters[shard]] {
            masters[shard] = (masters[shard] + shardCount) % nodeCount
            learnAll()
        }
    }

    func startMigration(_ slot: Int, to target: Int) {
        let source = slots[slot]
        guard migration == nil, target != source, masters.allSatisfy({ isAlive[$0] }), slots.count(where: { $0 == source }) > 1 else { return }
        learnAll()
        migration = Migration(slot: slot, source: masters[source], target: masters[target])
    }

    /// Moves one key. Once none is left, tells the slot's new owner first, then the former one.
    func continueMigration() {
        guard let migration else { return }
        let (source, target) = (migration.source % shardCount, migration.target % shardCount)
        let keys = stores[source].values.keys.filter { ModelKeys.slot($0) == migration.slot }.sorted()
        if let key = keys.first {
            stores[target].values[key] = stores[source].values.removeValue(forKey: key)
            changed(key, source)
        } else if slots[migration.slot] != target {
            slots[migration.slot] = target
            learn(migration.target)
        } else {
            learn(migration.source)
            self.migration = nil
        }
    }
}
