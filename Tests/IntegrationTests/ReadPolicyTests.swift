import EventLoop
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// A master whose replicas answer reads.
    @Suite("Reads from replicas") struct ReadPolicies {
        /// A master with two replicas. Each server has its own name under the key `who`.
        private struct Group {
            let master: RedisServer
            let replicas: [RedisServer]

            init() throws {
                let master = try RedisServer()
                replicas = try (0..<2).map { _ in try RedisServer(["--replicaof", "127.0.0.1", "\(master.port)", "--repl-diskless-sync-delay", "0"]) }
                self.master = master
                for replica in replicas {
                    let client = try replica.client()
                    try Patience.wait("a replica to follow") {
                        try client.command("INFO", "replication").text?.contains("master_link_status:up") == true
                    }
                }
                // WAIT is about the client's own writes.
                let writer = try master.client()
                _ = try writer.command("SET", "who", "master")
                #expect(try writer.command("WAIT", "2", "5000") == .integer(2))
                for (index, replica) in replicas.enumerated() {
                    let client = try replica.client()
                    _ = try client.command("CONFIG", "SET", "replica-read-only", "no")
                    _ = try client.command("SET", "who", "replica\(index)")
                    _ = try client.command("CONFIG", "SET", "replica-read-only", "yes")
                }
            }

            func mastergate(_ policy: String, more: String = "", _ arguments: [String] = []) throws -> MastergateProcess {
                let servers = ([master] + replicas).map { "\"127.0.0.1:\($0.port)\"" }.joined(separator: ", ")
                _ = try master.folder.write("pools: {main: {servers: [\(servers)], read_policy: \(policy)}}\n\(more)", to: "m.yaml")
                let proxy = try MastergateProcess(
                    executable: Program.path, ["--config", "\(master.folder.path)/m.yaml", "--threads", "1"] + arguments, in: master.folder)
                try proxy.awaitReady()
                return proxy
            }
        }

        /// Who answers several new clients.
        private func answering(_ proxy: MastergateProcess) throws -> Set<String> {
            Set(try (0..<12).compactMap { _ in try proxy.resp().command("GET", "who").text })
        }

        @Test("new reads avoid a frozen master", arguments: ["any", "prefer_master"]) func frozenMaster(policy: String) throws {
            let group = try Group()
            let proxy = try group.mastergate(policy)
            try Patience.wait("the master") { try answering(proxy).contains("master") }
            let clients = try (0..<9).map { _ in try proxy.resp() }
            for client in clients { _ = try client.command("GET", "who") }
            group.master.process.signal(SIGSTOP)
            try Patience.wait("the master to be slow") { try proxy.admin("/readyz").text.contains("is slow") }
            // With `any`, two of three new clients get a replica anyway.
            try Patience.wait("the loop to know") {
                try (0..<6).allSatisfy { _ in try proxy.resp(timeoutMilliseconds: 500).command("GET", "who").text?.hasPrefix("replica") == true }
            }
            for client in clients { #expect(try client.command("GET", "who").text?.hasPrefix("replica") == true) }
        }

        @Test("each policy has its servers") func policies() throws {
            let group = try Group()
            let wanted: [(String, Set<String>)] = [
                ("prefer_master", ["master"]), ("replica", ["replica0", "replica1"]), ("prefer_replica", ["replica0", "replica1"]),
                ("any", ["master", "replica0", "replica1"]),
            ]
            for (policy, servers) in wanted {
                let proxy = try group.mastergate(policy)
                try Patience.wait("\(policy): \(servers.sorted())") { try answering(proxy) == servers }
                proxy.stop()
            }
        }

        @Test("a client finds what it has written, and transactions, scripts and watched keys stay with the master") func ownWrites() throws {
            let group = try Group()
            let proxy = try group.mastergate("prefer_replica")
            try Patience.wait("the replicas") { try answering(proxy) == ["replica0", "replica1"] }
            let client = try proxy.resp()
            for number in 0..<300 {
                #expect(try client.command("SET", "n", "\(number)") == .ok)
                #expect(try client.command("GET", "n").text == "\(number)")
            }
            // As long as the client goes on reading from the master, it keeps seeing newer data than a replica has.
            try Patience.wait("reads to return to a replica") {
                usleep(300_000)
                return try client.command("GET", "who").text != "master"
            }
            _ = try client.command("MULTI")
            _ = try client.command("GET", "who")
            #expect(try client.command("EXEC") == .array([.bulk("master")]))
            #expect(try client.command("EVAL", "return redis.call('GET', KEYS[1])", "1", "who").text == "master")
            _ = try client.command("WATCH", "who")
            #expect(try client.command("GET", "who").text == "master")
        }

        @Test(
            "what a client has written counts on all links that it gets",
            arguments: [
                [["MULTI"], ["SET", "k", "v"], ["EXEC"]], [["EVAL", "return redis.call('SET', KEYS[1], 1)", "1", "k"]],
                [["SET", "k", "v"], ["HELLO", "3"]], [["SET", "k", "v"], ["RESET"]],
            ])
        func otherLinks(commands: [[String]]) throws {
            let group = try Group()
            let proxy = try group.mastergate("prefer_replica")
            try Patience.wait("the replicas") { try answering(proxy) == ["replica0", "replica1"] }
            // A replica answers again as soon as it is known to have the write, which a slow machine may notice before the read.
            let answers = try (0..<10).map { _ in
                let client = try proxy.resp()
                for command in commands { _ = try client.command(command.map { Array($0.utf8) }) }
                return try client.command("GET", "who").text
            }
            #expect(answers.contains("master"), "\(answers)")
        }

        @Test("a stream of HTTP/2 finds what an earlier one of its connection has written") func streamsOfOneConnection() throws {
            let group = try Group()
            let proxy = try group.mastergate("prefer_replica")
            try Patience.wait("the replicas") { try answering(proxy) == ["replica0", "replica1"] }
            let client = try HTTP2Client(port: proxy.httpPort, window: 65_535)
            for replica in group.replicas { _ = try replica.client().command("CLIENT", "PAUSE", "3000", "WRITE") }
            #expect(try client.get("/SET/k/new").status == 200)
            #expect(try client.get("/GET/k.txt").text == "new")
        }

        @Test("over HTTP, a token of Upstash's dialect tells another connection what the client has written") func syncToken() throws {
            let group = try Group()
            let proxy = try group.mastergate("prefer_replica", ["--http-token", "t"])
            try Patience.wait("the replicas") { try answering(proxy) == ["replica0", "replica1"] }
            let fields = ["Authorization": "Bearer t"]
            #expect(try proxy.http().request("GET", "/get/who", fields: fields).text.contains("replica"))
            // A replica answers again as soon as it is known to have the write.
            let answers = try (0..<10).map { _ in
                let token = try proxy.http().request("GET", "/set/k/v", fields: fields).fields["upstash-sync-token"]
                return try proxy.http().request("GET", "/get/who", fields: fields.merging(["Upstash-Sync-Token": token ?? ""]) { $1 }).text
            }
            #expect(answers.contains { $0.contains("master") }, "\(answers)")
            let foreign = try proxy.http().request("GET", "/get/who", fields: fields.merging(["Upstash-Sync-Token": "another process's"]) { $1 })
            #expect(foreign.text.contains("master"), "what that has seen written is not known here")
        }

        @Test("a changed password of the servers applies to everybody, also over links between pools that stood before") func changedPassword() throws
        {
            let redis = try RedisServer(["--requirepass", "one"])
            let configuration = { (password: String) in
                "pools: {main: {servers: [\"127.0.0.1:\(redis.port)\"], password: \(password)}}\nroutes: [{prefix: x, pool: main}, {pool: main}]\n"
            }
            _ = try redis.folder.write(configuration("one"), to: "m.yaml")
            let proxy = try MastergateProcess(
                executable: Program.path, ["--config", "\(redis.folder.path)/m.yaml", "--threads", "1"], in: redis.folder)
            try proxy.awaitReady()
            let clients = try (0..<4).map { _ in try proxy.resp() }
            for client in clients { #expect(try client.command("SET", "k", "v") == .ok) }
            let direct = try redis.client()
            _ = try direct.command("AUTH", "one")
            _ = try direct.command("CONFIG", "SET", "requirepass", "two")
            _ = try redis.folder.write(configuration("two"), to: "m.yaml")
            proxy.process.signal(SIGHUP)
            try Patience.wait("the new password") { try proxy.resp().command("SET", "k", "v") == .ok }
            _ = try direct.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
            for client in try clients + (0..<4).map({ _ in try proxy.resp() }) { #expect(try client.command("SET", "k", "v") == .ok) }
        }

        @Test("reads go on without an error when a replica ends, freezes, or all are gone") func losses() throws {
            let group = try Group()
            let proxy = try group.mastergate("prefer_replica")
            try Patience.wait("the replicas") { try answering(proxy) == ["replica0", "replica1"] }
            let clients = try (0..<8).map { _ in try proxy.resp() }
            for client in clients { _ = try client.command("GET", "who") }
            group.replicas[0].process.kill9()
            for client in clients { #expect(["master", "replica1"].contains(try client.command("GET", "who").text)) }
            group.replicas[1].process.signal(SIGSTOP)
            for client in clients { #expect(["master", "replica1"].contains(try client.command("GET", "who").text)) }
            group.replicas[1].process.kill9()
            for client in clients { #expect(try client.command("GET", "who").text == "master") }
        }

        @Test("a second port can be for reads alone, and says so when no replica is there") func readingPort() throws {
            let group = try Group()
            let port = try FreePort.next()
            let proxy = try group.mastergate(
                "master", more: "services: {main: {routes: [{pool: main}]}, reads: {read_policy: replica, routes: [{pool: main}]}}",
                ["--listen", "reads=127.0.0.1:\(port)"])
            try Patience.wait("replicas to answer") { try RESPClient(port: port).command("GET", "who").text?.hasPrefix("replica") == true }
            #expect(try proxy.resp().command("GET", "who").text == "master")
            for replica in group.replicas { replica.process.kill9() }
            let client = try RESPClient(port: port)
            try Patience.wait("a clear refusal") {
                if case .error(let text) = try client.command("GET", "who") { text.hasPrefix("NOREPLICA") } else { false }
            }
            #expect(try client.command("SET", "k", "v") == .ok)
        }
    }
}
