import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// What clients see whose commands were in flight when the master was lost.
    @Suite("Lost master") struct LostMaster {
        private static func isUnknown(_ reply: ReplyValue) -> Bool {
            if case .error(let text) = reply { text.hasPrefix("UNKNOWN ") } else { false }
        }

        /// Runs `whileFrozen` while the master accepts commands without answering, then kills it. The proxy cannot know whether
        /// these commands ran.
        private func killWithCommandsInFlight(_ cluster: LocalCluster, _ proxy: MastergateProcess, commands: Int, _ whileFrozen: () throws -> Void)
            throws
        {
            let master = cluster.servers[0]
            master.process?.signal(SIGSTOP)
            let before = try #require(try proxy.metric("mastergate_commands_total"))
            try whileFrozen()
            try Patience.wait("the commands to be on their way") {
                (try proxy.metric("mastergate_commands_total") ?? 0) >= before + commands
            }
            try cluster.killMaster()
        }

        @Test("reads are retried, and writes that may have run get an UNKNOWN error")
        func readsAreRetriedAndWritesThatMayHaveRunGetAnUNKNOWNError() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let clients = try (0..<3).map { _ in try proxy.resp() }
            #expect(try clients[0].command("SET", "k", "v") == .ok)
            #expect(try clients[1].command("SELECT", "2") == .ok)
            #expect(try clients[1].command("CLIENT", "SETNAME", "app") == .ok)
            let scripted = try proxy.resp()
            #expect(try scripted.command("EVAL", "return 1", "0") == .integer(1))
            let web = try proxy.http()
            let webWriter = try proxy.http()
            #expect(try webWriter.get("/GET/k").text == #"{"GET":"v"}"#)
            #expect(try web.get("/GET/k").text == #"{"GET":"v"}"#)
            let webScript = try proxy.http()
            #expect(try webScript.get("/PING").status == 200)
            try killWithCommandsInFlight(cluster, proxy, commands: 10) {
                try webScript.send("GET /EVAL_RO/return%20ARGV[1]/0/120 HTTP/1.1\r\nHost: x\r\n\r\n")
                try clients[0].send("GET", "k")
                try clients[0].send("INCR", "n")
                try clients[0].send("GET", "k")
                try clients[1].send("SET", "k", "of database 2")
                try clients[2].send("GET", "k")
                try scripted.send("EVAL", "return redis.call('incr', 'n')", "0")
                try scripted.send("GET", "k")
                try web.send("GET /GET/k HTTP/1.1\r\nHost: x\r\n\r\n")
                try webWriter.send("GET /INCR/n HTTP/1.1\r\nHost: x\r\n\r\n")
            }
            // All replies are in order and no client is disconnected.
            #expect(try clients[0].reply() == .bulk("v"))
            #expect(Self.isUnknown(try clients[0].reply()))
            #expect(try clients[0].reply() == .bulk("v"))
            #expect(Self.isUnknown(try clients[1].reply()))
            #expect(try clients[2].reply() == .bulk("v"))
            #expect(Self.isUnknown(try scripted.reply()))
            #expect(try scripted.reply() == .bulk("v"))
            #expect(try web.response().text == #"{"GET":"v"}"#)
            #expect(try webScript.response().text == #"{"EVAL_RO":"120"}"#)
            let unknown = try webWriter.response()
            #expect(unknown.status == 504)
            #expect(unknown.text.contains("unknown"))
            #expect(try webWriter.get("/GET/k").text == #"{"GET":"v"}"#)
            // The write never ran, but since the proxy cannot know that, it was not retried.
            #expect(try clients[2].command("EXISTS", "n") == .integer(0))
            #expect(try clients[1].command("CLIENT", "GETNAME") == .bulk("app"))
            #expect(try clients[1].command("SET", "here", "1") == .ok)
            #expect(try clients[2].command("EXISTS", "here") == .integer(0))
            #expect(try proxy.metric("mastergate_unknown_outcomes_total") == 4)
            #expect(try #require(try proxy.metric("mastergate_requests_run_again_total")) >= 5)
        }

        @Test("commands that were never sent run on the new master, after those with an unknown outcome")
        func commandsThatWereNeverSentRunOnTheNewMaster() throws {
            let cluster = try LocalCluster.started { $0.sentinelCount = 1 }
            let proxy = try cluster.mastergate(["--listen-max-pipeline", "4000"])
            try proxy.awaitReady()
            let client = try proxy.resp()
            for index in 0..<200 { #expect(try client.command("SET", "warm", "\(index)") == .ok) }
            // More than the socket buffers hold while the server does not read.
            let count = 110
            let value = String(repeating: "x", count: 50_000)
            let master = cluster.servers[0]
            master.process?.signal(SIGSTOP)
            var requests: [UInt8] = []
            for index in 0..<count { CommandWriter.append(["RPUSH", "list", "\(index):" + value].map { Array($0.utf8) }, to: &requests) }
            try client.stream.write(requests)
            var taken = -1
            try Patience.wait("the proxy to take no more") {
                let now = try proxy.metric("mastergate_commands_total") ?? 0
                defer { taken = now }
                Thread.sleep(forTimeInterval: 0.2)
                return now == taken && now > 210
            }
            try cluster.killMaster()
            var unknown = 0
            for index in 0..<count {
                let reply = try client.reply()
                if Self.isUnknown(reply) {
                    #expect(unknown == index, "an unknown outcome behind a known one")
                    unknown += 1
                } else {
                    #expect(reply == .integer(Int64(index - unknown + 1)))
                }
            }
            #expect(unknown > 0 && unknown < count)
            // Each command ran once, in the order sent.
            let list = try #require(try client.command("LRANGE", "list", "0", "-1").elements).map { $0.text?.prefix { $0 != ":" } ?? "" }
            #expect(list == (unknown..<count).map { "\($0)"[...] })
        }

        @Test("a monitor sees the commands of a master that is back") func aMonitorSeesTheCommandsOfAMasterThatIsBack() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let monitor = try proxy.resp()
            #expect(try monitor.command("MONITOR") == .ok)
            let again = try redis.restart()
            defer { again.kill9() }
            let writer = try redis.client()
            try Patience.wait("the monitor's new link") { try writer.command("CLIENT", "LIST").text?.contains("flags=O") == true }
            try writer.command("SET", "seen", "1")
            #expect(try (0..<100).contains { _ in try monitor.reply().text?.contains("seen") == true })
        }

        @Test("a master that is demoted by hand is left at once, and no command is lost")
        func aMasterThatIsDemotedByHandIsLeftAtOnce() throws {
            let cluster = try LocalCluster.started { $0.sentinelCount = 1 }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let clients = try (0..<4).map { _ in try proxy.resp() }
            let waiting = try proxy.resp()
            for client in clients { #expect(try client.command("SET", "k", "v") == .ok) }
            try waiting.send("BLPOP", "q", "30")
            let web = try proxy.http()
            try web.send("GET /BRPOP/w/30 HTTP/1.1\r\nHost: x\r\n\r\n")
            let master = cluster.servers[0]
            try Patience.wait("the clients to wait") {
                try cluster.client(master).command("INFO", "clients").text?.contains("blocked_clients:2") == true
            }
            try cluster.client(master).command("REPLICAOF", "127.0.0.1", "\(cluster.servers[1].port)")
            // Redis answers READONLY, and UNBLOCKED to blocked clients. Neither error reaches a client.
            for client in clients {
                try client.send("INCR", "n")
                try client.send("GET", "n")
            }
            try Patience.wait("the server to be left") { proxy.log.contains("nothing is sent before the master is confirmed") }
            #expect(try proxy.admin("/readyz").status == 503)
            try cluster.client(master).command("REPLICAOF", "NO", "ONE")
            for client in clients {
                guard case .integer = try client.reply() else { return #expect(Bool(false), "INCR is to run") }
                #expect(try client.reply().text != nil)
            }
            #expect(try clients[0].command("GET", "n") == .bulk("4"))
            #expect(try clients[0].command("RPUSH", "q", "item") == .integer(1))
            #expect(try waiting.reply() == .array([.bulk("q"), .bulk("item")]))
            #expect(try clients[0].command("RPUSH", "w", "other") == .integer(1))
            #expect(try web.response().text == #"{"BRPOP":["w","other"]}"#)
        }

        @Test("the new master has all scripts before EVALSHA reaches it") func theNewMasterHasAllScriptsBeforeEVALSHAReachesIt() throws {
            let cluster = try LocalCluster.started { $0.sentinelCount = 1 }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let clients = try (0..<4).map { _ in try proxy.resp() }
            let web = try proxy.http()
            let digest = try #require(try clients[0].command("SCRIPT", "LOAD", "return 'loaded'").text)
            #expect(try clients[1].command("EVAL", "return 'evaluated'", "0") == .bulk("evaluated"))
            #expect(try web.get("/EVAL/return%20'by%20http'/0").text == #"{"EVAL":"by http"}"#)
            let digests = try ["return 'evaluated'", "return 'by http'"].map {
                try #require(try cluster.client(cluster.servers[1]).command("SCRIPT", "LOAD", $0).text)
            }
            for server in cluster.servers[1...] { try cluster.client(server).command("SCRIPT", "FLUSH") }
            let new = try cluster.failOver()
            try Patience.wait("the new master") { try cluster.portBehind(proxy) == new }
            for client in clients {
                #expect(try client.command("EVALSHA", digest, "0") == .bulk("loaded"))
                #expect(try client.command("EVALSHA", digests[0], "0") == .bulk("evaluated"))
            }
            #expect(try web.get("/EVALSHA/\(digests[1])/0").text == #"{"EVALSHA":"by http"}"#)
            // Scripts that a client has flushed are not loaded again.
            #expect(try clients[0].command("SCRIPT", "FLUSH") == .ok)
            guard case .error(let text) = try clients[1].command("EVALSHA", digest, "0") else { return #expect(Bool(false), "an error was due") }
            #expect(text.hasPrefix("NOSCRIPT"))
        }

        @Test("scripts are not loaded again into a server that has only lost its connections") func scriptsAreNotLoadedIntoTheSameProcess() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1"])
            let (client, direct) = (try proxy.resp(), try redis.client())
            #expect(try client.command("EVAL", "return 1", "0") == .integer(1))
            func loadsAfterLoss() throws -> [Substring] {
                try direct.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
                try Patience.wait("the script to run") {
                    try client.command("EVALSHA", "e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "0") == .integer(1)
                }
                return try #require(try direct.command("INFO", "commandstats").text).split(separator: ",").filter { $0.contains("cmdstat_script") }
                    .compactMap { $0.split(separator: "=").last }
            }
            // The first loss may come before the server has told its id.
            let before = try loadsAfterLoss()
            #expect(try loadsAfterLoss() == before)
        }

        @Test("a master is not used while it loads its data") func aMasterIsNotUsedWhileItLoadsItsData() throws {
            let cluster = try LocalCluster.started {
                $0.replicaCount = 0
                $0.sentinelCount = 1
                $0.allowsDebugCommand = true
            }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let client = try proxy.resp()
            let master = cluster.servers[0]
            let direct = try cluster.client(master)
            #expect(try direct.command("CONFIG", "SET", "key-load-delay", "500", "loading-process-events-interval-bytes", "1024") == .ok)
            #expect(try direct.command("DEBUG", "POPULATE", "2000", "key", "100").text != nil)
            // DEBUG RELOAD takes more than a second, during which the server answers every command with LOADING.
            try direct.send("DEBUG", "RELOAD")
            try Patience.wait("the server to load") {
                if case .error(let text) = try cluster.client(master).command("GET", "k") { text.hasPrefix("LOADING") } else { false }
            }
            #expect(try client.command("INCR", "n") == .integer(1))
            #expect(try client.command("DBSIZE") == .integer(2001))
        }
    }
}
