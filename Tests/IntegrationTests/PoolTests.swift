import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Several masters behind one process, each in a pool with its own settings.
    @Suite("Pools and services") struct Pools {
        /// Two Redis servers behind a Mastergate that reads its pools from a file.
        private final class Fixture {
            let one: RedisServer
            let two: RedisServer
            let secondPort: UInt16
            private(set) var proxy: MastergateProcess!

            init(one: [String] = [], two: [String] = [], _ configuration: (Fixture) throws -> String) throws {
                self.one = try RedisServer(one)
                self.two = try RedisServer(two)
                secondPort = try FreePort.next()
                try write(configuration(self))
                proxy = try MastergateProcess(
                    executable: Program.path,
                    ["--config", "\(folder.path)/mastergate.yaml", "--listen", "second=127.0.0.1:\(secondPort)", "--threads", "2"], in: folder)
            }

            var folder: TemporaryFolder { one.folder }

            func write(_ configuration: String) throws { _ = try folder.write(configuration, to: "mastergate.yaml") }

            func reload(_ configuration: String) throws -> HTTPClient.Response {
                try write(configuration)
                return try proxy.order("/reload")
            }

            func second(timeoutMilliseconds: Int = 10_000) throws -> RESPClient {
                try RESPClient(port: secondPort, timeoutMilliseconds: timeoutMilliseconds)
            }
        }

        private static func port(behind client: RESPClient) throws -> UInt16? {
            try client.command("CONFIG", "GET", "port").elements?.last?.text.flatMap(UInt16.init)
        }

        @Test("each listener leads to its pool, whose password for Redis is not the one that clients need")
        func credentials() throws {
            let fixture = try Fixture(two: ["--requirepass", "inner"]) {
                """
                pools:
                  first: {servers: ["127.0.0.1:\($0.one.port)"]}
                  other: {servers: ["127.0.0.1:\($0.two.port)"], password: inner}
                services:
                  second: {routes: [{pool: other}], client: {password: outer}}
                  plain: {routes: [{pool: first}]}
                """
            }
            try fixture.proxy.awaitReady()
            let client = try fixture.second()
            #expect(try client.command("GET", "k") == .error("NOAUTH Authentication required."))
            #expect(try client.command("AUTH", "inner") != .ok)
            #expect(try client.command("AUTH", "outer") == .ok)
            #expect(try Self.port(behind: client) == fixture.two.port)
        }

        @Test("at a port without a name, HTTP clients choose a service by Host and others by the server name of TLS")
        func chosenByName() throws {
            let certificates = try Certificates(in: TemporaryFolder(prefix: "mastergate-test"))
            let secure = try FreePort.next()
            func configuration(_ fixture: Fixture, _ services: String) -> String {
                """
                listen: {tls_address: "127.0.0.1:\(secure)", tls_cert: \(certificates.certificate("server")), tls_key: \(certificates.key("server"))}
                pools:
                  a: {servers: ["127.0.0.1:\(fixture.one.port)"]}
                  b: {servers: ["127.0.0.1:\(fixture.two.port)"]}
                services: {second: {routes: [{pool: a}]}, \(services)}
                """
            }
            let fixture = try Fixture { configuration($0, "other: {routes: [{pool: b}], hosts: [b.example], client: {password: pw}}") }
            try fixture.proxy.awaitReady()
            _ = try fixture.one.client().command("SET", "k", "one")
            _ = try fixture.two.client().command("SET", "k", "two")

            let http = try fixture.proxy.http()
            func request(_ host: String) -> String { "GET /GET/k.txt HTTP/1.1\r\nHost: \(host)\r\nAuthorization: Basic OnB3\r\n\r\n" }
            // In one connection, as reverse proxies send them, and without waiting.
            let hosts = ["localhost", "b.example", "b.example:80", "localhost", "OTHER"]
            try http.send(hosts.map(request).joined())
            #expect(try hosts.map { _ in try http.response().text } == ["one", "two", "two", "one", "two"])
            try http.send("GET /GET/k HTTP/1.1\r\nHost: b.example\r\n\r\n")
            #expect(try http.response().status == 401)

            let anyName = try TLSClientContext(authorityFile: nil, verifiesPeer: false)
            func client(_ name: String) throws -> RESPClient { try RESPClient(port: secure, tls: anyName, serverName: name) }
            #expect(try client("localhost").command("GET", "k") == .bulk("one"))
            let chosen = try client("b.example")
            #expect(try chosen.command("GET", "k") == .error("NOAUTH Authentication required."))
            #expect(try chosen.command("AUTH", "pw") == .ok)
            #expect(try chosen.command("GET", "k") == .bulk("two"))

            // The service ends, and its clients with it.
            #expect(try fixture.reload(configuration(fixture, "third: {routes: [{pool: b}]}")).status == 200)
            try Patience.wait("the client to be disconnected") { (try? chosen.command("PING")) == nil }
            // What was meant for it is nobody else's.
            #expect((try? client("b.example").command("GET", "k")) != .bulk("one"))
            let next = try fixture.proxy.http()
            try next.send(request("third"))
            #expect(try next.response().text == "two")
            try next.send(request("b.example"))
            #expect(try next.response().status == 421)
        }

        @Test("no command is lost when a pool gets more shared links")
        func links() throws {
            func configuration(_ fixture: Fixture, _ count: Int) -> String {
                "pools: {second: {servers: [\"127.0.0.1:\(fixture.one.port)\"], shared_links: \(count), warm_links: \(count)}}\n"
            }
            let fixture = try Fixture { configuration($0, 1) }
            try fixture.proxy.awaitReady()
            let clients = try (0..<8).map { _ in try fixture.second() }
            for client in clients { _ = try client.command("INCR", "n") }
            #expect(try fixture.reload(configuration(fixture, 3)).status == 200)
            for _ in 0..<5 { for client in clients { _ = try client.command("INCR", "n") } }
            #expect(try fixture.one.client().command("GET", "n") == .bulk("48"))
            try Patience.wait("more shared links") {
                for client in clients { _ = try client.command("GET", "n") }
                return try fixture.proxy.metric("mastergate_upstream_connections{state=\"shared\",pool=\"second\"}") ?? 0 >= 3
            }
        }

        @Test("the process is ready while at least one pool is usable, and names the others")
        func readiness() throws {
            func configuration(_ fixture: Fixture, _ rest: String = "") -> String {
                """
                pools:
                  first: {servers: ["127.0.0.1:\(fixture.one.port)"]}
                  second: {servers: ["127.0.0.1:\(fixture.two.port)"]}
                \(rest)
                """
            }
            let fixture = try Fixture { configuration($0) }
            let proxy = try #require(fixture.proxy)
            try Patience.wait("both pools") { try proxy.admin("/readyz").text == "ready\n" }
            fixture.two.process.kill9()
            try Patience.wait("the loss to be seen") { try proxy.admin("/readyz?pool=second").status == 503 }
            #expect(try proxy.admin("/readyz?pool=first").text == "ready\n")
            let page = try proxy.admin("/readyz")
            #expect(page.status == 200)
            #expect(page.text.hasPrefix("ready, but degraded: second: "), "\(page.text)")
            #expect(try proxy.admin("/readyz?pool=third").text == "no such pool; served are: first, second\n")
            #expect(try fixture.reload(configuration(fixture, "readiness: all")).status == 200)
            #expect(try proxy.admin("/readyz").status == 503)
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
            try Patience.wait("the client to have left") { try proxy.metric("mastergate_pool_clients{pool=\"first\"}") == 0 }
        }

        @Test("two pools can have different sentinels, each group with its own majority")
        func groups() throws {
            let groups = try (0..<2).map { _ in
                try LocalCluster.started {
                    $0.replicaCount = 0
                    $0.sentinelCount = 1
                }
            }
            let secondPort = try FreePort.next()
            _ = try groups[0].folder.write(
                """
                sentinel: {on_quorum_loss: refuse}
                pools:
                  first: {sentinel: {addresses: "\(groups[0].sentinelList)"}}
                  second: {sentinel: {addresses: "\(groups[1].sentinelList)"}}
                """, to: "mastergate.yaml")
            let proxy = try MastergateProcess(
                executable: Program.path,
                ["--config", "\(groups[0].folder.path)/mastergate.yaml", "--listen", "second=127.0.0.1:\(secondPort)", "--failover-hold", "1s"],
                in: groups[0].folder)
            for name in ["first", "second"] { try Patience.wait("the pool \(name)") { try proxy.admin("/readyz?pool=\(name)").status == 200 } }
            #expect(try Self.port(behind: proxy.resp()) == groups[0].servers[0].port)
            #expect(try Self.port(behind: RESPClient(port: secondPort)) == groups[1].servers[0].port)
            let adopted = proxy.log.split(separator: "\n").filter { $0.contains("master adopted") }
            for name in ["first", "second"] { #expect(adopted.contains { $0.contains("master=mymaster") && $0.contains("pool=\(name)") }) }
            groups[1].sentinels[0].process?.kill9()
            try Patience.wait("the refusal") {
                if case .error = try RESPClient(port: secondPort).command("PING") { true } else { false }
            }
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
        }

        @Test("a reload never shows the new server's password to the old server")
        func passwordsStayApart() throws {
            let fixture = try Fixture(one: ["--requirepass", "first"], two: ["--requirepass", "other"]) {
                "pools: {second: {servers: [\"127.0.0.1:\($0.one.port)\"], password: first}}\n"
            }
            try fixture.proxy.awaitReady()
            let servers = [(fixture.one, "first"), (fixture.two, "other")]
            for round in 1...8 {
                // Each client needs its own link, so that new links are made all the time.
                let clients = try (0..<8).map { _ in try fixture.second() }
                for client in clients { try client.send("BLPOP", "none", "0.05") }
                let (server, password) = servers[round % 2]
                #expect(try fixture.reload("pools: {second: {servers: [\"127.0.0.1:\(server.port)\"], password: \(password)}}\n").status == 200)
                for client in clients { try? client.send("WATCH", "k") }
                try Patience.wait("the other server") { try Self.port(behind: fixture.second()) == server.port }
            }
            for (server, password) in servers {
                let client = try server.client()
                #expect(try client.command("AUTH", password) == .ok)
                #expect(try client.command("ACL", "LOG").elements?.isEmpty == true)
            }
        }

        @Test("once a reload has turned on TLS for a pool, nothing is sent in plain text, not even over existing links")
        func encryption() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let certificates = try Certificates(in: folder)
            let securePort = try FreePort.next()
            let server = certificates.redis(port: securePort, clients: "no").dropFirst(2)
            let fixture = try Fixture(one: Array(server)) { "pools: {second: {servers: [\"127.0.0.1:\($0.one.port)\"]}}\n" }
            try fixture.proxy.awaitReady()
            let client = try fixture.second()
            #expect(try client.command("SET", "k", "v") == .ok)
            // This port of the server does not speak TLS, so anything that still reaches it is plain text.
            let secure = "pools: {second: {servers: [\"127.0.0.1:\(fixture.one.port)\"], tls_ca: \"\(certificates.authority)\"}}\n"
            #expect(try fixture.reload(secure + "failover: {hold: 300ms}\n").status == 200)
            try Patience.wait("the refusal") {
                if case .error = try fixture.second().command("SET", "k", "plain") { true } else { false }
            }
            #expect(try fixture.one.client().command("GET", "k") == .bulk("v"))
            #expect(try fixture.reload(secure.replacingOccurrences(of: ":\(fixture.one.port)", with: ":\(securePort)")).status == 200)
            try Patience.wait("the encrypted way") { try fixture.second().command("GET", "k") == .bulk("v") }
            // If the CA file cannot be read, the whole configuration is refused.
            let refusal = try fixture.reload(secure.replacingOccurrences(of: certificates.authority, with: "/nowhere.pem"))
            #expect(refusal.status != 200 && refusal.text.contains("/nowhere.pem"), "\(refusal.text)")
            #expect(try fixture.second().command("GET", "k") == .bulk("v"))
        }
    }
}
