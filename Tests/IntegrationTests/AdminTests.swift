import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Admin port") struct TheAdminPort {
        private func status(_ proxy: MastergateProcess, _ method: String, _ path: String, _ fields: [String: String] = [:]) throws -> Int {
            try HTTPClient(port: proxy.adminPort).request(method, path, fields: fields).status
        }

        @Test("probes are answered wherever they come from, and nothing else is") func probes() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--admin-allow", "10.0.0.0/8"])
            #expect(try proxy.admin("/livez").text == "ok\n")
            #expect(try proxy.admin("/readyz").text == "ok\n")
            #expect(try proxy.admin("/status").status == 403)
            #expect(try proxy.admin("/metrics").status == 403)
            #expect(try status(proxy, "PUT", "/pause") == 403)
            #expect(throws: (any Error).self) { try RESPClient(port: proxy.adminPort).command("STATUS") }
        }

        @Test("a change needs PUT from an allowed address, or POST with the token")
        func aChangeNeedsPUTFromAnAllowedAddress() throws {
            let redis = try RedisServer()
            let open = try redis.mastergate(["--admin-token", "t0ken", "--admin-commands-allow", "127.0.0.1"])
            #expect(try status(open, "PUT", "/pause") == 200)
            #expect(try status(open, "PUT", "/resume") == 200)
            // Any web page can make a browser send this request.
            #expect(try status(open, "POST", "/pause") == 403)
            #expect(try status(open, "POST", "/pause", ["Authorization": "Bearer wrong"]) == 403)
            #expect(try status(open, "POST", "/pause", ["Authorization": "Bearer t0ken"]) == 200)
            #expect(try status(open, "POST", "/resume", ["Authorization": "Bearer t0ken"]) == 200)

            let closed = try redis.mastergate(["--admin-token", "t0ken", "--admin-commands-allow", "10.0.0.0/8"])
            #expect(try status(closed, "PUT", "/pause") == 403)
            #expect(try status(closed, "PUT", "/pause", ["Authorization": "Bearer t0ken"]) == 200)
            let (code, output) = try Program.run(["resume", "--admin", "127.0.0.1:\(closed.adminPort)", "--token", "t0ken"], in: redis.folder)
            #expect(code == 0, "\(output)")
        }

        @Test("a page of another origin cannot run commands, not even with the token")
        func aPageOfAnotherOriginCannotRunCommands() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--admin-token", "t0ken", "--admin-commands-allow", "127.0.0.1"])
            let foreign = [["Origin": "http://evil.example"], ["Origin": "null"], ["Sec-Fetch-Site": "cross-site"], ["Sec-Fetch-Site": "same-site"]]
            for fields in foreign {
                for path in ["/pause", "/resume", "/reload", "/failover", "/drain", "/upgrade", "/log_level?level=error"] {
                    #expect(try status(proxy, "PUT", path, fields) == 403, "\(path) \(fields)")
                    #expect(try status(proxy, "POST", path, fields.merging(["Authorization": "Bearer t0ken"]) { $1 }) == 403, "\(path) \(fields)")
                }
            }
            #expect(!proxy.log.contains("notice paused"))
            let own = try HTTPClient(port: proxy.adminPort)
            try own.send(
                "PUT /resume HTTP/1.1\r\nHost: 127.0.0.1:9\r\nOrigin: http://127.0.0.1:9\r\nSec-Fetch-Site: same-origin\r\nContent-Length: 0\r\n\r\n")
            #expect(try own.response().status == 200)
        }

        @Test("no page of another origin can load a response") func noPageOfAnotherOriginCanLoadAResponse() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            for (method, path) in [("GET", "/"), ("GET", "/metrics"), ("GET", "/nosuch"), ("PUT", "/nosuch"), ("POST", "/pause"), ("DELETE", "/")] {
                let answer = try HTTPClient(port: proxy.adminPort).request(method, path)
                #expect(answer.fields["cross-origin-resource-policy"] == "same-origin", "\(method) \(path)")
            }
            let events = try CorpusConnection(port: proxy.adminPort, timeoutMilliseconds: 30_000)
            events.send(Array("GET /events HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".utf8))
            let fields = try events.response(headOnly: true)
            #expect("\(fields)".lowercased().contains("cross-origin-resource-policy"))
        }

        @Test("a page cannot run commands through a host name that it points at the proxy")
        func aPageCannotRunCommandsThroughAHostNameThatItPointsAtTheProxy() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let client = try HTTPClient(port: proxy.adminPort)
            try client.send("PUT /pause HTTP/1.1\r\nHost: evil.example\r\nContent-Length: 0\r\n\r\n")
            #expect(try client.response().status == 403)
            try client.send("PUT /pause HTTP/1.1\r\nHost: 127.0.0.1:9\r\nContent-Length: 0\r\n\r\n")
            #expect(try client.response().status == 200)
        }

        @Test("requests for unknown host names are refused, those for names of the cluster are served")
        func requestsForUnknownHostNamesAreRefused() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--admin-hosts", "ops.example.org", "--admin-token", "t0ken"])
            func status(_ path: String, _ host: String, _ fields: String = "") throws -> Int {
                let client = try HTTPClient(port: proxy.adminPort)
                try client.send("GET \(path) HTTP/1.1\r\nHost: \(host)\r\n\(fields)\r\n")
                return try client.response().status
            }
            for path in ["/", "/status", "/metrics", "/readyz", "/events", "/?part=body"] { #expect(try status(path, "evil.example") == 421) }
            for host in ["evil.localhost.example:9379", "127.0.0.1.evil.example", "cluster.local.evil.example", "not a host"] {
                #expect(try status("/status", host) != 200)
            }
            for host in [
                "10.1.2.3:9379", "[::1]:9379", "localhost", "mastergate", "mastergate.redis.svc", "mastergate.redis.svc.cluster.local:9379",
                "OPS.example.org",
            ] {
                #expect(try status("/status", host) == 200, "\(host)")
            }
            #expect(try status("/status", "evil.example", "Authorization: Bearer t0ken\r\n") == 200)
            // Prometheus asks with such a name; a browser may have been lured here by it.
            for sign in ["Sec-Fetch-Site: none", "User-Agent: Mozilla/5.0", "Referer: http://evil:9379/"] {
                #expect(try status("/metrics", "evil", "\(sign)\r\n") == 421)
                #expect(try status("/metrics", "localhost", "\(sign)\r\n") == 200)
            }
        }

        @Test("probes are answered however many other connections are open") func probesAreAnsweredHoweverManyOtherConnectionsAreOpen() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            // Endless event streams, unfinished request heads, and connections that send nothing.
            var open: [HTTPClient] = []
            for _ in 0..<80 {
                for text in ["GET /events HTTP/1.1\r\nHost: x\r\n\r\n", "GET /livez HTTP/1.1\r\nX: ", ""] {
                    let client = try HTTPClient(port: proxy.adminPort)
                    try? client.send(text)
                    open.append(client)
                }
                #expect(try proxy.admin("/livez").status == 200)
            }
            #expect(try proxy.admin("/readyz").status == 200)
            #expect(try Program.run(["health", "--admin", "127.0.0.1:\(proxy.adminPort)"], in: redis.folder).code == 0)
            try Patience.wait("the line") { proxy.log.contains("the admin port is full") }
            #expect(proxy.log.components(separatedBy: "the admin port is full").count <= 3)
            _ = open
        }

        @Test("a client that keeps sending bytes gets no more time for its request") func aClientThatKeepsSendingBytesGetsNoMoreTimeForItsRequest()
            throws
        {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let client = try HTTPClient(port: proxy.adminPort)
            let start = MonotonicClock.nowMilliseconds()
            try client.send("GET /livez HTTP/1.1\r\nX: ")
            // Writing fails soon after the proxy has closed the connection.
            try Patience.wait("the connection to end") {
                usleep(200_000)
                return (try? client.send("x")) == nil
            }
            #expect(MonotonicClock.nowMilliseconds() - start >= 5000)
        }

        @Test("a changed log level holds until the next reload") func aChangedLogLevelHoldsUntilTheNextReload() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            #expect(try status(proxy, "PUT", "/log_level?level=loud") == 400)
            #expect(try status(proxy, "PUT", "/log_level?level=warning") == 200)
            #expect(try status(proxy, "PUT", "/pause") == 200)
            #expect(try proxy.metric("mastergate_serving") == 0)
            #expect(try status(proxy, "PUT", "/resume") == 200)
            #expect(try proxy.metric("mastergate_serving") == 1)
            #expect(!proxy.log.contains("notice paused"))
            #expect(try status(proxy, "PUT", "/log_level?level=notice") == 200)
            #expect(try status(proxy, "PUT", "/pause") == 200)
            try Patience.wait("the line") { proxy.log.contains("notice paused") }

            #expect(try status(proxy, "PUT", "/log_level?level=error") == 200)
            #expect(try status(proxy, "PUT", "/resume") == 200)
            #expect(!proxy.log.contains("notice resumed", after: "notice paused"))
            // The configuration has not changed, yet the reload restores its level.
            #expect(try status(proxy, "PUT", "/reload") == 200)
            #expect(try status(proxy, "PUT", "/pause") == 200)
            #expect(try status(proxy, "PUT", "/resume") == 200)
            try Patience.wait("the line") { proxy.log.contains("notice resumed", after: "notice paused") }
        }

        @Test("redis-cli can talk to the admin port in RESP") func redisCliCanTalkToTheAdminPortInRESP() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate(["--admin-token", "t0ken", "--admin-commands-allow", "127.0.0.1"])
            try proxy.awaitReady()
            let console = try RESPClient(port: proxy.adminPort)
            #expect(try console.command("PING") == .simpleString("PONG"))
            // Just after the start, the status can change between two questions.
            try Patience.wait("the same status over RESP and HTTP") {
                try console.command("MASTERGATE", "STATUS") == .bulk(proxy.admin("/status?format=text").text)
            }
            guard case .array(let sentinels) = try console.command("mastergate", "sentinels") else { return #expect(Bool(false)) }
            #expect(sentinels.count == 3)
            guard case .bulkString(let clients) = try console.command("MASTERGATE", "CLIENTS") else { return #expect(Bool(false)) }
            #expect(String(decoding: clients, as: UTF8.self).hasPrefix("resp:0\r\nhttp:0\r\n"))
            guard case .bulkString(let configuration) = try console.command("MASTERGATE", "CONFIG") else { return #expect(Bool(false)) }
            #expect(!String(decoding: configuration, as: UTF8.self).contains("t0ken"))
            guard case .array(let help) = try console.command("MASTERGATE", "HELP") else { return #expect(Bool(false)) }
            #expect(help.count > 10)
            #expect(try console.command("MASTERGATE", "PAUSE", "mymaster") == .simpleString("mymaster: paused; nothing is in flight"))
            #expect(try console.command("MASTERGATE", "RESUME") == .simpleString("mymaster: resumed"))
            #expect(try console.command("MASTERGATE", "RELOAD") == .simpleString("reloaded"))
            #expect(try console.command("MASTERGATE", "PAUSE", "other\r\nname") == .error("ERR no such master; served are: mymaster"))
            guard case .error(let unknown) = try console.command("GET", "k") else { return #expect(Bool(false)) }
            #expect(unknown.hasPrefix("ERR this is Mastergate's admin port"))
            #expect(try console.command("QUIT") == .ok)
        }

        @Test("changes over RESP need an allowed address or the token too") func changesOverRESPNeedAnAllowedAddressOrTheTokenToo() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--admin-token", "t0ken", "--admin-commands-allow", "10.0.0.0/8"])
            let console = try RESPClient(port: proxy.adminPort)
            guard case .error(let refusal) = try console.command("MASTERGATE", "PAUSE") else { return #expect(Bool(false)) }
            #expect(refusal.hasPrefix("NOPERM"))
            guard case .error = try console.command("AUTH", "wrong") else { return #expect(Bool(false)) }
            #expect(try console.command("AUTH", "t0ken") == .ok)
            guard case .simpleString = try console.command("MASTERGATE", "PAUSE") else { return #expect(Bool(false)) }
        }

        @Test("a drain ends the process just as SIGTERM does") func aDrainEndsTheProcessJustAsSIGTERMDoes() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--drain-timeout", "5s"])
            let client = try proxy.resp()
            #expect(try client.command("PING") == .simpleString("PONG"))
            #expect(try status(proxy, "PUT", "/drain") == 200)
            try Patience.wait("the process to end") { proxy.log.contains("notice ended") }
        }
    }
}

extension String {
    /// Returns whether `text` occurs after the last occurrence of `earlier`.
    fileprivate func contains(_ text: String, after earlier: String) -> Bool {
        ranges(of: earlier).last.map { self[$0.upperBound...].contains(text) } ?? false
    }
}
