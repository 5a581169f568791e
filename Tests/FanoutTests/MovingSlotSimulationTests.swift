import Forwarding
import RESP
import Routing
import TestSupport
import Testing

@testable import Fanout

/// Clients whose state outlives one request, while slots move and masters change at random.
@Suite("A scan, a blocked reader and a tracked key in simulated clusters") struct MovingSlotSimulationTests {
    private static let seeds: Range<UInt64> = 0..<150

    /// Runs `play` in each world. Returns how many of them have shown a fault, and what has happened.
    private func faults(_ play: (RestlessCluster) -> String?) -> (faults: [String], counts: [String: Int]) {
        var (faults, counts): ([String], [String: Int]) = ([], [:])
        for seed in Self.seeds {
            let cluster = RestlessCluster(seed: seed)
            if let fault = play(cluster) ?? cluster.world.violations.first { faults.append("seed \(seed): \(fault)") }
            counts.merge(cluster.world.counts, uniquingKeysWith: +)
        }
        return (faults, counts)
    }

    @Test("a scan finds every key, or its cursor is refused") func scan() {
        let (found, counts) = faults { scan($0, checksCursors: true) }
        #expect(found.prefix(3) == [])
        #expect(counts["stale cursors", default: 0] > 20 && counts["whole scans", default: 0] > 100, "\(counts)")
        #expect(!faults { scan($0, checksCursors: false) }.faults.isEmpty)
        #expect(!faults { scan($0, checksCursors: true, checksMap: false) }.faults.isEmpty)
    }

    @Test("a blocked reader of a stream misses no entry") func blockedReader() {
        let (found, counts) = faults(readStream)
        #expect(found.prefix(3) == [])
        for what in ["entries", "MOVED", "ASK", "links lost"] { #expect(counts[what, default: 0] > 20, "\(what): \(counts)") }
    }

    @Test("what a tracking client remembers is what the cluster has, also for keys that were absent") func trackedKey() {
        let (found, counts) = faults { track($0, followsMoves: true) }
        #expect(found.prefix(3) == [])
        #expect(counts["remembered", default: 0] > 100, "\(counts)")
        #expect(!faults { track($0, followsMoves: false) }.faults.isEmpty)
    }

    @Test("a cache that pipelines its reads holds no stale value once all is quiet") func pipelinedCache() {
        let (found, counts) = faults { cache($0, repeatsInvalidations: true) }
        #expect(found.prefix(3) == [])
        #expect(counts["cached", default: 0] > 1000 && counts["ASK", default: 0] > 10, "\(counts)")
        #expect(!faults { cache($0, repeatsInvalidations: false) }.faults.isEmpty)
    }

    /// The cache stores each value and obeys each message in the order in which they come, as that of rueidis does.
    private func cache(_ cluster: RestlessCluster, repeatsInvalidations: Bool) -> String? {
        let world = cluster.world
        let keys = ModelKeys.tags.map { $0 + "s" }
        var readers: [String: ModelLink] = [:]
        var cache: [String: String] = [:]
        for key in keys { cluster.store(of: key).values[key] = [key + "first"] }
        world.keepsOwnLinks = true
        world.served = { words, reply, link in
            if words[0] != "ASKING", !reply.hasPrefix("-") { for key in words[1...] { readers[key] = link } }
        }
        world.cluster.changed = { key, _ in
            readers.removeValue(forKey: key)?.replies += TrackingRequest.message(CommandWriter.encode(key), protocolVersion: 3)
        }
        world.pushed = { if repeatsInvalidations { world.session.push(invalidation: $0.span) } else { world.session.push($0.span) } }
        world.lost = { _ in world.pushed?(TrackingRequest.message(TrackingRequest.allKeys, protocolVersion: 3)) }
        cluster.meanwhile = { [unowned cluster] in
            let key = world.random.choice(keys)
            if world.random.chance(20) { _ = cluster.store(of: key).run(["SET", key, "\(key)at\(world.now)"]) }
        }
        defer {
            (world.served, world.lost, world.pushed, world.cluster.changed) = ({ _, _, _ in }, { _ in }, nil, { _, _ in })
            cluster.meanwhile = {}
        }
        for _ in 0..<6 {
            let start = world.answers.count
            for _ in 0..<4 { world.submit(CommandWriter.encode("GET", world.random.choice(keys))) }
            guard cluster.call(CommandWriter.encode("MGET", world.random.choice(keys), world.random.choice(keys))) != nil else { return nil }
            world.drain()
            let answers = Array(world.answers[start...])
            var reader = ReplyReader()
            while reader.offset < answers.count {
                let isMessage = answers[reader.offset] == UInt8(ascii: ">")
                guard let answer = ReplyValue(answers.span, reader: &reader) else { return "an answer is malformed" }
                if isMessage {
                    for key in answer.elements?[1].elements?.compactMap(\.text) ?? keys { cache[key] = nil }
                } else {
                    // Each value begins with its key.
                    for value in (answer.elements ?? [answer]).compactMap(\.text) {
                        for key in keys where value.hasPrefix(key) { cache[key] = value }
                    }
                }
            }
            for (key, value) in cache {
                guard cluster.store(of: key).values[key] == [value] else { return "\(key) is cached as \(value)" }
                world.count("cached")
            }
        }
        return nil
    }

    /// Marks the cursors as `ReplyTranslator` does.
    private func scan(_ cluster: RestlessCluster, checksCursors: Bool, checksMap: Bool = true) -> String? {
        cluster.world.checksMap = checksMap
        let keys = Set(ModelKeys.tags.flatMap { [$0 + "s", $0 + "t"] })
        for key in keys { cluster.store(of: key).values[key] = ["1"] }
        var mark: ScanCursor.Mark { checksCursors ? ScanCursor.mark(of: (cluster.world.session.map.cluster(ofPool: 0)?.layout ?? "").utf8) : 1 }
        var (cursor, seen) = ("0", Set<String>())
        for _ in 0..<60 {
            var request = CommandWriter.encode("SCAN", cursor)
            switch ScanCursor.verdict(on: request.span, mark: mark) {
            case .asItIs: break
            case .rewritten(let own): request = own
            case .stale(let restarted):
                cluster.world.count("stale cursors")
                (request, seen) = (restarted, [])
            }
            let asked = mark
            guard var reply = cluster.call(request) else { return nil }
            if case .replaced(let count, let head) = ScanCursor.marked(reply.span, asked, isStale: asked != mark) { reply = head + reply[count...] }
            var reader = ReplyReader()
            guard let page = ReplyValue(reply.span, reader: &reader)?.elements, let next = page[0].text else {
                (cursor, seen) = ("0", [])
                continue
            }
            seen.formUnion(page[1].elements?.compactMap(\.text) ?? [])
            cursor = next
            guard cursor == "0" else { continue }
            guard seen == keys else { return "the scan has missed \(keys.subtracting(seen))" }
            cluster.world.count("whole scans")
            seen = []
        }
        return nil
    }

    private func readStream(_ cluster: RestlessCluster) -> String? {
        let key = cluster.world.random.choice(ModelKeys.tags) + "l"
        cluster.store(of: key).values[key] = ["old"]
        cluster.favouredSlot = ModelKeys.slot(key)
        cluster.meanwhile = { [unowned cluster] in if cluster.world.random.chance(4) { cluster.store(of: key).values[key]?.append("new") } }
        for _ in 0..<10 {
            var end: Int?
            cluster.world.served = { _, _, link in end = end ?? link.connection.streamEnd }
            guard let reply = cluster.call(CommandWriter.encode("XREAD", "BLOCK", "0", "STREAMS", key, "$")) else { return nil }
            let text = String(decoding: reply, as: UTF8.self)
            if text.hasPrefix("-UNKNOWN") || text.hasPrefix("-NOMASTER") { continue }
            guard let first = Int(text.dropFirst().dropLast()) else { return "the reply was \(text)" }
            if let end, first > end + 1 { return "entry \(first) came after a wait at \(end)" }
            cluster.world.count("entries")
        }
        return nil
    }

    /// A node tells a link of the first change to a key that it has read there, and a key that moves away is deleted.
    private func track(_ cluster: RestlessCluster, followsMoves: Bool) -> String? {
        let (world, keys) = (cluster.world, ModelKeys.tags.prefix(3).map { $0 + "s" })
        var (memory, slots, tracked): ([String: String], TrackedSlots, [String: Int]) = ([:], TrackedSlots(), [:])
        var isOutdated = false
        func forget(_ key: String? = nil) {
            memory = memory.filter { $0.key != key ?? $0.key }
            isOutdated = true
        }
        (world.keepsOwnLinks, cluster.favouredSlot) = (true, ModelKeys.slot(keys[0]))
        world.served = { words, reply, link in
            if words[0] == "GET", !reply.hasPrefix("-") { tracked[words[1]] = link.node % world.cluster.shardCount }
        }
        world.cluster.changed = { key, shard in if tracked[key] == shard { forget(key) } }
        world.lost = { _ in forget() }
        world.mapChanged = { if followsMoves, slots.haveMoved(from: $0, to: world.session.map) { forget() } }
        defer { (world.served, world.lost, world.mapChanged, world.cluster.changed) = ({ _, _, _ in }, { _ in }, { _ in }, { _, _ in }) }
        for round in 0..<40 {
            let key = world.random.choice(keys)
            if world.random.chance(10) { _ = cluster.store(of: key).run(["SET", key, "value\(round)"]) }
            world.updateMap()
            for (key, reply) in memory where reply != cluster.store(of: key).run(["GET", key]) { return "\(key) is remembered as \(reply)" }
            for _ in memory { world.count("remembered") }
            isOutdated = false
            slots.read(ModelKeys.slot(key))
            guard let reply = cluster.call(CommandWriter.encode("GET", key)) else { return nil }
            if !isOutdated, reply.first != UInt8(ascii: "-") { memory[key] = String(decoding: reply, as: UTF8.self) }
        }
        return nil
    }
}

/// A world with one request at a time. Half of its moves begin unnoticed.
private final class RestlessCluster {
    let world: ClusterWorld
    var favouredSlot: Int?
    var meanwhile: () -> Void = {}

    init(seed: UInt64) {
        world = ClusterWorld(seed: seed)
        world.updateMap()
    }

    /// Returns the data that has `key`, or would get it.
    func store(of key: String) -> ModelServer {
        let (cluster, slot) = (world.cluster, ModelKeys.slot(key))
        let shard = cluster.migration.flatMap { $0.slot == slot ? $0.target % cluster.shardCount : nil } ?? cluster.slots[slot]
        return cluster.stores.first { $0.values[key] != nil } ?? cluster.stores[shard]
    }

    /// Returns the reply; nil if the client is disconnected.
    func call(_ request: [UInt8]) -> [UInt8]? {
        let start = world.answers.count
        world.submit(request)
        world.flush()
        for _ in 0..<3000 {
            guard world.session.unansweredCount > 0, !world.isOver else { break }
            if world.random.chance(10) { disturb() }
            meanwhile()
            for _ in 0..<3 { world.stepLink() }
            world.pass(2)
        }
        if world.session.unansweredCount > 0, !world.isOver { world.violations.append("no reply") }
        return world.isOver || !world.violations.isEmpty ? nil : Array(world.answers[start...])
    }

    private func disturb() {
        let cluster = world.cluster
        let shard = world.random.number(0...(cluster.shardCount - 1))
        switch world.random.number(1...20) {
        case 1 where cluster.migration == nil:
            let former = cluster.masters[shard]
            world.kill(former)
            cluster.promote()
            cluster.isAlive[former] = true
        case 2: world.loseOne()
        case _ where cluster.migration != nil: cluster.continueMigration()
        case ...10:
            cluster.startMigration(favouredSlot ?? ModelKeys.slot(world.random.choice(ModelKeys.tags)), to: shard)
            if world.random.chance(50) { world.updateMap() }
        default: break
        }
    }
}
