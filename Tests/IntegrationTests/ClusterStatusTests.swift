import EventLoop
import Foundation
import LocalCluster
import TestSupport
import Testing

extension RealServers {
    @Suite("What the admin port says of a Redis Cluster") struct ClusterStatus {
        @Test("each master is shown with its slots and replicas, and a lost one is named until its replica has taken over")
        func mastersAreShown() throws {
            let cluster = try LocalShards(folderPrefix: "mastergate-test")
            try cluster.start()
            let proxy = try MastergateProcess(executable: Program.path, ["--cluster", cluster.nodeList, "--threads", "2"], in: cluster.folder)
            try proxy.awaitReady()
            let masters = cluster.nodes.prefix(LocalShards.masterCount).map { "127.0.0.1:\($0.port)" }
            func node(_ name: String, _ index: Int) throws -> Int? {
                try proxy.metric("mastergate_cluster_\(name){pool=\"mymaster\",node=\"\(masters[index])\"}")
            }
            let client = try proxy.resp()
            for key in try cluster.keys(prefix: "k") { for _ in 0..<10 { #expect(try client.command("INCR", key) != .null) } }
            for index in masters.indices {
                #expect(try node("slots", index) == LocalShards.slots(ofMaster: index).count)
                #expect(try #require(try node("node_commands_total", index)) >= 10)
                #expect(try #require(try node("node_connections", index)) > 0)
            }
            #expect(try proxy.metric("mastergate_cluster_slots_unserved") == 0)
            #expect(try proxy.metric("mastergate_cluster_node_up") == cluster.nodes.count)
            #expect(try proxy.metric("mastergate_commands_total{class=\"write\"}") == 30)
            let shards = try #require(proxy.firstMaster()["shards"] as? [[String: Any]])
            #expect(shards.compactMap { $0["master"] as? String } == masters)
            #expect(shards.allSatisfy { ($0["replicas"] as? [Any])?.count == 1 })

            cluster.nodes[1].process?.kill9()
            try Patience.wait("the lost master to be named") {
                let ready = try proxy.admin("/readyz")
                return ready.status == 200 && ready.text.contains("\(masters[1]) does not answer (slots 5461-10921)")
            }
            #expect(try proxy.metric("mastergate_cluster_slots_unserved") == LocalShards.slots(ofMaster: 1).count)
            try Patience.wait("its replica to take over") { try proxy.metric("mastergate_cluster_slots_unserved") == 0 }
            let text = try proxy.admin("/status?format=text").text
            #expect(text.contains("127.0.0.1:\(cluster.nodes[4].port): slots 5461-10921"), "\(text)")
            try Patience.wait("the failover to be counted") { try proxy.metric("mastergate_master_changes_total") == 1 }
            let page = try proxy.admin("/").text
            #expect(page.contains("of slots 5461-10921: \(masters[1]) → 127.0.0.1:\(cluster.nodes[4].port)"))
            let epochs = try #require(proxy.firstMaster()["shards"] as? [[String: Any]]).compactMap { $0["epoch"] as? Int }
            #expect(epochs.count == 3 && epochs[1] > max(epochs[0], epochs[2]))
            let metrics = try proxy.admin("/metrics").text
            #expect(metrics.contains(#"state="online"} 2"#) && metrics.contains(#"node="\#(masters[1])",role="replica"} 0"#))
        }

        @Test("settings and users reach the replicas, so that a failover keeps them; a dead replica holds nothing up") func everyNode() throws {
            let cluster = try LocalShards()
            defer { cluster.stop() }
            try cluster.start()
            let proxy = try MastergateProcess(executable: Program.path, ["--cluster", "127.0.0.1:\(cluster.nodes[0].port)"], in: cluster.folder)
            try proxy.awaitReady()
            let client = try proxy.resp()
            try Patience.wait("all nodes to have the user") {
                try client.command("ACL", "SETUSER", "ann") == .ok
                    && cluster.nodes.allSatisfy { try cluster.client($0).command("ACL", "USERS").elements?.contains(.bulk("ann")) == true }
            }
            cluster.nodes[5].process?.kill9()
            try Patience.wait("the loss to be seen") { try proxy.metric("mastergate_cluster_node_up") == 5 }
            #expect(try client.command("CONFIG", "SET", "maxmemory-samples", "7") == .ok)
            for node in cluster.nodes.prefix(5) {
                #expect(try cluster.client(node).command("CONFIG", "GET", "maxmemory-samples").elements?.last == .bulk("7"))
            }
        }

        @Test("a name that leads to all nodes, as that of a headless service does, is none of them", .needsRoot, arguments: [1, 3])
        func sharedSeedName(addressesAtFirst: Int) throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let (port, busPort) = (try FreePort.next(), try FreePort.next())
            let hosts = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
            for host in hosts {
                let process = try ChildProcess(
                    [
                        RedisProgram.path(in: folder), "--port", "\(port)", "--bind", host, "--bind-source-addr", host, "--save", "", "--dir",
                        try folder.makeFolder(host), "--cluster-enabled", "yes", "--cluster-port", "\(busPort)", "--cluster-announce-ip", host,
                    ], output: .file("\(folder.path)/\(host).log"))
                folder.entrust(process)
                try Patience.wait("a node to answer") { try RESPClient(port: port, host: host).command("PING") == .simpleString("PONG") }
            }
            for (index, host) in hosts.enumerated() {
                let node = try RESPClient(port: port, host: host)
                try node.command("CLUSTER", "SET-CONFIG-EPOCH", "\(index + 1)")
                try node.command("CLUSTER", "ADDSLOTSRANGE", "\(5461 * index)", index == 2 ? "16383" : "\(5461 * index + 5460)")
                try node.command("CLUSTER", "MEET", hosts[0], "\(port)", "\(busPort)")
            }
            for host in hosts {
                try Patience.wait("the cluster to be whole") {
                    try RESPClient(port: port, host: host).command("CLUSTER", "INFO").text?.contains("cluster_state:ok") == true
                }
            }
            // The proxy gets its own hosts file in a mount namespace; the machine's file is not changed.
            let lines = hosts.map { "\($0) cluster.test\n" }
            let names = try folder.write(lines.prefix(addressesAtFirst).joined(), to: "hosts")
            let launcher = ["unshare", "-m", "--propagation", "private", "sh", "-c", "mount --bind \(names) /etc/hosts && exec \"$@\"", "sh"]
            let proxy = try MastergateProcess(
                executable: Program.path, ["--cluster", "cluster.test:\(port)"], in: folder, launcher: launcher)
            try proxy.awaitReady()
            try lines.joined().write(toFile: names, atomically: false, encoding: .utf8)
            try Patience.wait("the name to be known as shared") { proxy.log.contains("leads to several nodes") }
            #expect(try !proxy.admin("/status?format=text").text.contains("cluster.test"))
            #expect(try proxy.resp().command("MSET", "a", "1", "b", "2", "c", "3") == .ok)
            let maps = proxy.log.components(separatedBy: "cluster masters=").count
            #expect(maps > 1)
            let node = try RESPClient(port: port)
            func questions() throws -> Int {
                let lines = try node.command("INFO", "commandstats").text?.split(whereSeparator: \.isNewline) ?? []
                let calls = lines.first { $0.hasPrefix("cmdstat_cluster|nodes:calls=") }?.split(separator: "=")[1].prefix { $0.isNumber }
                return calls.flatMap { Int($0) } ?? 0
            }
            let asked = try questions()
            try Patience.wait("more answers") { try questions() > asked + 3 }
            #expect(proxy.log.components(separatedBy: "cluster masters=").count == maps)
        }
    }
}
