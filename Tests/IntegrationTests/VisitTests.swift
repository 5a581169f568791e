import EventLoop
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// With two threads, every second client belongs to the second one, and visits the first while it is busy.
    @Suite("Clients that another thread serves") struct Visits {
        private static let eager = ["--thread-fill", "100"]

        /// Repeats `work` until the proxy has `count` guests.
        private func awaitGuests(_ count: Int, _ proxy: MastergateProcess, _ work: () throws -> Void) throws {
            var failure: (any Error)?
            try Patience.wait("\(count) guests") {
                let end = MonotonicClock.nowMilliseconds() + 100
                do { while MonotonicClock.nowMilliseconds() < end { try work() } } catch { failure = error }
                return try failure != nil || proxy.metric("mastergate_loop_guests") == count
            }
            if let failure { throw failure }
        }

        private func gather(_ clients: [RESPClient], _ proxy: MastergateProcess) throws {
            try awaitGuests(clients.count / 2, proxy) { for client in clients { try client.command("GET", "k") } }
        }

        private func encoded(_ requests: [[String]]) -> [UInt8] {
            requests.reduce(into: []) { CommandWriter.append($1.map { Array($0.utf8) }, to: &$0) }
        }

        private func reload(_ text: String, _ proxy: MastergateProcess, _ redis: RedisServer) throws {
            try redis.folder.write(text, to: "m.yaml")
            #expect(try Program.run(["reload", "--admin", "127.0.0.1:\(proxy.adminPort)"], in: redis.folder).code == 0)
        }

        @Test("a client keeps its user, database, protocol and id, also if its password has changed") func stateIsKept() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            for user in ["a", "b"] { try direct.command("ACL", "SETUSER", user, "on", ">pw", "~k", "~\(user)", "+@all") }
            let proxy = try redis.mastergate(Self.eager)
            // The two loops number the users in opposite order.
            let users = ["a", "b", "b", "a"]
            let clients = try users.map { _ in try proxy.resp() }
            let greetings = try zip(clients, users).map { try $0.command("HELLO", "3", "AUTH", $1, "pw") }
            for client in clients { try client.command("SELECT", "2") }
            try gather(clients, proxy)
            try direct.command("ACL", "SETUSER", "a", "resetpass", ">other")
            for (client, user) in zip(clients, users) {
                #expect(try client.command("HSET", user, "f", "v").text == nil)
                #expect("\(try client.command("HGETALL", user))".hasPrefix("map"))
                #expect("\(try client.command("GET", user == "a" ? "b" : "a"))".contains("NOPERM"))
            }
            #expect(try proxy.metric("mastergate_loop_guests") == 2)
            #expect(try direct.command("DBSIZE") == .integer(0))
            #expect(try clients[1].command("HELLO", "3") == greetings[1])
            #expect(try proxy.metric("mastergate_loop_guests") == 1)
        }

        @Test("a client is still logged in at home after Redis's idle timeout and a change of its password") func homeLinkIsKept() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            try direct.command("ACL", "SETUSER", "a", "on", ">pw", "~*", "+get")
            let proxy = try redis.mastergate(Self.eager)
            let clients = try (0..<2).map { _ in try proxy.resp() }
            for client in clients { try client.command("AUTH", "a", "pw") }
            try gather(clients, proxy)
            try direct.command("ACL", "SETUSER", "a", "resetpass", ">other")
            try direct.command("CONFIG", "SET", "timeout", "1")
            try Patience.wait("Redis to close idle connections") {
                try gather(clients, proxy)
                return !BlockingStream.readable([direct.stream], waitMilliseconds: 0).isEmpty
            }
            // An empty line is handled at home.
            try clients[1].stream.write(Array("\r\n".utf8))
            #expect(try clients[1].command("GET", "k") == .null)
            #expect(try proxy.metric("mastergate_loop_guests") == 0)
        }

        @Test("a pipeline that needs the client's home in its midst keeps its order, also with TLS and a closed side", arguments: [false, true])
        func pipeline(isSecure: Bool) throws {
            let front = try SecureFront(Self.eager)
            let clients = try (0..<2).map { _ in try isSecure ? front.client() : front.proxy.resp() }
            try gather(clients, front.proxy)
            let counts = Array(repeating: ["INCR", "n"], count: 3000)
            try clients[1].stream.write(encoded(counts + [["SELECT", "1"]] + counts))
            clients[1].stream.shutdownWriting()
            let numbers = (1...3000).map { ReplyValue.integer($0) }
            #expect(try (0..<6001).map { _ in try clients[1].reply() } == numbers + [.ok] + numbers)
            try Patience.wait("the client to be gone") { try front.proxy.metric("mastergate_client_connections{listener=\"resp\"}") == 1 }
        }

        @Test("replies that the client has not read go home with it", arguments: [false, true]) func unreadOutput(isSecure: Bool) throws {
            let front = try SecureFront(Self.eager)
            let clients = try (0..<2).map { _ in try isSecure ? front.client() : front.proxy.resp() }
            let value = String(repeating: "0123456789", count: 800_000)
            try front.redis.client().command("SET", "large", value)
            try gather(clients, front.proxy)
            try clients[1].stream.write(encoded([["GET", "large"], ["WATCH", "k"], ["ECHO", "end"]]))
            let isWhole = try (0..<3).map { _ in try clients[1].reply() } == [.bulk(value), .ok, .bulk("end")]
            #expect(isWhole)
        }

        @Test("nothing runs for a guest that was killed by its id") func killed() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.eager)
            let clients = try (0..<2).map { _ in try proxy.resp() }
            let facts = try #require(try clients[1].command("HELLO", "2").elements)
            guard case .integer(let id)? = facts.drop(while: { $0.text != "id" }).dropFirst().first else { throw IOError("HELLO", detail: "no id") }
            try gather(clients, proxy)
            #expect(try clients[0].command("CLIENT", "KILL", "ID", "\(id)") == .integer(1))
            #expect(throws: (any Error).self) { try clients[1].command("SET", "late", "1") }
            #expect(try clients[0].command("EXISTS", "late") == .integer(0))
        }

        @Test("requests in two segments survive when a reload sends all guests home and changes the password") func sentHome() throws {
            let redis = try RedisServer()
            try redis.folder.write("thread_fill: 100", to: "m.yaml")
            let proxy = try redis.mastergate(["--config", "\(redis.folder.path)/m.yaml"])
            let clients = try (0..<2).map { _ in try proxy.resp() }
            try gather(clients, proxy)
            let web = try (0..<2).map { _ in try proxy.http() }
            try awaitGuests(2, proxy) {
                for client in clients { try client.command("GET", "k") }
                for client in web { _ = try client.get("/GET/k") }
            }
            let request = encoded([["INCR", "n"]])
            try clients[1].stream.write(Array(request[..<9]))
            try web[1].send("GET /INCR/n.txt HTTP/1.1\r\nAuthorization: Basic OnB3\r\nHo")
            try reload("thread_fill: 0\nclient: {password: pw}", proxy, redis)
            try Patience.wait("the Redis client to be home") { try proxy.metric("mastergate_loop_guests") == 1 }
            try clients[1].stream.write(Array(request[9...]))
            #expect(try clients[1].reply() == .integer(1))
            try web[1].send("st: localhost\r\n\r\nGET /INCR/n HTTP/1.1\r\nHost: localhost\r\n\r\n")
            #expect(try web[1].response().text == "2")
            #expect(try web[1].response().status == 401)
            #expect(try proxy.metric("mastergate_loop_guests") == 0)
        }

        @Test("a guest whose link is lost has its read run again, and hears that its write is unknown") func lostLink() throws {
            let redis = try RedisServer()
            let (proxy, direct) = (try redis.mastergate(Self.eager), try redis.client())
            let clients = try (0..<2).map { _ in try proxy.resp() }
            try direct.command("SET", "k", "v")
            try gather(clients, proxy)
            try direct.command("CLIENT", "PAUSE", "10000", "WRITE")
            try clients[1].stream.write(encoded([["INCR", "n"], ["GET", "k"]]))
            try Patience.wait("the write to be held") { try direct.command("INFO", "clients").text?.contains("blocked_clients:1") == true }
            try direct.command("CLIENT", "KILL", "TYPE", "normal")
            try direct.command("CLIENT", "UNPAUSE")
            #expect("\(try clients[1].reply())".contains("UNKNOWN"))
            #expect(try clients[1].reply() == .bulk("v"))
            #expect(try clients[1].command("INCR", "n") == .integer(1))
        }

        @Test("guests that leave are counted once, and the others do not hold up the end") func ending() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.eager + ["--drain-timeout", "60s"])
            var web = try (0..<4).map { _ in try proxy.http() }
            try awaitGuests(2, proxy) { for client in web { _ = try client.get("/GET/k") } }
            #expect(try proxy.metric("mastergate_client_connections{listener=\"http\"}") == 4)
            web = []
            try Patience.wait("no web client") { try proxy.metric("mastergate_client_connections{listener=\"http\"}") == 0 }
            let clients = try (0..<4).map { _ in try proxy.resp() }
            try gather(clients, proxy)
            proxy.process.signal(SIGTERM)
            withExtendedLifetime(clients) { #expect(proxy.process.wait(milliseconds: 10_000)) }
        }
    }
}
