import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Large strings that reach their client without a copy") struct Splicing {
        private static let oneLink = ["--threads", "1", "--redis-shared-links", "1"]

        /// Returns a value that looks like replies, and differs for each number.
        private func value(_ number: Int, bytes: Int) -> String {
            String(repeating: "\r\n:\(number)\r\n$9\r\n", count: bytes / 11)
        }

        private func pipeCount(_ proxy: MastergateProcess) throws -> Int {
            let folder = "/proc/\(proxy.process.processID)/fd"
            return try FileManager.default.contentsOfDirectory(atPath: folder).count {
                (try? FileManager.default.destinationOfSymbolicLink(atPath: "\(folder)/\($0)"))?.hasPrefix("pipe:") == true
            }
        }

        @Test(
            "each client gets its own bytes, on shared and own links, beside clients that leave in the midst",
            arguments: [[], ["--client-large-reply", "64mb"], ["--splice-min", "1"], ["--splice-min", "0"]])
        func ownBytes(flags: [String]) throws {
            let redis = try RedisServer()
            let values = [20_000, 300_000, 1_000_000, 3_000_000].enumerated().map { value($0, bytes: $1) }
            for (number, text) in values.enumerated() { try redis.client().command("SET", "\(number)", text) }
            let proxy = try redis.mastergate(Self.oneLink + flags)
            let (clients, pipesBefore) = (try values.map { _ in try proxy.resp() }, try pipeCount(proxy))
            for round in 0..<4 {
                let leaver = try proxy.resp()
                try leaver.send("GET", "3")
                for (number, client) in clients.enumerated() {
                    let key = "\((number + round) % values.count)"
                    try client.stream.write(CommandWriter.encode("MGET", key, "none", "0") + CommandWriter.encode("ECHO", key))
                }
                _ = try leaver.stream.read(bytesMax: 1000)
                _ = consume leaver
                for (number, client) in clients.enumerated() {
                    let key = (number + round) % values.count
                    let isRight = try client.reply() == .array([.bulk(values[key]), .null, .bulk(values[0])])
                    #expect(isRight, "client \(number) in round \(round)")
                    #expect(try client.reply() == .bulk("\(key)"))
                }
            }
            #expect(try pipeCount(proxy) - pipesBefore == (flags.last == "0" ? 0 : 2))
            let counted = try #require(try proxy.metric("mastergate_bytes_total{dir=\"out\"}"))
            #expect(Int(counted) > 4 * values.reduce(0) { $0 + $1.utf8.count })
        }

        @Test("a subscription with a very long name is still followed, and so are large messages") func subscription() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(Self.oneLink)
            let (client, name, message) = (try proxy.resp(), value(1, bytes: 900_000), value(2, bytes: 2_000_000))
            #expect(try client.command("SUBSCRIBE", name).elements?.last == .integer(1))
            try redis.client().command("PUBLISH", name, message)
            let isRight = try client.reply() == .array([.bulk("message"), .bulk(name), .bulk(message)])
            #expect(isRight)
            #expect(try client.command("UNSUBSCRIBE").elements?.last == .integer(0))
            #expect(try client.command("GET", "none") == .null)
        }
    }
}
