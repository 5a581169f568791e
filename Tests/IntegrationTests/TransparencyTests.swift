import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Transparency") struct Transparency {
        private static let clientCount = 40

        /// Returns all bytes received up to the script's last reply.
        private func replies(_ client: RESPClient, _ label: String) throws -> [UInt8] {
            var received: [UInt8] = []
            while !received.suffix(RandomScript.ending.count).elementsEqual(RandomScript.ending) {
                let more = try client.stream.read()
                guard !more.isEmpty else { throw IOError(label, detail: "closed after …\(String(decoding: received.suffix(200), as: UTF8.self))") }
                received += more
            }
            return received
        }

        /// Returns the replies without the connection IDs in them, which differ from server to server.
        private func comparable(_ replies: [UInt8]) -> [UInt8] {
            let marker = Array("$2\r\nid\r\n:".utf8)
            var kept: [UInt8] = []
            var index = 0
            while index < replies.count {
                kept.append(replies[index])
                index += 1
                guard kept.last == marker.last, kept.count >= marker.count, kept.suffix(marker.count).elementsEqual(marker) else { continue }
                while index < replies.count, replies[index] != 13 { index += 1 }
            }
            return kept
        }

        private func direct(_ scripts: [RandomScript]) throws -> [[UInt8]] {
            let redis = try RedisServer()
            return try scripts.map { script in
                let client = try RESPClient(port: redis.port, timeoutMilliseconds: 20_000)
                try client.stream.write(script.bytes)
                return try replies(client, "direct")
            }
        }

        /// Connects, sends part of a script and disconnects in the middle.
        private func vandalize(_ proxy: MastergateProcess, _ random: inout SplitMix) throws {
            let vandal = try proxy.resp()
            let script = RandomScript(seed: 7, client: 1000 + random.next(below: 1000), commandCount: 20)
            try vandal.stream.write(Array(script.bytes.prefix(1 + random.next(below: script.bytes.count))))
        }

        /// Redis confirms subscriptions by pushes, even to a client that has silenced its replies. So a confirmation can arrive while
        /// the reply to another request is awaited.
        @Test("Confirmations of silenced subscriptions are passed on as Redis sends them") func silencedSubscriptions() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--threads", "1"])
            for commands in [
                ["SUBSCRIBE x", "SUBSCRIBE"], ["SUBSCRIBE x", "UNSUBSCRIBE"], ["PSUBSCRIBE x y", "PSUBSCRIBE"], ["SSUBSCRIBE x", "SSUBSCRIBE"],
                ["MULTI", "CLIENT REPLY ON", "CLIENT REPLY ON", "GET a", "EXEC", "RESET", "HELLO 3"], ["UNSUBSCRIBE", "UNSUBSCRIBE"],
                ["SUBSCRIBE x y", "SUBSCRIBE p q"], ["SUBSCRIBE x y", "UNSUBSCRIBE p"],
            ] {
                try expectSameReplies(["HELLO 3", "CLIENT REPLY SKIP"] + commands, redis, proxy)
            }
        }

        /// Without a reply, nothing tells whether the server accepted a command that changes how later replies look.
        @Test("a command without a reply that changes the form of later ones loses none of them, nor does RESET after it", arguments: [false, true])
        func silencedChanges(isCluster: Bool) throws {
            let redis = try RedisServer()
            let cluster = isCluster ? try RedisCluster() : nil
            let proxy = try cluster?.mastergate() ?? redis.mastergate(["--threads", "1"])
            for commands in [
                ["CLIENT REPLY SKIP", "HELLO 3", "UNSUBSCRIBE c", "PING"], ["CLIENT REPLY SKIP", "HELLO 3", "GET x"],
                ["CLIENT REPLY OFF", "HELLO 3", "CLIENT REPLY ON", "SUBSCRIBE c", "GET x"], ["SUBSCRIBE c", "CLIENT REPLY SKIP", "RESET", "GET x"],
                ["CLIENT REPLY SKIP", "UNSUBSCRIBE", "GET x", "PING"], ["CLIENT REPLY SKIP", "CLIENT TRACKING off", "PING"],
                ["CLIENT REPLY OFF", "SUBSCRIBE c", "RESET", "GET x"], ["MULTI", "GET x", "RESET", "GET x"],
            ] {
                try expectSameReplies(commands, redis, proxy)
            }
        }

        private func expectSameReplies(_ commands: [String], _ redis: RedisServer, _ proxy: MastergateProcess) throws {
            let requests = commands + ["UNSUBSCRIBE", "PUNSUBSCRIBE", "SUNSUBSCRIBE", "ECHO"]
            let ending = Array("-ERR wrong number of arguments for 'echo' command\r\n".utf8)
            let replies = try [redis.client(), proxy.resp()].map { client in
                try client.stream.write(Array(requests.map { $0 + "\r\n" }.joined().utf8))
                var received: [UInt8] = []
                while !received.suffix(ending.count).elementsEqual(ending) {
                    let more = try client.stream.read()
                    guard !more.isEmpty else { throw IOError("\(commands)", detail: "closed") }
                    received += more
                }
                return String(decoding: comparable(received), as: UTF8.self)
            }
            #expect(replies[0] == replies[1], "\(commands)")
            #expect(try proxy.resp().command("PING") == .simpleString("PONG"))
        }

        @Test("every client gets the same replies as from Redis itself, however many clients are active", arguments: [1, 2] as [UInt64])
        func everyClientGetsTheSameRepliesAsFromRedisItself(seed: UInt64) throws {
            let scripts = (0..<Self.clientCount).map { RandomScript(seed: seed, client: $0) }
            let expected = try direct(scripts)
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            var random = SplitMix(seed: seed)
            let clients = try scripts.map { _ in try proxy.resp() }
            var sent = scripts.map { _ in 0 }
            var unfinished = Array(scripts.indices)
            while !unfinished.isEmpty {
                let place = random.next(below: unfinished.count)
                let client = unfinished[place]
                let rest = scripts[client].bytes.count - sent[client]
                let count = min(rest, 1 + random.next(below: [3, 60, 500, 20_000][random.next(below: 4)]))
                try clients[client].stream.write(Array(scripts[client].bytes[sent[client]..<(sent[client] + count)]))
                sent[client] += count
                if count == rest { unfinished.remove(at: place) }
                if random.next(below: 40) == 0 { try vandalize(proxy, &random) }
            }
            for (index, client) in clients.enumerated() {
                let received = comparable(try replies(client, "seed \(seed), client \(index)"))
                let wanted = comparable(expected[index])
                guard received != wanted else { continue }
                let at = zip(received, wanted).enumerated().first { $0.element.0 != $0.element.1 }?.offset ?? min(received.count, wanted.count)
                func shown(_ bytes: [UInt8]) -> String { String(decoding: bytes[max(0, at - 120)..<min(bytes.count, at + 120)], as: UTF8.self) }
                Issue.record(
                    "seed \(seed), client \(index): differs at byte \(at)\n--- through the proxy\n\(shown(received))\n--- direct\n\(shown(wanted))")
            }
        }
    }
}
