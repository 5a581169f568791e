import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Workers at a busy queue") struct BusyQueues {
        private static let oneLink = ["--threads", "1", "--redis-shared-links", "1"]
        private static let pop = ["BRPOP", "urgent", "jobs", "0"]

        private func calls(of command: String, at direct: RESPClient) throws -> Int {
            let line = try direct.command("INFO", "commandstats").text?.split(separator: "cmdstat_\(command):calls=").dropFirst().first
            return line.flatMap { Int($0.prefix { $0 != "," }) } ?? 0
        }

        private func run(_ words: [String], by client: RESPClient) throws -> ReplyValue { try client.command(words.map { Array($0.utf8) }) }
        private func job(_ text: String) -> ReplyValue { .array([.bulk("jobs"), .bulk(text)]) }

        /// Lets the worker take jobs until one of its pops was tried on the shared link. The queue is empty afterwards.
        private func warm(_ worker: RESPClient, _ direct: RESPClient, push: [String] = ["LPUSH", "jobs", "x"], pop: [String] = pop) throws {
            var inRow = 0
            try Patience.wait("pops on the shared link") {
                for _ in 0..<20 where inRow < 2 {
                    let before = try calls(of: "exec", at: direct)
                    _ = try run(push, by: direct)
                    #expect(try run(pop, by: worker).errorText == nil)
                    inRow = try calls(of: "exec", at: direct) > before ? inRow + 1 : 0
                }
                return inRow == 2
            }
        }

        private func awaitBlocked(_ count: Int, _ direct: RESPClient) throws {
            try Patience.wait("blocked clients") { try direct.command("INFO", "clients").text?.contains("blocked_clients:\(count)\r") == true }
        }

        @Test(
            "a pop on the shared link is answered as a direct one",
            arguments: ["2", "3"],
            [
                ["LPUSH jobs x", "BLPOP urgent jobs 1.5"], ["LPUSH jobs x", "BRPOPLPUSH jobs taken 0"],
                ["LPUSH jobs x", "BLMOVE jobs taken LEFT RIGHT 1"],
                ["XADD stream * a b", "XREADGROUP GROUP block c COUNT 1 BLOCK 0 STREAMS stream >"],
            ])
        func asDirect(version: String, lines: [String]) throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (worker, direct, twin) = (try proxy.resp(), try redis.client(), try redis.client())
            let (push, pop) = (lines[0].split(separator: " ").map(String.init), lines[1].split(separator: " ").map(String.init))
            try direct.command("XGROUP", "CREATE", "stream", "block", "$", "MKSTREAM")
            for client in [worker, twin] { try client.command("HELLO", version) }
            try warm(worker, direct, push: push, pop: pop)
            for value in ["-short", String(repeating: "long", count: 200_000)] {
                let answers = try [worker, twin].map { client in
                    try direct.command("DEL", "stream")
                    try direct.command("XGROUP", "CREATE", "stream", "block", "$", "MKSTREAM")
                    _ = try run(push.dropLast().map { $0 == "*" ? "1-1" : $0 } + [value], by: direct)
                    return try run(pop, by: client)
                }
                #expect(answers[0] == answers[1])
            }
        }

        @Test("at an empty queue the pop blocks alone, ahead of the worker's next commands") func emptyQueue() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (worker, other, direct) = (try proxy.resp(), try proxy.resp(), try redis.client())
            try warm(worker, direct)
            try worker.stream.write(CommandWriter.encode(Self.pop.map { Array($0.utf8) }) + CommandWriter.encode("INCR", "done"))
            try awaitBlocked(1, direct)
            #expect(try other.command("INCR", "done") == .integer(1))
            try other.command("LPUSH", "jobs", "late")
            #expect(try [worker.reply(), worker.reply()] == [job("late"), .integer(2)])
            let trials = try calls(of: "exec", at: direct)
            for _ in 0..<3 { #expect(try worker.command("BRPOP", "jobs", "0.01").elements == nil) }
            #expect(try calls(of: "exec", at: direct) == trials)
        }

        @Test("errors are those of the pop alone") func errors() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (worker, direct) = (try proxy.resp(), try redis.client())
            try direct.command("SET", "text", "x")
            for wrong in [["BRPOP", "jobs", "-1"], ["BRPOP", "jobs", "1.2.3"], ["BRPOP", "text", "0"]] {
                try warm(worker, direct)
                try direct.command("LPUSH", "jobs", "kept")
                #expect(try run(wrong, by: worker) == run(wrong, by: direct))
                #expect(try direct.command("RPOP", "jobs") == .bulk("kept"))
            }
            try warm(worker, direct)
            try direct.command("LPUSH", "jobs", "frees memory")
            try direct.command("CONFIG", "SET", "maxmemory", "1")
            #expect(try run(Self.pop, by: worker) == job("frees memory"))
        }

        @Test("a user without MULTI gets each job once, and holds up nobody", arguments: ["multi", "exec"], [true, false])
        func withoutRight(command: String, isRevokedLater: Bool) throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (first, second, direct) = (try proxy.resp(), try proxy.resp(), try redis.client())
            try direct.command("ACL", "SETUSER", "worker", "on", ">a-password", "~*", "+@all")
            for worker in [first, second] {
                try worker.command("AUTH", "worker", "a-password")
                if isRevokedLater { try warm(worker, direct) }
            }
            try direct.command("ACL", "SETUSER", "worker", "-\(command)")
            try first.send("BRPOP", "urgent", "0")
            for number in 0..<40 {
                try direct.command("LPUSH", "jobs", "\(number)")
                #expect(try run(Self.pop, by: second) == job("\(number)"))
            }
            try direct.command("LPUSH", "urgent", "x")
            #expect(try first.reply() == .array([.bulk("urgent"), .bulk("x")]))
        }

        @Test(
            "workers that leave in a pause take no job", arguments: ["WRITE", "ALL"],
            [pop.joined(separator: " "), "BRPOPLPUSH jobs taken 0", "BLMOVE jobs taken LEFT RIGHT 0"])
        func leavingInPause(mode: String, line: String) throws {
            let pop = line.split(separator: " ").map(String.init)
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (leaving, staying, direct) = ([try proxy.resp(), try proxy.resp()], try proxy.resp(), try redis.client())
            for worker in leaving { try warm(worker, direct, pop: pop) }
            try direct.command("DEL", "taken")
            try staying.command("SET", "key", "1")
            try direct.command("RPUSH", "jobs", "a", "b", "c")
            try direct.command("CLIENT", "PAUSE", "1500", mode)
            try staying.send("INCR", "key")
            for worker in leaving {
                try worker.send(pop.map { Array($0.utf8) })
                worker.stream.shutdownWriting()
            }
            for worker in leaving { #expect((try? worker.reply())?.elements == nil) }
            #expect(try staying.reply() == .integer(2))
            try Patience.wait("the jobs") { try direct.command("LRANGE", "jobs", "0", "-1") == .array([.bulk("a"), .bulk("b"), .bulk("c")]) }
            #expect(try direct.command("EXISTS", "taken") == .integer(0))
        }

        @Test("a user who could not put a job back never pops on the shared link") func withoutPush() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (worker, direct) = (try proxy.resp(), try redis.client())
            try direct.command("ACL", "SETUSER", "worker", "on", ">a-password", "~*", "+@all", "-rpush")
            try worker.command("AUTH", "worker", "a-password")
            try warm(worker, direct, pop: ["BLPOP", "jobs", "0"])
            let trials = try calls(of: "exec", at: direct)
            for number in 0..<200 {
                try direct.command("LPUSH", "jobs", "\(number)")
                #expect(try run(Self.pop, by: worker) == job("\(number)"))
            }
            #expect(try calls(of: "exec", at: direct) == trials)
            #expect(try direct.command("DBSIZE") == .integer(0))
        }

        @Test("a lost link ends a tried pop as it ends a blocked one") func lostLink() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (worker, direct) = (try proxy.resp(), try redis.client())
            try warm(worker, direct)
            try direct.command("CLIENT", "PAUSE", "60000", "WRITE")
            try worker.send(Self.pop.map { Array($0.utf8) })
            try awaitBlocked(1, direct)
            try direct.command("CLIENT", "KILL", "TYPE", "normal")
            #expect(throws: (any Error).self) { try worker.reply() }
        }
    }
}
