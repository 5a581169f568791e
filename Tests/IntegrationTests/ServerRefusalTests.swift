import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Errors that a server gives for a while only, and logins that it demands.
    @Suite("Server refusals") struct ServerRefusals {
        @Test("writes that a new master refuses for lack of replicas are retried until they succeed")
        func writesThatANewMasterRefusesForLackOfReplicasAreRetriedUntilTheySucceed() throws {
            let cluster = try LocalCluster.started()
            for server in cluster.servers {
                try cluster.client(server).command("CONFIG", "SET", "min-replicas-to-write", "1")
                try cluster.client(server).command("CONFIG", "SET", "min-replicas-max-lag", "5")
            }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let (client, web) = (try proxy.resp(), try proxy.http())
            try Patience.wait("the replicas") { try client.command("SET", "n", "0") == .ok }
            #expect(try web.get("/SET/w/0").status == 200)
            try cluster.killMaster()
            // Each command waits first for the new master and then for its replica.
            try client.send("INCR", "n")
            try web.send("GET /INCR/w HTTP/1.1\r\nHost: x\r\n\r\n")
            #expect(try client.reply() == .integer(1))
            #expect(try web.response().text == #"{"INCR":1}"#)
            #expect(try client.command("GET", "n") == .bulk("1"))
            #expect(try client.command("GET", "w") == .bulk("1"))
        }

        @Test("writes are refused at once if the server has no replicas at all") func writesAreRefusedAtOnceIfTheServerHasNoReplicasAtAll() throws {
            let redis = try RedisServer(["--min-replicas-to-write", "1"])
            let proxy = try redis.mastergate()
            guard case .error(let text) = try proxy.resp().command("SET", "k", "v") else { return #expect(Bool(false)) }
            #expect(text.hasPrefix("NOREPLICAS"))
        }

        @Test("a full server is reported in the log and its clients wait") func aFullServerIsReportedInTheLogAndItsClientsWait() throws {
            let redis = try RedisServer(["--maxclients", "30"])
            let proxy = try redis.mastergate(["--failover-hold", "20s"])
            let clients = try (0..<40).map { _ in try proxy.resp() }
            for client in clients { try client.send("BLPOP", "none", "0.5") }
            for client in clients { #expect(try client.reply() == .null) }
            #expect(proxy.log.contains("maxclients"))
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
        }

        @Test("with sentinels, too, clients log in with the server's own password") func withSentinelsTooClientsLogInWithTheServersOwnPassword()
            throws
        {
            let cluster = try LocalCluster.started { $0.password = "secret" }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let stranger = try proxy.resp()
            for words in [["GET", "k"], ["SET", "k", "v"], ["BLPOP", "k", "1"], ["MULTI"], ["SCAN", "0"]] {
                guard case .error(let text) = try stranger.command(words.map { Array($0.utf8) }) else { return #expect(Bool(false), "\(words)") }
                #expect(text.hasPrefix("NOAUTH"), "\(words): \(text)")
            }
            let client = try proxy.resp()
            guard case .error = try client.command("AUTH", "wrong") else { return #expect(Bool(false)) }
            #expect(try client.command("AUTH", "secret") == .ok)
            #expect(try client.command("SET", "k", "v") == .ok)
            #expect(try client.command("MULTI") == .ok)
            #expect(try client.command("GET", "k") == .simpleString("QUEUED"))
            #expect(try client.command("EXEC") == .array([.bulk("v")]))
            try cluster.killMaster()
            #expect(try client.command("SET", "after", "v") == .ok)
            #expect(try client.command("GET", "k") != .error("NOAUTH Authentication required."))
            guard case .error(let text) = try stranger.command("GET", "k") else { return #expect(Bool(false)) }
            #expect(text.hasPrefix("NOAUTH"))
            #expect(!proxy.log.contains("secret"))
        }
    }
}
