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
                let master = try RedisServer(["--repl-diskless-sync-delay", "0"])
                replicas = try (0..<2).map { _ in try RedisServer(["--replicaof", "127.0.0.1", "\(master.port)"]) }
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

        @Test("over HTTP, a token of Upstash's dialect tells another connection what the client has written") func syncToken() throws {
            let group = try Group()
            let proxy = try group.mastergate("prefer_replica", ["--http-token", "t"])
            try Patience.wait("the replicas") { try answering(proxy) == ["replica0", "replica1"] }
            let fields = ["Authorization": "Bearer t"]
            #expect(try proxy.http().request("GET", "/get/who", fields: fields).text.contains("replica"))
            // A replica would answer again as soon as it is known to have the write.
            for replica in group.replicas { try replica.client().command("CLIENT", "PAUSE", "60000", "WRITE") }
            let token = try proxy.http().request("GET", "/set/k/v", fields: fields).fields["upstash-sync-token"]
            let answer = try proxy.http().request("GET", "/get/who", fields: fields.merging(["Upstash-Sync-Token": token ?? ""]) { $1 })
            #expect(answer.text.contains("master"))
            let foreign = try proxy.http().request("GET", "/get/who", fields: fields.merging(["Upstash-Sync-Token": "another process's"]) { $1 })
            #expect(foreign.text.contains("master"), "what that has seen written is not known here")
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
