import Testing

@testable import Proxy

@Suite("The checkups of a running instance", .simulated) struct CheckupTests {
    @Test("a server that comes back is not said to refuse what it has not been asked", arguments: [0, 8000])
    func returningServer(millisecondsBeforeCrash: Int) throws {
        try World.run { world in
            // The watch of the replicas then sees the server before the next checkup does.
            world.flags["redis-read-policy"] = "prefer_replica"
            let proxy = try world.startProxy()
            func gaps() -> Set<String> { Set(proxy.control.health.findings.filter { $0.id == "not-checked" }.map(\.problem)) }
            world.timeline.run(for: 1000 + millisecondsBeforeCrash)
            world.servers[1].crash()
            world.timeline.run(for: 16_000 - millisecondsBeforeCrash)
            let usual = gaps()
            world.servers[1].restart()
            var seen: Set<String> = []
            for _ in 0..<30 {
                world.timeline.run(for: 500)
                seen.formUnion(gaps())
            }
            #expect(seen.subtracting(usual) == ["10.0.1.2:6379 has not been checked yet"])
            #expect(gaps() == usual)
        }
    }
}
