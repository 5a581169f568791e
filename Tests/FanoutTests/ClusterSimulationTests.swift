import Foundation
import RESP
import TestSupport
import Testing

@testable import Fanout

/// Thousands of seeded clusters that are never quite in order, each with one client. Whatever happens, the client must see a single
/// server: one reply for each request, as ``ClientScript`` expects it, nothing that runs twice or out of order, and no MSET of one slot in parts.
///
/// `SCHEDULES=100000` runs more of them.
@Suite("A client in simulated clusters") struct ClusterSimulationTests {
    private static let parts: UInt64 = 4
    /// The one world to run, and to print.
    private static let shown = ProcessInfo.processInfo.environment["WORLD"].flatMap(UInt64.init)
    private static var fixedSeeds: UInt64 { ProcessInfo.processInfo.environment["SCHEDULES"].flatMap(UInt64.init) ?? 2400 }

    /// Runs the worlds for `seeds`. The first few violations are reported with the seed that reproduces them.
    private func counts(_ seeds: some Sequence<UInt64>) -> [String: Int] {
        var counts: [String: Int] = [:]
        var failures = 0
        for seed in seeds where failures < 3 {
            var run = SimulatedRun(seed: seed)
            run.play()
            counts.merge(run.world.counts, uniquingKeysWith: +)
            guard let violation = run.world.violations.first else { continue }
            failures += 1
            Issue.record("seed \(seed): \(violation)")
        }
        return counts
    }

    @Test("every rule holds in the fixed worlds, and each of them is exercised", arguments: 0..<UInt64(Soak.quickShare(of: Int(parts))))
    func fixed(part: UInt64) {
        if let shown = Self.shown {
            if part == 0 { _ = counts([shown]) }
            return
        }
        let counts = counts(stride(from: part, to: Self.fixedSeeds, by: Int(Self.parts)))
        for what in [
            "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "READONLY", "links lost", "partial replies", "planned failovers", "masters killed",
            "migrations", "UNKNOWN", "null EXEC", "trials that may share", "waits for a moving slot",
        ] { #expect(counts[what, default: 0] > 10, "\(what): \(counts)") }
        #expect(counts["replies together", default: 0] > 3, "\(counts)")
    }

    @Test("every rule holds in the worlds that have shown a fault before") func earlierFaults() { _ = counts([276, 2853, 17733]) }

    @Test("every rule holds in new random worlds", .enabled(if: Soak.isOn, "new seeds are drawn by make soak"))
    func random() {
        let base = UInt64.random(in: 0 ... .max)
        #expect(counts((0..<200).map { base &+ $0 })["MOVED", default: 0] > 10, "base seed \(base)")
    }
}

/// One client's script in one world.
struct SimulatedRun {
    let world: ClusterWorld
    private var script: ClientScript
    private var submitted = 0
    private let hasMigrations: Bool
    /// Whether the map shows each move before a node acts on it. Otherwise a command can overtake a refused one, as RareDifferences.md says, and so
    /// the client waits for the reply to each command with several keys.
    private let noticesMoves: Bool
    /// Few, where moves are noticed, so that most commands meet a move.
    private let tags: [String]
    private var isPausing = false

    init(seed: UInt64) {
        world = ClusterWorld(seed: seed)
        noticesMoves = seed / 4 % 3 == 1
        tags = noticesMoves ? Array(ModelKeys.tags.prefix(2)) : ModelKeys.tags
        hasMigrations = world.random.chance(50) || noticesMoves
        script = ClientScript(length: world.random.number(10...60), tags: tags, &world.random)
    }

    mutating func play() {
        while submitted < script.requests.count, !world.isOver {
            if world.random.chance(30), !isPausing || world.session.unansweredCount == 0 {
                isPausing = false
                let count = world.random.number(1...8)
                for number in 1...count where !isPausing && !world.session.holdsUpRequests {
                    world.options.hasMoreInput = number < count
                    submit()
                }
                world.flush()
            }
            for _ in 0..<world.random.number(1...6) { world.stepLink() }
            world.pass(world.random.chance(3) ? 500 : world.random.number(0...5))
            if world.random.chance(30) { disturb() }
        }
        heal()
        judge()
    }

    private mutating func submit() {
        guard submitted < script.requests.count else { return }
        submitted += 1
        world.note("request \(submitted - 1): \(script.requests[submitted - 1].words)")
        let words = script.requests[submitted - 1].words
        world.cluster.expect(words)
        world.submit(script.requests[submitted - 1].bytes)
        if world.session.awaitsMovingSlot { world.count("waits for a moving slot") }
        if hasMigrations, !noticesMoves, words[0] == "EXEC" || ModelCluster.keys(of: words).count > 1 { isPausing = true }
    }

    private func disturb() {
        let cluster = world.cluster
        switch world.random.number(1...100) {
        case ...15:
            world.drain()
            if cluster.failOver(world.random.number(0...(cluster.shardCount - 1))) { world.count("planned failovers") }
        case ...25:
            let shard = world.random.number(0...(cluster.shardCount - 1))
            let replica = (cluster.masters[shard] + cluster.shardCount) % cluster.nodeCount
            guard cluster.migration == nil, cluster.isAlive[replica], !cluster.isPaused[replica] else { return }
            world.count("masters killed")
            world.kill(cluster.masters[shard])
        case ...40:
            world.drain()
            cluster.promote()
        case ...45: for node in 0..<cluster.nodeCount where !cluster.isMaster(node) { cluster.isAlive[node] = true }
        case ...55: cluster.learn(world.random.number(0...(cluster.nodeCount - 1)))
        case ...62: world.updateMap()
        case ...70: world.loseOne()
        case ...74: world.retireOne()
        case ...80: if script.hasRival { rival() }
        default:
            guard hasMigrations else { return }
            if cluster.migration != nil { return migrate() }
            if noticesMoves {
                world.drain()
                guard world.session.nodes.allSatisfy({ world.session.awaitedCount(of: $0) == 0 }) else { return }
            }
            cluster.startMigration(ModelKeys.slot(world.random.choice(tags)), to: world.random.number(0...(cluster.shardCount - 1)))
            if cluster.migration != nil { world.count("migrations") }
            if noticesMoves { world.updateMap() }
        }
    }

    /// Goes on with the migration of a slot, but not while the keys are counted: one that moves could be missed, or met twice.
    private func migrate() {
        world.drain()
        guard !world.session.isAloneInFlight else { return }
        world.cluster.continueMigration()
        // By an old map, a part of FLUSHALL that is repeated could reach another shard.
        if !script.hasRival { world.updateMap() }
    }

    /// Lets another client write to a watched key.
    private func rival() {
        let key = world.random.choice(ModelKeys.tags) + "w"
        let store = world.cluster.stores.first { $0.values[key] != nil } ?? world.cluster.stores[world.cluster.slots[ModelKeys.slot(key)]]
        _ = store.run(["RPUSH", key, "rival"])
    }

    /// Puts the cluster in order, after which every request must be answered.
    private func heal() {
        let cluster = world.cluster
        world.drain()
        cluster.promote()
        for node in 0..<cluster.nodeCount { cluster.isAlive[node] = true }
        cluster.learnAll()
        var rounds = 0
        while cluster.migration != nil, rounds < 2000 {
            migrate()
            world.stepLink()
            world.pass(2)
            rounds += 1
        }
        world.updateMap()
        rounds = 0
        while world.session.unansweredCount > 0, !world.isOver, rounds < 2000 {
            for _ in 0..<4 { world.stepLink() }
            world.pass(2)
            rounds += 1
        }
        if world.session.unansweredCount > 0, !world.isOver {
            world.violations.append("\(world.session.unansweredCount) of \(script.requests.count) requests are never answered")
        }
    }

    private func judge() {
        var replies: [String] = []
        var framer = ReplyFramer()
        var start = 0
        let bytes = world.answers
        while start < bytes.count, case .reply(_, let end) = framer.advance(bytes.span, from: start) {
            replies.append(String(decoding: bytes[start..<end], as: UTF8.self))
            start = end
        }
        for reply in replies {
            if reply.hasPrefix("-UNKNOWN") { world.count("UNKNOWN") }
            if reply == "*-1\r\n" { world.count("null EXEC") }
        }
        world.violations += world.cluster.violations
        if !world.isOver, replies.count != submitted || start != bytes.count {
            world.violations.append("\(replies.count) replies to \(submitted) requests, and \(bytes.count - start) more bytes")
        }
        if let difference = script.difference(replies, world.cluster) { world.violations.append(difference) }
    }
}
