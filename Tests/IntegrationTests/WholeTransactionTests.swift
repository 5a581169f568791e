import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Transactions that arrive whole") struct WholeTransactions {
        private static let oneLink = ["--threads", "1", "--redis-shared-links", "1"]

        /// Sends MULTI, the commands and EXEC in one write.
        private func send(_ commands: [String]..., by client: RESPClient) throws {
            var requests: [UInt8] = []
            for words in [["MULTI"]] + commands + [["EXEC"]] { CommandWriter.append(words.map { Array($0.utf8) }, to: &requests) }
            try client.stream.write(requests)
        }

        private func replies(_ count: Int, to client: RESPClient) throws -> [ReplyValue] { try (0..<count).map { _ in try client.reply() } }

        @Test("after the first one they use the shared link, also over HTTP") func shared() throws {
            let redis = try RedisServer(["--slowlog-log-slower-than", "0", "--slowlog-max-len", "10000"])
            let proxy = try redis.mastergate(Self.oneLink)
            let (client, http) = (try proxy.resp(), try proxy.http())
            for key in ["first", "second"] {
                try send(["INCR", key], by: client)
                #expect(try replies(3, to: client) == [.ok, .simpleString("QUEUED"), .array([.integer(1)])])
            }
            let post = { (body: String) in try http.request("POST", "/multi-exec", body: Array(body.utf8)) }
            #expect(try post(#"[["INCR","web"],["GET","web"]]"#).text == #"[{"result":1},{"result":"1"}]"#)
            _ = try client.command("INCR", "plain")
            let entries = try redis.client().command("SLOWLOG", "GET", "-1").elements?.compactMap(\.elements) ?? []
            let link = { (key: String) in entries.first { $0[3].elements?.last?.text == key }?[4] }
            let plain = try #require(link("plain"))
            #expect(link("second") == plain && link("web") == plain)
            #expect(try post(#"[["INCR","web"],["INCR"]]"#).status == 400)
            #expect(try post(#"[["SETRANGE","large","999999","x"],["GET","large"],["GET","web"]]"#).text.hasSuffix(#"x"},{"result":"1"}]"#))
        }

        @Test("they share the link of a cluster's node, and follow a slot that moves") func inCluster() throws {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate(Self.oneLink)
            let (client, http, source, target) = (try proxy.resp(), try proxy.http(), try cluster.client(0), try cluster.client(1))
            func increment(_ expected: Int64) throws {
                try send(["INCR", "b"], ["EXPIRE", "b", "1000"], by: client)
                #expect(try replies(4, to: client).last == .array([.integer(expected), .integer(1)]))
            }
            try source.command("CONFIG", "SET", "slowlog-log-slower-than", "0")
            for count: Int64 in 1...4 {
                try increment(count)
                #expect(try client.command("GET", "b") == .bulk("\(count)"))
            }
            try proxy.resp().command("STRLEN", "b")
            let entries = try source.command("SLOWLOG", "GET", "-1").elements?.compactMap(\.elements) ?? []
            let link = { (name: String) in entries.first { $0[3].elements?.first?.text == name }?[4] }
            #expect(link("EXPIRE") != nil && link("EXPIRE") == link("STRLEN"))

            // The slot of the key "b".
            try target.command("CLUSTER", "SETSLOT", "3300", "IMPORTING", cluster.id(0))
            try source.command("CLUSTER", "SETSLOT", "3300", "MIGRATING", cluster.id(1))
            #expect(try source.command("MIGRATE", "127.0.0.1", "\(cluster.nodes[1].port)", "b", "0", "5000") == .ok)
            #expect(try http.request("POST", "/multi-exec", body: Array(#"[["INCR","b"]]"#.utf8)).text == #"[{"result":5}]"#)
            for node in [target, source] { try node.command("CLUSTER", "SETSLOT", "3300", "NODE", cluster.id(1)) }
            try increment(6)
            #expect(try target.command("GET", "b") == .bulk("6"))
        }

        @Test("one that a pause of writes holds up delays no read of another client") func pausedWrites() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (client, other, direct) = (try proxy.resp(), try proxy.resp(), try redis.client())
            for _ in 0..<2 {
                try send(["INCR", "n"], by: client)
                _ = try replies(3, to: client)
            }
            try other.command("GET", "n")
            try direct.command("CLIENT", "PAUSE", "60000", "WRITE")
            try send(["INCR", "n"], by: client)
            try Patience.wait("the transaction to wait") { try direct.command("INFO", "clients").text?.contains("blocked_clients:1") == true }
            #expect(try other.command("GET", "n") == .bulk("2"))
            try direct.command("CLIENT", "UNPAUSE")
            #expect(try replies(3, to: client).last == .array([.integer(3)]))
        }

        @Test(
            "others' commands never become part of one",
            arguments: [[], ["--rename-command", "EXEC", "RUN"], ["--rename-command", "MULTI", "BEGIN"]])
        func isolated(server: [String]) throws {
            let redis = try RedisServer(server)
            let proxy = try redis.mastergate(Self.oneLink)
            let other = try proxy.resp()
            for (round, command) in [["INCR", "n"], ["INCR"], ["LPOP", "n"], ["GET", "none"]].enumerated() {
                let client = try proxy.resp()
                try send(["INCR", "n"], command, by: client)
                #expect(try other.command("INCR", "m") == .integer(Int64(round + 1)))
                #expect(try replies(4, to: client).last?.text?.hasPrefix("UNKNOWN") != true)
            }
        }
    }
}
