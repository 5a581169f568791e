import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// The client ID that HELLO reports, and the commands that take one.
    @Suite("Client IDs") struct ClientNumbers {
        /// Returns the client's ID as reported by HELLO.
        private func greet(_ client: RESPClient, _ words: [String] = [], version: String = "3") throws -> Int64 {
            let facts = try client.command((["HELLO", version] + words).map { Array($0.utf8) })
            guard let elements = facts.elements, let place = elements.firstIndex(where: { $0.text == "id" }),
                case .integer(let id) = elements[place + 1]
            else { return 0 }
            return id
        }

        @Test("HELLO and CLIENT ID report the same ID, however the client logged in")
        func helloAndCLIENTIDReportTheSameID() throws {
            let redis = try RedisServer()
            try redis.client().command("ACL", "SETUSER", "al", "on", ">secret", "~*", "&*", "+@all")
            let proxy = try redis.mastergate()
            for words in [[], ["AUTH", "al", "secret"], ["SETNAME", "app"], ["AUTH", "al", "secret", "SETNAME", "app"]] {
                let client = try proxy.resp()
                let id = try greet(client, words)
                #expect(id > 0 && id < 1 << 53)
                #expect(try client.command("CLIENT", "ID") == .integer(id), "\(words)")
                #expect(try greet(client) == id, "\(words)")
                #expect(try client.command("CLIENT", "ID") == .integer(id), "\(words)")
            }
            // Without HELLO the client has the ID of its connection to Redis.
            let plain = try proxy.resp()
            guard case .integer(let id) = try plain.command("CLIENT", "ID") else { return #expect(Bool(false), "a number") }
            #expect(try plain.command("CLIENT", "INFO").text?.hasPrefix("id=\(id) ") == true)
        }

        @Test("a client can be unblocked and killed by its ID from any thread") func aClientCanBeUnblockedAndKilledByItsIDFromAnyThread() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let others = try (0..<4).map { _ in try proxy.resp() }
            for (index, other) in others.enumerated() {
                let client = try proxy.resp()
                let id = "\(try greet(client))"
                #expect(try other.command("CLIENT", "UNBLOCK", id) == .integer(0))
                try client.send("BLPOP", "none", "0")
                try Patience.wait("it to block") { try other.command("CLIENT", "UNBLOCK", id, index == 0 ? "ERROR" : "TIMEOUT") == .integer(1) }
                #expect(try client.reply() == (index == 0 ? .error("UNBLOCKED client unblocked via CLIENT UNBLOCK") : .null))
                #expect(try client.command("ECHO", "a") == .bulk("a"))
                // A client can be killed even if it has no link of its own.
                #expect(try other.command("CLIENT", "KILL", "ID", id) == .integer(1))
                #expect(throws: (any Error).self) { for _ in 0..<1000 { _ = try client.command("PING") } }
                try Patience.wait("it to be gone") { try other.command("CLIENT", "KILL", "ID", id) == .integer(0) }
            }
            let own = try greet(others[0])
            #expect(try others[0].command("CLIENT", "KILL", "ID", "\(own)") == .integer(0))
            #expect(try others[0].command("PING") == .simpleString("PONG"))
            #expect(try others[0].command("CLIENT", "KILL", "ID", "\(1 << 50)") == .integer(0))
        }

        @Test("a client that kills itself gets the replies it is owed and runs nothing further")
        func aClientThatKillsItselfGetsTheRepliesItIsOwedAndRunsNothingFurther() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            try redis.client().command([Array("SET".utf8), Array("k".utf8), [UInt8](repeating: 0x76, count: 1 << 20)])
            for _ in 0..<5 {
                let client = try proxy.resp()
                let id = "\(try greet(client))"
                for _ in 0..<3 { try client.send("GET", "k") }
                try client.send("CLIENT", "KILL", "ID", id, "SKIPME", "no")
                try client.send("INCR", "never")
                for _ in 0..<3 { #expect(try client.reply().text?.utf8.count == 1 << 20) }
                #expect(try client.reply() == .integer(1))
                #expect(throws: (any Error).self) { try client.reply() }
            }
            #expect(try redis.client().command("EXISTS", "never") == .integer(0))
        }

        @Test("a client that has closed its sending side is still answered") func aClientThatHasClosedItsSendingSideIsStillAnswered() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            for _ in 0..<10 {
                let (client, other) = (try proxy.resp(), try RESPClient(port: proxy.respPort))
                try other.send("CLIENT", "KILL", "ID", "\(try greet(client))")
                other.stream.shutdownWriting()
                #expect(try other.reply() == .integer(1))
            }
        }

        @Test("CLIENT KILL and CLIENT UNBLOCK report NOMASTER after the failover hold")
        func clientKILLAndCLIENTUNBLOCKReportNOMASTERAfterTheFailoverHold() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--failover-hold", "500ms"])
            let (client, other) = (try proxy.resp(), try proxy.resp())
            let id = "\(try greet(client))"
            #expect(try other.command("PING") == .simpleString("PONG"))
            redis.process.kill9()
            try other.awaitLossOfMaster()
            for words in [["CLIENT", "UNBLOCK", id], ["CLIENT", "KILL", "ID", id]] {
                guard case .error(let text) = try other.command(words.map { Array($0.utf8) }) else { return #expect(Bool(false), "refused") }
                #expect(text.hasPrefix("NOMASTER"))
            }
        }

        @Test("clients of another master cannot be killed, unblocked or redirected to") func clientsOfAnotherMasterCannotBeKilled() throws {
            let groups = try (0..<2).map { index in
                try LocalCluster.started {
                    $0.masterName = ["one", "two"][index]
                    ($0.replicaCount, $0.sentinelCount) = (0, 1)
                }
            }
            let twoPort = try FreePort.next()
            let proxy = try MastergateProcess(
                executable: Program.path,
                [
                    "--sentinel", groups.map(\.sentinelList).joined(separator: ","), "--master-name", "one,two", "--threads", "2", "--listen",
                    "two=127.0.0.1:\(twoPort)",
                ], in: groups[0].folder)
            try proxy.awaitReady()
            let (client, other) = (try RESPClient(port: twoPort), try proxy.resp())
            let id = "\(try greet(client))"
            #expect(try client.command("CLIENT", "ID") == .integer(Int64(id) ?? 0))
            #expect(try other.command("CLIENT", "KILL", "ID", id) == .integer(0))
            guard case .error = try other.command("CLIENT", "TRACKING", "ON", "REDIRECT", id) else { return #expect(Bool(false), "refused") }
            try client.send("BLPOP", "none", "0.3")
            for _ in 0..<10 { #expect(try other.command("CLIENT", "UNBLOCK", id) == .integer(0)) }
            #expect(try client.reply() == .null)
            #expect(try client.command("PING") == .simpleString("PONG"))
        }

        @Test("a user who lacks the right in Redis cannot kill or unblock clients") func aUserWhoLacksTheRightInRedisCannotKillOrUnblockClients()
            throws
        {
            let redis = try RedisServer()
            try redis.client().command("ACL", "SETUSER", "al", "on", ">secret", "~*", "+@all", "-client|kill", "-client|unblock")
            let proxy = try redis.mastergate()
            let (client, other) = (try proxy.resp(), try proxy.resp())
            let id = "\(try greet(client))"
            #expect(try other.command("AUTH", "al", "secret") == .ok)
            for words in [["CLIENT", "KILL", "ID", id], ["CLIENT", "UNBLOCK", id]] {
                guard case .error(let text) = try other.command(words.map { Array($0.utf8) }) else { return #expect(Bool(false), "refused") }
                #expect(text.hasPrefix("NOPERM"))
            }
            #expect(try client.command("PING") == .simpleString("PONG"))
        }

        @Test("invalidation messages are redirected to the client with the given ID")
        func invalidationMessagesAreRedirectedToTheClientWithTheGivenID() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let (listener, client) = (try proxy.resp(), try proxy.resp())
            let id = try greet(listener, version: "2")
            guard case .error = try client.command("CLIENT", "TRACKING", "ON", "REDIRECT", "\(id)") else {
                return #expect(Bool(false), "it has not asked for its id")
            }
            #expect(try listener.command("CLIENT", "ID") == .integer(id))
            #expect(try listener.command("SUBSCRIBE", "__redis__:invalidate").elements?.count == 3)
            try Patience.wait("all threads to know") { try client.command("CLIENT", "TRACKING", "ON", "REDIRECT", "\(id)") == .ok }
            #expect(try client.command("GET", "k") == .null)
            #expect(try redis.client().command("SET", "k", "v") == .ok)
            #expect(try listener.reply() == .array([.bulk("message"), .bulk("__redis__:invalidate"), .array([.bulk("k")])]))
        }
    }
}
