import EventLoop
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// A service whose keys are in several pools, with mirrors and faults.
    @Suite("Routes to several pools") struct Routes {
        /// Three servers behind one port.
        private struct Target {
            let (main, other, third): (RedisServer, RedisServer, RedisServer)
            let proxy: MastergateProcess
            let text: String

            init(_ routes: String, more: String = "") throws {
                (main, other, third) = (try RedisServer(), try RedisServer(), try RedisServer())
                let servers = [("main", main), ("other", other), ("third", third)].map { "\($0): {servers: \"127.0.0.1:\($1.port)\"}" }
                text = "pools: {\(servers.joined(separator: ", "))}\nroutes: \(routes)\n\(more)"
                _ = try main.folder.write(text, to: "m.yaml")
                proxy = try MastergateProcess(
                    executable: Program.path, ["--config", "\(main.folder.path)/m.yaml", "--threads", "1"], in: main.folder)
                try proxy.awaitReady()
            }
        }

        @Test("events name keys as clients do where a prefix is removed") func keyEvents() throws {
            let target = try Target("[{prefix: \"t:\", remove_prefix: true, pool: third}, {pool: main}]")
            for server in [target.main, target.third] { _ = try server.client().command("CONFIG", "SET", "notify-keyspace-events", "KE$") }
            let (subscriber, writer) = (try target.proxy.resp(), try target.proxy.resp())
            func heard(_ count: Int) throws -> Set<String> {
                Set(try (0..<count).map { _ in try subscriber.reply().elements?.compactMap(\.text).joined(separator: " ") ?? "" })
            }
            for channel in ["__keyevent@0__:set", "__keyspace@0__:t:7", "__keyspace@0__:7"] { _ = try subscriber.command("SUBSCRIBE", channel) }
            for pattern in ["__keyspace@0__:t:*", "__keyspace@0__:x*"] { _ = try subscriber.command("PSUBSCRIBE", pattern) }
            _ = try writer.command("SET", "t:7", "v")
            #expect(
                try heard(3) == [
                    "message __keyevent@0__:set t:7", "message __keyspace@0__:t:7 set", "pmessage __keyspace@0__:t:* __keyspace@0__:t:7 set",
                ])
            // At the server, each of these is the same subscription as one that stays.
            #expect(try subscriber.command("UNSUBSCRIBE", "__keyspace@0__:7").elements?.last == .integer(4))
            #expect(try subscriber.command("PUNSUBSCRIBE", "__keyspace@0__:x*").elements?.last == .integer(3))
            _ = try writer.command("SET", "t:7", "v")
            #expect(try heard(3).count == 3)
            #expect(try subscriber.command("PING") == .array([.bulk("pong"), .bulk("")]))
        }

        @Test("a large request loses its prefix too, and passes in pieces") func largeRequest() throws {
            let target = try Target("[{prefix: \"t:\", remove_prefix: true, pool: third}, {prefix: \"m:\", pool: main}]")
            let (client, value) = (try target.proxy.resp(), String(repeating: "x", count: 9 << 20))
            #expect(try client.command("SET", "t:big", value) == .ok)
            #expect(try target.third.client().command("STRLEN", "big") == .integer(9 << 20))
            #expect(try client.command("SET", "nowhere", value) == client.command("SET", "nowhere", "small"))
        }

        @Test("over HTTP/2, a write whose link is lost gets 504") func unknownOverHTTP2() throws {
            let target = try Target("[{prefix: \"t:\", remove_prefix: true, pool: third}, {pool: main}]")
            let (client, server) = (try HTTP2Client(port: target.proxy.httpPort), try target.third.client())
            let stream = try client.open("GET", "/BLPOP/t:list/0")
            try Patience.wait("the client blocks") { try server.command("INFO", "clients").text?.contains("blocked_clients:1") == true }
            _ = try server.command("CLIENT", "KILL", "TYPE", "normal")
            #expect(try client.response(stream).status == 504)
        }

        @Test("each key goes to its pool, in one command or transaction only if all are in the same one") func prefixes() throws {
            let target = try Target("[{prefix: \"o:\", pool: other}, {prefix: \"t:\", remove_prefix: true, pool: third}, {pool: main}]")
            let client = try target.proxy.resp()
            #expect(try client.command("MSET", "a", "1", "o:a", "2", "t:a", "3") == .ok)
            #expect(try client.command("MGET", "t:a", "a", "x", "o:a") == .array([.bulk("3"), .bulk("1"), .null, .bulk("2")]))
            #expect(try target.third.client().command("KEYS", "*") == .array([.bulk("a")]))
            #expect(Set(try client.command("KEYS", "*").elements?.compactMap(\.text) ?? []) == ["a", "o:a", "t:a"])
            #expect(
                try client.command("RENAME", "a", "o:b") == .error("CROSSROUTE Keys of this command are in different pools; it was not executed"))
            _ = try client.command("MULTI")
            #expect(try client.command("INCR", "t:a") == .simpleString("QUEUED"))
            #expect(try client.command("EXEC") == .array([.integer(4)]))
            _ = try client.command("MULTI")
            _ = try client.command("RPUSH", "t:l", "x")
            _ = try client.command("BLPOP", "t:l", "0")
            #expect(try client.command("EXEC") == .array([.integer(1), .array([.bulk("t:l"), .bulk("x")])]))
            #expect(try client.command("SELECT", "3") == .ok)
            #expect(try client.command("SET", "o:db", "3") == .ok)
            #expect(try target.other.client().command("EXISTS", "o:db") == .integer(0))
            #expect(try target.proxy.http().get("/GET/t:a").text == #"{"GET":"4"}"#)
        }

        @Test("a very large reply takes neither watched nor tracked keys from its client, nor leaves them to another") func largeReply() throws {
            let target = try Target("[{prefix: \"o:\", pool: other}, {pool: main}]")
            let (client, next, direct) = (try target.proxy.resp(), try target.proxy.resp(), try target.main.client())
            try direct.command("SETRANGE", "large", "3000000", "x")
            for words in ["HELLO 3", "CLIENT TRACKING ON", "GET tracked", "WATCH watched", "GET large"] {
                try client.command(words.split(separator: " ").map { Array($0.utf8) })
            }
            try direct.command("MSET", "watched", "1", "tracked", "1")
            #expect(try client.reply() == .array([.bulk("invalidate"), .array([.bulk("tracked")])]))
            for words in ["WATCH other", "MULTI", "INCR n"] { try next.command(words.split(separator: " ").map { Array($0.utf8) }) }
            #expect(try next.command("EXEC") == .array([.integer(1)]))
        }

        @Test("changed keys are reported with the names that the client knows") func tracking() throws {
            let target = try Target("[{prefix: \"t:\", remove_prefix: true, pool: third}, {pool: main}]")
            let (client, other, writer) = (try target.proxy.resp(), try target.proxy.resp(), try target.proxy.resp())
            _ = try client.command("HELLO", "3")
            #expect(try client.command("CLIENT", "TRACKING", "ON") == .ok)
            for key in ["t:a", "a"] {
                _ = try client.command("GET", key)
                _ = try writer.command("SET", key, "1")
                #expect(try client.reply() == .array([.bulk("invalidate"), .array([.bulk(key)])]))
            }
            _ = try other.command("HELLO", "3")
            #expect(try other.command("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "t:b") == .ok)
            for key in ["t:a", "b", "t:b"] { _ = try writer.command("SET", key, "2") }
            #expect(try other.reply() == .array([.bulk("invalidate"), .array([.bulk("t:b")])]))
            // With other routes, the same names mean other keys.
            _ = try target.main.folder.write(target.text.replacing("remove_prefix: true, ", with: ""), to: "m.yaml")
            target.proxy.process.signal(SIGHUP)
            for tracking in [client, other] { #expect(try tracking.reply() == .array([.bulk("invalidate"), .null])) }
            _ = try writer.command("SET", "t:b", "3")
            #expect(try other.reply() == .array([.bulk("invalidate"), .array([.bulk("t:b")])]))
        }

        @Test("mirrors get what clients have done, and their loss is not felt") func mirrors() throws {
            let target = try Target("[{pool: main, mirrors: [{pool: other, exclude_read_commands: true}]}]")
            let client = try target.proxy.resp()
            #expect(try client.command("RPUSH", "l", "1", "2", "3") == .integer(3))
            #expect(try client.command("BLPOP", "l", "1") == .array([.bulk("l"), .bulk("1")]))
            _ = try client.command("MULTI")
            _ = try client.command("RPOP", "l")
            #expect(try client.command("EXEC") == .array([.bulk("3")]))
            let mirror = try target.other.client()
            try Patience.wait("the mirror to have the same list") { try mirror.command("LRANGE", "l", "0", "-1") == .array([.bulk("2")]) }
            target.other.process.kill9()
            #expect(try client.command("SET", "k", "v") == .ok)
            #expect(try client.command("GET", "k").text == "v")
        }

        @Test("a write that its server refuses at first reaches the mirror once") func mirroredOnce() throws {
            let target = try Target("[{pool: main, mirrors: [{pool: other}]}]")
            let (client, main, mirror) = (try target.proxy.resp(), try target.main.client(), try target.other.client())
            for _ in 0..<2 { _ = try client.command("INCR", "n") }
            _ = try main.command("REPLICAOF", "127.0.0.1", "1")
            try client.send("INCR", "n")
            try Patience.wait("the refusal") { try main.command("INFO", "errorstats").text?.contains("errorstat_READONLY") == true }
            #expect(try mirror.command("GET", "n") != .bulk("3"))
            try client.send("SET", "last", "1")
            _ = try main.command("REPLICAOF", "NO", "ONE")
            #expect(try [client.reply(), client.reply()] == [.integer(3), .ok])
            try Patience.wait("the last copy") { try mirror.command("EXISTS", "last") == .integer(1) }
            #expect(try mirror.command("GET", "n") == .bulk("3"))
        }

        @Test("a pause waits for commands that have come by routes, and later ones keep their order", arguments: [false, true])
        func pause(removesPrefix: Bool) throws {
            let target = try Target("[{prefix: \"o:\", remove_prefix: \(removesPrefix), pool: other}, {pool: main}]")
            let (client, other) = (try target.proxy.resp(), try target.other.client())
            _ = try client.command("INCR", "o:n")
            _ = try other.command("CLIENT", "PAUSE", "400", "WRITE")
            try client.send("INCR", "o:n")
            let key = removesPrefix ? "n" : "o:n"
            try Patience.wait("the write to arrive") {
                try other.command("INFO", "clients").text?.contains("blocked_clients:1") == true || other.command("GET", key) == .bulk("2")
            }
            try client.send("SET", "k", "v")
            #expect(try HTTPClient(port: target.proxy.adminPort).request("PUT", "/pause?master=other").status == 200)
            #expect(try other.command("GET", key) == .bulk("2"))
            #expect(try [client.reply(), client.reply()] == [.integer(2), .ok])
        }

        @Test("each route and each fault has its figures") func figures() throws {
            let target = try Target(
                "[{prefix: \"o<\", ignore_case: true, pool: other}, {prefix: \"p:\", pool: other}, {pool: main}]",
                more: "faults: [{type: error, commands: [DECR]}, {type: error, commands: [ECHO]}]")
            let client = try target.proxy.resp()
            _ = try client.command("MGET", "o<1", "O<2", "k")
            _ = try client.command("ECHO", "o<")
            _ = try HTTPClient(port: target.proxy.adminPort).request("PUT", "/faults?state=off")
            _ = try client.command("GET", "O<1")
            try client.stream.write(CommandWriter.encode("GET", "o<1") + CommandWriter.encode("GET", "p:1"))
            _ = try (client.reply(), client.reply())
            let metrics = try target.proxy.admin("/metrics").text
            for line in [#""o<",to="other"} 4"#, #""p:",to="other"} 1"#, #""",to="main"} 1"#, #""1",type="error"} 0"#, #""2",type="error"} 1"#] {
                #expect(metrics.contains(line + "\n"), "\(line)")
            }
            #expect(!metrics.contains("mastergate_replicas{"))
            let page = try target.proxy.admin("/").text
            #expect(page.contains("<code>o&lt;</code></td><td>other</td><td>4</td>") && !page.contains("no master"))
        }

        @Test("faults hit the commands that they are for, and change with a reload") func faults() throws {
            let target = try Target("[{pool: main}]", more: "faults: [{type: error, commands: [INCR]}]")
            let client = try target.proxy.resp()
            #expect(try client.command("INCR", "n") == .error("Fault Injected: Error"))
            #expect(try client.command("SET", "k", "v") == .ok)
            #expect(try target.main.client().command("EXISTS", "n") == .integer(0))
            _ = try target.main.folder.write(target.text.replacing("[INCR]", with: "[DECR]"), to: "m.yaml")
            try target.proxy.order("/reload")
            try Patience.wait("the new faults") { try client.command("INCR", "n") == .integer(1) }
            #expect(try client.command("DECR", "n") == .error("Fault Injected: Error"))
        }

        @Test("the delays of a pipeline run at the same time, from a connection's first command on") func delays() throws {
            let target = try Target("[{pool: main}]", more: "faults: [{type: delay, delay: 500ms, commands: [INCR]}]")
            let client = try target.proxy.resp()
            let clock = ContinuousClock()
            let start = clock.now
            for _ in 0..<100 { try client.send("INCR", "n") }
            // One after another, the delays would outlast this wait.
            let direct = try target.main.client()
            try Patience.wait("all commands to run") { try direct.command("GET", "n") == .bulk("100") }
            for number in 1...100 { #expect(try client.reply() == .integer(Int64(number))) }
            #expect(start.duration(to: clock.now) >= .milliseconds(500))
        }

        @Test("a fault can be for some keys or clients, and be switched off") func someFaults() throws {
            let faults =
                "faults: [{type: error, prefix: \"o:\"}, {type: error, commands: [GET], addresses: [10.0.0.0/8]}, {type: error, commands: [INCR], addresses: [127.0.0.1]}]"
            let target = try Target("[{prefix: \"o:\", pool: other}, {pool: main}]", more: faults)
            let client = try target.proxy.resp()
            #expect(try client.command("SET", "o:k", "v") == .error("Fault Injected: Error"))
            #expect(try client.command("SET", "k", "v") == .ok)
            #expect(try client.command("GET", "k") == .bulk("v"))
            #expect(try client.command("INCR", "n") == .error("Fault Injected: Error"))
            let console = try RESPClient(port: target.proxy.adminPort)
            #expect(try console.command("MASTERGATE", "FAULTS", "off") == .simpleString("off, until the configuration changes: routes.default"))
            try Patience.wait("no faults") { try client.command("SET", "o:k", "v") == .ok }
            _ = try console.command("MASTERGATE", "FAULTS", "on")
            try Patience.wait("the faults") { try client.command("SET", "o:k", "v") == .error("Fault Injected: Error") }
        }

        @Test("keys that options name are routed as well, and a write that ran in part says so") func optionsAndParts() throws {
            let target = try Target("[{prefix: \"o:\", pool: other}, {prefix: \"t:\", remove_prefix: true, pool: third}, {pool: main}]")
            let client = try target.proxy.resp()
            #expect(try client.command("RPUSH", "o:l", "2", "1") == .integer(2))
            #expect(
                try client.command("SORT", "o:l", "STORE", "d")
                    == .error("CROSSROUTE Keys of this command are in different pools; it was not executed"))
            #expect(try client.command("RPUSH", "t:l", "2", "1") == .integer(2))
            #expect(try client.command("SORT", "t:l", "STORE", "t:d") == .integer(2))
            #expect(try target.third.client().command("LRANGE", "d", "0", "-1") == .array([.bulk("1"), .bulk("2")]))
            #expect(try target.other.client().command("CONFIG", "SET", "maxmemory", "1") == .ok)
            guard case .error(let words) = try client.command("MSET", "a", "1", "o:a", "1") else {
                Issue.record("a write without memory")
                return
            }
            #expect(words.hasPrefix("UNKNOWN a part of the command was executed, and another refused: OOM"))
            #expect(try client.command("GET", "a") == .bulk("1"))
        }

        @Test("a database holds only for what is sent after it, and a refused command only for its own transaction") func order() throws {
            let target = try Target("[{prefix: \"o:\", pool: other}, {pool: main}]")
            let client = try target.proxy.resp()
            var bytes: [UInt8] = []
            func say(_ requests: [[String]], replies: Int) throws -> [ReplyValue] {
                bytes = []
                for request in requests { CommandWriter.append(request.map { Array($0.utf8) }, to: &bytes) }
                try client.stream.write(bytes)
                return try (0..<replies).map { _ in try client.reply() }
            }
            // From then on, the client has links of its own.
            _ = try say([["CLIENT", "REPLY", "SKIP"], ["HELLO", "2"], ["PING"]], replies: 1)
            for _ in 0..<3 {
                let databases = (0...3).flatMap { [["SELECT", "\($0)"], ["SET", "in\($0)", "1"]] }
                #expect(try say(databases + [["SELECT", "0"]], replies: 9).allSatisfy { $0 == .ok })
                for database in 0...3 {
                    let main = try target.main.client()
                    try main.command("SELECT", "\(database)")
                    #expect(try main.command("KEYS", "*") == .array([.bulk("in\(database)")]))
                }
            }
            let replies = try say([["MULTI"], ["GET"], ["DISCARD"], ["MULTI"], ["SET", "k", "1"]], replies: 5)
            #expect(replies.last == .simpleString("QUEUED"))
            #expect(try client.command("EXEC") == .array([.ok]))
        }
    }
}
