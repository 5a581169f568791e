import Bytes
import Observability

@testable import EventLoop

/// A master with two replicas, three sentinels, and the real proxy with its clients, all following from one seed.
final class World {
    /// The numbers of the machines on which the members run. The first server is the master.
    struct Layout {
        var servers: [Int]
        var sentinels: [Int]
        var quorum: Int
    }

    static let downAfterMilliseconds = 1000
    /// How long after a sentinel's end the others are told to forget it. The votes of a lead last as long.
    private static let forgettingMilliseconds = 1000

    let seed: UInt64
    let timeline: Timeline
    let network: ModelNetwork
    let system: VirtualSystem
    let judge: WriteJudge
    private(set) var servers: [ModelRedis] = []
    private(set) var sentinels: [ModelSentinel] = []
    /// A master of another installation, which only liars name.
    let stranger: ModelRedis
    private(set) var clients: [ModelClient] = []
    private(set) var proxies: [VirtualProxy] = []
    /// The proxy's flags, at its start and at each reload.
    var flags = ["sentinel": "sentinel0:26379,sentinel1:26379,sentinel2:26379"]
    /// The connections that clients of any kind have made.
    private(set) var connectionCount = 0
    /// Called for each sentinel that joins the group.
    var sentinelJoined: (ModelSentinel) -> Void = { _ in }
    /// Those that were replaced. Their last messages may still be on their way.
    private var formerSentinels: [ModelSentinel] = []

    private init(seed: UInt64, layout: Layout?) {
        self.seed = seed
        timeline = Timeline(seed: seed)
        network = ModelNetwork(timeline)
        system = VirtualSystem(network)
        judge = WriteJudge(timeline)
        stranger = ModelRedis(network, ModelHost("stranger", addresses: ["10.9.9.9"]), following: nil)
        network.hosts.append(stranger.host)
        system.sent = judge.proxySent
        network.listeners = [stranger]
        judge.oldestUnansweredAt = { [unowned self] in clients.compactMap(\.oldestUnansweredAt).min() }
        if let layout {
            build(layout)
        } else {
            for _ in 0..<3 { addServer(following: servers.first) }
            sentinels = (0..<3).map { startSentinel(on: addHost("sentinel\($0)", "10.0.2.\($0 + 1)"), of: servers[0].endpoint) }
        }
        // The replicas copy the master, and the sentinels find them.
        timeline.run(for: 700)
    }

    private func build(_ layout: Layout) {
        let machines = (0...((layout.servers + layout.sentinels).max() ?? 0)).map { addHost("machine\($0)", "10.0.4.\($0 + 1)") }
        for machine in layout.servers { addServer(following: servers.first, on: machines[machine]).port += UInt16(servers.count) }
        for machine in layout.sentinels {
            sentinels.append(startSentinel(on: machines[machine], of: servers[0].endpoint, quorum: layout.quorum))
            sentinels.last?.port += UInt16(sentinels.count)
        }
        flags["sentinel"] = sentinels.map(\.endpoint.description).joined(separator: ",")
    }

    /// Runs `body` in a new world, whose proxy is not started yet.
    ///
    /// - Parameter layout: nil for a machine for each member.
    static func run<Result>(seed: UInt64 = 1, layout: Layout? = nil, _ body: (World) throws -> Result) rethrows -> Result {
        #if DEBUG
            let world = World(seed: seed, layout: layout)
            return try Simulation.run(world.system) {
                defer { world.dismantle() }
                return try body(world)
            }
        #else
            preconditionFailure("Cannot simulate in an optimised build; give the suite the trait .simulated")
        #endif
    }

    /// The server that the sentinels name in their newest epoch.
    var rightMaster: ModelRedis? {
        let named = sentinels.max { $0.configEpoch < $1.configEpoch }?.namedMaster
        return servers.first { $0.endpoint == named }
    }

    /// The end of the trace, for the message of a failed test.
    var lastEvents: String { timeline.trace.suffix(60).joined(separator: "\n") }

    /// - Parameter own: flags that this instance has in place of ``flags``.
    func startProxy(_ own: [String: String] = [:], workerCount: Int = VirtualProxy.workerCount) throws -> VirtualProxy {
        let host = addHost("proxy\(proxies.count)", "10.0.3.\(proxies.count + 1)")
        let proxy = try VirtualProxy(system, on: host, workerCount: workerCount) { [unowned self] in flags.merging(own) { $1 } }
        proxies.append(proxy)
        network.listeners.append(proxy)
        return proxy
    }

    /// Returns a new client on the proxy's own machine.
    func client(of proxy: VirtualProxy, habits: ClientHabits = ClientHabits()) -> ModelClient {
        let client = ModelClient(number: clients.count, habits, connect(to: proxy, front: habits.way == .resp ? .resp : .http), timeline, judge)
        clients.append(client)
        return client
    }

    func connect(to proxy: VirtualProxy) -> WireEnd { connect(to: proxy, front: .resp) }

    func connect(to proxy: VirtualProxy, front: Front) -> WireEnd {
        proxy.nextFront = front
        connectionCount += 1
        guard case .connected(let end) = network.connect(from: proxy.host, to: SocketAddress(proxy.host.addresses[0], port: proxy.port)) else {
            preconditionFailure("Cannot connect to the proxy")
        }
        return end
    }

    @discardableResult func addServer(following master: ModelRedis?, on host: ModelHost? = nil) -> ModelRedis {
        let server = ModelRedis(network, host ?? addHost("redis\(servers.count)", "10.0.1.\(servers.count + 1)"), following: master?.endpoint)
        server.wrote = { [judge, unowned server] in judge.serverRan($0, at: server, on: $1) }
        servers.append(server)
        network.listeners.append(server)
        return server
    }

    @discardableResult func startSentinel(on host: ModelHost, of master: Endpoint, quorum: Int = 2, installation: Int = 0) -> ModelSentinel {
        let sentinel = ModelSentinel(network, host, master: master, quorum: quorum, downAfterMilliseconds: Self.downAfterMilliseconds)
        sentinel.installation = installation
        network.listeners.append(sentinel)
        return sentinel
    }

    /// Stops a sentinel, has the others forget it, and starts one with another id on a new machine. That gets its names and its place behind
    /// Services.
    ///
    /// - Parameter isAddressReused: whether a sentinel of the ``stranger`` gets the former address.
    func replaceSentinel(_ index: Int, isAddressReused: Bool = false) {
        let former = sentinels[index]
        former.crash()
        formerSentinels.append(former)
        network.departingSentinels.append(former)
        timeline.after(Self.forgettingMilliseconds) { [network] in network.departingSentinels.removeFirst() }
        network.listeners.removeAll { $0 === former }
        let host = addHost("successor\(formerSentinels.count)", "10.0.5.\(formerSentinels.count)")
        host.names = exchange(&former.host.names, with: [])
        let successor = startSentinel(on: host, of: rightMaster?.endpoint ?? former.master)
        sentinels[index] = successor
        network.services = network.services.mapValues { $0.map { $0 === former ? successor : $0 } }
        sentinelJoined(successor)
        if isAddressReused { startSentinel(on: former.host, of: stranger.endpoint, installation: 1) }
    }

    func addHost(_ name: String, _ address: String) -> ModelHost {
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
