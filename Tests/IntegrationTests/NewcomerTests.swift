import EventLoop
import Foundation
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Clients without a password at the moment when Redis's default user gets one or is disabled.
    @Suite("Newcomers") struct Newcomers {
        private static let noAuth = ReplyValue.error("NOAUTH Authentication required.")

        private func isNoAuth(_ reply: ReplyValue) -> Bool {
            // The error of EXEC starts with EXECABORT.
            if case .error(let text) = reply {
                text.hasPrefix("NOAUTH") || text == "EXECABORT Transaction discarded because of: NOAUTH Authentication required."
            } else {
                false
            }
        }

        @Test(
            "after the change new clients are refused and connected ones are still served",
            arguments: [
                ["CONFIG", "SET", "requirepass", "pw"], ["ACL", "SETUSER", "default", "resetpass"], ["ACL", "SETUSER", "default", "off"],
            ])
        func afterTheChangeNewClientsAreRefusedAndConnectedOnesAreStillServed(change: [String]) throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            let proxy = try redis.mastergate(["--threads", "1"])
            let standing = try proxy.resp()
            #expect(try standing.command("SET", "k", "v") == .ok)
            let web = try proxy.http()
            #expect(try web.get("/GET/k").text == #"{"GET":"v"}"#)
            #expect(try direct.command(change.map { Array($0.utf8) }) == .ok)
            // The proxy has to find out by itself.
            try Patience.wait("the change to be seen") { isNoAuth(try proxy.resp().command("GET", "k")) }
            let newcomer = try proxy.resp()
            for request in [
                ["GET", "k"], ["MULTI"], ["SET", "k", "bad"], ["EXEC"], ["BLPOP", "none", "1"], ["SUBSCRIBE", "c"], ["SELECT", "1"], ["HELLO", "3"],
                ["SCAN", "0"],
            ] {
                #expect(isNoAuth(try newcomer.command(request.map { Array($0.utf8) })), "\(request)")
            }
            #expect(try proxy.http().get("/SET/k/bad").text == #"{"SET":[false,"NOAUTH Authentication required."]}"#)
            // Connected clients stay logged in, as they do in Redis itself.
            for _ in 0..<3 {
                #expect(try standing.command("MULTI") == .ok)
                #expect(try standing.command("SET", "k", "w") == .simpleString("QUEUED"))
                #expect(try standing.command("EXEC") == .array([.ok]))
                #expect(try standing.command("BLPOP", "none", "0.01") == .null)
            }
            #expect(try standing.command("GET", "k") == .bulk("w"))
            #expect(try web.get("/GET/k").text == #"{"GET":"w"}"#)
            // RESET logs the client out.
            #expect(try standing.command("RESET") == .simpleString("RESET"))
            #expect(isNoAuth(try standing.command("GET", "k")))
        }

        @Test("the proxy notices the change even while Redis accepts no more connections")
        func theProxyNoticesTheChangeEvenWhileRedisAcceptsNoMoreConnections() throws {
            let redis = try RedisServer(["--maxclients", "12"])
            let direct = try redis.client()
            let proxy = try redis.mastergate(["--threads", "1", "--failover-hold", "1s"])
            let standing = try proxy.resp()
            #expect(try standing.command("SET", "k", "v") == .ok)
            #expect(try proxy.resp().command("GET", "k") == .bulk("v"))
            // Any client can cause this.
            let waiting = try (0..<15).map { _ in try proxy.resp() }
            for client in waiting { try client.send("BLPOP", "none", "0") }
            try Patience.wait("Redis to be full") { proxy.log.contains("maxclients") }
            let start = MonotonicClock.nowMilliseconds()
            while MonotonicClock.nowMilliseconds() - start < 2000 {
                #expect(try proxy.resp().command("GET", "k") == .bulk("v"))
                usleep(20_000)
            }
            #expect(try direct.command("CONFIG", "SET", "requirepass", "pw") == .ok)
            try Patience.wait("the change to be seen") { isNoAuth(try proxy.resp().command("GET", "k")) }
            // New clients are refused for as long as Redis is full.
            let change = MonotonicClock.nowMilliseconds()
            while MonotonicClock.nowMilliseconds() - change < 6000 {
                #expect(isNoAuth(try proxy.resp().command("GET", "k")))
                #expect(try standing.command("GET", "k") == .bulk("v"))
                usleep(20_000)
            }
        }

        @Test("long pipelines of connected clients run although no new link is served", arguments: [false, true])
        func longPipelinesAfterTheChange(hasRouter: Bool) throws {
            let redis = try RedisServer()
            let policy = hasRouter ? ["--redis-read-policy", "prefer_master"] : []
            let proxy = try redis.mastergate(["--threads", "1", "--redis-warm-links", "0", "--listen-max-pipeline", "20"] + policy)
            let clients = try (0..<6).map { _ in try proxy.resp() }
            for client in clients { for _ in 0..<20 { #expect(try client.command("SET", "k", "v") == .ok) } }
            #expect(try redis.client().command("CONFIG", "SET", "requirepass", "pw") == .ok)
            let pipeline = (0..<100).flatMap { _ in CommandWriter.encode("SET", "k", "v") }
            for client in clients { try client.stream.write(pipeline) }
            for client in clients { #expect(try (0..<100).map { _ in try client.reply() }.allSatisfy { $0 == .ok }) }
        }

        @Test("a password change made through the proxy applies to the next client")
        func aPasswordChangeMadeThroughTheProxyAppliesToTheNextClient() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1"])
            let changer = try proxy.resp()
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
            #expect(try changer.command("CONFIG", "SET", "requirepass", "pw") == .ok)
            let next = try proxy.resp()
            #expect(try next.command("GET", "k") == Self.noAuth)
            #expect(try next.command("AUTH", "pw") == .ok)
            #expect(try next.command("SET", "k", "v") == .ok)
            #expect(try changer.command("CONFIG", "SET", "requirepass", "") == .ok)
            #expect(try proxy.resp().command("GET", "k") == .bulk("v"))
        }

        @Test("a link made while Redis needed no password serves no new client once it needs one")
        func aLinkMadeWhileRedisNeededNoPasswordServesNoNewClientOnceItNeedsOne() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            #expect(try direct.command("SET", "k", "v") == .ok)
            #expect(try direct.command("CONFIG", "SET", "requirepass", "pw") == .ok)
            let proxy = try redis.mastergate(["--threads", "1"])
            let stranger = try proxy.resp()
            #expect(try stranger.command("GET", "k") == Self.noAuth)
            // Redis needs no password for the moment, and the links made before are lost.
            #expect(try direct.command("CONFIG", "SET", "requirepass", "") == .ok)
            try direct.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
            #expect(try stranger.command("GET", "k") == .bulk("v"))
            #expect(try stranger.command("BLPOP", "none", "0.01") == .null)
            #expect(try direct.command("ACL", "SETUSER", "default", "off") == .ok)
            try Patience.wait("the change to be seen") { try proxy.resp().command("GET", "k") == Self.noAuth }
            for _ in 0..<20 {
                let newcomer = try proxy.resp()
                for request in [["GET", "k"], ["BLPOP", "none", "0.01"], ["MULTI"]] {
                    #expect(isNoAuth(try newcomer.command(request.map { Array($0.utf8) })))
                }
            }
        }

        @Test("a read that has lost its link is answered if Redis now treats its user differently", arguments: [false, true])
        func aLostReadMeetsChangedAccess(hasUser: Bool) throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            try direct.command("SET", "k", "v")
            try direct.command("ACL", "SETUSER", "ann", "on", ">old", "~*", "+@all")
            if !hasUser { try direct.command("CONFIG", "SET", "requirepass", "pw") }
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.resp()
            if hasUser { #expect(try client.command("AUTH", "ann", "old") == .ok) }
            #expect(try client.command("GET", "k") == (hasUser ? .bulk("v") : Self.noAuth))
            // The read reaches Redis, which closes its link first.
            redis.process.signal(SIGSTOP)
            let status = "/proc/\(redis.process.processID)/status"
            try Patience.wait("Redis to stop") { try String(contentsOfFile: status, encoding: .utf8).contains("T (stopped)") }
            let changes = "CONFIG SET requirepass \"\"\r\nACL SETUSER ann resetpass >new\r\nCLIENT KILL TYPE normal SKIPME yes\r\n"
            try direct.stream.write(Array(changes.utf8))
            let sent = try proxy.metric("mastergate_commands_total") ?? 0
            try client.send("GET", "k")
            try proxy.awaitCommands(sent + 1)
            redis.process.signal(SIGCONT)
            let reply = try client.reply()
            #expect(hasUser ? "\(reply)".contains("WRONGPASS") : reply == .bulk("v"), "\(reply)")
        }

        @Test("a client with a name has to log in when its other links are lost")
        func aClientWithANameHasToLogInWhenItsOtherLinksAreLost() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            #expect(try direct.command("SET", "k", "v") == .ok)
            let proxy = try redis.mastergate(["--threads", "1"])
            let named = try proxy.resp()
            #expect(try named.command("CLIENT", "SETNAME", "app") == .ok)
            #expect(try named.command("GET", "k") == .bulk("v"))
            #expect(try direct.command("CONFIG", "SET", "requirepass", "pw") == .ok)
            try Patience.wait("the change to be seen") { isNoAuth(try proxy.resp().command("GET", "k")) }
            // The link with the client's name stays open and logged in.
            let others = try #require(direct.command("CLIENT", "LIST").text).split(whereSeparator: \.isNewline).filter {
                !$0.contains(" name=app ") && !$0.contains(" cmd=client")
            }
            for line in others { try direct.command("CLIENT", "KILL", "ID", String(line.dropFirst(3).prefix { $0 != " " })) }
            try Patience.wait("the links to be lost") { isNoAuth(try named.command("GET", "k")) }
            for request in [["MULTI"], ["CLIENT", "SETNAME", "other"], ["BLPOP", "none", "0.01"], ["EXEC"]] {
                #expect(isNoAuth(try named.command(request.map { Array($0.utf8) })), "\(request)")
            }
            #expect(try named.command("AUTH", "pw") == .ok)
            #expect(try named.command("GET", "k") == .bulk("v"))
            #expect(try named.command("CLIENT", "GETNAME") == .bulk("app"))
        }

        @Test("while Redis does not answer, new clients are refused rather than served over an existing link")
        func whileRedisDoesNotAnswer() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1", "--failover-hold", "300ms"])
            let standing = try proxy.resp()
            #expect(try standing.command("SET", "k", "v") == .ok)
            redis.process.signal(SIGSTOP)
            // By then the proxy's last check of the default user is too old.
            try Patience.wait("the watch to notice") { try proxy.admin("/readyz").text.contains("is slow") }
            for requests in [
                [["APPEND", "k", "bad"]], [["SELECT", "1"], ["APPEND", "k", "bad"]], [["SCAN", "0"]], [["HELLO", "3"], ["APPEND", "k", "bad"]],
                [["INFO"]],
            ] {
                let newcomer = try proxy.resp()
                for request in requests { try newcomer.send(request.map { Array($0.utf8) }) }
                for request in requests {
                    let reply = try newcomer.reply()
                    guard case .error(let text) = reply else { return #expect(reply == .error("NOMASTER"), "\(request)") }
                    #expect(text.hasPrefix("NOMASTER"), "\(request): \(text)")
                }
            }
            redis.process.signal(SIGCONT)
            #expect(try redis.client().command("GET", "k") == .bulk("v"))
        }

        @Test("a client whose links are lost has to log in, and no part of its transaction runs")
        func aClientWhoseLinksAreLostHasToLogIn() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            let proxy = try redis.mastergate(["--threads", "1"])
            let standing = try proxy.resp()
            #expect(try standing.command("SET", "k", "v") == .ok)
            #expect(try direct.command("CONFIG", "SET", "requirepass", "pw") == .ok)
            try direct.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
            // The loop has noticed the lost links before it answers a later connection.
            #expect(isNoAuth(try proxy.resp().command("PING")))
            try standing.send("MULTI")
            try standing.send("SET", "k", "bad")
            try standing.send("EXEC")
            try standing.send("SET", "k", "worse")
            for _ in 0..<4 { #expect(isNoAuth(try standing.reply())) }
            #expect(try direct.command("GET", "k") == .bulk("v"))
            #expect(try standing.command("AUTH", "pw") == .ok)
            #expect(try standing.command("GET", "k") == .bulk("v"))
        }

        @Test("a client that logs in after the change is fully served") func aClientThatLogsInAfterTheChangeIsFullyServed() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            let proxy = try redis.mastergate(["--threads", "1"])
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
            #expect(try direct.command("CONFIG", "SET", "requirepass", "pw") == .ok)
            let client = try proxy.resp()
            guard case .map = try client.command("HELLO", "3", "AUTH", "default", "pw") else {
                return #expect(Bool(false), "HELLO is answered by a map")
            }
            #expect(try client.command("SET", "k", "v") == .ok)
            #expect(try client.command("SELECT", "9") == .ok)
            #expect(try client.command("BLPOP", "none", "0.01") == .null)
            #expect(try client.command("GET", "k") == .null)
            #expect(try client.command("SELECT", "0") == .ok)
            #expect(try client.command("GET", "k") == .bulk("v"))
        }

        @Test("a user without the right to SELECT stays in the database selected before")
        func aUserWithoutTheRightToSELECTStaysInTheDatabaseSelectedBefore() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            #expect(try direct.command("ACL", "SETUSER", "lim", "on", ">p2", "~*", "+@all", "-select") == .ok)
            #expect(try direct.command("CONFIG", "SET", "requirepass", "pw") == .ok)
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.resp()
            #expect(try client.command("AUTH", "pw") == .ok)
            #expect(try client.command("SELECT", "9") == .ok)
            #expect(try client.command("SET", "k", "nine") == .ok)
            #expect(try client.command("AUTH", "lim", "p2") == .ok)
            #expect(try client.command("GET", "k") == .bulk("nine"))
            #expect(try client.command("MULTI") == .ok)
            #expect(try client.command("GET", "k") == .simpleString("QUEUED"))
            #expect(try client.command("EXEC") == .array([.bulk("nine")]))
            guard case .error(let text) = try client.command("SELECT", "3") else { return #expect(Bool(false), "SELECT is refused") }
            #expect(text.hasPrefix("NOPERM"))
            #expect(try client.command("AUTH", "pw") == .ok)
            #expect(try client.command("GET", "k") == .bulk("nine"))
        }
    }
}
