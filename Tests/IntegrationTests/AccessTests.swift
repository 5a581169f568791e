import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Access rules") struct AccessRules {
        @Test("requests are logged with client, command and status, without values or whole keys")
        func accessLog() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--log-access", "1000", "--threads", "1"])
            let client = try proxy.resp()
            #expect(try client.command("SET", "user:7somebody", "secret") == .ok)
            let http = try proxy.http()
            #expect(try http.get("/GET/user:7somebody").status == 200)
            #expect(try http.get("/MULTI").status == 403)
            try http.send("GET /PING HTTP/1.1\r\nHost: localhost\r\n\r\nGET /GET/none.txt HTTP/1.1\r\nHost: localhost\r\n\r\n")
            _ = (try http.response(), try http.response())
            var lines: [String] = []
            try Patience.wait("the lines") {
                lines = proxy.log.split(separator: "\n").filter { $0.contains(" request ") }.map(String.init)
                return lines.count >= 5
            }
            #expect(lines.filter { $0.contains("command=\"SET user:…\"") && $0.contains("front=RESP") }.count == 1, "\(lines)")
            #expect(lines.filter { $0.contains("command=\"GET user:…\"") && $0.contains("status=200") }.count == 1)
            #expect(
                lines.contains { $0.contains("status=403") } && lines.contains { $0.contains("command=\"GET none\"") && $0.contains("status=404") })
            #expect(!lines.contains { $0.contains("secret") || $0.contains("somebody") })
        }

        @Test("a client that sends too many commands is refused, never within a transaction, and other users are not")
        func rateLimits() throws {
            let redis = try RedisServer()
            // So low a rate that no command is earned while the test runs.
            let limits = ["--client-rate-per-address", "1", "--client-rate-burst", "10s"]
            let proxy = try redis.mastergate(limits)
            let client = try proxy.resp()
            // One write, so that the proxy sees all of it at the same time.
            let transactionText = "MULTI\r\n" + String(repeating: "INCR m\r\n", count: 30) + "EXEC\r\n"
            try client.stream.write(Array((String(repeating: "INCR n\r\n", count: 100) + transactionText).utf8))
            let replies = try (0..<100).map { _ in try client.reply() }
            let refused = replies.filter { if case .error(let text) = $0 { text.hasPrefix("ERR rate limit") } else { false } }
            #expect((85...90).contains(refused.count), "\(refused.count)")
            #expect(try redis.client().command("GET", "n") == .bulk("\(100 - refused.count)"))
            // Each second earns one more command.
            let answers = try (0..<30).map { _ in try proxy.http().get("/GET/n") }
            #expect(answers.contains { $0.status == 429 && $0.fields["retry-after"] == "1" })

            // A transaction runs whole or not at all.
            func transaction() throws -> ReplyValue {
                #expect(try client.reply() == .ok)
                for _ in 0..<30 { #expect(try client.reply() == .simpleString("QUEUED")) }
                return try client.reply()
            }
            guard case .error(let text) = try transaction() else { return #expect(Bool(false), "a client over its limit has run a transaction") }
            #expect(text.hasPrefix("EXECABORT"))
            #expect(try redis.client().command("EXISTS", "m") == .integer(0))
            try Patience.wait("the debt to be paid") {
                try client.stream.write(Array(transactionText.utf8))
                return try transaction().elements?.count == 30
            }
            #expect(try redis.client().command("GET", "m") == .bulk("30"))

            // Each login has a rate of its own.
            let other = try redis.mastergate([
                "--client-rate-per-user", "1", "--client-rate-burst", "5s", "--http-acl", "auth=ann:a +ping", "--http-acl", "auth=bob:b +ping",
                "--http-acl-default", "deny",
            ])
            let http = try other.http()
            func statuses(_ login: String) throws -> [Int] {
                try (0..<30).map { _ in try http.request("GET", "/PING", fields: ["Authorization": "Basic \(login)"]).status }
            }
            #expect(try statuses("YW5uOmE=").count { $0 == 429 } >= 4)
            #expect(try statuses("Ym9iOmI=").prefix(5).allSatisfy { $0 == 200 })
        }

        @Test("the passwords for clients, Redis and the sentinels are independent of each other") func passwordsAreIndependentOfEachOther() throws {
            let cluster = try LocalCluster.started {
                $0.password = "redis-secret"
                $0.sentinelPassword = "sentinel-secret"
            }
            let file = try cluster.folder.write("client-secret\n", to: "password")
            let proxy = try cluster.mastergate([
                "--redis-password", "redis-secret", "--sentinel-password", "sentinel-secret", "--client-password", "file:\(file)",
                "--log-level", "trace",
            ])
            try proxy.awaitReady()

            let client = try proxy.resp()
            #expect(try client.command("GET", "k") == .error("NOAUTH Authentication required."))
            #expect(try client.command("AUTH", "redis-secret") == .error("WRONGPASS invalid username-password pair or user is disabled."))
            #expect(try client.command("AUTH", "client-secret") == .ok)
            #expect(try client.command("SET", "k", "v") == .ok)
            let modern = try proxy.resp()
            #expect(
                try modern.command("HELLO", "3", "AUTH", "default", "wrong")
                    == .error("WRONGPASS invalid username-password pair or user is disabled."))
            #expect(try modern.command("HELLO", "3", "AUTH", "default", "client-secret", "SETNAME", "me").fields?["role"] == "master")
            #expect(try modern.command("CLIENT", "GETNAME") == .bulk("me"))

            let http = try proxy.http()
            let refused = try http.get("/GET/k")
            #expect(refused.status == 401)
            #expect(refused.fields["www-authenticate"]?.hasPrefix("Basic realm=") == true)
            let right = "Basic " + Data("anyone:client-secret".utf8).base64EncodedString()
            let named = "Basic " + Data("default:client-secret".utf8).base64EncodedString()
            #expect(try http.request("GET", "/GET/k", fields: ["Authorization": right]).status == 401)
            #expect(try http.request("GET", "/GET/k", fields: ["Authorization": named]).text == #"{"GET":"v"}"#)

            // The passwords still work after a failover.
            try cluster.killMaster()
            let after = try proxy.resp()
            #expect(try after.command("AUTH", "client-secret") == .ok && after.command("SET", "k", "2") == .ok)
            #expect(try #require(try proxy.metric("mastergate_acl_denied_total{reason=\"password\"}")) > 0)
            for text in [proxy.log, try proxy.admin("/metrics").text, try proxy.admin("/status").text] {
                for secret in ["redis-secret", "sentinel-secret", "client-secret"] { #expect(!text.contains(secret)) }
            }
        }

        @Test("a wrong Redis password is logged and clients get an error") func aWrongRedisPasswordIsLoggedAndClientsGetAnError() throws {
            let cluster = try LocalCluster.started {
                $0.password = "redis-secret"
                $0.sentinelCount = 1
            }
            let proxy = try cluster.mastergate(["--redis-password", "wrong", "--failover-hold", "200ms"])
            try Patience.wait("the reason to be logged") { proxy.log.contains("WRONGPASS") }
            #expect(try proxy.admin("/readyz").status == 503)
            guard case .error(let text) = try proxy.resp().command("PING") else { return #expect(Bool(false)) }
            #expect(text.hasPrefix("NOMASTER"))
        }

        @Test("a peer outside the allowlist is disconnected and counted") func aPeerOutsideTheAllowlistIsDisconnectedAndCounted() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--allow", "127.0.0.2/32,10.0.0.0/8,::1"])
            #expect(throws: (any Error).self) { try proxy.resp().command("PING") }
            #expect(throws: (any Error).self) { try proxy.http().get("/PING") }
            #expect(try proxy.metric("mastergate_acl_denied_total{reason=\"address_resp\"}") == 1)
            #expect(try proxy.metric("mastergate_acl_denied_total{reason=\"address_http\"}") == 1)
            try Patience.wait("the log line") { proxy.log.contains("peer refused by allowlist") }
            let fromAllowed = try Tool.run(
                ["curl", "-s", "--interface", "127.0.0.2", "http://127.0.0.1:\(proxy.httpPort)/PING"], in: redis.folder)
            #expect(fromAllowed.output == #"{"PING":[true,"PONG"]}"#)
        }

        @Test("without a password or an allowlist only loopback is served") func withoutAPasswordOrAnAllowlistOnlyLoopbackIsServed() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let port = try FreePort.next()
            let log = "\(folder.path)/log"
            let process = try ChildProcess(
                [Program.path, "--upstream", "127.0.0.1:1", "--listen", "0.0.0.0:\(port)", "--http", "off", "--admin", "off"],
                output: .file(log))
            folder.entrust(process)
            defer { process.kill9() }
            func text() -> String { (try? String(contentsOfFile: log, encoding: .utf8)) ?? "" }
            try Patience.wait("the listener") { text().contains("listening address=127.0.0.1:\(port)") }
            #expect(text().contains("warning the Redis front end listens on loopback only"))
            #expect(!text().contains("0.0.0.0:\(port)"))
        }
    }
}
