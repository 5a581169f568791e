import EventLoop
import RESP
import Servers

/// A real Redis Cluster on free ports of 127.0.0.1, for the demo and for tests: three masters, each with replicas.
///
/// Everything that it starts is ended with it, even if this process is killed (``TemporaryFolder``).
package final class LocalShards {
    package struct Options: Sendable {
        /// Password of all nodes; empty for none.
        package var password = ""
        package var replicasPerMaster = 1
        /// How long a node may be silent before the others take it for dead.
        package var nodeTimeoutMilliseconds = 2000
        /// Whether all masters refuse everything while slots have none, as is Redis's default.
        package var requiresFullCoverage = false
        /// TLS files for all connections, also among the nodes; nil for plain connections.
        package var tls: LocalCluster.TLSFiles?
        package init() {}
    }

    package static let masterCount = 3
    private static let slotCount = 16384

    package let folder: TemporaryFolder
    private let options: Options
    private let context: TLSClientContext?
    /// The initial masters in the order of their slots, then a replica of each in that order, and so on.
    package private(set) var nodes: [LocalCluster.Node] = []
    private var busPorts: [UInt16] = []

    /// Prepares the files. Nothing runs before ``start()``.
    ///
    /// - Throws: ``IOError``
    package init(_ options: Options = Options(), folderPrefix: String = "mastergate") throws {
        self.options = options
        context = try options.tls.map { try TLSClientContext(authorityFile: $0.authority, identity: $0.identity) }
        folder = try TemporaryFolder(prefix: folderPrefix)
        // The bus is on loopback.
        let waiver: [String] = try RedisProgram.protectsClusterBus(asking: folder) ? ["cluster-bus-port-protected-mode no"] : []
        for index in 1...((1 + options.replicasPerMaster) * Self.masterCount) { try addNode("node-\(index)", with: waiver) }
    }

    deinit { stop() }

    private func addNode(_ name: String, with more: [String]) throws {
        let (port, busPort) = (try FreePort.next(), try FreePort.next())
        var lines =
            try LocalCluster.serverLines(name, in: folder) + [
                "cluster-enabled yes", "cluster-port \(busPort)", "cluster-node-timeout \(options.nodeTimeoutMilliseconds)",
                "cluster-require-full-coverage \(options.requiresFullCoverage ? "yes" : "no")",
            ]
        lines += more
        if let tls = options.tls { lines += tls.lines(port: port) + ["tls-cluster yes"] } else { lines.append("port \(port)") }
        if !options.password.isEmpty { lines += ["requirepass \(options.password)", "masterauth \(options.password)"] }
        nodes.append(try LocalCluster.Node(name: name, port: port, configuration: lines, in: folder))
        busPorts.append(busPort)
    }

    /// Starts the nodes, makes them a cluster, and waits until all of them serve.
    package func start() throws {
        for node in nodes { try node.start(in: folder) }
        for node in nodes { try Patience.wait("\(node.name) to answer") { try client(node).command("PING") == .simpleString("PONG") } }
        for (index, node) in nodes.enumerated() {
            let client = try client(node)
            try client.command("CLUSTER", "SET-CONFIG-EPOCH", "\(index + 1)")
            if index < Self.masterCount {
                let slots = Self.slots(ofMaster: index)
                try client.command("CLUSTER", "ADDSLOTSRANGE", "\(slots.lowerBound)", "\(slots.upperBound)")
            }
            if index > 0 { try client.command("CLUSTER", "MEET", "127.0.0.1", "\(nodes[0].port)", "\(busPorts[0])") }
        }
        for (index, node) in nodes.enumerated() {
            let client = try client(node)
            try Patience.wait("\(node.name) to know the others") { try information(client)["cluster_known_nodes:"] == "\(nodes.count)" }
            guard index >= Self.masterCount else { continue }
            let master = try self.client(nodes[index % Self.masterCount]).command("CLUSTER", "MYID").text ?? ""
            try Patience.wait("\(node.name) to follow its master") { try client.command("CLUSTER", "REPLICATE", master) == .simpleString("OK") }
        }
        for node in nodes {
            let client = try client(node)
            try Patience.wait("\(node.name) to serve") {
                try information(client)["cluster_state:"] == "ok"
                    && client.command("CLUSTER", "NODES").text?.ranges(of: "slave ").count == nodes.count - Self.masterCount
            }
        }
        for node in nodes.dropFirst(Self.masterCount) {
            let client = try client(node)
            try Patience.wait("\(node.name) to have its master's data") {
                try ServerInformation(client.command("INFO", "replication")).replication.map { !$0.isMaster && $0.isConnected } == true
            }
        }
    }

    private func information(_ client: RESPClient) throws -> ServerInformation { ServerInformation(try client.command("CLUSTER", "INFO")) }

    /// Returns the slots that the master at `index` has at the beginning.
    package static func slots(ofMaster index: Int) -> ClosedRange<Int> {
        (index * slotCount / masterCount)...((index + 1) * slotCount / masterCount - 1)
    }

    /// Returns a key for each of the initial masters.
    package func keys(prefix: String) throws -> [String] {
        let client = try client(nodes[0])
        return try (0..<Self.masterCount).map { master in
            for number in 0..<1000 {
                guard case .integer(let slot) = try client.command("CLUSTER", "KEYSLOT", "\(prefix)\(number)") else { break }
                if Self.slots(ofMaster: master).contains(Int(slot)) { return "\(prefix)\(number)" }
            }
            throw IOError("CLUSTER KEYSLOT", detail: "no key for master \(master + 1)")
        }
    }

    /// Returns an authenticated connection to `node`.
    package func client(_ node: LocalCluster.Node, timeoutMilliseconds: Int = 5000) throws -> RESPClient {
        try node.connect(password: options.password, timeoutMilliseconds: timeoutMilliseconds, tls: context)
    }

    /// The addresses of all nodes, in the format of `--cluster`.
    package var nodeList: String { nodes.map { "\($0.host):\($0.port)" }.joined(separator: ",") }

    /// Kills everything and removes all files.
    package func stop() { LocalCluster.stop(nodes, in: folder) }
}
