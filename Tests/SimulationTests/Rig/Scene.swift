import Testing

@testable import Proxy

/// A proxy that serves, and a client whose first write has run.
struct Scene {
    let world: World
    let proxy: VirtualProxy
    let watchJudge: WatchJudge
    let client: ModelClient

    init(_ world: World) throws {
        self.world = world
        proxy = try world.startProxy()
        watchJudge = WatchJudge(world, proxy)
        client = world.client(of: proxy)
        try #require(write(within: 1000) === world.servers[0], "\(world.lastEvents)")
        // The watch learns the replicas.
        world.timeline.run(for: 1000)
    }

    /// Reloads with a setting for which a new watch takes over.
    func replaceWatch() {
        world.flags["sentinel"] = "sentinel1,sentinel2"
        proxy.operate { $0.reloads.demand() }
    }

    /// Writes, and returns the master that has run the write in time.
    func write(within milliseconds: Int) -> ModelRedis? {
        let value = client.write()
        _ = world.timeline.run(atMost: milliseconds) { client.unansweredCount == 0 }
        return world.servers.first { $0.isMaster && $0.data.lists["list"]?.contains(value) == true }
    }
}

/// Runs `body` in a new scene, which the judges watch.
func play(seed: UInt64 = 1, _ prepare: (World) -> Void = { _ in }, _ body: (Scene) throws -> Void) throws {
    try World.run(seed: seed) { world in
        prepare(world)
        let scene = try Scene(world)
        try body(scene)
        #expect(scene.watchJudge.violations + world.judge.verdict(on: world.clients) == [], "\(world.lastEvents)")
    }
}
