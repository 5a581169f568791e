import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("A mirror gets only what has run") struct Mirrored {
        private let (main, mirror): (RedisServer, RedisServer)
        private let proxy: MastergateProcess

        init() throws {
            (main, mirror) = (try RedisServer(), try RedisServer())
            let pools = "pools:\n  main: {servers: [\"127.0.0.1:\(main.port)\"]}\n  copy: {servers: [\"127.0.0.1:\(mirror.port)\"]}\n"
            let file = try main.folder.write(pools + "routes:\n  - {pool: main, mirrors: [{pool: copy}]}\n", to: "mirror.yaml")
            proxy = try MastergateProcess(executable: Program.path, ["--config", file, "--threads", "1"], in: main.folder)
            try proxy.awaitReady()
        }

        private func isError(_ reply: ReplyValue, _ word: String) -> Bool { if case .error(let text) = reply { text.hasPrefix(word) } else { false } }

        /// Returns the mirror's keys, once it has all that `client` has sent.
        private func mirroredKeys(after client: RESPClient) throws -> Set<String> {
            #expect(try client.command("SET", "own:last", "1") == .ok)
            let direct = try mirror.client()
            try Patience.wait("the mirror to have the last write") { try direct.command("DEL", "own:last") == .integer(1) }
            return Set(try direct.command("KEYS", "*").elements?.compactMap(\.text) ?? [])
        }

        @Test("a script cannot do more there than its user may", arguments: [true, false]) func rights(mirrorKnowsUser: Bool) throws {
            for server in mirrorKnowsUser ? [main, mirror] : [main] {
                #expect(try server.client().command("ACL", "SETUSER", "app", "on", ">word", "~own:*", "+@all", "-flushall") == .ok)
            }
            try mirror.client().command("SET", "kept", "1")
            let client = try proxy.resp()
            #expect(try client.command("AUTH", "app", "word") == .ok)
            let sly = "redis.pcall('flushall') redis.pcall('set', 'other', 1) return redis.call('incr', 'own:script')"
            #expect(try client.command("EVAL", sly, "0") == .integer(1))
            #expect(try isError(client.command("MSET", "own:a", "1", "other", "1"), "NOPERM"))
            #expect(try client.command("SET", "own:b", "1") == .ok)
            #expect(try mirroredKeys(after: client) == (mirrorKnowsUser ? ["kept", "own:b", "own:script"] : ["kept", "own:b"]))
        }

        @Test("what has failed is left out, but not a script that has written before its own error") func failures() throws {
            let direct = try main.client()
            try direct.command("SET", "text", "v")
            let client = try proxy.resp()
            #expect(try isError(client.command("RPUSH", "text", "x"), "WRONGTYPE"))
            for words in [["MULTI"], ["RPUSH", "text", "x"], ["SET", "queued", "1"]] { try client.command(words.map { Array($0.utf8) }) }
            #expect(try client.command("EXEC").elements?.last == .ok)
            #expect(try client.command("EVAL", "redis.call('set', KEYS[1], 1) return {err='SOLD out'}", "1", "begun") == .error("SOLD out"))
            try direct.command("CONFIG", "SET", "maxmemory", "1")
            #expect(try isError(client.command("SET", "full", "1"), "OOM"))
            try direct.command("CONFIG", "SET", "maxmemory", "0")
            #expect(try mirroredKeys(after: client) == ["queued", "begun"])
        }

        @Test("it gets what has run for a client that has left before the replies came") func leaving() throws {
            let (direct, copy) = (try main.client(), try mirror.client())
            var client: RESPClient? = try proxy.resp()
            for _ in 0..<200 { try client?.command("INCR", "n") }
            // The client does not read this reply, so its close is a reset.
            try client?.send("INCR", "n")
            try Patience.wait("the unread reply") { try copy.command("GET", "n") == .bulk("201") }
            main.process.signal(SIGSTOP)
            let before = try proxy.metric("mastergate_commands_total") ?? 0
            try client?.send("INCR", "n")
            try proxy.awaitCommands(before + 1)
            client = nil
            try Patience.wait("the client to be gone") { try proxy.metric("mastergate_client_connections") == 0 }
            main.process.signal(SIGCONT)
            try Patience.wait("both to have the last write") { try [direct, copy].allSatisfy { try $0.command("GET", "n") == .bulk("202") } }
        }
    }
}
