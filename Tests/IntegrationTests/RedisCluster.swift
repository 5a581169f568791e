import EventLoop
import Glibc
import LocalCluster
import RESP
import Synchronization

/// A real Redis Cluster on free ports of 127.0.0.1: three masters, each with a replica.
final class RedisCluster {
    struct Node {
        let port: UInt16
        let busPort: UInt16
        let process: ChildProcess
    }

    static let masterCount = 3
    let folder: TemporaryFolder
    /// Masters first, then their replicas in the same order.
    let nodes: [Node]
    private var proxies: [MastergateProcess] = []

    /// Starts all servers and waits until each knows the others and all replicas have their master's data.
    init(_ arguments: [String] = []) throws {
        let folder = try TemporaryFolder(prefix: "mastergate-test")
        self.folder = folder
        nodes = try (0..<(2 * Self.masterCount)).map { number in
            let (port, busPort) = (try FreePort.next(), try FreePort.next())
            let process = try ChildProcess(
                [
                    RedisProgram.path(in: folder), "--port", "\(port)", "--cluster-port", "\(busPort)", "--bind", "127.0.0.1", "--save", "",
                    "--dir", try folder.makeFolder("node-\(number)"), "--cluster-enabled", "yes", "--cluster-node-timeout", "1000",
                    "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "1",
                ] + arguments, output: .file("\(folder.path)/node-\(number).log"))
            folder.entrust(process)
            return Node(port: port, busPort: busPort, process: process)
        }
        try join()
        // The short timeout speeds up the start. From now on it would turn a stall of a busy machine into a failover.
        try setNodeTimeout(milliseconds: 15_000)
    }

    deinit { for node in nodes { node.process.kill9() } }

    private func join() throws {
        for (number, node) in nodes.enumerated() {
            try Patience.wait("a node to answer") { try RESPClient(port: node.port).command("PING") == .simpleString("PONG") }
            try client(number).command("CLUSTER", "SET-CONFIG-EPOCH", "\(number + 1)")
            try client(0).command("CLUSTER", "MEET", "127.0.0.1", "\(node.port)", "\(node.busPort)")
        }
        for number in 0..<Self.masterCount {
            let (first, last) = (16384 * number / Self.masterCount, 16384 * (number + 1) / Self.masterCount - 1)
            try client(number).command("CLUSTER", "ADDSLOTSRANGE", "\(first)", "\(last)")
        }
        for number in nodes.indices {
            try Patience.wait("node \(number) to know the others") {
                let lines = try client(number).command("CLUSTER", "NODES").text?.split(separator: "\n") ?? []
                return lines.count == nodes.count && !lines.contains { $0.contains("handshake") }
            }
        }
        for number in Self.masterCount..<nodes.count { try client(number).command("CLUSTER", "REPLICATE", try id(number - Self.masterCount)) }
        for number in nodes.indices {
            try Patience.wait("node \(number) to be ready") {
                guard try client(number).command("CLUSTER", "INFO").text?.contains("cluster_state:ok") == true else { return false }
                return try number < Self.masterCount || client(number).command("INFO", "replication").text?.contains("master_link_status:up") == true
            }
            // A master ignores the failover of a node that it does not know as a replica yet.
            try Patience.wait("node \(number) to know the replicas") {
                let lines = try client(number).command("CLUSTER", "NODES").text?.split(separator: "\n") ?? []
                return lines.count { $0.contains("slave") } == nodes.count - Self.masterCount
            }
        }
    }

    private func setNodeTimeout(milliseconds: Int) throws {
        for number in nodes.indices where nodes[number].process.isRunning {
            try client(number).command("CONFIG", "SET", "cluster-node-timeout", "\(milliseconds)")
        }
    }

    /// Lets the running nodes miss the dead ones soon.
    func noticeDeaths() throws { try setNodeTimeout(milliseconds: 1000) }

    func client(_ number: Int) throws -> RESPClient { try RESPClient(port: nodes[number].port) }

    func id(_ number: Int) throws -> String { try client(number).command("CLUSTER", "MYID").text ?? "" }

    /// Returns a key whose slot the master `number` has at the start.
    func key(of number: Int, _ name: String = "key") throws -> String {
        for tag in 0... {
            let key = "{\(tag)}\(name)"
            guard case .integer(let slot) = try client(0).command("CLUSTER", "KEYSLOT", key) else { break }
            if Int(slot) * Self.masterCount / 16384 == number { return key }
        }
        throw IOError("CLUSTER KEYSLOT", detail: "a wrong reply")
    }

    func awaitMaster(_ number: Int) throws {
        try Patience.wait("node \(number) to be a master") { try client(number).command("ROLE").elements?.first?.text == "master" }
    }

    /// Lets the replica of the master `number` take over, as planned.
    func failOver(_ number: Int) throws {
        let replica = number + Self.masterCount
        try Patience.wait("CLUSTER FAILOVER to be accepted") { try client(replica).command("CLUSTER", "FAILOVER") == .ok }
        try awaitMaster(replica)
    }

    /// Starts Mastergate in front of the cluster and waits until it is ready. It knows only one node from the start.
    func mastergate(_ arguments: [String] = []) throws -> MastergateProcess {
        let proxy = try MastergateProcess(
            executable: Program.path, ["--cluster", "127.0.0.1:\(nodes[1].port)", "--threads", "2"] + arguments, in: folder)
        proxies.append(proxy)
        try proxy.awaitReady()
        return proxy
    }
}

/// A client that appends the numbers from 1 on to a list, five in each write, in a thread of its own.
final class ListWriter: Sendable {
    private struct State {
        var isEnding = false
        var hasEnded = false
        var written = 0
        var failure: String?
    }

    let key: String
    private let state = Mutex(State())

    init(port: UInt16, key: String) throws {
        self.key = key
        pthread_detach(try SystemThread.start { [self] in write(port) })
    }

    private func write(_ port: UInt16) {
        defer { state.withLock { $0.hasEnded = true } }
        do {
            let client = try RESPClient(port: port, timeoutMilliseconds: 20_000)
            var number = 0
            while !state.withLock({ $0.isEnding }) {
                for next in 1...5 { try client.send("RPUSH", key, "\(number + next)") }
                for next in 1...5 {
                    let reply = try client.reply()
                    guard reply == .integer(Int64(number + next)) else { throw IOError("RPUSH \(number + next)", detail: "\(reply)") }
                }
                number += 5
                state.withLock { [number] in $0.written = number }
            }
        } catch { state.withLock { $0.failure = "\(error)" } }
    }

    /// Waits until `count` more numbers are written.
    func await(_ count: Int) throws {
        let goal = state.withLock { $0.written } + count
        try Patience.wait("\(count) writes to \(key)") { state.withLock { $0.written >= goal || $0.hasEnded } }
    }

    /// Ends the work. Returns how many numbers were written, and what went wrong.
    func stop() throws -> (written: Int, failure: String?) {
        state.withLock { $0.isEnding = true }
        try Patience.wait("the writer to end") { state.withLock { $0.hasEnded } }
        return state.withLock { ($0.written, $0.failure) }
    }
}
