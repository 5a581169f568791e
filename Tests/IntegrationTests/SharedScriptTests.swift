import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Scripts and the links of other clients") struct SharedScripts {
        private static let oneLink = [
            "--threads", "1", "--redis-shared-links", "1", "--scripts-shared-below", "20ms", "--redis-check-links", "false",
        ]
        /// Runs for ARGV[1] milliseconds.
        private static let script =
            "local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end "
            + "local start = now() while now() - start < tonumber(ARGV[1]) do end return 1"

        @Test("a short one uses the shared link, by both fronts, until it is slow") func shortAndSlow() throws {
            let redis = try RedisServer(["--slowlog-log-slower-than", "0"])
            let proxy = try redis.mastergate(Self.oneLink)
            let (client, http) = (try proxy.resp(), try proxy.http())
            let digest = try #require(client.command("SCRIPT", "LOAD", Self.script).text)
            func isShared(_ call: () throws -> Void) throws -> Bool {
                try call()
                try client.command("INCR", "plain")
                let entries = try redis.client().command("SLOWLOG", "GET", "-1").elements?.compactMap(\.elements) ?? []
                let link = { (name: String) in try #require(entries.first { $0[3].elements?.first?.text == name })[4] }
                return try link("EVALSHA") == link("INCR")
            }
            let byRESP = { _ = try client.command("EVALSHA", digest, "0", "0") }
            let byHTTP = { () throws in #expect(try http.request("GET", "/EVALSHA/\(digest)/0/0").text == #"{"EVALSHA":1}"#) }
            // A user who may not run the proxy's check decides nothing for the others.
            try redis.client().command("ACL", "SETUSER", "ann", "on", ">secret", "+@all", "-eval")
            let (ann, other) = (try proxy.resp(), try #require(client.command("SCRIPT", "LOAD", "return 2").text))
            try ann.command("AUTH", "ann", "secret")
            for _ in 0..<30 { try ann.command("EVALSHA", other, "0") }
            try client.command("PING")
            for call in [byRESP, byHTTP] {
                #expect(try !isShared(call))
                try Patience.wait("the script to be shared") { try isShared(call) }
                #expect(try client.command("EVALSHA", digest, "0", "400") == .integer(1))
            }
        }

        @Test("none is shared on a server that copies line ends into errors") func unsafeServer() throws {
            let server = try FalseServer { words in
                if words.first == "ROLE" { return FalseServer.list(["master"]) }
                return Array((words.contains { $0.hasPrefix("error(") } ? "-ERR Mastergate checks\r\n+line ends\r\n" : "+OK\r\n").utf8)
            }
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let proxy = try MastergateProcess(executable: Program.path, ["--upstream", "127.0.0.1:\(server.port)"] + Self.oneLink, in: folder)
            try proxy.awaitReady()
            let client = try proxy.resp()
            try Patience.wait("the verdict") { try client.command("EVAL", "return 1", "0") == .ok && proxy.log.contains("CVE-2025-67733") }
            withExtendedLifetime((server, folder)) {}
        }

        @Test("a made-up refusal of WATCH leaves no watched key for the next client") func forgedRefusal() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (forger, direct) = (try proxy.resp(), try redis.client())
            try direct.command("SET", "k", "1")
            // The string of 12 bytes swallows both real replies.
            let script = CommandWriter.encode("EVAL", "#!lua \"a\\r\\n-ERR no\\r\\n$12\"\nreturn 1", "0")
            try forger.stream.write(script + CommandWriter.encode("WATCH", "k") + CommandWriter.encode("TYPE", "k"))
            for _ in 0..<3 { _ = try forger.reply() }
            try direct.command("SET", "k", "2")
            let victims = try (0..<8).map { _ in try proxy.resp() }
            for victim in victims { try victim.command("MULTI") }
            for victim in victims { #expect(try victim.command("EXEC") == .array([])) }
        }

        @Test(
            "a reply that a client makes up in an error reaches nobody else, nor does the real one after it",
            arguments: [["FUNCTION", "LOAD", ""], ["SCRIPT", "LOAD", ""], ["EVAL", "", "0"]])
        func forgedReplies(words: [String]) throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (forger, victim) = (try proxy.resp(), try proxy.resp())
            var forged: [UInt8] = []
            CommandWriter.append(words.map { Array(($0.isEmpty ? "#!lua \"a\\r\\n+FORGED\"\nreturn 1" : $0).utf8) }, to: &forged)
            try victim.command("SET", "k", "mine")
            // Both requests wait in the server, so that a shared link would have them one after the other.
            try redis.client().command("CLIENT", "PAUSE", "30")
            try forger.stream.write(forged + CommandWriter.encode("BLPOP", "none", "0.3"))
            #expect(try victim.command("GET", "k") == .bulk("mine"))
            for _ in 0..<2 { _ = try forger.reply() }
            for number in 0..<4 { #expect(try victim.command("EVAL", "return \(number)", "0") == .integer(Int64(number))) }
        }
    }
}
