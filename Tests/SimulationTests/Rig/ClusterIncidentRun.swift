import TestSupport

@testable import Proxy
@testable import Watch

/// Ends the master of one shard of a Redis Cluster up to three times, with or without the actions of Mastergate, while clients write.
final class ClusterIncidentRun {
    private static let nodeTimeoutMilliseconds = 2000
    private static let settlingMilliseconds = 30_000

    private let world: World
    private let acts: Bool
    private let cluster: ModelCluster
    /// Both twins draw alike, whatever else happens in them.
    private var random: SeededGenerator
    private var writers: [SteadyWriter] = []

    init(in world: World, acts: Bool) {
        self.world = world
        self.acts = acts
        random = SeededGenerator(seed: world.seed)
        for sentinel in world.sentinels { sentinel.crash() }
        for _ in 0..<2 { world.addServer(following: nil) }
        cluster = ModelCluster(world.servers, world.timeline)
        cluster.nodeTimeoutMilliseconds = Self.nodeTimeoutMilliseconds
    }

    func play() throws -> IncidentRun.Outcome {
        let confirmsWrites = random.chance(30)
        world.flags = ["cluster": "redis3:6379", "writes-confirm": confirmsWrites ? "replicas" : "none"]
        let proxies = try (0..<random.number(1...2)).map { index in
            let leads = index == 0 || random.chance(50)
            return try world.startProxy(acts ? ["failover-leader": leads ? "mastergate" : "redis"] : ["failover-empty-master": "serve"])
        }
        writers = proxies.enumerated().map { index, proxy in
            SteadyWriter("the client of instance \(index)", world.timeline, hasConfirmedWrites: confirmsWrites) { [unowned world] in
                world.connect(to: proxy)
            }
        }
        writers.append(.direct("the client that follows redirections", in: world) { [cluster] in cluster.owner })
        var isSettled = true
        for _ in 0..<random.number(1...3) {
            world.timeline.run(for: random.number(700...1500))
            endMaster()
            isSettled = isSettled && world.timeline.run(atMost: Self.settlingMilliseconds) { self.isSettled }
        }
        return IncidentRun.Outcome(
            clients: writers.map { $0.outcome(at: cluster.owner) },
            isSettled: isSettled, ledCount: proxies.compactMap { $0.pool.finder?.recorder?.ledCount }.reduce(0, +))
    }

    /// A supervisor starts the master again, well before or well after the cluster would replace it.
    private func endMaster() {
        guard let master = cluster.owner else { return }
        if random.chance(50) { master.crash() } else { master.shutDown(after: 100) }
        world.timeline.run(for: random.number(101...600) + (random.chance(50) ? 0 : 2 * Self.nodeTimeoutMilliseconds))
        master.restart(from: master.data)
    }

    private var isSettled: Bool {
        let areAttached = world.servers.prefix(3).allSatisfy { $0 === cluster.owner || $0.source === cluster.owner }
        return areAttached && writers.allSatisfy { world.timeline.now - $0.acknowledgedAt <= 2 * SteadyWriter.pauseMilliseconds }
    }
}
