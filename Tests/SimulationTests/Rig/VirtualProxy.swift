import Bytes
import Forwarding
import Logging
import Logs
import Observability
import Settings

@testable import EventLoop
@testable import Proxy
@testable import Upstream
@testable import Watch

/// The real control plane and two real workers on a ``VirtualSystem``. Only what touches the machine is left out: ports and signals.
final class VirtualProxy: ModelListener {
    static let workerCount = 2

    let host: ModelHost
    let port: UInt16 = 6379
    let process: ModelProcess
    /// The control loop, and then the workers' loops.
    let threads: [VirtualSystem.Thread]
    let control: ControlPlane
    private let system: VirtualSystem
    private let workers: [Worker]
    /// The port for which the next connection is meant.
    var nextFront = Front.resp
    private(set) var acceptedCount = 0
    /// The connections from its own machine.
    private(set) var localCount = 0
    /// The connections from other machines, such as those of sentinels that take the proxy for a replica.
    private var remoteEnds: [WireEnd] = []

    /// - Parameter flags: returns the command line's flags, without dashes. The value of `config` is the text of the file. A reload asks again.
    init(_ system: VirtualSystem, on host: ModelHost, workerCount: Int = workerCount, flags: @escaping () -> [String: String]) throws {
        self.system = system
        self.host = host
        let threads = try (0...workerCount).map { _ in try system.startThread(on: host) }
        self.threads = threads
        process = threads[0].process
        let load = { (_: FollowedObjects) throws(SettingsErrors) -> LoadedSettings in
            var given = flags()
            let fileText = given.removeValue(forKey: "config")
            let sorted = given.sorted { $0.key < $1.key }.map { (flag: $0.key, value: $0.value) }
            let file = fileText == nil ? nil : "mastergate.yaml"
            return try Settings.load(SettingsInput(file: file, flags: sorted) { _ in Array((fileText ?? "").utf8) })
        }
        let loaded = try load(FollowedObjects())
        let log = Logger(label: "mastergate") { _ in TraceLogHandler() }
        let writer = try LogWriter(.standardError, bytesMax: 0, droppedLine: { _ in [] }, reopeningFailed: { _ in [] })
        let configuration = Configuration(loaded, LogThreshold(.info), RecentProblems(), writer, load)
        let control = try ControlPlane(threads[0].loop, Mailbox(), configuration, version: "simulated", log)
        self.control = control
        control.listeners = host.addresses.map { SocketAddress($0, port: ModelRedis.usualPort) }
        system.deliver(control.mailbox, to: control, on: control.loop)
        let mailboxes = try (0..<workerCount).map { _ in try Mailbox<Worker>() }
        let budget = DescriptorBudget(files: 65_536, loops: workerCount, loaded.settings)
        workers = mailboxes.enumerated().map { index, mailbox in
            let loop = threads[index + 1].loop
            let worker = Worker(
                loop, index: index, of: mailboxes.count, loaded.settings, control.plan, mailbox: mailbox,
                control: ControlDoor(mailbox: control.mailbox), load: LoopLoad(), budget: budget, log: log)
            worker.peers.mailboxes = mailboxes
            // The pause would be a real sleep.
            loop.pauseForBatches(upTo: 0)
            system.deliver(mailbox, to: worker, on: loop)
            return worker
        }
        operate { $0.start(workers: mailboxes) }
    }

    var pool: WatchedPool { control.pools.all[0] }
    var master: Endpoint? { pool.watch.topology.master?.endpoint }
    var clientCount: Int { workers.reduce(0) { $0 + $1.context.counters.connections[.resp] } }
    /// The clients of all ports and their streams, without those from other machines that still seem connected.
    var connectionCount: Int { workers.reduce(0) { $0 + $1.context.clients.count } - remoteEnds.count { !$0.isClosed && !$0.hasLearnedOfEnd } }
    var holds: Set<Hold> { pool.context.routes.holds }
    var isServing: Bool { pool.context.routes.isOpen && holds.isEmpty }

    /// Runs `command` on the control loop, as the admin port does.
    func operate(_ command: @escaping (ControlPlane) -> Void) { system.turn(of: control.loop) { [control] in command(control) } }

    func accept(_ end: WireEnd) {
        let index = acceptedCount % workers.count
        acceptedCount += 1
        let front = exchange(&nextFront, with: .resp)
        if end.peer?.host === host {
            localCount += 1
        } else {
            remoteEnds.append(end)
        }
        let peer = SocketAddress(end.peer?.host.addresses[0] ?? host.addresses[0], port: 50_000)
        system.turn(of: threads[index + 1].loop) { [self] in
            let descriptor = (system.arriving.keys.min() ?? 0) - 1
            system.arriving[descriptor] = end
            workers[index].serve(AcceptedSocket(descriptor: descriptor, peer: peer), front, service: 0)
        }
    }

    /// Ends the loops as the process does, and then frees what only the end of a process would: a worker's context, its pools and its clients
    /// own each other.
    func stop() {
        control.stop()
        control.questions = [:]
        for worker in workers {
            worker.stop()
            worker.peers.mailboxes = []
            for slot in 0..<worker.context.clients.slotCount { worker.context.clients[slot: slot]?.evict() }
        }
        // The actions that wait for the end of a turn would keep their loop alive.
        for thread in threads { thread.loop.turn(waiting: false) }
        for worker in workers {
            worker.context.clients.removeAll()
            worker.context.services = []
            worker.context.pools = []
        }
    }
}

/// Writes the proxy's log into the trace of the thread's simulation.
private struct TraceLogHandler: LogHandler {
    var metadata: Logger.Metadata = [:]
    var logLevel = Logger.Level.info

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        guard let timeline = (Simulation.current as? VirtualSystem)?.network.timeline, timeline.isTracing else { return }
        let fields = (event.metadata ?? [:]).sorted { $0.key < $1.key }.map { " \($0.key)=\($0.value)" }
        timeline.note("proxy: \(event.message)\(fields.joined())")
    }
}
