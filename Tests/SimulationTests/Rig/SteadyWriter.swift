import RESP

/// A client that writes one value after another, and connects anew after any error.
final class SteadyWriter {
    static let pauseMilliseconds = 40

    private let name: String
    private let hasConfirmedWrites: Bool
    private let timeline: Timeline
    private let process: ModelProcess
    private let connect: () -> WireEnd?
    private var connection: ModelConnection?
    private var pending: String?
    private var valueCount = 0
    private var acknowledged: [String] = []
    private(set) var acknowledgedAt: Int
    private var longestWait = 0

    /// - Parameter connect: returns nil if the client finds no master.
    init(_ name: String, _ timeline: Timeline, hasConfirmedWrites: Bool = false, connect: @escaping () -> WireEnd?) {
        self.name = name
        self.hasConfirmedWrites = hasConfirmedWrites
        self.timeline = timeline
        self.connect = connect
        process = ModelProcess(timeline)
        acknowledgedAt = timeline.now
        process.every(Self.pauseMilliseconds) { [weak self] in self?.write() }
    }

    /// Finds the master as redis-py does: it believes the first sentinel that does not call its master down.
    static func askingSentinels(in world: World) -> SteadyWriter {
        direct("the client that asks the sentinels", in: world) { [unowned world] in
            let sentinel = world.sentinels.first { $0.process.isRunning && !$0.isDown($0.master) }
            return world.servers.first { $0.endpoint == sentinel?.master }
        }
    }

    /// Finds the master as a balancer with a role check does: it takes the first server that says so.
    static func checkingRoles(in world: World) -> SteadyWriter {
        direct("the client that checks roles", in: world) { [unowned world] in world.servers.first { $0.process.isRunning && $0.isMaster } }
    }

    static func direct(_ name: String, in world: World, find: @escaping () -> ModelRedis?) -> SteadyWriter {
        let host = world.addHost("application", "10.0.6.\(world.network.hosts.count)")
        return SteadyWriter(name, world.timeline) { [network = world.network] in
            guard let server = find(), case .connected(let end) = network.connect(from: host, to: .init(server.host.addresses[0], port: server.port))
            else { return nil }
            return end
        }
    }

    /// The longest time without an acknowledged write, in milliseconds.
    var waitMilliseconds: Int { max(longestWait, timeline.now - acknowledgedAt) }

    func lostCount(at master: ModelRedis?) -> Int { Set(acknowledged).subtracting(master?.data.lists[name] ?? []).count }

    func outcome(at master: ModelRedis?) -> IncidentRun.Outcome.Client {
        .init(name: name, hasConfirmedWrites: hasConfirmedWrites, lostCount: lostCount(at: master), waitMilliseconds: waitMilliseconds)
    }

    func disconnect() { connection.take()?.end.close() }

    private func write() {
        if connection?.isOpen != true {
            pending = nil
            connection = connect().map { ModelConnection($0, in: process) }
            connection?.valueArrived = { [weak self] in self?.received($0) }
        }
        guard let connection, pending == nil else { return }
        valueCount += 1
        pending = "\(valueCount)"
        connection.send(.bulks(["RPUSH", name, "\(valueCount)"]))
    }

    private func received(_ reply: ReplyValue) {
        guard case .integer = reply, let value = pending.take() else { return disconnect() }
        acknowledged.append(value)
        longestWait = waitMilliseconds
        acknowledgedAt = timeline.now
    }
}
