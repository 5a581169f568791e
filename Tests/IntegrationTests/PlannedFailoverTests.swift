import EventLoop
import Foundation
import Glibc
import LocalCluster
import RESP
import Synchronization
import Testing

extension RealServers {
    /// The operator's commands, over the admin port and on the command line.
    @Suite("Operations") struct Operations {
        /// A client that writes without pause in a thread of its own and counts the replies.
        private final class Writer: Sendable {
            private struct State {
                var isEnding = false
                var hasEnded = false
                var written = 0
                var others: [String] = []
            }

            private let state = Mutex(State())

            init(port: UInt16) throws {
                pthread_detach(try SystemThread.start { [self] in write(port) })
            }

            private func write(_ port: UInt16) {
                let client = try? RESPClient(port: port, timeoutMilliseconds: 20_000)
                while !state.withLock({ $0.isEnding }) {
                    let reply = (try? client?.command("INCR", "n")).map { "\($0)" } ?? "closed"
                    state.withLock { if reply.hasPrefix("integer") { $0.written += 1 } else { $0.others.append(reply) } }
                    if reply == "closed" { break }
                    usleep(500)
                }
                state.withLock { $0.hasEnded = true }
            }

            /// Stops writing and returns the number of successful writes and all other replies.
            func finish() throws -> (written: Int, others: [String]) {
                state.withLock { $0.isEnding = true }
                try Patience.wait("the writer to end") { state.withLock { $0.hasEnded } }
                return state.withLock { ($0.written, $0.others) }
            }
        }

        @Test("a planned failover loses no write, causes no error and closes no connection")
        func aPlannedFailoverLosesNoWrite() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let writers = try (0..<4).map { _ in try Writer(port: proxy.respPort) }
            let folder = cluster.folder
            let (code, output) = try Program.run(["failover", "--admin", "127.0.0.1:\(proxy.adminPort)", "--master-name", "mymaster"], in: folder)
            #expect(code == 0)
            let old = cluster.servers[0]
            let new = try cluster.awaitSwitch(from: old.port)
            #expect(output.hasPrefix("mymaster: 127.0.0.1:\(old.port) -> 127.0.0.1:\(new) in "))
            let results = try writers.map { try $0.finish() }
            #expect(results.flatMap(\.others) == [])
            #expect(results.allSatisfy { $0.written > 0 })
            #expect(try proxy.resp().command("GET", "n") == .bulk("\(results.reduce(0) { $0 + $1.written })"))

            // The status page and a single log record describe the failover.
            try Patience.wait("the story to end") { proxy.log.contains("notice failover clients_held=") }
            let record = try #require((try proxy.firstMaster()["failovers"] as? [[String: Any]])?.last)
            #expect(record["old"] as? String == "127.0.0.1:\(old.port)")
            #expect(record["new"] as? String == "127.0.0.1:\(new)")
            #expect(record["unknown"] as? Int == 0)
            #expect(record["refused"] as? Int == 0)
            #expect(try #require(record["clients_held"] as? Int) >= 4, "\(record)")
            let events = try #require(record["events"] as? [[String: Any]]).map { "\($0["source"] ?? ""): \($0["text"] ?? "")" }
            for part in ["an operator asks for a failover", "+selected-slave", "commands wait", "decided for 127.0.0.1:\(new)"] {
                #expect(events.contains { $0.contains(part) }, "\(part) in \(events)")
            }
        }

        @Test("a planned failover does not begin while a replica lacks a write") func aPlannedFailoverDoesNotBeginWhileAReplicaLacksAWrite() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            // A paused replica runs nothing of its master.
            let replicas = try cluster.servers.dropFirst().map { try cluster.client($0) }
            for replica in replicas { #expect(try replica.command("CLIENT", "PAUSE", "20000", "WRITE") == .ok) }
            let client = try proxy.resp()
            #expect(try client.command("INCR", "n") == .integer(1))
            let refusal = try proxy.order("/failover")
            #expect(refusal.status == 409 && refusal.text.contains("lacks the latest writes"), "\(refusal.text)")
            #expect(try client.command("INCR", "n") == .integer(2))
            #expect(try cluster.masterPort(by: cluster.sentinels[0]) == cluster.servers[0].port)

            for replica in replicas { #expect(try replica.command("CLIENT", "UNPAUSE") == .ok) }
            try Patience.wait("the failover") { try proxy.order("/failover").status == 200 }
            #expect(try client.command("GET", "n") == .bulk("2"))
        }

        @Test("a write that the master delays during a planned failover is not acknowledged and lost") func delayedWrite() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let client = try proxy.resp()
            #expect(try client.command("SET", "n", "0") == .ok)
            try cluster.client(cluster.servers[0]).command("CLIENT", "PAUSE", "1100", "WRITE")
            try client.send("INCR", "n")
            #expect(try proxy.order("/failover").status == 200)
            if case .error(let text) = try client.reply() {
                #expect(text.hasPrefix("UNKNOWN"))
            } else {
                #expect(try client.command("GET", "n") == .bulk("1"))
            }
        }

        @Test("a pause holds all commands until the resume") func aPauseHoldsAllCommandsUntilTheResume() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--failover-hold", "300ms", "--failover-pause-hold", "20s"])
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "1") == .ok)
            let paused = try proxy.order("/pause")
            #expect(paused.status == 200)
            #expect(paused.text.contains("paused; nothing is in flight"))
            try client.send("INCR", "k")
            let late = try proxy.resp()
            try late.send("GET", "k")
            // This is longer than the hold of a failover; a pause has a limit of its own.
            let heldFrom = MonotonicClock.nowMilliseconds()
            try Patience.wait("half a second to pass") {
                let hasRun = try redis.client().command("GET", "k") != .bulk("1")
                return hasRun || MonotonicClock.nowMilliseconds() - heldFrom > 500
            }
            #expect(try redis.client().command("GET", "k") == .bulk("1"))
            #expect(try proxy.admin("/readyz").text.contains("paused"))
            #expect(try proxy.order("/resume").status == 200)
            #expect(try client.reply() == .integer(2))
            #expect(try late.reply().text != nil)
        }

        @Test("health and status print the proxy's state on the command line") func healthAndStatusPrintTheProxysState() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            func run(_ arguments: String...) throws -> (code: Int32?, output: String) {
                try Program.run(arguments + ["--admin", "127.0.0.1:\(proxy.adminPort)"], in: cluster.folder)
            }
            let health = try run("health")
            #expect(health.code == 0)
            #expect(health.output == "ready\n")
            let status = try run("status").output
            #expect(status.hasPrefix("mastergate: ready\n\nmymaster: 127.0.0.1:\(cluster.servers[0].port), epoch 0, for "))
            #expect(status.components(separatedBy: "agrees").count == 4, "\(status)")
            #expect(status.components(separatedBy: "\n  replica ").count == 3, "\(status)")
            let json = try run("status", "--json").output
            #expect(json.contains(#""master":"127.0.0.1:\#(cluster.servers[0].port)""#))
            #expect(json.contains(#""nodes":[{"address":"127.0.0.1:\#(cluster.servers[0].port)""#))
            #expect(try run("health", "--live").output == "ok\n")
            for command in [["health"], ["status"], ["status", "--json"], ["pause"]] {
                let elsewhere = try Program.run(command + ["--admin", "127.0.0.1:\(proxy.httpPort)"], in: cluster.folder)
                #expect(elsewhere.code == 1 && elsewhere.output.contains("is not an admin port"), "\(elsewhere.output)")
            }
            let nowhere = try Program.run(["health", "--admin", "127.0.0.1:1"], in: cluster.folder)
            #expect(nowhere.code == 1)
            #expect(nowhere.output.contains("is Mastergate running"))
        }

        @Test("health fails and gives the reason while there is no master") func healthFailsAndGivesTheReasonWhileThereIsNoMaster() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            try proxy.awaitReady()
            redis.process.kill9()
            try Patience.wait("the master to be missed") { try proxy.admin("/readyz").status == 503 }
            let (code, output) = try Program.run(["health", "--admin", "127.0.0.1:\(proxy.adminPort)"], in: redis.folder)
            #expect(code == 1)
            #expect(output.contains("does not answer") || output.contains("no master"), "\(output)")
        }

        @Test("commands are refused with a reason") func commandsAreRefusedWithAReason() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--admin-commands-allow", "10.0.0.0/8"])
            #expect(try proxy.order("/pause").status == 403)
            #expect(try HTTPClient(port: proxy.adminPort).request("POST", "/pause").status == 403)
            #expect(try proxy.admin("/pause").status == 405)
            let open = try redis.mastergate()
            #expect(try open.order("/pause?master=other").status == 404)
            #expect(try open.order("/nothing").status == 404)
            let failover = try open.order("/failover")
            #expect(failover.status == 409)
            #expect(failover.text.contains("fixed"))
            let (code, output) = try Program.run(["failover", "--admin", "127.0.0.1:1"], in: redis.folder)
            #expect(code == 1)
            #expect(output.contains("is Mastergate running"))
        }

        @Test("a second failover waits until the former master has the latest writes") func aSecondFailoverWaitsForTheFormerMaster() throws {
            let cluster = try LocalCluster.started { $0.replicaCount = 1 }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            #expect(try proxy.order("/failover").status == 200)
            #expect(try proxy.resp().command("SET", "between", "1") == .ok)
            // Sentinels make the former master a replica only after about 10 s, and would promote it with its old data until then.
            try Patience.wait("the second failover", seconds: 40) { try proxy.order("/failover").status == 200 }
            #expect(try cluster.portBehind(proxy) == cluster.servers[0].port)
            #expect(try proxy.resp().command("GET", "between") == .bulk("1"))
        }

        @Test("a failover without a replica is refused") func aFailoverWithoutAReplicaIsRefused() throws {
            let cluster = try LocalCluster.started {
                $0.replicaCount = 0
                $0.sentinelCount = 1
            }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let answer = try proxy.order("/failover")
            #expect(answer.status == 409)
            #expect(answer.text.contains("the sentinel refuses: NOGOODSLAVE"))
        }
    }
}
