import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Whatever a client does on its connection, no trace of it is left on a link that another client gets. The program under
    /// test is a debug build, which checks each link with CLIENT INFO before it is lent again.
    @Suite("Clean links") struct CleanLinks {
        /// Commands that would stop or demote the test's own server, or make it connect to another host.
        private static let left: Set<String> = ["shutdown", "replicaof", "slaveof", "migrate"]
        /// Forms that Redis accepts, at least in part. They are tested in addition to every row of the table with none, enough
        /// and too many arguments.
        private static let accepted: [[String]] = [
            ["SELECT", "5"], ["HELLO", "3"], ["HELLO", "2", "AUTH", "alice", "pw"], ["HELLO", "3", "AUTH", "alice", "pw", "SETNAME", "bad name"],
            ["HELLO", "3", "SETNAME", "x", "FOO"], ["AUTH", "alice", "pw"], ["AUTH", "alice", "no"], ["CLIENT", "SETNAME", "x"],
            ["CLIENT", "REPLY", "OFF"],
            ["CLIENT", "REPLY", "SKIP"], ["CLIENT", "TRACKING", "ON", "BCAST"], ["CLIENT", "NO-EVICT", "ON"], ["CLIENT", "NO-TOUCH", "ON"],
            ["CLIENT", "PAUSE", "1", "WRITE"], ["CLIENT", "SETINFO", "LIB-NAME", "x"], ["CLIENT", "REPLY\0", "OFF"], ["CLIENT", "REPLY", "OFF\0"],
            ["SUBSCRIBE", "a", "b"], ["PSUBSCRIBE", "a*"], ["SSUBSCRIBE", "s"], ["DISCARD", "x"], ["SCRIPT", "DEBUG", "YES"],
            ["EVAL", "return redis.call('select', 5)", "0"],
            ["EVAL", "return redis.status_reply('QUEUED')", "0"], ["XREAD", "BLOCK", "1", "STREAMS", "s", "$"], ["BLPOP", "l", "0.001"], ["NOSUCH"],
            ["MONITOR"], ["MIGRATE", "127.0.0.1", "1", "absent", "0", "1"],
        ]

        /// A server, or a cluster of one node, behind Mastergate.
        final class Target {
            let redis: RedisServer
            let proxy: MastergateProcess

            init(isCluster: Bool) throws {
                redis = try RedisServer(isClusterNode: isCluster)
                let direct = try redis.client()
                try direct.command("ACL", "SETUSER", "alice", "on", ">pw", "+@all", "~*", "&*")
                let options = ["--threads", "1", "--redis-named-links", "2"]
                guard isCluster else {
                    proxy = try redis.mastergate(options)
                    return
                }
                try direct.command("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
                try Patience.wait("the cluster") { try direct.command("CLUSTER", "INFO").text?.contains("cluster_state:ok") == true }
                proxy = try MastergateProcess(executable: Program.path, ["--cluster", "127.0.0.1:\(redis.port)"] + options, in: redis.folder)
                try proxy.awaitReady()
            }
        }

        /// Tries each command in all `wayCount` ways. With a wrong number of arguments it cannot run, so it gets one way, in turn.
        private static func forEachCommand(wayCount: Int, _ send: (_ command: [String], _ way: Int) throws -> Void) throws {
            var runnable = accepted
            var malformed: [[String]] = []
            CommandTable.standard.forEachRow { name, place in
                guard !left.contains(name) else { return }
                let words = name.split(separator: "|").map { $0.uppercased() }
                let arity = CommandTable.standard[place].arity
                let enough = max(0, abs(arity) - words.count)
                for count in Set([0, enough, enough + 9]).sorted() {
                    let command = words + Array(repeating: "1", count: count)
                    if count == enough || (count > enough && arity < 0) { runnable.append(command) } else { malformed.append(command) }
                }
            }
            for command in runnable { for way in 0..<wayCount { try send(command, way) } }
            for (turn, command) in malformed.enumerated() { try send(command, turn % wayCount) }
        }

        @Test("every RESP command leaves its link clean, also in front of a cluster", arguments: [false, true])
        func everyRESPCommandLeavesItsLinkClean(isCluster: Bool) throws {
            let target = try Target(isCluster: isCluster)
            try Self.forEachCommand(wayCount: isCluster ? 5 : 4) { command, way in
                switch way {
                case 0: try say([command], target.proxy)
                case 1, 2: try say([["MULTI"], command, ["EXEC"]], target.proxy, oneByOne: way == 2)
                case 3: try say([["MULTI"], ["DISCARD", "x"], command, ["EXEC"], ["EVAL", "return 1", "0"]], target.proxy)
                default: try say([["WATCH", "k"], command], target.proxy)
                }
            }
            try expectClean(target)
        }

        @Test("every command over HTTP and WebSockets leaves its link clean") func everyCommandOverHTTPAndWebSocketsLeavesItsLinkClean() throws {
            let target = try Target(isCluster: false)
            try Self.forEachCommand(wayCount: 4) { command, way in
                let words = command.map { "\"\($0 == "OFF\0" || $0 == "REPLY\0" ? String($0.dropLast()) + "\\u0000" : $0)\"" }.joined(separator: ",")
                switch way {
                case 0: try ask("/multi-exec", "[[\(words)]]", target.proxy)
                case 1: try ask("/multi-exec", "[[\"DISCARD\"],[\(words)],[\"GET\",\"k\"]]", target.proxy)
                case 2: try ask("/pipeline", "[[\(words)]]", target.proxy)
                default: try sayOverWebSocket("[\(words)]", target.proxy)
                }
            }
            try expectClean(target)
        }

        /// Sends requests over a connection of their own, which is closed once all are answered or nothing arrives for a while.
        private func say(_ requests: [[String]], _ proxy: MastergateProcess, oneByOne: Bool = false) throws {
            let client = try proxy.resp(timeoutMilliseconds: 15)
            for request in requests {
                try client.send(request.map { Array($0.utf8) })
                if oneByOne { _ = try? client.reply() }
            }
            guard !oneByOne else { return }
            try? { for _ in requests { _ = try client.reply() } }()
        }

        private func ask(_ path: String, _ body: String, _ proxy: MastergateProcess) throws {
            let client = try proxy.http(timeoutMilliseconds: 25)
            _ = try? client.request("POST", path, body: Array(body.utf8))
        }

        private func sayOverWebSocket(_ text: String, _ proxy: MastergateProcess) throws {
            let client = try proxy.http(timeoutMilliseconds: 15)
            try client.send(
                "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                    + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
            guard (try? client.response(hasBody: false))?.status == 101 else { return }
            let count = text.utf8.count
            var frame: [UInt8] = count < 126 ? [0x81, 0x80 | UInt8(count)] : [0x81, 0xFE, UInt8(count >> 8), UInt8(count & 0xFF)]
            frame += [0, 0, 0, 0] + Array(text.utf8)
            try client.send(bytes: frame)
            _ = try? client.readSome()
        }

        /// Expects that no link was returned in a changed state and that all idle links are as good as new.
        private func expectClean(_ target: Target) throws {
            let (redis, proxy) = (target.redis, target.proxy)
            do {
                try Patience.wait("every client to have left") { try proxy.metric("mastergate_client_connections") ?? 0 == 0 }
            } catch {
                let (clients, links) = (try? proxy.resp().command("CLIENT", "LIST"), try? redis.client().command("CLIENT", "LIST"))
                Issue.record("\(error)\nclients: \(clients?.text ?? "no answer")\nlinks: \(links?.text ?? "no answer")\n\(proxy.log.suffix(3000))")
            }
            #expect(try proxy.metric("mastergate_upstream_errors_total{kind=\"unclean\"}") ?? 0 == 0)
            #expect(
                !proxy.log.contains("has left state on"),
                "\(proxy.log.split(separator: "\n").first { $0.contains("has left state on") } ?? "")")
            let direct = try redis.client()
            try Patience.wait("links to be as new") { try Self.unclean(direct).isEmpty }
            #expect(try proxy.resp().command("ACL", "WHOAMI") == .bulk("default"))
        }

        /// Returns the connections to Redis whose state differs in more than the database and the protocol version.
        private static func unclean(_ direct: RESPClient) throws -> [String] {
            let own = try direct.command("CLIENT", "ID")
            guard case .integer(let id) = own, let list = try direct.command("CLIENT", "LIST").text else { return ["no list"] }
            return list.split(separator: "\n").map(String.init).filter { line in
                guard !line.hasPrefix("id=\(id) ") else { return false }
                return !line.contains(" name= ") || !line.contains(" flags=N ") || !line.contains(" user=default ")
                    || !line.contains(" sub=0 psub=0 ")
                    || !line.contains(" multi=-1 ")
            }
        }
    }
}
