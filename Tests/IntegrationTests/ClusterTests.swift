import EventLoop
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// A Redis Cluster that clients use like a single server.
    @Suite("Clusters") struct Clusters {
        /// Stops the writers, and checks that their lists have every number once, in order.
        private func check(_ writers: [ListWriter], _ proxy: MastergateProcess) throws {
            for writer in writers {
                let result = try writer.stop()
                #expect(result.failure == nil)
                #expect(result.written > 0)
                let list = try proxy.resp().command("LRANGE", writer.key, "0", "-1").elements ?? []
                #expect(list == (0..<result.written).map { .bulk("\($0 + 1)") }, "\(writer.key)")
            }
        }

        private func writers(_ cluster: RedisCluster, _ proxy: MastergateProcess) throws -> [ListWriter] {
            let writers = try (0..<RedisCluster.masterCount).map { try ListWriter(port: proxy.respPort, key: cluster.key(of: $0)) }
            for writer in writers { try writer.await(50) }
            return writers
        }

        @Test("commands reach the masters of their keys, by RESP and by HTTP") func plainCommands() throws {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate()
            let client = try proxy.resp()
            #expect(try client.command("MSET", "a", "1", "b", "2", "c", "3", "d", "4") == .ok)
            #expect(try client.command("MGET", "d", "x", "a", "c", "b") == .array([.bulk("4"), .null, .bulk("1"), .bulk("3"), .bulk("2")]))
            #expect(try client.command("DBSIZE") == .integer(4))
            #expect(Set(try client.command("KEYS", "*").elements?.compactMap(\.text) ?? []) == ["a", "b", "c", "d"])
            #expect(try client.command("MULTI") == .ok)
            #expect(try client.command("INCR", "a") == .simpleString("QUEUED"))
            #expect(try client.command("EXEC") == .array([.integer(2)]))
            #expect(try client.command("RENAME", "a", "b") == .error("CROSSSLOT Keys in request don't hash to the same slot"))
            #expect(try client.command("CLUSTER", "SLOTS") == .error("ERR This instance has cluster support disabled"))
            #expect(try client.command("INFO").text?.contains("_mode:standalone") == true)

            let web = try proxy.http()
            for (key, value) in [("a", "2"), ("b", "2"), ("c", "3"), ("d", "4")] {
                #expect(try web.get("/GET/\(key)").text == #"{"GET":"\#(value)"}"#)
            }
            #expect(try web.get("/DEL/a/b/c/x").text == #"{"DEL":3}"#)
            #expect(try client.command("DBSIZE") == .integer(1))
        }

        @Test("a set may be compared with one on another master, within the limit") func readsAcrossSlots() throws {
            let cluster = try RedisCluster()
            let client = try cluster.mastergate(["--redis-cross-slot-memory", "10kb"]).resp()
            for (key, member) in [("a", "1"), ("a", "2"), ("b", "2"), ("b", "3"), ("c", "2")] { _ = try client.command("SADD", key, member) }
            #expect(try client.command("SINTER", "a", "b", "c") == .array([.bulk("2")]))
            #expect(try client.command("SDIFF", "a", "b", "c") == .array([.bulk("1")]))
            #expect(try client.command("ZUNION", "2", "a", "b", "WITHSCORES").elements?.compactMap(\.text) == ["1", "1", "3", "1", "2", "2"])
            _ = try client.command("SADD", "c", String(repeating: "x", count: 11_000))
            #expect(
                try client.command("SUNION", "a", "c")
                    == .error("ERR these keys are in several slots, and hold more than redis.cross_slot_memory allows to compare"))
            #expect(try client.command("SUNIONSTORE", "a", "b") == .error("CROSSSLOT Keys in request don't hash to the same slot"))
            #expect(try client.command("SCARD", "c") == .integer(2))
        }

        @Test("what a transaction changes on all masters is done before the client's next commands") func transactionForAllMasters() throws {
            let cluster = try RedisCluster()
            let client = try cluster.mastergate().resp()
            let keys = try (0..<RedisCluster.masterCount).map { try cluster.key(of: $0) }
            try client.send("MULTI")
            try client.send("FLUSHALL")
            try client.send("EXEC")
            for key in keys { try client.send("SET", key, "1") }
            for _ in 0..<(3 + keys.count) { _ = try client.reply() }
            for key in keys { #expect(try client.command("GET", key).text == "1") }
        }

        @Test("a cluster that is made anew behind the same names is served again, and a database is refused at once")
        func aClusterMadeAnewIsServedAgain() throws {
            // Redis refuses commands for about the node timeout after a change.
            let node = try RedisServer(["--cluster-node-timeout", "500"], isClusterNode: true)
            let direct = try node.client()
            #expect(try direct.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383") == .ok)
            let proxy = try MastergateProcess(executable: Program.path, ["--cluster", "localhost:\(node.port)"], in: node.folder)
            try proxy.awaitReady()
            #expect(try proxy.resp().command("SELECT", "3") == .error("ERR SELECT is not allowed in cluster mode"))
            #expect(try proxy.resp().command("SET", "k", "1") == .ok)
            for _ in 0..<2 {
                try direct.command("FLUSHALL")
                #expect(try direct.command("CLUSTER", "RESET", "HARD") == .ok)
                #expect(try direct.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383") == .ok)
                // What was on its way to the former node has an unknown outcome.
                try Patience.wait("service") { try proxy.resp().command("SET", "k", "v") == .ok }
                #expect(try direct.command("GET", "k") == .bulk("v"))
            }
            try Patience.wait("the new node to be known") { try proxy.admin("/readyz").status == 200 }
        }

        @Test("a node of another cluster at a known address gets nothing, whatever it claims") func aNodeOfAnotherClusterGetsNothing() throws {
            let (ours, foreign) = (try RedisServer(isClusterNode: true), try RedisServer(isClusterNode: true))
            #expect(try ours.client().command("CLUSTER", "ADDSLOTSRANGE", "0", "16383") == .ok)
            let seeds = "127.0.0.1:\(ours.port),127.0.0.1:\(foreign.port)"
            let proxy = try MastergateProcess(executable: Program.path, ["--cluster", seeds], in: ours.folder)
            try proxy.awaitReady()
            #expect(try proxy.resp().command("SET", "k", "1") == .ok)
            let other = try foreign.client()
            #expect(try other.command("CLUSTER", "SET-CONFIG-EPOCH", "9") == .ok)
            #expect(try other.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383") == .ok)
            try Patience.wait("the foreign node to be noticed") { proxy.log.contains("this node belongs to another cluster") }
            #expect(try proxy.resp().command("INCR", "k") == .integer(2))
            #expect(try ours.client().command("GET", "k") == .bulk("2"))
            // The node is asked twice a second.
            usleep(1_200_000)
            #expect(proxy.log.components(separatedBy: "this node belongs to another cluster").count == 2)
        }

        @Test("requests about the connection are answered as by one server, however they are sent") func connectionRequests() throws {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate()
            let client = try proxy.resp()
            func say(_ requests: [[String]], replies: Int) throws -> [ReplyValue] {
                var bytes: [UInt8] = []
                for request in requests { CommandWriter.append(request.map { Array($0.utf8) }, to: &bytes) }
                try client.stream.write(bytes)
                return try (0..<replies).map { _ in try client.reply() }
            }
            let counts = try say(
                [["PSUBSCRIBE", "a*"], ["SUBSCRIBE", "b"], ["PUNSUBSCRIBE"], ["PING", "x"], ["UNSUBSCRIBE"], ["GET", "k"]], replies: 6)
            #expect(counts.map { $0.elements?.last ?? $0 } == [.integer(1), .integer(2), .integer(1), .bulk("x"), .integer(0), .null])
            let refused = try say(
                [["SUBSCRIBE", "b"], ["SELECT", "0"], ["HELLO", "3"], ["GET"], ["UNSUBSCRIBE"], ["SELECT", "0"]], replies: 6
            ).map { if case .error(let text) = $0 { String(text.prefix(21)) } else { "" } }
            #expect(refused == ["", "ERR Can't execute 'se", "ERR Can't execute 'he", "ERR wrong number of a", "", ""])
            // What concerns the connection would hold for the proxy's own in a transaction.
            for request in [["CLIENT", "REPLY", "ON"], ["SUBSCRIBE", "b"], ["CLIENT", "SETNAME", "n"], ["CLIENT", "GETNAME"]] {
                let replies = try say([["MULTI"], request, ["GET", "none"], ["EXEC"], ["RESET"], ["ECHO", "x"]], replies: 6)
                guard case .error(let text) = replies[1], case .error(let end) = replies[3] else { return #expect(Bool(false)) }
                #expect(text.contains("the client's connection") && end.hasPrefix("EXECABORT") && replies[5] == .bulk("x"))
            }
            #expect(try say([["CLIENT", "REPLY", "SKIP"], ["SELECT", "0"], ["PING"]], replies: 1) == [.simpleString("PONG")])
            #expect(try say([["CLIENT", "REPLY", "OFF"], ["MULTI"], ["PING"], ["EXEC"], ["CLIENT", "REPLY", "ON"]], replies: 1) == [.ok])
            // The second WATCH still waits for KEYS when it is taken back.
            let watched = [["WATCH", "k"], ["KEYS", "none"], ["WATCH", "k"], ["UNWATCH"], ["SET", "k", "1"], ["MULTI"], ["GET", "k"], ["EXEC"]]
            #expect(try say(watched, replies: 8).last == .array([.bulk("1")]))
            // A watched key is not forgotten when the link is replaced, and nothing of a transaction outlives RESET.
            let other = try proxy.resp()
            _ = try say([["WATCH", "k"], ["HELLO", "2", "AUTH", "default", "a", "AUTH", "default", "b", "AUTH", "default", "c"]], replies: 2)
            #expect(try other.command("SET", "k", "2") == .ok)
            #expect(try say([["MULTI"], ["SET", "k", "3"], ["EXEC"]], replies: 3).last == .null)
            #expect(try say([["MULTI"], ["AUTH", "default", "x"], ["RESET"], ["GET", "k"]], replies: 4).last == .bulk("2"))
            guard case .error(let text) = try client.command("HELLO", "3", "AUTH", "nobody", "wrong") else { return #expect(Bool(false)) }
            #expect(text.hasPrefix("WRONGPASS"))
        }

        @Test("planned failovers of all masters lose and reorder nothing") func plannedFailovers() throws {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate()
            let writers = try writers(cluster, proxy)
            for number in 0..<RedisCluster.masterCount {
                try cluster.failOver(number)
                for writer in writers { try writer.await(50) }
            }
            try check(writers, proxy)
        }

        @Test("when a master dies, others do not notice, and its own keys are served after the promotion") func deadMaster() throws {
            let cluster = try RedisCluster(["--cluster-require-full-coverage", "no"])
            let proxy = try cluster.mastergate(["--failover-hold", "20s"])
            let key = try cluster.key(of: 0)
            let client = try proxy.resp()
            #expect(try client.command("SET", key, "1") == .ok)
            try Patience.wait("the replica to have it") { try cluster.client(3).command("DBSIZE") == .integer(1) }
            let others = try (1...2).map { try ListWriter(port: proxy.respPort, key: cluster.key(of: $0)) }
            for other in others { try other.await(50) }
            cluster.nodes[0].process.kill9()
            try Patience.wait("the loss to be seen") { proxy.log.contains("a node of the cluster cannot be used") }
            try client.send("INCR", key)
            // The others go on while no replica has taken over yet.
            for other in others { try other.await(50) }
            #expect(try cluster.client(3).command("ROLE").elements?.first?.text == "slave")
            try cluster.noticeDeaths()
            #expect(try client.reply() == .integer(2))
            #expect(try cluster.client(3).command("GET", key) == .bulk("2"))
            try check(others, proxy)
        }

        @Test("while a lost part makes all masters refuse, commands are given up after the hold time") func lostPart() throws {
            let cluster = try RedisCluster()
            let client = try cluster.mastergate(["--failover-hold", "300ms"]).resp()
            let key = try cluster.key(of: 1)
            #expect(try client.command("SET", key, "1") == .ok)
            for node in [cluster.nodes[0], cluster.nodes[RedisCluster.masterCount]] { node.process.kill9() }
            try cluster.noticeDeaths()
            let direct = try RESPClient(port: cluster.nodes[1].port)
            try Patience.wait("the cluster to be down") { try direct.command("CLUSTER", "INFO").text?.contains("cluster_state:fail") == true }
            guard case .error(let text) = try client.command("GET", key) else { return #expect(Bool(false)) }
            #expect(text.hasPrefix("NOMASTER"))
        }

        @Test("a slot moves to another master, and nobody is redirected") func resharding() throws {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate()
            let writers = try writers(cluster, proxy)
            let key = writers[0].key
            guard case .integer(let slot) = try cluster.client(0).command("CLUSTER", "KEYSLOT", key) else { return }
            let tag = key.prefix { $0 != "}" } + "}"
            let client = try proxy.resp()
            #expect(try client.command("MSET", "\(tag)a", "1", "\(tag)b", "2") == .ok)
            let (old, new) = (try cluster.client(0), try cluster.client(1))
            let (oldID, newID) = (try cluster.id(0), try cluster.id(1))
            #expect(try new.command("CLUSTER", "SETSLOT", "\(slot)", "IMPORTING", oldID) == .ok)
            #expect(try old.command("CLUSTER", "SETSLOT", "\(slot)", "MIGRATING", newID) == .ok)
            func move(_ key: String) throws {
                #expect(try old.command("MIGRATE", "127.0.0.1", "\(cluster.nodes[1].port)", key, "0", "5000") == .ok)
                for writer in writers { try writer.await(20) }
            }
            try move("\(tag)a")
            // It needs both keys at once, so it waits for the second one.
            try client.send("MGET", "\(tag)a", "\(tag)b")
            #expect(try proxy.resp().command("SET", "\(tag)new", "3") == .ok)
            #expect(try new.command("CLUSTER", "COUNTKEYSINSLOT", "\(slot)") == .integer(2))
            try move("\(tag)b")
            #expect(try client.reply() == .array([.bulk("1"), .bulk("2")]))
            try move(key)
            #expect(try new.command("CLUSTER", "SETSLOT", "\(slot)", "NODE", newID) == .ok)
            for writer in writers { try writer.await(20) }
            #expect(try old.command("CLUSTER", "SETSLOT", "\(slot)", "NODE", newID) == .ok)
            for writer in writers { try writer.await(50) }
            try check(writers, proxy)
            #expect(try client.command("DBSIZE") == .integer(6))
        }

        @Test("subscriptions outlive the master that had them, and a blocked client gets its element from the next one") func waitingClients() throws
        {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate(["--failover-hold", "20s"])
            let key = try cluster.key(of: 0)
            let (listener, blocked, client) = (
                try proxy.resp(), try proxy.resp(), try proxy.resp()
            )
            for channel in ["news", "other"] { #expect(try listener.command("SUBSCRIBE", channel).elements?.count == 3) }
            try blocked.send("BLPOP", key, "0")
            try Patience.wait("the client to block") { try cluster.client(0).command("INFO", "clients").text?.contains("blocked_clients:1") == true }

            try cluster.failOver(0)
            #expect(try client.command("RPUSH", key, "first") == .integer(1))
            #expect(try blocked.reply() == .array([.bulk(key), .bulk("first")]))
            try Patience.wait("the subscription to follow") { try client.command("PUBLISH", "news", "1") == .integer(1) }
            #expect(try listener.reply() == .array([.bulk("message"), .bulk("news"), .bulk("1")]))

            // Now the other one dies, and the first is its replica.
            try Patience.wait("the former master to follow") {
                try cluster.client(0).command("INFO", "replication").text?.contains("master_link_status:up") == true
            }
            cluster.nodes[3].process.kill9()
            try cluster.noticeDeaths()
            try cluster.awaitMaster(0)
            try Patience.wait("the subscription to follow") { try client.command("PUBLISH", "other", "2") == .integer(1) }
            // While it moves, a message may arrive although nobody is counted as a subscriber.
            var heard = try listener.reply()
            while heard == .array([.bulk("message"), .bulk("news"), .bulk("1")]) { heard = try listener.reply() }
            #expect(heard == .array([.bulk("message"), .bulk("other"), .bulk("2")]))
        }

        @Test("a server that is no node of a cluster is named in the log") func noCluster() throws {
            let redis = try RedisServer()
            let proxy = try MastergateProcess(executable: Program.path, ["--cluster", "127.0.0.1:\(redis.port)"], in: redis.folder)
            try Patience.wait("a line in the log") { proxy.log.contains("this server is not a node of a Redis Cluster") }
            #expect(proxy.log.contains("127.0.0.1:\(redis.port)") && proxy.log.contains("name it in the setting upstream"))
            #expect(try proxy.admin("/readyz").status == 503)
        }

        @Test("a node of a cluster that is named as a single server, or serves no slots, is explained in the log") func misplacedNode() throws {
            let redis = try RedisServer(isClusterNode: true)
            let address = "127.0.0.1:\(redis.port)"
            let single = try redis.mastergate()
            #expect(try single.resp().command("PING") == .simpleString("PONG"))
            try Patience.wait("a line in the log") { single.log.contains("name it in the setting cluster") }
            let proxy = try MastergateProcess(executable: Program.path, ["--cluster", address], in: redis.folder)
            try Patience.wait("another one") { proxy.log.contains("this node serves no slots and knows no other nodes") }
            #expect(try String(decoding: proxy.admin("/readyz").body, as: UTF8.self).contains("serves no slots"))
        }

        @Test("a cluster and sentinels cannot be given together") func contradiction() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let (code, output) = try Program.run(["--cluster", "127.0.0.1:1", "--sentinel", "127.0.0.1:2"], in: folder)
            #expect(code != 0)
            #expect(output.contains("cannot be given together"), "\(output)")
        }
    }
}
