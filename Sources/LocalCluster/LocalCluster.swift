import EventLoop
import Glibc
import RESP

/// A real Redis master with replicas and sentinels on free ports of 127.0.0.1, for the demo and for tests.
///
/// Everything that it starts is ended with it, even if this process is killed (``TemporaryFolder``).
package final class LocalCluster {
    package struct Options: Sendable {
        package var replicaCount = 2
        package var sentinelCount = 3
        package var masterName = "mymaster"
        /// Password of the Redis servers; empty for none.
        package var password = ""
        /// Password of the sentinels; empty for none.
        package var sentinelPassword = ""
        /// Short, so that the demo's failover is quick. Below about 1100 ms, the sentinels' own reconnect interval causes false alarms.
        package var downAfterMilliseconds = 1200
        package var failoverTimeoutMilliseconds = 6000
        /// Loopback addresses of the sentinels, which then share one port. If empty, all are on 127.0.0.1 with different ports.
        package var sentinelHosts: [String] = []
        /// Whether to allow the DEBUG command; requires Redis 7.
        package var allowsDebugCommand = false
        /// TLS files for all connections of servers and sentinels, also among themselves; nil for plain connections.
        package var tls: TLSFiles?
        package init() {}
    }

    /// The PEM files shared by the whole cluster. Everyone needs a certificate signed by the authority.
    package struct TLSFiles: Sendable {
        package var authority: String
        /// A certificate for 127.0.0.1, for use as server and as client.
        package var identity: TLSIdentity

        func lines(port: UInt16) -> [String] {
            [
                "port 0", "tls-port \(port)", "tls-replication yes", "tls-auth-clients yes", "tls-ca-cert-file \(authority)",
                "tls-cert-file \(identity.certificateFile)", "tls-key-file \(identity.keyFile)",
            ]
        }
    }

    /// A `redis-server` or a sentinel.
    package final class Node {
        package let name: String
        package let host: String
        package let port: UInt16
        private let arguments: [String]
        package private(set) var process: ChildProcess?

        /// Writes the configuration file into `folder`.
        init(name: String, host: String = "127.0.0.1", port: UInt16, configuration: [String], flags: [String] = [], in folder: TemporaryFolder) throws
        {
            self.name = name
            self.host = host
            self.port = port
            let file = try folder.write(configuration.joined(separator: "\n") + "\n", to: "\(name).conf")
            arguments = [try RedisProgram.path(in: folder), file] + flags
        }

        /// Starts the process, or another one after it has ended. Its log goes to `folder`.
        func start(in folder: TemporaryFolder) throws {
            let process = try ChildProcess(arguments, output: .file("\(folder.path)/\(name).log"))
            folder.entrust(process)
            self.process = process
        }

        func connect(password: String, timeoutMilliseconds: Int = 5000, tls: TLSClientContext?) throws -> RESPClient {
            let client = try RESPClient(port: port, host: host, timeoutMilliseconds: timeoutMilliseconds, tls: tls)
            if !password.isEmpty { try client.command("AUTH", password) }
            return client
        }
    }

    package let options: Options
    package let folder: TemporaryFolder
    private let context: TLSClientContext?
    /// The first one is the initial master.
    package private(set) var servers: [Node] = []
    package private(set) var sentinels: [Node] = []

    /// Prepares the files. Nothing runs before ``startServers()`` and ``startSentinels()``.
    ///
    /// - Throws: ``IOError``
    package init(_ options: Options = Options(), folderPrefix: String = "mastergate") throws {
        self.options = options
        context = try options.tls.map { try TLSClientContext(authorityFile: $0.authority, identity: $0.identity) }
        folder = try TemporaryFolder(prefix: folderPrefix)
        for index in 0...options.replicaCount { try addServer(index) }
        for index in 0..<options.sentinelCount { try addSentinel(index) }
    }

    deinit { stop() }

    static func serverLines(_ name: String, in folder: TemporaryFolder) throws -> [String] {
        ["bind 127.0.0.1", "dir \(try folder.makeFolder(name))", "save \"\"", "appendonly no", "repl-diskless-sync-delay 0", "maxclients 4000"]
    }

    private func addServer(_ index: Int) throws {
        let name = "redis-\(index + 1)"
        let port = try FreePort.next()
        var lines = try Self.serverLines(name, in: folder)
        if options.allowsDebugCommand { lines.append("enable-debug-command local") }
        lines += options.tls?.lines(port: port) ?? ["port \(port)"]
        if !options.password.isEmpty { lines += ["requirepass \(options.password)", "masterauth \(options.password)"] }
        if index > 0 { lines.append("replicaof 127.0.0.1 \(servers[0].port)") }
        servers.append(try Node(name: name, port: port, configuration: lines, in: folder))
    }

    private func addSentinel(_ index: Int) throws {
        let name = "sentinel-\(index + 1)"
        let host = options.sentinelHosts.isEmpty ? "127.0.0.1" : options.sentinelHosts[index]
        let port = options.sentinelHosts.isEmpty || index == 0 ? try FreePort.next() : sentinels[0].port
        let directory = try folder.makeFolder(name)
        let master = options.masterName
        var lines = [
            "bind \(host)", "dir \(directory)",
            "sentinel announce-ip \(host)",
            "sentinel monitor \(master) 127.0.0.1 \(servers[0].port) \(options.sentinelCount / 2 + 1)",
            "sentinel down-after-milliseconds \(master) \(options.downAfterMilliseconds)",
            "sentinel failover-timeout \(master) \(options.failoverTimeoutMilliseconds)",
        ]
        lines += options.tls?.lines(port: port) ?? ["port \(port)"]
        if !options.password.isEmpty { lines.append("sentinel auth-pass \(master) \(options.password)") }
        if !options.sentinelPassword.isEmpty { lines.append("requirepass \(options.sentinelPassword)") }
        sentinels.append(try Node(name: name, host: host, port: port, configuration: lines, flags: ["--sentinel"], in: folder))
    }

    /// Starts the servers and waits until all replicas are synchronised.
    package func startServers() throws {
        for server in servers { try start(server) }
        for server in servers {
            try waitUntil("\(server.name) to answer", of: server) { try self.client(server).command("PING") == .simpleString("PONG") }
        }
        try awaitReplicas()
    }

    /// Waits until the master lists every replica as online.
    package func awaitReplicas() throws {
        try Patience.wait("the replicas to be online") {
            let text = try self.client(self.servers[0]).command("INFO", "replication").text ?? ""
            return text.ranges(of: "state=online").count == self.options.replicaCount
        }
    }

    /// Starts the sentinels and waits until each one knows the others and all replicas.
    package func startSentinels() throws {
        for sentinel in sentinels { try start(sentinel) }
        for sentinel in sentinels {
            try waitUntil("\(sentinel.name) to know the others", of: sentinel) {
                let fields = try self.sentinelClient(sentinel).command("SENTINEL", "MASTER", self.options.masterName).fields ?? [:]
                // A sentinel lists a peer when it hears that peer's hello, and connects later.
                let peers = try self.sentinelClient(sentinel).command("SENTINEL", "SENTINELS", self.options.masterName).elements ?? []
                return peers.count { $0.fields?["flags"] == "sentinel" } == self.options.sentinelCount - 1
                    && fields["num-slaves"] == "\(self.options.replicaCount)" && fields["flags"] == "master"
            }
        }
    }

    /// Starts a node, or restarts it after it has ended.
    package func start(_ node: Node) throws { try node.start(in: folder) }

    /// Returns an authenticated connection to `node`.
    package func client(_ node: Node, timeoutMilliseconds: Int = 5000) throws -> RESPClient {
        try node.connect(password: options.password, timeoutMilliseconds: timeoutMilliseconds, tls: context)
    }

    package func sentinelClient(_ node: Node) throws -> RESPClient { try node.connect(password: options.sentinelPassword, tls: context) }

    package func masterPort(by sentinel: Node) throws -> UInt16? {
        let address = try sentinelClient(sentinel).command("SENTINEL", "GET-MASTER-ADDR-BY-NAME", options.masterName)
        return address.elements?.last?.text.flatMap(UInt16.init)
    }

    package func server(at port: UInt16) -> Node? { servers.first { $0.port == port } }

    /// The addresses of the sentinels, in the format of `--sentinel`.
    package var sentinelList: String { sentinels.map { "\($0.host):\($0.port)" }.joined(separator: ",") }

    /// Kills everything and removes all files.
    package func stop() { Self.stop(servers + sentinels, in: folder) }

    static func stop(_ nodes: [Node], in folder: TemporaryFolder) {
        for node in nodes { node.process?.signal(SIGKILL) }
        for node in nodes { node.process?.wait(milliseconds: 2000) }
        folder.remove()
    }

    /// Waits for a condition of `node`. If the node ends meanwhile, throws an error with the last line of its log.
    private func waitUntil(_ what: String, of node: Node, _ condition: () throws -> Bool) throws {
        try Patience.wait(what) { try node.process?.isRunning == false || condition() }
        guard node.process?.isRunning == false else { return }
        let log = (try? folder.read("\(node.name).log")) ?? ""
        throw IOError(node.name, detail: "ended at once: \(log.split(separator: "\n").last ?? "without a word")")
    }
}

/// Waiting for a condition with a timeout.
package enum Patience {
    /// Retries `condition` until it is true, for at most `seconds`. An error counts as false.
    ///
    /// - Throws: ``IOError`` that names `what` was awaited.
    package static func wait(_ what: String, seconds: Int = 30, _ condition: () throws -> Bool) throws {
        let deadline = MonotonicClock.nowMicroseconds() + seconds * 1_000_000
        while MonotonicClock.nowMicroseconds() < deadline {
            if (try? condition()) == true { return }
            usleep(10_000)
        }
        throw IOError("wait for \(what)", detail: "not within \(seconds) s")
    }
}
