import Observability
import Testing

@testable import Proxy
@testable import Watch

/// The findings of the real proxy in random layouts, judged by the loss of the master's machine. `make storms` tries more layouts.
@Suite("Findings are judged by failovers", .simulated) struct SurvivalTests {
    private static let seeds = Seeds.range(count: 16)

    private static func layout(seed: UInt64) -> World.Layout {
        let timeline = Timeline(seed: seed)
        let last = timeline.random.number(1...3)
        let replicas = (0..<timeline.random.number(1...2)).map { _ in timeline.random.number(0...last) }
        let sentinels = (0..<timeline.random.number(1...5)).map { _ in timeline.random.number(0...last) }
        return World.Layout(servers: [0] + replicas, sentinels: sentinels, quorum: timeline.random.number(1...sentinels.count))
    }

    private func lose(_ machine: ModelHost, in world: World) {
        for server in world.servers where server.host === machine { server.crash() }
        for sentinel in world.sentinels where sentinel.host === machine { sentinel.crash() }
        machine.side = 1
    }

    private func isWritable(_ proxy: VirtualProxy, in world: World) -> Bool {
        if case .integer? = PlainClient(of: proxy, in: world).call("RPUSH", "probe", "x").reply { true } else { false }
    }

    @Test("a layout gets a warning if, and only if, clients fail after the loss of the master's machine") func randomLayouts() throws {
        var outcomes: Set<Bool> = []
        for seed in Self.seeds {
            let layout = Self.layout(seed: seed)
            try World.run(seed: seed, layout: layout) { world in
                world.flags["failover-hold"] = "5s"
                let proxy = try world.startProxy()
                world.timeline.run(for: 7000)
                let findings = proxy.control.health.findings
                let isOfOtherMachine = { (finding: Finding) in finding.id == "machine-loss" && finding.server != world.servers[0].host.firstAddress }
                let foreseen = findings.contains { $0.severity >= .warning && !isOfOtherMachine($0) || $0.id == "one-machine" }
                lose(world.servers[0].host, in: world)
                _ = world.timeline.run(atMost: 30_000) { proxy.master != world.servers[0].endpoint }
                let works = isWritable(proxy, in: world)
                #expect(works != foreseen, "seed \(seed), \(layout): \(findings.map(\.summary))")
                outcomes.insert(works)
            }
        }
        #expect(outcomes == [true, false])
    }

    @Test("where no failover comes, the status names the best replica, and a forced failover promotes it", arguments: [false, true])
    func forcedFailover(startsLate: Bool) throws {
        try World.run(layout: .init(servers: [0, 1, 2], sentinels: [0, 1, 2], quorum: 3)) { world in
            let first = try world.startProxy()
            world.timeline.run(for: 2000)
            world.servers[2].lagMilliseconds = 5000
            #expect(isWritable(first, in: world))
            world.timeline.run(for: 100)
            lose(world.servers[0].host, in: world)
            let proxy = try startsLate ? world.startProxy() : first
            world.timeline.run(for: 20_000)
            let cure = try #require(proxy.control.health.findings.first).fix.text
            #expect(cure.contains("[no-quorum]") && cure.contains("the best replica, \(world.servers[1].endpoint)"), "\(cure)")
            var outcomes: [String] = []
            for isForced in [false, true] {
                proxy.operate { $0.planFailover(proxy.pool, isForced: isForced) { outcomes.append("\($0)") } }
                world.timeline.run(for: 3000)
            }
            #expect(outcomes.count == 2 && outcomes[0].contains("--force") && outcomes[1].hasPrefix("switched"), "\(outcomes)")
            #expect(isWritable(proxy, in: world) && world.servers[1].data.lists["probe"]?.count == 2)
        }
    }

    @Test("a forced failover also promotes a replica that the sentinels find too old") func oldReplicas() throws {
        try World.run(layout: .init(servers: [0, 1, 2], sentinels: [0, 1, 2], quorum: 2)) { world in
            let proxy = try world.startProxy()
            world.timeline.run(for: 2000)
            #expect(isWritable(proxy, in: world))
            world.timeline.run(for: 100)
            for sentinel in world.sentinels { sentinel.crash() }
            world.servers[0].crash()
            world.timeline.run(for: 20_000)
            for sentinel in world.sentinels { sentinel.restart() }
            world.timeline.run(for: 8000)
            #expect(world.servers.dropFirst().allSatisfy { !$0.isMaster })
            var outcome = ""
            proxy.operate { $0.planFailover(proxy.pool, isForced: true) { outcome = "\($0)" } }
            world.timeline.run(for: 5000)
            #expect(outcome.hasPrefix("switched"), "\(outcome)")
            #expect(isWritable(proxy, in: world) && world.rightMaster?.data.lists["probe"]?.count == 2)
        }
    }
}
