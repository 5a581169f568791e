import Bytes

@testable import EventLoop

/// A master with two replicas, three sentinels, and the real proxy with its clients, all following from one seed.
final class World {
    static let downAfterMilliseconds = 1000

    let timeline: Timeline
    let network: ModelNetwork
    let system: VirtualSystem
    let judge: WriteJudge
    private(set) var servers: [ModelRedis] = []
    private(set) var sentinels: [ModelSentinel] = []
    /// A master of another installation, which only liars name.
    let stranger: ModelRedis
    private(set) var clients: [ModelClient] = []
    private var proxies: [VirtualProxy] = []
    /// The proxy's flags, at its start and at each reload.
    var flags = ["sentinel": "sentinel0:26379,sentinel1:26379,sentinel2:26379"]

    private init(seed: UInt64) {
        timeline = Timeline(seed: seed)
        network = ModelNetwork(timeline)
        system = VirtualSystem(network)
        judge = WriteJudge(timeline)
        stranger = ModelRedis(network, ModelHost("stranger", addresses: ["10.9.9.9"]), following: nil)
        network.hosts.append(stranger.host)
        system.sent = judge.proxySent
        for index in 0..<3 {
            let host = addHost("redis\(index)", "10.0.1.\(index + 1)")
            let server = ModelRedis(network, host, following: servers.first?.endpoint)
            server.wrote = judge.serverRan
            servers.append(server)
        }
        for index in 0..<3 {
            let host = addHost("sentinel\(index)", "10.0.2.\(index + 1)")
            sentinels.append(ModelSentinel(network, host, master: servers[0].endpoint, quorum: 2, downAfterMilliseconds: Self.downAfterMilliseconds))
        }
        network.listeners = servers + [stranger] + sentinels
        // The replicas copy the master, and the sentinels find them.
        timeline.run(for: 700)
    }

    /// Runs `body` in a new world, whose proxy is not started yet.
    static func run<Result>(seed: UInt64 = 1, _ body: (World) throws -> Result) rethrows -> Result {
        let world = World(seed: seed)
        return try Simulation.run(world.system) {
            defer { world.dismantle() }
            return try body(world)
        }
    }

    /// The server that the sentinels name in their newest epoch.
    var rightMaster: ModelRedis? {
        let named = sentinels.max { $0.configEpoch < $1.configEpoch }?.namedMaster
        return servers.first { $0.endpoint == named }
    }

    /// The end of the trace, for the message of a failed test.
    var lastEvents: String { timeline.trace.suffix(60).joined(separator: "\n") }

    func startProxy() throws -> VirtualProxy {
        let proxy = try VirtualProxy(system, on: addHost("proxy\(proxies.count)", "10.0.3.\(proxies.count + 1)")) { [unowned self] in flags }
        proxies.append(proxy)
        network.listeners.append(proxy)
        return proxy
    }

    /// Returns a new client on the proxy's own machine.
    func client(of proxy: VirtualProxy) -> ModelClient {
        guard case .connected(let end) = network.connect(from: proxy.host, to: SocketAddress(proxy.host.addresses[0], port: proxy.port)) else {
            preconditionFailure("Cannot connect to the proxy")
        }
        let client = ModelClient(number: clients.count, end, timeline, judge)
        clients.append(client)
        return client
    }

    private func addHost(_ name: String, _ address: String) -> ModelHost {
        let host = ModelHost(name, addresses: [address], names: [name])
        network.hosts.append(host)
        return host
    }

    private func dismantle() {
        for proxy in proxies { proxy.stop() }
        system.dismantle()
        timeline.dropPendingWork()
        network.dismantle()
    }
}
