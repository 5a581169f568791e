import Bytes
import EventLoop
import Foundation
import Glibc
import LocalCluster
import RESP
import Synchronization
import TestSupport
import Testing

extension RealServers {
    /// A new process takes over while clients continue to work.
    @Suite("Upgrades") struct Upgrades {
        /// Whether a client keeps its connection or makes a new one for each request.
        private enum Habit: CaseIterable {
            case keptRESP, newRESP, keptHTTP, newHTTP
        }

        /// A client that increments a counter without pause in a thread of its own, and records the replies.
        private final class Counter: Sendable {
            private struct State {
                var isEnding = false
                var hasEnded = false
                var counted = 0
                var failures: [String] = []
            }

            private let state = Mutex(State())

            /// - Parameter respPort: the port for Redis clients, if it is not the usual one.
            init(_ habit: Habit, _ proxy: MastergateProcess, respPort: UInt16? = nil) throws {
                let (resp, http) = (respPort ?? proxy.respPort, proxy.httpPort)
                pthread_detach(
                    try SystemThread.start { [self] in
                        var client: RESPClient?
                        var web: HTTPClient?
                        while !state.withLock({ $0.isEnding }) {
                            do {
                                switch habit {
                                case .keptRESP, .newRESP:
                                    let used = try client ?? RESPClient(port: resp, timeoutMilliseconds: 20_000)
                                    client = habit == .keptRESP ? used : nil
                                    note(try "\(used.command("INCR", "n"))", starts: "integer")
                                case .keptHTTP, .newHTTP:
                                    let used = try web ?? HTTPClient(port: http, timeoutMilliseconds: 20_000)
                                    let response = try used.get("/INCR/n")
                                    let mayStay = response.fields["connection"]?.lowercased() != "close"
                                    web = habit == .keptHTTP && mayStay ? used : nil
                                    note("\(response.status) \(response.text)", starts: "200 {\"INCR\":")
                                }
                            } catch {
                                state.withLock { $0.failures.append("\(habit): \(error)") }
                                (client, web) = (nil, nil)
                            }
                            // Leaves the new process a core for its start.
                            usleep(2000)
                        }
                        state.withLock { $0.hasEnded = true }
                    })
            }

            private func note(_ answer: String, starts: String) {
                state.withLock { if answer.hasPrefix(starts) { $0.counted += 1 } else { $0.failures.append(answer) } }
            }

            var counted: Int { state.withLock { $0.counted } }

            func finish() throws -> (counted: Int, failures: [String]) {
                state.withLock { $0.isEnding = true }
                try Patience.wait("the client to end") { state.withLock { $0.hasEnded } }
                return state.withLock { ($0.counted, $0.failures) }
            }
        }

        /// The successive processes of one service, read from its pid file. Those still running are killed after the test.
        private final class Lineage {
            private let path: String
            private(set) var processIDs: [Int32] = []

            init(_ path: String) { self.path = path }
            deinit { for id in processIDs where kill(id, 0) == 0 { kill(id, SIGKILL) } }

            /// Waits until the pid file names a new process.
            func awaitNext() throws {
                try Patience.wait("another process to be the service") {
                    guard let text = try? String(contentsOfFile: path, encoding: .utf8), let id = Int32(text.dropLast()), id != processIDs.last else {
                        return false
                    }
                    processIDs.append(id)
                    return true
                }
            }

            func hasEnded(_ index: Int) -> Bool { kill(processIDs[index], 0) != 0 || Self.isZombie(processIDs[index]) }

            /// Whether the process has ended, even if it has not been reaped: its parent may have ended first, and the new parent
            /// may take a while.
            static func isZombie(_ id: Int32) -> Bool {
                (try? String(contentsOfFile: "/proc/\(id)/stat", encoding: .utf8))?.split(separator: ")").last?.hasPrefix(" Z") != false
            }
        }

        @Test("under load no request fails and none is lost") func underLoadNoRequestFailsAndNoneIsLost() throws {
            let redis = try RedisServer()
            let pidFile = "\(redis.folder.path)/mastergate.pid"
            let proxy = try redis.mastergate(["--pidfile", pidFile])
            let lineage = Lineage(pidFile)
            try lineage.awaitNext()
            let counters = try (Habit.allCases + Habit.allCases).map { try Counter($0, proxy) }

            for round in 1...3 {
                let before = counters.map(\.counted)
                if round == 2 {
                    kill(try #require(lineage.processIDs.last), SIGUSR2)
                } else {
                    let (code, output) = try Program.run(["upgrade", "--admin", "127.0.0.1:\(proxy.adminPort)"], in: redis.folder)
                    #expect(code == 0, "\(output)")
                    #expect(output.contains("serves; this one stays until its clients have left"))
                }
                try lineage.awaitNext()
                try Patience.wait("every client to go on") { zip(before, counters.map(\.counted)).allSatisfy { $0 + 20 < $1 } }
            }
            let results = try counters.map { try $0.finish() }
            #expect(results.flatMap(\.failures) == [])
            #expect(try proxy.resp().command("GET", "n") == .bulk("\(results.reduce(0) { $0 + $1.counted })"))

            // Processes without clients end; only the last one stays.
            try Patience.wait("the old processes to end") { (0..<3).allSatisfy { lineage.hasEnded($0) } }
            #expect(!lineage.hasEnded(3))
            #expect(try proxy.admin("/readyz").status == 200)
            #expect(try String(contentsOfFile: pidFile, encoding: .utf8) == "\(lineage.processIDs[3])\n")
            kill(lineage.processIDs[3], SIGTERM)
            try Patience.wait("the last one to end") { lineage.hasEnded(3) }
            #expect(access(pidFile, F_OK) != 0)
        }

        @Test("waiting clients stay with the old process and lose no message") func waitingClientsStayWithTheOldProcessAndLoseNoMessage() throws {
            let redis = try RedisServer()
            let pidFile = "\(redis.folder.path)/mastergate.pid"
            let proxy = try redis.mastergate(["--pidfile", pidFile])
            let lineage = Lineage(pidFile)
            try lineage.awaitNext()
            let (subscriber, blocked) = (try proxy.resp(), try proxy.resp())
            try subscriber.command("SUBSCRIBE", "news")
            try blocked.send("BLPOP", "queue", "0")
            let direct = try redis.client()
            try Patience.wait("the client to block") { try direct.command("INFO", "clients").text?.contains("blocked_clients:1") == true }

            #expect(try HTTPClient(port: proxy.adminPort, timeoutMilliseconds: 40_000).request("PUT", "/upgrade").status == 200)
            try lineage.awaitNext()
            try direct.command("PUBLISH", "news", "hello")
            try direct.command("RPUSH", "queue", "x")
            #expect(try subscriber.reply() == .array([.bulk("message"), .bulk("news"), .bulk("hello")]))
            #expect(try blocked.reply() == .array([.bulk("queue"), .bulk("x")]))
            #expect(!lineage.hasEnded(0))
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
        }

        @Test("the hold of a slow pool counts from the new process's taking over") func holdCountsFromTakingOver() throws {
            let (quick, slow) = (try RedisServer(), try RedisServer())
            let pidFile = "\(quick.folder.path)/mastergate.pid"
            try quick.folder.write(
                """
                pools: {quick: {servers: ["127.0.0.1:\(quick.port)"]}, slow: {servers: ["127.0.0.1:\(slow.port)"]}}
                routes: [{prefix: "slow:", pool: slow}, {pool: quick}]
                failover: {hold: 4s}
                """, to: "m.yaml")
            let arguments = ["--config", "\(quick.folder.path)/m.yaml", "--pidfile", pidFile]
            let proxy = try MastergateProcess(executable: Program.path, arguments, in: quick.folder)
            try proxy.awaitReady()
            let lineage = Lineage(pidFile)
            try lineage.awaitNext()
            // The new process waits 2 s for that pool, and then takes over without it.
            slow.process.signal(SIGSTOP)
            defer { slow.process.signal(SIGCONT) }
            #expect(try HTTPClient(port: proxy.adminPort, timeoutMilliseconds: 40_000).request("PUT", "/upgrade").status == 200)
            try lineage.awaitNext()
            let client = try proxy.resp()
            try client.send("SET", "slow:key", "1")
            usleep(2_600_000)
            slow.process.signal(SIGCONT)
            #expect(try client.reply() == .ok)
        }

        @Test("if the new process fails to start, nothing changes") func ifTheNewProcessFailsToStartNothingChanges() throws {
            let redis = try RedisServer()
            let settings = "\(redis.folder.path)/mastergate.yaml"
            try "log:\n  level: info\n".write(toFile: settings, atomically: true, encoding: .utf8)
            let proxy = try redis.mastergate(["--config", settings, "--reload-on-change", "false"])
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "v") == .simpleString("OK"))
            try "log:\n  level: nonsense\n".write(toFile: settings, atomically: true, encoding: .utf8)
            let (code, output) = try Program.run(["upgrade", "--admin", "127.0.0.1:\(proxy.adminPort)"], in: redis.folder)
            #expect(code == 1)
            #expect(output.contains("the new process does not serve: its configuration is invalid (\(settings):2:10: log.level"), "\(output)")
            #expect(output.contains("this process goes on"))
            #expect(try client.command("GET", "k") == .bulk("v"))
            #expect(try proxy.resp().command("GET", "k") == .bulk("v"))
            #expect(try proxy.http().get("/GET/k").text == #"{"GET":"v"}"#)
            #expect(try proxy.admin("/readyz").status == 200)
        }

        @Test("a client that has not yet sent its PROXY header is served by the old process")
        func aClientThatHasNotYetSentItsPROXYHeaderIsServedByTheOldProcess() throws {
            let redis = try RedisServer()
            let pidFile = "\(redis.folder.path)/mastergate.pid"
            let proxy = try redis.mastergate(["--pidfile", pidFile, "--listen-proxy-protocol", "true"])
            let lineage = Lineage(pidFile)
            try lineage.awaitNext()
            let early = try proxy.resp()
            // Once the next client is served, the early one must have been accepted.
            let next = try proxy.resp()
            try next.stream.write(Array("PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\nPING\r\n".utf8))
            #expect(try next.reply() == .simpleString("PONG"))
            #expect(try HTTPClient(port: proxy.adminPort, timeoutMilliseconds: 40_000).request("PUT", "/upgrade").status == 200)
            try lineage.awaitNext()
            try next.command("QUIT")
            try early.stream.write(Array("PROXY TCP4 127.0.0.1 127.0.0.1 1 2\r\nPING\r\n".utf8))
            #expect(try early.reply() == .simpleString("PONG"))
        }

        @Test("a paused proxy refuses the upgrade") func aPausedProxyRefusesTheUpgrade() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            func put(_ target: String) throws -> HTTPClient.Response {
                try HTTPClient(port: proxy.adminPort, timeoutMilliseconds: 40_000).request("PUT", target)
            }
            #expect(try put("/pause").status == 200)
            let answer = try put("/upgrade")
            #expect(answer.status == 409)
            #expect(answer.text.contains("is paused: resume first; this process goes on"))
            #expect(try put("/resume").status == 200)
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
        }

        @Test("the log says why SIGUSR2 was refused") func theLogSaysWhyTheSignalWasRefused() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            #expect(try proxy.order("/pause").status == 200)
            proxy.process.signal(SIGUSR2)
            try Patience.wait("the reason in the log") { proxy.log.contains(/no upgrade reason=".* is paused: resume first"/) }
        }

        @Test("process 1 refuses the upgrade, because its container would end", .needsRoot) func processOneRefusesTheUpgrade() throws {
            let redis = try RedisServer()
            let proxy = try MastergateProcess(
                executable: Program.path, ["--upstream", "127.0.0.1:\(redis.port)"], in: redis.folder,
                launcher: ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"])
            try proxy.awaitReady()
            let answer = try proxy.order("/upgrade")
            #expect(answer.status == 409)
            #expect(answer.text.contains("process 1"))
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
        }

        @Test("SIGTERM during an upgrade ends both processes") func sigtermDuringAnUpgradeEndsBothProcesses() throws {
            let redis = try RedisServer()
            let pidFile = "\(redis.folder.path)/mastergate.pid"
            let proxy = try redis.mastergate(["--pidfile", pidFile, "--drain-timeout", "100ms"])
            // Without a master the new process cannot take over.
            redis.process.kill9()
            proxy.process.signal(SIGUSR2)
            try Patience.wait("another process to be started") {
                proxy.log.contains("upgrade: another process is started") && proxy.log.components(separatedBy: "notice starting").count == 3
            }
            let started = try #require(proxy.log.firstMatch(of: /another process is started pid=(\d+)/)?.output.1)
            proxy.process.signal(SIGTERM)
            #expect(proxy.process.ends())
            try Patience.wait("the other one to end") { kill(Int32(started) ?? 0, 0) != 0 || Lineage.isZombie(Int32(started) ?? 0) }
        }

        @Test("the old process waits for its clients for a limited time only") func theOldProcessWaitsForItsClientsForALimitedTimeOnly() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--upgrade-timeout", "300ms", "--pidfile", "\(redis.folder.path)/mastergate.pid"])
            let lineage = Lineage("\(redis.folder.path)/mastergate.pid")
            try lineage.awaitNext()
            let client = try proxy.resp()
            #expect(try client.command("PING") == .simpleString("PONG"))
            #expect(try HTTPClient(port: proxy.adminPort, timeoutMilliseconds: 40_000).request("PUT", "/upgrade").status == 200)
            try lineage.awaitNext()
            try Patience.wait("the old process to end") { lineage.hasEnded(0) }
            #expect(throws: (any Error).self) { try client.command("PING") }
        }

        @Test("with its first allowlist the new process listens on all interfaces, and without it on loopback again")
        func listenAddressChanges() throws {
            let redis = try RedisServer()
            let (settings, pidFile) = ("\(redis.folder.path)/mastergate.yaml", "\(redis.folder.path)/mastergate.pid")
            func allow(_ ranges: String) throws {
                try (ranges.isEmpty ? "{}" : "client: {allow: \"\(ranges)\"}\n").write(toFile: settings, atomically: true, encoding: .utf8)
            }
            try allow("")
            let port = try FreePort.next()
            let proxy = try redis.mastergate(
                ["--config", settings, "--reload-on-change", "false", "--listen", ":\(port)", "--pidfile", pidFile])
            let lineage = Lineage(pidFile)
            try lineage.awaitNext()
            // Only a socket for all interfaces is reached at this address.
            let other = SocketAddress(try #require(IPAddress("127.0.0.2")), port: port)
            func isReached() -> Bool { (try? BlockingStream(other, timeoutMilliseconds: 10_000)) != nil }
            #expect(!isReached())

            let counters = try (0..<4).map { _ in try Counter(.newRESP, proxy, respPort: port) }
            for (round, ranges) in ["0.0.0.0/0,::/0", "", "0.0.0.0/0,::/0"].enumerated() {
                try allow(ranges)
                let answer = try proxy.order("/upgrade")
                #expect(answer.status == 200, "\(answer.text)")
                try lineage.awaitNext()
                try Patience.wait("the old process to end") { lineage.hasEnded(round) }
                #expect(isReached() != ranges.isEmpty)
            }
            #expect(try counters.flatMap { try $0.finish().failures } == [])
        }

        @Test("a Unix socket is handed over with its file") func aUnixSocketIsHandedOverWithItsFile() throws {
            let redis = try RedisServer()
            let path = "\(redis.folder.path)/m.sock"
            let pidFile = "\(redis.folder.path)/mastergate.pid"
            let port = try FreePort.next()
            let process = try ChildProcess(
                [
                    Program.path, "run", "--upstream", "127.0.0.1:\(redis.port)", "--listen", "unix:\(path)", "--http", "off", "--admin",
                    "127.0.0.1:\(port)", "--pidfile", pidFile,
                ],
                output: .file("\(redis.folder.path)/unix.log"))
            redis.folder.entrust(process)
            let lineage = Lineage(pidFile)
            try lineage.awaitNext()
            func ping() throws -> String {
                let stream = try BlockingStream(#require(SocketAddress(unixPath: path)), timeoutMilliseconds: 10_000)
                try stream.write(Array("PING\r\n".utf8))
                return String(decoding: try stream.read(), as: UTF8.self)
            }
            try Patience.wait("the proxy to serve") { (try? ping()) == "+PONG\r\n" }
            process.signal(SIGUSR2)
            try lineage.awaitNext()
            #expect(process.ends())
            #expect(try ping() == "+PONG\r\n")
            kill(lineage.processIDs[1], SIGTERM)
            try Patience.wait("the last one to end") { lineage.hasEnded(1) }
            #expect(access(path, F_OK) != 0)
        }
    }
}
