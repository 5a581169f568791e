import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("What clients of a cluster see of each other") struct ClusterClients {
        private let cluster: RedisCluster
        private let proxy: MastergateProcess

        init() throws {
            cluster = try RedisCluster()
            proxy = try cluster.mastergate()
        }

        @Test("CLIENT LIST shows the proxy's clients, and CLIENT KILL ends only those that it names, for a user who may") func listAndKill() throws {
            let admin = try proxy.resp()
            let others = try (0..<4).map { _ in try proxy.resp() }
            for (number, client) in others.enumerated() { try client.command("CLIENT", "SETNAME", "c\(number)") }
            try others[2].command("SUBSCRIBE", "news")
            let lines = try #require(admin.command("CLIENT", "LIST").text).split(separator: "\n")
            func field(_ name: String, of number: Int) throws -> String {
                let line = try #require(lines.first { $0.contains(" name=c\(number) ") })
                return String(try #require(line.split(separator: " ").first { $0.hasPrefix(name + "=") }).dropFirst(name.count + 1))
            }
            #expect(try lines.count == 5 && field("flags", of: 2) == "P" && field("sub", of: 2) == "1")
            try Patience.wait("INFO to count them") { try admin.command("INFO", "clients").text?.contains("connected_clients:5\r\n") == true }
            #expect(try admin.command("CLIENT", "LIST", "TYPE", "a\r\n+OK") == .error("ERR Unknown client type 'a  +OK'"))

            try admin.command("ACL", "SETUSER", "ann", "on", ">secret", "+@all", "-@dangerous")
            #expect(try others[3].command("AUTH", "ann", "secret") == .ok)
            let id = try field("id", of: 0)
            for words in [["KILL", "ID", id], ["KILL", "TYPE", "normal"], ["UNBLOCK", "1"], ["LIST"]] {
                #expect(try "\(others[3].command((["CLIENT"] + words).map { Array($0.utf8) }))".contains("NOPERM"))
            }

            for (number, filter) in [["ID", id], ["ADDR", try field("addr", of: 1)], ["TYPE", "pubsub"], ["USER", "ann"]].enumerated() {
                #expect(try admin.command("CLIENT", "KILL", filter[0], filter[1]) == .integer(1))
                #expect(throws: (any Error).self) { try others[number].command("PING") }
            }
            #expect(try admin.command("CLIENT", "KILL", "TYPE", "normal") == .integer(0))
            #expect(try admin.command("CLIENT", "KILL", "SKIPME", "no") == .integer(1))
            #expect(throws: (any Error).self) { try admin.command("PING") }
        }

        @Test("MGET is right while a master changes, with a write behind it, and with large values") func manyKeys() throws {
            let client = try proxy.resp()
            let keys = try (0..<RedisCluster.masterCount).map { try cluster.key(of: $0) }
            for number in 0..<300 {
                let value = number == 250 ? String(repeating: "x", count: 600_000) : "\(number)"
                try client.command("MSET", keys[0], value, keys[1], value, keys[2], value)
                if number == 200 { try cluster.failOver(1) }
                try client.send("MGET", keys[2], "none", keys[1], keys[0])
                if number > 290 { try client.send("DEL", keys[1]) }
                #expect(try client.reply() == .array([.bulk(value), .null, .bulk(value), .bulk(value)]))
                if number > 290 { #expect(try client.reply() == .integer(1)) }
            }
        }

        @Test("a client that has closed its side gets all replies") func halfClosed() throws {
            for _ in 0..<12 {
                let client = try proxy.resp()
                try client.stream.write(
                    CommandWriter.encode("MGET", "a", "b") + CommandWriter.encode("PING") + CommandWriter.encode("EVAL", "return 1", "0"))
                client.stream.shutdownWriting()
                #expect(try (0..<3).map { _ in try client.reply() } == [.array([.null, .null]), .simpleString("PONG"), .integer(1)])
            }
        }

        @Test("a write that its node refuses again and again is dropped once its client has left") func leftWhileRefused() throws {
            let (key, node, client) = (try cluster.key(of: 0), try cluster.client(0), try proxy.resp())
            guard case .integer(let slot) = try node.command("CLUSTER", "KEYSLOT", key) else {
                throw IOError("CLUSTER KEYSLOT", detail: "a wrong reply")
            }
            // One key of two has moved, so the node answers TRYAGAIN.
            try client.command("SET", key, "old")
            #expect(try node.command("CLUSTER", "SETSLOT", "\(slot)", "MIGRATING", cluster.id(1)) == .ok)
            try client.send("RENAME", key, key + "2")
            client.stream.shutdownWriting()
            let error = String(decoding: try client.stream.read(), as: UTF8.self)
            // The node may be refusing the write once more just then.
            #expect(error.hasPrefix("-NOMASTER the client closed its sending side") || error.hasPrefix("-UNKNOWN"), "\(error)")
            #expect(try client.stream.read().isEmpty)
            #expect(try node.command("GET", key) == .bulk("old"))
        }

        @Test("scripts follow a moving slot in their order, and an error of their own still ends them") func scriptsFollowASlot() throws {
            let (key, old, new) = (try cluster.key(of: 0), try cluster.client(0), try cluster.client(1))
            guard case .integer(let slot) = try old.command("CLUSTER", "KEYSLOT", key) else {
                throw IOError("CLUSTER KEYSLOT", detail: "a wrong reply")
            }
            // This user may call nothing else that has keys.
            let client = try proxy.resp()
            try client.command("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+eval", "+append", "+mset", "+asking")
            try client.command("AUTH", "ann", "secret")
            try client.command("MSET", key, "", key + "2", "")
            let words = "TRYAGAIN Multiple keys request during rehashing of slot"
            func sendRound() throws {
                try client.send("EVAL", "return redis.call('append', KEYS[1], 'a')", "2", key, key + "2")
                try client.send("EVAL", "redis.call('append', KEYS[1], 'b') return {err = ARGV[1]}", "2", key, key + "2", words)
                try client.send("EVAL", "return redis.call('append', KEYS[1], 'c')", "2", key, key + "2")
            }
            func expectRound(after length: Int64) throws {
                #expect(try (0..<3).map { _ in try client.reply() } == [.integer(length + 1), .error(words), .integer(length + 3)])
            }
            func move(_ key: String) throws {
                #expect(try old.command("MIGRATE", "127.0.0.1", "\(cluster.nodes[1].port)", key, "0", "5000") == .ok)
            }
            #expect(try new.command("CLUSTER", "SETSLOT", "\(slot)", "IMPORTING", cluster.id(0)) == .ok)
            #expect(try old.command("CLUSTER", "SETSLOT", "\(slot)", "MIGRATING", cluster.id(1)) == .ok)
            try move(key)
            try sendRound()
            // Up to Redis 6.2 it is the new node that says TRYAGAIN.
            try Patience.wait("several refusals") {
                try [old, new].contains { try $0.command("INFO", "errorstats").text?.contains(#/TRYAGAIN:count=\d\d/#) == true }
            }
            try move(key + "2")
            try expectRound(after: 0)
            for node in [new, old] { #expect(try node.command("CLUSTER", "SETSLOT", "\(slot)", "NODE", cluster.id(1)) == .ok) }
            try sendRound()
            try expectRound(after: 3)
            #expect(try new.command("GET", key) == .bulk("abcabc"))
        }

        @Test("MONITOR shows neither how a script is loaded everywhere nor how a queued command is tried out") func monitor() throws {
            let proxy = try MastergateProcess(
                executable: Program.path, ["--cluster", "127.0.0.1:\(cluster.nodes[0].port)", "--threads", "1"], in: cluster.folder)
            try proxy.awaitReady()
            let (monitor, client) = (try proxy.resp(), try proxy.resp())
            try monitor.command("MONITOR")
            for node in 0..<RedisCluster.masterCount {
                try Patience.wait("each master to be heard") { try cluster.client(node).command("CLIENT", "LIST").text?.contains("flags=O") == true }
            }
            let commands = [["eval", "return 1", "1", "k"], ["multi"], ["incr", "k"], ["exec"]]
            for words in commands { try client.command(words.map { Array($0.utf8) }) }
            var shown = ""
            try Patience.wait("the last command") {
                shown += try monitor.reply().text ?? ""
                return shown.contains("\"exec\"")
            }
            #expect(commands.allSatisfy { shown.contains($0[0]) } && !["ScripT", "MultI", "DiscarD"].contains { shown.contains($0) }, "\(shown)")
            #expect(!shown.lowercased().contains("script") && !shown.lowercased().contains("discard"), "\(shown)")
            for words in [["multi"], ["incr", "k"], ["incr"]] { try client.command(words.map { Array($0.utf8) }) }
            #expect(try "\(client.command("exec"))".contains("EXECABORT") && client.command("GET", "k") == .bulk("1"))
            try Patience.wait("the aborted transaction") { try monitor.reply().text?.contains("\"exec\"") == true }
        }
    }
}
