import EventLoop
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Reads that are answered from memory") struct HotKeys {
        private static let cache = ["--cache-keys", "c:*"]

        /// How often the server has run a command.
        private func calls(_ command: String, _ server: RESPClient) throws -> Int {
            let lines = try server.command("INFO", "commandstats").text?.split(whereSeparator: \.isNewline) ?? []
            let line = lines.first { $0.hasPrefix("cmdstat_\(command):calls=") }
            return line.flatMap { Int($0.split(separator: "=")[1].prefix { $0.isNumber }) } ?? 0
        }

        /// Waits until reads of `key` no longer reach the server.
        private func awaitMemory(_ proxy: MastergateProcess, _ client: RESPClient, _ server: RESPClient, key: String = "c:warm") throws {
            try Patience.wait("reads from memory") {
                try client.command("GET", key)
                let before = try calls("get", server)
                try client.command("GET", key)
                return try calls("get", server) == before
            }
        }

        @Test("Redis is asked once for each change, over both fronts") func redisIsAskedOnce() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.cache + ["--threads", "1"])
            let (client, direct) = (try proxy.resp(), try redis.client())
            try awaitMemory(proxy, client, direct)
            #expect(try client.command("SET", "c:a", "1") == .ok)
            let before = try calls("get", direct)
            for _ in 0..<50 { #expect(try client.command("GET", "c:a") == .bulk("1")) }
            for path in ["/GET/c:a", "/GET/c:a.txt", "/GET/c:a?jsonp=f"] {
                let answer = try proxy.http().get(path)
                #expect(
                    answer.text.contains("1") && answer.fields["x-mastergate-cache"] == "hit" && Int(answer.fields["age"] ?? "") != nil, "\(path)")
            }
            #expect(try calls("get", direct) == before + 1)
            try direct.command("SET", "c:a", "2")
            try Patience.wait("the reported change") { try client.command("GET", "c:a") == .bulk("2") }
            #expect(try calls("get", direct) == before + 2)
            for _ in 0..<3 { try client.command("GET", "other") }
            #expect(try calls("get", direct) == before + 5)
            #expect(try proxy.http().get("/GET/other").fields["x-mastergate-cache"] == nil)
            #expect(try #require(try proxy.metric("mastergate_cache_reads_total{result=\"hit\"}")) >= 50)
        }

        @Test("many clients that read a changed key at once cause one read") func crowd() throws {
            _ = SystemLimits.raiseFileLimit()
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.cache + ["--threads", "1"])
            let (clients, direct) = (try (0..<1000).map { _ in try proxy.resp() }, try redis.client())
            try direct.command("SET", "c:a", "1")
            try awaitMemory(proxy, clients[0], direct)
            let before = try calls("get", direct)
            // The reply to the first read must not be there before the others are.
            try direct.command("CLIENT", "PAUSE", "30")
            for client in clients { try client.send("GET", "c:a") }
            for client in clients { #expect(try client.reply() == .bulk("1")) }
            // The pause can last until the link counts as stalled. Then the one read runs again.
            let count = try calls("get", direct) - before
            #expect(count == 1 || count == 2)
        }

        @Test("whoever writes, in whatever way, reads its own write, and so do the clients of other threads") func ownWritesAreRead() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.cache)
            let clients = try (0..<4).map { _ in try proxy.resp() }
            for client in clients { try awaitMemory(proxy, client, try redis.client()) }
            let writes: [(Int) -> [[String]]] = [
                { [["SET", "c:a", "\($0)"]] }, { [["MULTI"], ["SET", "c:a", "\($0)"], ["EXEC"]] },
                { [["EVAL", "return redis.call('SET', 'c:a', ARGV[1])", "0", "\($0)"]] }, { [["MSET", "x", "1", "c:a", "\($0)"]] },
                { [["SET", "y", "\($0)"], ["RENAME", "y", "c:a"]] }, { [["DEL", "c:a"], ["APPEND", "c:a", "\($0)"]] },
                { [["SET", "y", "\($0)"], ["COPY", "y", "c:a", "REPLACE"]] }, { [["FLUSHALL"], ["SETEX", "c:a", "100", "\($0)"]] },
            ]
            for number in 0..<400 {
                let writer = clients[number % clients.count]
                for command in writes[number % writes.count](number) { try writer.command(command.map { Array($0.utf8) }) }
                for client in clients { #expect(try client.command("GET", "c:a") == .bulk("\(number)"), "write \(number % writes.count)") }
            }
        }

        @Test("services of one pool have their own caches, and see each other's writes") func perService() throws {
            let redis = try RedisServer()
            func write(_ web: String) throws {
                try redis.folder.write(
                    """
                    pools: {main: {servers: ["127.0.0.1:\(redis.port)"], cache: {keys: ["c:*"]}}}
                    services: {exact: {cache: {keys: []}}, web: {cache: {keys: [\(web)]}}, usual: {hosts: [usual.example]}}
                    """, to: "m.yaml")
            }
            try write("'w:*'")
            let proxy = try MastergateProcess(
                executable: Program.path, ["--config", "\(redis.folder.path)/m.yaml", "--threads", "2"], in: redis.folder)
            try proxy.awaitReady()
            let (writer, http) = (try proxy.resp(), try proxy.http())
            func read(_ key: String, at service: String) throws -> HTTPClient.Response {
                try http.send("GET /GET/\(key).txt HTTP/1.1\r\nHost: \(service)\r\n\r\n")
                return try http.response()
            }
            func isRemembered(_ key: String, at service: String) throws -> Bool {
                try (0..<2).map { _ in try read(key, at: service) }.last?.fields["x-mastergate-cache"] == "hit"
            }
            try writer.command("MSET", "c:a", "1", "w:a", "1")
            try Patience.wait("reads from memory") { try isRemembered("w:a", at: "web") && isRemembered("c:a", at: "usual") }
            for (key, service) in [("c:a", "web"), ("w:a", "usual"), ("c:a", "exact"), ("w:a", "exact")] {
                #expect(try !isRemembered(key, at: service), "\(key) at \(service)")
            }
            for number in 0..<200 {
                try writer.command("MSET", "c:a", "\(number)", "w:a", "\(number)")
                #expect(try [read("w:a", at: "web").text, read("c:a", at: "usual").text] == ["\(number)", "\(number)"])
            }
            try write("")
            #expect(try proxy.order("/reload").status == 200)
            #expect(try !isRemembered("w:a", at: "web"))
            try Patience.wait("the other cache to answer") { try isRemembered("c:a", at: "usual") }
        }

        @Test("a pipeline keeps its order, and every user has answers of its own") func orderAndUsers() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            try direct.command("ACL", "SETUSER", "limited", "on", ">pw", "~d:*", "+@all")
            let proxy = try redis.mastergate(Self.cache)
            let (client, limited) = (try proxy.resp(), try proxy.resp())
            try awaitMemory(proxy, client, direct)
            try client.command("SET", "c:a", "1")
            try client.command("GET", "c:a")
            var bytes: [UInt8] = []
            for request in [["GET", "c:a"], ["GET", "c:a"], ["INCR", "c:a"], ["GET", "c:a"], ["ECHO", "x"], ["GET", "c:a"]] {
                CommandWriter.append(request.map { Array($0.utf8) }, to: &bytes)
            }
            for _ in 0..<20 {
                try client.command("SET", "c:a", "1")
                try client.stream.write(bytes)
                #expect(try (0..<6).map { _ in try client.reply() } == [.bulk("1"), .bulk("1"), .integer(2), .bulk("2"), .bulk("x"), .bulk("2")])
            }
            #expect(try limited.command("AUTH", "limited", "pw") == .ok)
            guard case .error(let words) = try limited.command("GET", "c:a") else {
                Issue.record("the answer of another user")
                return
            }
            #expect(words.hasPrefix("NOPERM"))
        }

        @Test("a user that loses the right to a key no longer gets it from memory") func lostRight() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            try direct.command("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all")
            let proxy = try redis.mastergate(Self.cache + ["--threads", "2"])
            let (owner, reader) = (try proxy.resp(), try proxy.resp())
            #expect(try reader.command("AUTH", "reader", "pw") == .ok)
            try awaitMemory(proxy, reader, direct, key: "c:a")
            #expect(try owner.command("ACL", "SETUSER", "reader", "resetkeys") == .ok)
            let reply = try reader.command("GET", "c:a")
            #expect("\(reply)".contains("NOPERM"))
        }

        @Test("a right that is taken away through one pool is gone in the cache of another") func lostRightElsewhere() throws {
            let redis = try RedisServer()
            let (direct, port) = (try redis.client(), try FreePort.next())
            try direct.command("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all")
            try redis.folder.write("pools: {twin: {servers: ['127.0.0.1:\(redis.port)']}}", to: "m.yaml")
            let proxy = try redis.mastergate(Self.cache + ["--config", "\(redis.folder.path)/m.yaml", "--listen", "twin=127.0.0.1:\(port)"])
            let reader = try RESPClient(port: port)
            #expect(try reader.command("AUTH", "reader", "pw") == .ok)
            try awaitMemory(proxy, reader, direct, key: "c:a")
            #expect(try proxy.resp().command("ACL", "SETUSER", "reader", "resetkeys") == .ok)
            #expect("\(try reader.command("GET", "c:a"))".contains("NOPERM"))
        }

        @Test(
            "a right that is taken away in any way is gone in the cache",
            arguments: ["transaction", "silently", "HTTP", "at Redis"])
        func lostRightAnyhow(way: String) throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            try direct.command("ACL", "SETUSER", "reader", "on", ">pw", "~*", "+@all")
            let proxy = try redis.mastergate(Self.cache)
            let (owner, reader) = (try proxy.resp(), try proxy.resp())
            #expect(try reader.command("AUTH", "reader", "pw") == .ok)
            if way == "transaction" {
                for words in [["MULTI"], ["ACL", "SETUSER", "reader", "resetkeys"]] { try owner.command(words.map { Array($0.utf8) }) }
            }
            try awaitMemory(proxy, reader, direct, key: "c:a")
            let isRefused = { "\(try reader.command("GET", "c:a"))".contains("NOPERM") }
            switch way {
            case "transaction": #expect(try owner.command("EXEC") == .array([.ok]))
            case "HTTP": #expect(try proxy.http().request("POST", "/", body: Array("ACL/SETUSER/reader/resetkeys".utf8)).status == 200)
            case "silently":
                try owner.stream.write(Array("CLIENT REPLY SKIP\r\nACL SETUSER reader resetkeys\r\n".utf8))
                try Patience.wait("the right to be gone", isRefused)
            default:
                try direct.command("ACL", "SETUSER", "reader", "resetkeys")
                try Patience.wait("the right to be gone", isRefused)
            }
            #expect(try isRefused())
        }

        @Test("after a reload with another redis.user, neither links nor answers of the former one serve a client") func changedUser() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            for (user, keys) in [("wide", "~*"), ("narrow", "~d:*")] { try direct.command("ACL", "SETUSER", user, "on", ">pw", keys, "+@all") }
            try redis.folder.write("redis: {user: wide, password: pw}", to: "m.yaml")
            let proxy = try redis.mastergate(Self.cache + ["--config", "\(redis.folder.path)/m.yaml", "--client-password", "own"])
            let client = try proxy.resp()
            try client.command("AUTH", "own")
            try awaitMemory(proxy, client, direct, key: "c:a")
            try redis.folder.write("redis: {user: narrow, password: pw}", to: "m.yaml")
            #expect(try proxy.order("/reload").status == 200)
            try Patience.wait("the new user") { try client.command("ACL", "WHOAMI") == .bulk("narrow") }
            for name in ["GET", "WATCH"] { #expect("\(try client.command(name, "c:a"))".contains("NOPERM"), "\(name)") }
        }

        @Test("SWAPDB at Redis is noticed, although Redis reports no key") func swappedDatabases() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.cache)
            let (client, direct) = (try proxy.resp(), try redis.client())
            try direct.command("SET", "c:a", "1")
            try awaitMemory(proxy, client, direct, key: "c:a")
            try direct.command("SWAPDB", "0", "1")
            try Patience.wait("the other database") { try client.command("GET", "c:a") == .null }
        }

        @Test("a pipeline of keys that are not remembered waits for one of them, not for each") func coldPipeline() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.cache + ["--threads", "1"])
            let (client, direct) = (try proxy.resp(), try redis.client())
            try awaitMemory(proxy, client, direct)
            for number in 0..<200 { try client.command("SET", "c:\(number)", "\(number)") }
            let before = try calls("pttl", direct)
            try client.stream.write((0..<200).flatMap { CommandWriter.encode("GET", "c:\($0)") })
            for number in 0..<200 { #expect(try client.reply() == .bulk("\(number)")) }
            #expect(try (1...10).contains(calls("pttl", direct) - before))
        }

        @Test("a frozen pool holds up no read of another one, and faults hit remembered keys as well") func secondPool() throws {
            let (main, other) = (try RedisServer(), try RedisServer())
            let text = """
                pools: {main: {servers: ["127.0.0.1:\(main.port)"]}, other: {servers: ["127.0.0.1:\(other.port)"]}}
                routes: [{prefix: "c:o", pool: other}, {pool: main}]
                cache: {keys: ["c:*"]}

                """
            try main.folder.write(text, to: "m.yaml")
            let proxy = try MastergateProcess(
                executable: Program.path, ["--config", "\(main.folder.path)/m.yaml", "--threads", "1"], in: main.folder)
            try proxy.awaitReady()
            let (stuck, client) = (try proxy.resp(), try proxy.resp())
            try awaitMemory(proxy, stuck, try other.client(), key: "c:o")
            try awaitMemory(proxy, client, try main.client())
            other.process.signal(SIGSTOP)
            try stuck.send("GET", "c:o1")
            for number in 0..<5 { #expect(try client.command("GET", "c:\(number)") == .null) }
            // Answers from memory end when the frozen pool counts as silent, which would also free the clients that wait.
            #expect(try proxy.http().get("/GET/c:warm").fields["x-mastergate-cache"] == "hit")
            other.process.signal(SIGCONT)
            #expect(try stuck.reply() == .null)
            try main.folder.write(text + "faults: [{type: error, commands: [GET]}]", to: "m.yaml")
            #expect(try proxy.order("/reload").status == 200)
            try Patience.wait("the fault") { try client.command("GET", "c:warm") != .null }
        }

        @Test("without reports of changes, nothing is answered from memory") func refusedTracking() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            try direct.command("ACL", "SETUSER", "default", "-client|tracking")
            let proxy = try redis.mastergate(Self.cache)
            try Patience.wait("the refusal") { proxy.log.contains("so nothing is answered from memory") }
            let client = try proxy.resp()
            for number in 0..<10 {
                try direct.command("SET", "c:a", "\(number)")
                #expect(try client.command("GET", "c:a") == .bulk("\(number)"))
            }
            #expect(try proxy.metric("mastergate_cache_reads_total{result=\"hit\"}") == 0)
        }

        @Test("a value is gone with its time to live, and one that is too long is not remembered") func lifetimeAndSize() throws {
            let redis = try RedisServer(["--enable-debug-command", "yes"])
            let proxy = try redis.mastergate(Self.cache + ["--cache-value-max", "1kb", "--threads", "1"])
            let (client, direct) = (try proxy.resp(), try redis.client())
            try awaitMemory(proxy, client, direct)
            // Redis then reports no expiry by itself, so only the cache's own clock ends the value.
            #expect(try direct.command("DEBUG", "SET-ACTIVE-EXPIRE", "0") == .ok)
            try client.command("SET", "c:a", "1", "PX", "200")
            try client.command("GET", "c:a")
            try Patience.wait("the value to expire") { try client.command("GET", "c:a") == .null }
            let long = String(repeating: "x", count: 100_000)
            try client.command("SET", "c:long", long)
            for _ in 0..<3 { #expect(try client.command("GET", "c:long") == .bulk(long)) }
        }

        @Test("after a failover, the new master's values are read") func failover() throws {
            let cluster = try LocalCluster.started { $0.replicaCount = 1 }
            let proxy = try cluster.mastergate(Self.cache)
            try proxy.awaitReady()
            let client = try proxy.resp()
            func masterPort() throws -> UInt16 { try #require(try cluster.masterPort(by: cluster.sentinels[0])) }
            let master = try #require(cluster.server(at: try masterPort()))
            try awaitMemory(proxy, client, try RESPClient(port: master.port))
            for number in 0..<20 { #expect(try client.command("SET", "c:\(number)", "1") == .ok) }
            for number in 0..<20 { try client.command("GET", "c:\(number)") }
            #expect(try client.command("WAIT", "1", "5000") == .integer(1))
            try cluster.killMaster()
            // A write could still take a link to the dead master, and get UNKNOWN. A read waits for the next master.
            #expect(try client.command("GET", "uncached") == .null)
            #expect(try client.command("INCR", "c:0") == .integer(2))
            #expect(try client.command("GET", "c:0") == .bulk("2"))
            try Patience.wait("the sentinels to name the next master") { try masterPort() != master.port }
            let next = try RESPClient(port: try masterPort())
            try next.command("SET", "c:1", "changed")
            try Patience.wait("the change at the new master") { try client.command("GET", "c:1") == .bulk("changed") }
            try awaitMemory(proxy, client, next)
        }
    }
}
