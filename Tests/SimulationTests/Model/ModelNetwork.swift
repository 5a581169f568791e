import Bytes
import EventLoop

/// A machine. It may have several addresses and names, and they may change.
final class ModelHost {
    let label: String
    var addresses: [IPAddress] { didSet { firstAddress = addresses.first?.description ?? "" } }
    private(set) var firstAddress: String
    /// Each leads to all addresses of all hosts that have it.
    var names: [String]
    /// Hosts reach each other only on the same side of a partition.
    var side = 0
    var reachesAllSides = false

    func reaches(_ other: ModelHost) -> Bool { side == other.side || reachesAllSides || other.reachesAllSides }

    /// The longest time that a packet takes to leave the host.
    var delayMicroseconds = 400

    init(_ label: String, addresses: [String], names: [String] = []) {
        self.label = label
        self.addresses = addresses.compactMap { IPAddress($0) }
        self.names = names
        firstAddress = self.addresses.first?.description ?? ""
    }
}

/// What listens at a port.
protocol ModelListener: AnyObject {
    var host: ModelHost { get }
    var port: UInt16 { get }
    var process: ModelProcess { get }
    func accept(_ end: WireEnd)
}

/// Hosts, their names, and who listens where.
final class ModelNetwork {
    enum Attempt {
        case connected(WireEnd)
        case refused
        case silence
    }

    let timeline: Timeline
    var hosts: [ModelHost] = []
    var listeners: [any ModelListener] = [] {
        didSet {
            servers = listeners.compactMap { $0 as? ModelRedis }
            sentinels = listeners.compactMap { $0 as? ModelSentinel }
        }
    }
    private(set) var servers: [ModelRedis] = []
    private(set) var sentinels: [ModelSentinel] = []
    /// Sentinels that have just been replaced. A hello in their names may be on its way, so an operator has the others forget them later.
    var departingSentinels: [ModelSentinel] = []
    /// Addresses that pass each connection to one of several listeners, as a Kubernetes Service does.
    var services: [SocketAddress: [any ModelListener]] = [:]
    /// What names lead to before the addresses of their hosts.
    var firstAddresses: [String: [IPAddress]] = [:]
    private(set) var refusedCount = 0
    private var ends: [WireEnd] = []

    init(_ timeline: Timeline) { self.timeline = timeline }

    func addresses(of name: String) -> [IPAddress] {
        if let address = IPAddress(name) { return [address] }
        return firstAddresses[name, default: []] + hosts.filter { $0.names.contains(name) }.flatMap(\.addresses)
    }

    /// Returns the server that would answer at `endpoint` now. Servers and sentinels of the model need no bytes between them.
    func server(at endpoint: Endpoint, from host: ModelHost) -> ModelRedis? {
        let addresses = endpoint.address.map { [$0] } ?? addresses(of: endpoint.host)
        let reachable = servers.filter { $0.port == endpoint.port && $0.host.side == host.side && $0.process.isRunning }
        return reachable.first { $0.host.addresses.contains(where: addresses.contains) }
    }

    func connect(from host: ModelHost, to address: SocketAddress) -> Attempt {
        if let behind = services[address]?.filter({ $0.process.isAlive }) {
            guard let chosen = behind.randomElement(using: &timeline.random) else { return .refused }
            return chosen.host.side == host.side ? .connected(wire(from: host, to: chosen, at: chosen.host.addresses[0])) : .silence
        }
        guard let ip = address.ip, let target = hosts.first(where: { $0.addresses.contains(ip) }), host.reaches(target) else { return .silence }
        guard let listener = listeners.first(where: { $0.host === target && $0.port == address.port && $0.process.isAlive }) else {
            refusedCount += 1
            return .refused
        }
        return .connected(wire(from: host, to: listener, at: ip))
    }

    /// Breaks the cycles between the ends of wires and their owners.
    func dismantle() {
        for end in ends { end.dismantle() }
        ends = []
        for server in servers { server.postponed = [] }
        listeners = []
        departingSentinels = []
        services = [:]
    }

    private func wire(from host: ModelHost, to listener: any ModelListener, at address: IPAddress) -> WireEnd {
        let near = WireEnd(timeline, host, host.addresses[0])
        let far = WireEnd(timeline, listener.host, address)
        near.peer = far
        far.peer = near
        ends += [near, far]
        listener.accept(far)
        return near
    }
}
