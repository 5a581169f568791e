import Testing

@testable import Watch

@Suite("The log of a failover", .simulated) struct FailoverLogTests {
    private func log(of world: World) -> [String] { world.timeline.trace.filter { $0.contains(" proxy: ") } }

    private func logOfCrash(in scene: Scene) -> [String] {
        let before = scene.world.timeline.trace.count
        scene.world.servers[0].crash()
        for _ in 0..<20 {
            scene.world.timeline.run(for: 10)
            PlainClient(of: scene.proxy, in: scene.world).call("LLEN", "list")
        }
        scene.world.timeline.run(for: 5000)
        return scene.world.timeline.trace.dropFirst(before).filter { $0.contains(" proxy: ") }
    }

    @Test("a start says once that it serves, and a failover does not say it again") func ready() throws {
        try play { scene in
            _ = logOfCrash(in: scene)
            let lines = log(of: scene.world).filter { $0.contains("proxy: ready") }
            let fields = "http=127.0.0.1:7379,[::1]:7379 master=\(scene.world.servers[0].endpoint) redis=127.0.0.1:6379,[::1]:6379"
            #expect(lines.map { $0.hasSuffix(fields) } == [true], "\(lines)")
        }
    }

    @Test("each step has one short line") func steps() throws {
        try play { scene in
            let lines = logOfCrash(in: scene)
            for step in ["+odown", "+promoted-slave", "+switch-master"] {
                #expect(lines.count { $0.contains("said=\(step)") } == 1, "\(lines)")
            }
            #expect(lines.count <= 24 && lines.allSatisfy { $0.count < 1000 }, "\(lines)")
        }
    }

    @Test("an outage that lasts adds no lines", arguments: [true, false]) func lastingOutage(hasSentinels: Bool) throws {
        try World.run { world in
            if !hasSentinels {
                world.flags = ["upstream": "redis0:6379"]
            }
            _ = try world.startProxy()
            world.timeline.run(for: 2000)
            world.servers[0].crash()
            world.sentinels[0].crash()
            world.sentinels[1].crash()
            world.timeline.run(for: 20_000)
            let lines = log(of: world)
            #expect(lines.count { $0.contains("sentinel not usable") } == (hasSentinels ? 2 : 0), "\(lines)")
            world.timeline.run(for: 25_000)
            #expect(log(of: world).dropFirst(lines.count) == [])
        }
    }

    @Test("the line about a majority counts the silent sentinels too") func knownSentinels() throws {
        try World.run { world in
            world.sentinels[0].crash()
            _ = try world.startProxy()
            world.timeline.run(for: 2000)
            let line = try #require(log(of: world).first { $0.contains("a majority of sentinels answers") })
            #expect(line.contains("answering=2") && line.contains("known=3"), "\(line)")
        }
    }

    @Test("a trouble right after a failover does not count that failover's commands") func separateCounts() throws {
        try play {
            $0.flags["failover-hold"] = "300ms"
        } _: { scene in
            let (world, pool) = (scene.world, scene.proxy.pool)
            world.servers[0].crash()
            for _ in 0..<200 where pool.failovers.count == pool.failoversUnderWay {
                world.timeline.run(for: 50)
                PlainClient(of: scene.proxy, in: world).call("LLEN", "list")
            }
            scene.proxy.operate { _ in pool.finder?.recorder?.noteTrouble("a false alarm", master: "redis1:6379") }
            world.timeline.run(for: 10_000)
            #expect(pool.failovers.map { $0.requestsRefused > 0 } == [true, false])
        }
    }

    @Test("one line says when commands begin to fail", arguments: [("300ms", 1), ("15s", 0)]) func failures(hold: String, count: Int) throws {
        try play {
            $0.flags["failover-hold"] = hold
        } _: { scene in
            #expect(logOfCrash(in: scene).count { $0.contains("proxy: commands begin to fail") } == count)
        }
    }
}
