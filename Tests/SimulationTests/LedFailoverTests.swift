import RESP
import Testing

@testable import Proxy
@testable import Watch

/// Up to three real proxies with `failover.leader: mastergate`. `make storms` tries more seeds, and `STORM_SEED=7` prints all that happens in one.
@Suite("The real proxy leads failovers", .simulated) struct LedFailoverTests {
    enum Cause: CaseIterable { case crash, shutdown, planned, instantRestart }
    enum Calm: CaseIterable { case frozen, cutOff, reset, killedClients, replicasBehind, noMajority, missingRight, paused, withoutSetting }

    /// A world in which each proxy has a client that writes.
    private struct Site {
        let world: World
        let proxies: [VirtualProxy]
        let clients: [ModelClient]
        let writer: ModelProcess

        /// - Parameter leaders: one word for each proxy.
        init(_ world: World, leaders: [String], confirms: Bool = true) throws {
            self.world = world
            world.flags["writes-confirm"] = confirms ? "replicas" : "none"
            proxies = try leaders.map { leader in
                world.flags["failover-leader"] = leader
                return try world.startProxy()
            }
            let clients = proxies.map { world.client(of: $0) }
            self.clients = clients
            writer = ModelProcess(world.timeline)
            writer.every(40) { for client in clients where client.unansweredCount == 0 { client.write() } }
            world.timeline.run(for: world.timeline.random.number(400...500))
        }

        var promotionCount: Int { world.servers.map(\.promotionCount).reduce(0, +) }

        /// Returns how long it takes until each of `clients` has had two more writes acknowledged.
        func awaitWrites(of clients: some Collection<ModelClient>) -> Int {
            let (beganAt, counts) = (world.timeline.now, clients.map(\.acknowledged.count))
            _ = world.timeline.run(atMost: 15_000) { zip(clients, counts).allSatisfy { $0.acknowledged.count > $1 + 1 } }
            return world.timeline.now - beganAt
        }

        func inflict(_ cause: Cause) {
            let (master, timeline) = (world.servers[0], world.timeline)
            switch cause {
            case .crash: master.crash()
            case .shutdown: master.shutDown(after: timeline.random.number(60...1100))
            case .planned: proxies[0].operate { $0.pools.all[0].watch.failOver(isForced: false) { _ in } }
            case .instantRestart:
                master.hasAppendOnlyFile = true
                master.crash()
                timeline.run(for: timeline.random.number(0...70))
                master.restart(from: master.data)
            }
        }

        /// Returns what is wrong once a second promotion could have shown.
        func problems() -> [String] {
            world.timeline.run(for: 2200)
            writer.end()
            world.timeline.run(for: 100)
            let stored = Set(world.rightMaster?.data.lists["list"] ?? [])
            let lost = clients.flatMap(\.acknowledged).filter { !stored.contains($0) }.map { "\($0) is lost" }
            let areAgreed = Set(world.sentinels.map(\.namedMaster)).count == 1 && world.rightMaster?.isMaster == true
            if LedFailoverTests.seeds.count == 1 { print(world.timeline.trace.joined(separator: "\n")) }
            return lost + (areAgreed ? [] : ["the sentinels name no one master"])
        }
    }

    private static let seeds = Seeds.range(count: 2)

    @Test("racing instances, one of them without the setting, cause one promotion long before the sentinels would", arguments: Cause.allCases)
    func race(cause: Cause) throws {
        for seed in Self.seeds {
            try World.run(seed: seed) { world in
                let isRestart = cause == .instantRestart
                let site = try Site(world, leaders: ["mastergate", "mastergate", isRestart ? "mastergate" : "redis"], confirms: !isRestart)
                site.inflict(cause)
                if cause != .crash, !isRestart { _ = world.timeline.run(atMost: 500) { site.promotionCount > 0 } }
                let waited = site.awaitWrites(of: site.clients)
                #expect(waited < (isRestart ? 1500 : 400), "seed \(seed)")
                #expect(site.problems() == [], "seed \(seed)")
                #expect(site.promotionCount == 1 || isRestart && site.promotionCount == 0, "seed \(seed)")
                let ledCount = site.proxies.map { $0.pool.finder?.recorder?.ledCount ?? 0 }.reduce(0, +)
                #expect(ledCount == site.promotionCount, "seed \(seed)")
            }
        }
    }

    @Test("a leader that dies or stands still at any step loses nothing", arguments: [Cause.crash, .shutdown, .planned])
    func failingLeader(cause: Cause) throws {
        for seed in Self.seeds {
            try World.run(seed: seed) { world in
                let timeline = world.timeline
                let site = try Site(world, leaders: ["mastergate", seed % 4 < 2 ? "redis" : "mastergate"])
                site.inflict(cause)
                _ = timeline.run(atMost: 500) { seed.isMultiple(of: 2) ? site.promotionCount > 0 : world.sentinels.contains { $0.votedEpoch > 0 } }
                timeline.run(for: timeline.random.number(0...2))
                let stall = timeline.random.chance(50) ? timeline.random.number(300...2500) : nil
                for thread in site.proxies[0].threads { stall.map(thread.process.freeze) ?? thread.process.end() }
                // A master that was paused and not replaced goes on when the pause ends, and the sentinels put its replicas back.
                #expect(site.awaitWrites(of: site.clients.suffix(1)) < (cause == .planned ? 12_000 : 4000), "seed \(seed)")
                // An instance that wakes finishes what an operator has asked of it.
                if cause == .planned { timeline.run(for: stall ?? 0) }
                #expect(site.problems() == [], "seed \(seed)")
                #expect(site.promotionCount <= 2, "seed \(seed)")
            }
        }
    }

    @Test("further replicas follow one at a time") func parallelSyncs() throws {
        try World.run { world in
            let late = (0..<2).map { _ in world.addServer(following: world.servers[0]) }
            world.timeline.run(for: 700)
            let site = try Site(world, leaders: ["mastergate"])
            world.servers[0].crash()
            let isSettled = world.timeline.run(atMost: 900) {
                let syncing = world.servers.filter { $0.master != nil && $0.master != world.servers[0].endpoint && $0.source == nil }
                #expect(syncing.count <= 1)
                return world.rightMaster !== world.servers[0] && world.rightMaster?.replicas.count == late.count + 1
            }
            #expect(isSettled && site.promotionCount == 1)
        }
    }

    @Test("in doubt, nobody is promoted before the sentinels would do so", arguments: Calm.allCases) func calm(calm: Calm) throws {
        try World.run { world in
            let site = try Site(world, leaders: [calm == .withoutSetting ? "redis" : "mastergate"], confirms: false)
            let master = world.servers[0]
            switch calm {
            case .frozen: master.process.freeze(for: 800)
            case .cutOff: master.host.side = 1
            case .reset: for connection in master.openConnections { connection.end.sever() }
            case .killedClients: for connection in master.openConnections { connection.end.close() }
            case .replicasBehind:
                for replica in world.servers.dropFirst() { replica.lagMilliseconds = 60_000 }
                world.timeline.run(for: 200)
            case .noMajority: for sentinel in world.sentinels.dropFirst() { sentinel.process.freeze(for: 800) }
            case .missingRight: world.servers[2].forbidden = ["CONFIG"]
            case .paused: site.proxies[0].operate { $0.pools.all[0].watch.pause(true) }
            case .withoutSetting: break
            }
            if ![.frozen, .cutOff, .killedClients].contains(calm) { master.crash() }
            if calm == .killedClients { #expect(site.awaitWrites(of: site.clients) < 200) }
            world.timeline.run(for: 750)
            #expect(site.promotionCount == 0 && world.sentinels.allSatisfy { $0.votedEpoch == 0 })
        }
    }
}
