import EventLoop
import LocalCluster

/// The real Redis servers of a demo.
protocol DemoServers: AnyObject {
    var folder: TemporaryFolder { get }
    /// The arguments that lead Mastergate to them.
    var arguments: [String] { get }
    /// What there is to try.
    func invitation(_ proxy: MastergateProcess) -> String
    /// Kills a master while writing through the proxy, and prints what happens.
    ///
    /// - Parameter isLed: whether Mastergate leads failovers.
    /// - Throws: if there is no failover.
    func showFailover(_ proxy: MastergateProcess, isLed: Bool) throws
    /// Starts the servers again that were killed, once others have taken over. Returns what is new to try; nil if nothing is.
    func revive() -> String?
    func stop()
}

extension LocalCluster: DemoServers {
    var arguments: [String] { ["--sentinel", sentinelList, "--master-name", options.masterName] }

    static func forDemo() throws -> any DemoServers {
        Demo.say("Starting 1 master, 2 replicas and 3 sentinels on 127.0.0.1 …")
        let cluster = try LocalCluster(folderPrefix: "mastergate-demo")
        try cluster.startServers()
        try Demo.checkInterrupted()
        try cluster.startSentinels()
        return cluster
    }

    func invitation(_ proxy: MastergateProcess) -> String {
        let master = servers[0]
        return """
            Mastergate stands in front of the current master (now \(master.name), 127.0.0.1:\(master.port)).

              Redis:    redis-cli -p \(proxy.respPort) SET hello world
              HTTP:     curl http://127.0.0.1:\(proxy.httpPort)/GET/hello
              Kill it:  \(killCommand(master))      then go on as if nothing had happened
              Move it:  \(CommandLine.arguments.first ?? "mastergate") failover --admin 127.0.0.1:\(proxy.adminPort)
            """
    }

    private func killCommand(_ server: Node) -> String { "kill -9 \(server.process?.processID ?? 0)" }

    func revive() -> String? {
        // A former master is empty, so it may only come back as a replica of the next one.
        guard let port = try? masterPort(by: sentinels[0]), let master = server(at: port), master.process?.isRunning == true else { return nil }
        let ended = servers.filter { $0.process?.isRunning == false }
        for server in ended {
            try? start(server)
            try? Patience.wait("\(server.name)", seconds: 5) {
                try client(server).command("REPLICAOF", "127.0.0.1", "\(port)") == .simpleString("OK")
            }
        }
        guard !ended.isEmpty else { return nil }
        return """
            \(ended.map(\.name).joined(separator: ", ")) runs again, as a replica. The master is \(master.name) now: \(killCommand(master))
            """
    }
}

extension LocalShards: DemoServers {
    func revive() -> String? { nil }

    var arguments: [String] { ["--cluster", nodeList] }

    static func forDemo(replicasPerMaster: Int) throws -> any DemoServers {
        Demo.say("Starting a Redis Cluster of 3 masters and \(3 * replicasPerMaster) replicas on 127.0.0.1 …")
        var options = Options()
        options.replicasPerMaster = replicasPerMaster
        let cluster = try LocalShards(options, folderPrefix: "mastergate-demo")
        try cluster.start()
        return cluster
    }

    func invitation(_ proxy: MastergateProcess) -> String {
        """
        Mastergate stands in front of a Redis Cluster (ports \(nodes.map { "\($0.port)" }.joined(separator: ", "))). Clients see one server.

          Redis:    redis-cli -p \(proxy.respPort) MSET one 1 two 2 three 3
          HTTP:     curl http://127.0.0.1:\(proxy.httpPort)/MGET/one/two/three
          Kill one: kill -9 \(nodes[1].process?.processID ?? 0)      then go on: only its keys wait, for at most about 4 seconds
        """
    }
}
