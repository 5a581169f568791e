import Bytes
import Routing
import Servers
import TestSupport
import Testing

/// A master with replicas that lag, are cut off, lose their data and are promoted, and clients that read what they have written. The
/// questions and the choice of a server are those of the proxy.
private struct ReadWorld {
    private struct Server {
        /// The writes that it has, by their numbers.
        var writes: [Int] = []
        var history = 0
        var lag = 0
        var isConnected = true
    }

    private struct Client {
        var history = ReadServers.History()
        var lastWrite: Int?
    }

    private var generator: SeededGenerator
    private var now = 1000
    private var master = Server()
    /// When each write was made.
    private var times: [Int: Int] = [:]
    private var replicas: [Server]
    private var clients = [Client](repeating: Client(), count: 4)
    private var progress = ReplicaProgress()
    private var historyCount = 0
    private(set) var counts: [String: Int] = [:]
    private(set) var violations: [String] = []

    init(seed: UInt64) {
        generator = SeededGenerator(seed: seed)
        replicas = (0..<3).map { _ in Server() }
    }

    private func endpoint(_ index: Int) -> Endpoint { Endpoint(host: "10.0.0.\(index + 1)", port: 6379) }

    private func report(_ server: Server, isMaster: Bool) -> ReplicationReport? {
        replicationReport(
            """
            role:\(isMaster ? "master" : "slave")\r
            master_link_status:\(server.isConnected ? "up" : "down")\r
            slave_repl_offset:\(server.writes.count)\r
            master_replid:\(server.history)\r
            master_repl_offset:\(server.writes.count)\r\n
            """)
    }

    mutating func run(steps: Int) {
        for _ in 0..<steps {
            now += Int.random(in: 0...3, using: &generator)
            replicate()
            switch Int.random(in: 0..<100, using: &generator) {
            case ..<30: write()
            case ..<75: read()
            case ..<95: ask()
            case ..<97: disturb()
            case 97: promote()
            default: now += 20
            }
        }
    }

    private mutating func replicate() {
        for index in replicas.indices where replicas[index].isConnected {
            let due = master.writes.prefix { times[$0, default: 0] + replicas[index].lag <= now }
            guard replicas[index].history == master.history, due.count >= replicas[index].writes.count else { continue }
            replicas[index].writes = Array(due)
        }
    }

    private mutating func write() {
        let (number, client) = (times.count, clients.indices.randomElement(using: &generator) ?? 0)
        master.writes.append(number)
        times[number] = now
        clients[client].lastWrite = number
        clients[client].history.wroteAt = now
    }

    private mutating func ask() {
        if let report = report(master, isMaster: true) { progress.masterAnswered(report, askedAt: now) }
        for index in replicas.indices where Bool.random(using: &generator) {
            if let report = report(replicas[index], isMaster: false) { progress.replicaAnswered(endpoint(index), report) }
        }
    }

    private mutating func read() {
        let states = progress.usable().compactMap { state in
            replicas.indices.first { endpoint($0) == state.endpoint }.map {
                ReadServers.Replica(node: $0, isConnected: state.isConnected, coveredUntil: state.coveredUntil)
            }
        }
        let servers = ReadServers(.preferReplica, isConsistent: true, replicas: states)
        let client = clients.indices.randomElement(using: &generator) ?? 0
        switch servers.choose(&clients[client].history, turn: client, now: now, isMasterServing: true, isServing: { _ in true }) {
        case .replica(let node):
            counts["replica", default: 0] += 1
            if let own = clients[client].lastWrite, master.writes.contains(own), !replicas[node].writes.contains(own) {
                violations.append("client \(client) missed its write \(own) at replica \(node), at \(now)")
            }
        case .master, .nobody, .later: counts["master", default: 0] += 1
        }
    }

    /// Cuts a replica off, lets it start again from nothing, or makes it slower or faster.
    private mutating func disturb() {
        let index = replicas.indices.randomElement(using: &generator) ?? 0
        switch Int.random(in: 0..<3, using: &generator) {
        case 0: replicas[index].isConnected.toggle()
        case 1:
            // A restart, and a new copy of the master's data.
            progress.interrupted(endpoint(index))
            replicas[index].writes = []
            replicas[index].history = master.history
            counts["resyncs", default: 0] += 1
        default: replicas[index].lag = Int.random(in: 0...40, using: &generator)
        }
    }

    /// Makes a replica the master. The others follow it, and lose what it does not have.
    private mutating func promote() {
        let index = replicas.indices.randomElement(using: &generator) ?? 0
        historyCount += 1
        counts["promotions", default: 0] += 1
        swap(&master, &replicas[index])
        (master.history, master.isConnected) = (historyCount, true)
        for other in replicas.indices {
            replicas[other].writes = Array(replicas[other].writes.prefix { master.writes.contains($0) })
            replicas[other].history = historyCount
        }
        progress.lost(endpoint(index))
        for client in clients.indices { if let own = clients[client].lastWrite, !master.writes.contains(own) { clients[client].lastWrite = nil } }
    }
}

@Suite("Simulation of reads from replicas") struct ReadSimulationTests {
    @Test("a client never misses what it has written, however replicas lag, restart and are promoted")
    func ownWrites() {
        var counts: [String: Int] = [:]
        for seed in 0..<UInt64(Soak.share(of: 300)) {
            var world = ReadWorld(seed: seed)
            world.run(steps: 2000)
            #expect(world.violations.isEmpty, "seed \(seed): \(world.violations.prefix(3))")
            counts.merge(world.counts, uniquingKeysWith: +)
        }
        for what in ["replica", "master", "resyncs", "promotions"] { #expect(counts[what, default: 0] > 100, "\(what): \(counts)") }
    }
}

private func replicationReport(_ text: String) -> ReplicationReport? { ServerInformation(.bulkString(Array(text.utf8))).replication }
