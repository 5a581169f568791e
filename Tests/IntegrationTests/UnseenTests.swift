import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// What an operator of the Redis server sees of the proxy.
    @Suite("Invisible proxy") struct Unseen {
        private func number(_ name: String, in reply: ReplyValue) -> Int? {
            reply.text?.split(whereSeparator: \.isNewline).first { $0.hasPrefix("\(name):") }.flatMap { Int($0.drop { $0 != ":" }.dropFirst()) }
        }

        @Test("INFO counts the proxy's clients and not its links", arguments: [1, 2])
        func infoCountsTheProxysClientsAndNotItsLinks(threads: Int) throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            let proxy = try redis.mastergate(["--threads", "\(threads)"])
            var clients = [try proxy.resp()]
            // Each client has a name and a database of its own, and some have a transaction or a subscription.
            for index in 1...12 {
                let client = try proxy.resp()
                try client.command("SELECT", "\(index % 4)")
                try client.command("CLIENT", "SETNAME", "n\(index)")
                if index % 3 == 0 { try client.command("MULTI") } else if index % 3 == 1 { try client.command("SUBSCRIBE", "c") }
                clients.append(client)
            }
            let web = try proxy.http()
            #expect(try web.get("/PING").status == 200)
            let waiting = try proxy.resp()
            try waiting.send("BLPOP", "none", "0")
            // 13 clients and the blocked one, one over HTTP, and one connected directly to Redis.
            for form in [["INFO"], ["INFO", "clients"], ["info", "everything"]] {
                try Patience.wait("16 clients in \(form)") {
                    let reply = try clients[0].command(form.map { Array($0.utf8) })
                    return number("connected_clients", in: reply) == 16 && number("blocked_clients", in: reply) == 1
                }
            }
            // The count may be off by one while a link is being made.
            try Patience.wait("16 clients over HTTP") { try web.get("/INFO/clients.txt").text.contains("connected_clients:16\r\n") }
            try clients[0].command("HELLO", "3")
            try Patience.wait("16 clients over RESP3") {
                number("connected_clients", in: try clients[0].command("INFO", "clients")) == 16
            }
            // A client with its own link gets the same numbers, except in a transaction, where Redis answers all commands
            // together.
            try clients[0].command("WATCH", "k")
            try Patience.wait("16 clients for one with a link of its own") {
                number("connected_clients", in: try clients[0].command("INFO", "clients")) == 16
            }
            #expect(try number("connected_clients", in: direct.command("INFO", "clients")) ?? 0 > 16)
        }

        @Test("with redis.info set to server INFO counts the links") func withRedisInfoSetToServerINFOCountsTheLinks() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1", "--redis-info", "server"])
            let client = try proxy.resp()
            let direct = try redis.client()
            try Patience.wait("the links to be ready") {
                let (told, seen) = (
                    number("connected_clients", in: try client.command("INFO")), number("connected_clients", in: try direct.command("INFO"))
                )
                return told == seen && told ?? 0 > 4
            }
        }

        /// Redis 7.0 does not show libraries. Set REDIS_SERVER to test with a later server.
        @Test("a client's library is shown if the server supports this, even after RESET")
        func aClientsLibraryIsShownIfTheServerSupportsThis() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            let knows = try direct.command("CLIENT", "SETINFO", "LIB-NAME", "") == .ok
            let proxy = try redis.mastergate(["--threads", "1"])
            func library(_ line: String?) -> String {
                (line ?? "").split(separator: " ").filter { $0.hasPrefix("lib-") && !$0.hasSuffix("=") }.map { $0.trimmingCharacters(in: .newlines) }
                    .joined(separator: " ")
            }
            let client = try proxy.resp()
            #expect(try client.command("CLIENT", "SETINFO", "LIB-NAME", "redis-py") == .ok)
            #expect(try client.command("CLIENT", "SETINFO", "lib-ver", "5.0") == .ok)
            #expect(
                try client.command("CLIENT", "SETINFO", "LIB-NAME", "two words")
                    == .error("ERR lib-name cannot contain spaces, newlines or special characters."))
            let shown = knows ? "lib-name=redis-py lib-ver=5.0" : ""
            for _ in 0..<2 {
                #expect(library(try client.command("CLIENT", "INFO").text) == shown)
                // The transaction ran on a link of its own. The next client must not be shown with this client's library.
                #expect(try client.command("MULTI") == .ok)
                #expect(try client.command("EXEC") == .array([]))
                #expect(library(try proxy.resp().command("CLIENT", "INFO").text) == "")
                #expect(try client.command("RESET") == .simpleString("RESET"))
            }
            // A client with a name appears in CLIENT LIST with its library, and disappears when it leaves.
            var named: RESPClient? = try proxy.resp()
            #expect(try named?.command("CLIENT", "SETNAME", "app") == .ok)
            #expect(try named?.command("CLIENT", "SETINFO", "LIB-NAME", "jedis") == .ok)
            func line() throws -> String? {
                try direct.command("CLIENT", "LIST").text?.split(whereSeparator: \.isNewline).first { $0.contains(" name=app ") }.map(String.init)
            }
            try Patience.wait("the list to show the library") { library(try line()) == (knows ? "lib-name=jedis" : "") }
            named = nil
            try Patience.wait("the list to show it no more") {
                try line() == nil && direct.command("CLIENT", "LIST").text?.contains("jedis") == false
            }
        }

        @Test("The server shows a client's name before the client is told so, and a server that cannot show it does not hold the client up")
        func namesAreShownAtOnce() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            func shown(_ name: String) throws -> Bool { try direct.command("CLIENT", "LIST").text?.contains(" name=\(name) ") == true }
            for warmLinks in ["0", "2"] {
                let proxy = try redis.mastergate(["--threads", "1", "--redis-warm-links", warmLinks, "--redis-named-links", "8"])
                for round in 0..<20 {
                    let client = try proxy.resp()
                    #expect(try client.command("CLIENT", "SETNAME", "first\(round)") == .ok)
                    #expect(try shown("first\(round)"))
                    #expect(try client.command("CLIENT", "SETNAME", "second\(round)") == .ok)
                    #expect(try shown("second\(round)") && !shown("first\(round)"))
                    let greeted = try proxy.resp()
                    #expect(try greeted.command("HELLO", "3", "SETNAME", "third\(round)").text?.hasPrefix("ERR") != true)
                    #expect(try shown("third\(round)"))
                }
            }
            // The server has no room for another connection, and refuses names in the end.
            let proxy = try redis.mastergate(["--threads", "1", "--redis-warm-links", "0", "--redis-shared-links", "1"])
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "v") == .ok)
            let count = try direct.command("CLIENT", "LIST").text?.split(whereSeparator: \.isNewline).count ?? 0
            #expect(try direct.command("CONFIG", "SET", "maxclients", "\(count)") == .ok)
            #expect(try client.command("CLIENT", "SETNAME", "unseen") == .ok)
            #expect(try !shown("unseen"))
            #expect(try client.command("GET", "k").text == "v")
        }

        @Test("HELLO reports the server's current facts, which are queried at most once a second")
        func helloReportsTheServersCurrentFacts() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            let proxy = try redis.mastergate(["--threads", "1", "--redis-warm-links", "0"])
            let clients = try (0..<20).map { _ in try proxy.resp() }
            for version in ["2", "3"] {
                for client in clients { #expect(try client.command("HELLO", version).fields?["server"] != nil) }
            }
            func hellos() throws -> Int { try calls("hello", direct) }
            let before = try hellos()
            try Patience.wait("the server to be asked anew") {
                _ = try clients[0].command("HELLO", "3")
                return try hellos() > before
            }
            let start = MonotonicClock.nowMilliseconds()
            let asked = try hellos()
            for client in clients { #expect(try client.command("HELLO", "3").fields?["proto"] != nil) }
            #expect(try hellos() <= asked + 1 + (MonotonicClock.nowMilliseconds() - start) / 1000)
            // Valkey reports its availability zone, which can change.
            guard try direct.command("CONFIG", "SET", "availability-zone", "here") == .ok else { return }
            try Patience.wait("the change to be told") { try proxy.resp().command("HELLO", "3").fields?["availability_zone"] == "here" }
            // A change made through the proxy applies at once.
            for round in 0..<50 {
                for zone in ["there\(round)", "", "elsewhere"] {
                    #expect(try clients[0].command("CONFIG", "SET", "availability-zone", zone) == .ok)
                    for version in ["3", "2"] { #expect(try clients[0].command("HELLO", version).fields?["availability_zone"] ?? "" == zone) }
                }
            }
        }

        private func calls(_ command: String, _ direct: RESPClient) throws -> Int {
            let line = try direct.command("INFO", "commandstats").text?.split(whereSeparator: \.isNewline).first {
                $0.hasPrefix("cmdstat_\(command):calls=")
            }
            return line.flatMap { Int($0.drop { $0 != "=" }.dropFirst().prefix { $0 != "," }) } ?? 0
        }

        @Test("a server is checked with PING less often than with ROLE") func fewPings() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            // With a password configured the proxy does not have to test whether Redis serves clients without one.
            try direct.command("CONFIG", "SET", "requirepass", "pw")
            let proxy = try redis.mastergate(["--threads", "1", "--redis-password", "pw", "--redis-warm-links", "0"])
            #expect(try proxy.resp().command("SET", "k", "v") == .ok)
            let (pings, roles) = (try calls("ping", direct), try calls("role", direct))
            try Patience.wait("ten questions more") { try calls("role", direct) >= roles + 10 }
            #expect(try calls("ping", direct) - pings < calls("role", direct) - roles)
        }

        @Test("a monitor that starts while the proxy opens links sees only the clients' commands")
        func aMonitorThatStartsWhileLinksOpenSeesOnlyClients() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1"])
            let writer = try proxy.resp()
            for round in 0..<300 {
                // It takes a link that lies ready, and the proxy opens another one.
                let other = try proxy.resp()
                try other.command("CLIENT", "SETNAME", "other")
                let monitor = try proxy.resp()
                #expect(try monitor.command("MONITOR") == .ok)
                #expect(try writer.command("SET", "k", "\(round)") == .ok)
                let seen = try monitor.reply().text ?? ""
                #expect(seen.contains("\"SET\" \"k\""), "\(seen)")
            }
        }

        @Test("two monitors see the clients' commands and none of the proxy's own")
        func twoMonitorsSeeTheClientsCommandsAndNoneOfTheProxysOwn() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1", "--redis-warm-links", "0"])
            let direct = try redis.client()
            // The shared link is set up before monitoring starts.
            #expect(try proxy.resp().command("SET", "k", "v") == .ok)
            let monitors = [try proxy.resp(), try proxy.resp()]
            for monitor in monitors { #expect(try monitor.command("MONITOR") == .ok) }
            // The proxy sends commands of its own for new clients, for their links and to check the server. None may be shown.
            for index in 0..<8 {
                let client = try proxy.resp()
                try client.command("SELECT", "\(index % 3)")
                try client.command("SET", "k\(index)", "v")
                try client.command("MULTI")
                try client.command("EXEC")
            }
            try direct.command("SET", "last", "v")
            for monitor in monitors {
                var lines: [String] = []
                while lines.last?.contains("\"last\"") != true, lines.count < 200 { lines.append(try monitor.reply().text ?? "") }
                #expect(lines.filter { $0.contains("\"SET\"") }.count == 9)
                #expect(
                    lines.filter {
                        $0.contains("\"PING\"") || $0.contains("\"ROLE\"") || $0.contains("\"SELECT\"") || $0.contains("\"CLIENT\" \"ID\"")
                    } == [])
                try monitor.send("RESET")
                for _ in 0..<100 { if try monitor.reply() == .simpleString("RESET") { break } }
                #expect(try monitor.command("GET", "last") == .bulk("v"))
            }
            #expect(try direct.command("CLIENT", "LIST").text?.contains("flags=O") == false)
        }
    }
}
