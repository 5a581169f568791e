import EventLoop
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Fixed upstreams instead of sentinels: one server that restarts, or several servers of which one is the master.
    @Suite("Fixed upstreams") struct FixedUpstreams {
        @Test("the server that reports being the master is used, and the proxy follows when the role moves")
        func theServerThatReportsBeingTheMasterIsUsed() throws {
            let (first, second) = (try RedisServer(["--repl-diskless-sync-delay", "0"]), try RedisServer())
            try second.client().command("REPLICAOF", "127.0.0.1", "\(first.port)")
            try Patience.wait("the replica") { try second.client().command("INFO", "replication").text?.contains("master_link_status:up") == true }
            let proxy = try MastergateProcess(
                executable: Program.path, ["--upstream", "127.0.0.1:\(second.port),127.0.0.1:\(first.port)", "--threads", "2"], in: first.folder)
            try proxy.awaitReady()
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "1") == .ok)
            #expect(try first.client().command("GET", "k") == .bulk("1"))
            try second.client().command("REPLICAOF", "NO", "ONE")
            try first.client().command("REPLICAOF", "127.0.0.1", "\(second.port)")
            let reply = try client.command("SET", "k", "2")
            #expect(reply == .ok)
            #expect(try second.client().command("GET", "k") == .bulk("2"))
            #expect(try proxy.http().get("/SET/k/3").text == #"{"SET":[true,"OK"]}"#)
            #expect(try second.client().command("GET", "k") == .bulk("3"))
        }

        @Test("clients in more databases than there are shared links for do not take them from each other", arguments: [0, 700])
        func manyDatabases(serverPauseMilliseconds: Int) throws {
            let redis = try RedisServer(["--databases", "200"])
            let proxy = try redis.mastergate(["--threads", "1", "--redis-connect-timeout", "400ms"])
            let clients = try (0..<150).map { _ in try proxy.resp() }
            for client in clients { try client.command("PING") }
            // The first links do not settle in time.
            try redis.client().command("CLIENT", "PAUSE", "\(serverPauseMilliseconds)")
            for (database, client) in clients.enumerated() {
                try client.send("SELECT", "\(database)")
                try client.send("INCR", "n")
            }
            for client in clients {
                #expect(try client.reply() == .ok)
                #expect(try client.reply() == .integer(1))
            }
        }

        @Test(
            "all reads in flight are answered when the client's link is lost",
            arguments: [
                ["CLIENT", "TRACKING", "ON"], ["CLIENT", "NO-EVICT", "ON"], ["WATCH", "w"], ["CLIENT", "SETNAME", "app"],
            ])
        func allReadsInFlightAreAnsweredWhenTheClientsLinkIsLost(settled: [String]) throws {
            let redis = try RedisServer(["--enable-debug-command", "yes"])
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.resp()
            _ = try client.command("HELLO", "3")
            _ = try client.command(settled.map { Array($0.utf8) })
            let killer = try redis.client()
            #expect(try killer.command("PING") == .simpleString("PONG"))
            let before = try proxy.metric("mastergate_commands_total") ?? 0
            // Commands sent while the server stands still are in flight when it closes the links.
            redis.process.signal(SIGSTOP)
            for number in 0..<5 { try client.send("ECHO", "\(number)") }
            try proxy.awaitCommands(before + 1)
            for type in ["normal", "pubsub"] { try killer.send("CLIENT", "KILL", "TYPE", type, "SKIPME", "yes") }
            redis.process.signal(SIGCONT)
            for number in 0..<5 {
                var reply = try client.reply()
                while reply.elements != nil { reply = try client.reply() }
                #expect(reply == .bulk("\(number)"))
            }
        }

        @Test("held commands of clients that have disconnected are not run") func heldCommandsOfClientsThatHaveDisconnectedAreNotRun() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let stays = try proxy.resp()
            #expect(try stays.command("PING") == .simpleString("PONG"))
            redis.process.kill9()
            try Patience.wait("the loss to be seen") { (try proxy.metric("mastergate_upstream_errors_total") ?? 0) > 0 }
            for _ in 0..<3 {
                let plain = try proxy.resp()
                try plain.send("INCR", "n")
                let scripted = try proxy.resp()
                try scripted.send("EVAL", "return redis.call('incr', 'n')", "0")
                let web = try proxy.http()
                try web.send("GET /INCR/n HTTP/1.1\r\nHost: h\r\n\r\n")
                // Wait until the proxy holds all three commands.
                try Patience.wait("the commands to wait") { (try proxy.metric("mastergate_held_clients") ?? 0) >= 3 }
            }
            let again = try redis.restart()
            defer { again.kill9() }
            #expect(try stays.command("GET", "n") == .null)
        }

        @Test("a read that makes Redis close the link is retried once at most, and other clients go on")
        func aReadThatMakesRedisCloseTheLinkIsRetriedOnceAtMost() throws {
            let redis = try RedisServer(["--client-output-buffer-limit", "normal 1mb 0 0"])
            let direct = try redis.client()
            let value = [UInt8](repeating: UInt8(ascii: "x"), count: 1000)
            for _ in 0..<20 { try direct.command([Array("RPUSH".utf8), Array("l".utf8)] + Array(repeating: value, count: 1000)) }
            let proxy = try redis.mastergate(["--threads", "1"])
            let other = try proxy.resp()
            #expect(try other.command("INCR", "n") == .integer(1))
            let web = try proxy.http()
            #expect(try web.get("/LRANGE/l/0/-1").status == 504)
            let statistics = try #require(try direct.command("INFO", "commandstats").text)
            let calls = statistics.split(whereSeparator: \.isNewline).first { $0.hasPrefix("cmdstat_lrange:") }
            #expect(calls?.hasPrefix("cmdstat_lrange:calls=2,") == true || calls?.hasPrefix("cmdstat_lrange:calls=1,") == true)
            #expect(try other.command("INCR", "n") == .integer(2))
            #expect(try proxy.http().get("/LLEN/l").text == #"{"LLEN":20000}"#)
        }

        @Test("a script waits for a restarted server that is loading its data, and is not answered with LOADING")
        func scriptsWhileLoading() throws {
            let redis = try RedisServer(["--appendonly", "yes"])
            let client = try redis.mastergate(["--failover-hold", "20s"]).resp()
            let fill = "for i = 1, 2000 do redis.call('SET', 'k' .. i, string.rep('x', 100)) end return 1"
            #expect(try client.command("EVAL", fill, "0") == .integer(1))
            redis.process.kill9()
            let again = try ChildProcess(
                [
                    RedisProgram.path(in: redis.folder), "--port", "\(redis.port)", "--bind", "127.0.0.1", "--save", "", "--dir", redis.folder.path,
                    "--appendonly",
                    "yes", "--key-load-delay", "500", "--loading-process-events-interval-bytes", "1024",
                ], output: .file("\(redis.folder.path)/redis2.log"))
            redis.folder.entrust(again)
            try Patience.wait("the server to load") {
                if case .error(let text) = try redis.client().command("GET", "k1") { text.hasPrefix("LOADING") } else { false }
            }
            #expect(try client.command("EVAL", "return redis.call('DBSIZE')", "0") == .integer(2000))
        }
    }
}
