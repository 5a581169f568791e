import EventLoop
import Foundation
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Large values and clients that do not read: both must cost little memory and must not delay other clients.
    @Suite("Large values and slow clients") struct BigAndSlow {

        private let redis: RedisServer

        init() throws { redis = try RedisServer() }

        /// Returns the proxy's resident memory in megabytes.
        private func residentMegabytes(_ proxy: MastergateProcess) throws -> Int {
            let status = try String(contentsOfFile: "/proc/\(proxy.process.processID)/status", encoding: .utf8)
            let line = try #require(status.split(separator: "\n").first { $0.hasPrefix("VmRSS") })
            return try #require(Int(line.split(separator: " ").dropLast().last ?? "")) >> 10
        }

        @Test("other clients are served while a large value is half sent") func otherClientsAreServedWhileALargeValueIsHalfSent() throws {
            let proxy = try redis.mastergate(["--threads", "1", "--redis-shared-links", "1"])
            let others = Others(try (0..<4).map { _ in try proxy.resp() })
            let writer = try proxy.resp()
            let half = [UInt8](repeating: UInt8(ascii: "."), count: 12 << 20)
            try writer.stream.write(Array("*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$\(2 * half.count)\r\n".utf8) + half)
            try others.await(100)
            try writer.stream.write(half + Array("\r\n".utf8))
            #expect(try writer.reply() == .ok)
            try others.stop()
            #expect(try redis.client().command("STRLEN", "big") == .integer(Int64(2 * half.count)))
        }

        @Test("a client that does not read delays nobody and takes little memory")
        func aClientThatDoesNotReadDelaysNobodyAndTakesLittleMemory() throws {
            try redis.client().command([Array("SET".utf8), Array("k".utf8), [UInt8](repeating: 0x76, count: 1 << 20)])
            let proxy = try redis.mastergate(["--threads", "1", "--redis-shared-links", "1", "--client-output-grace", "100ms"])
            let others = Others(try (0..<4).map { _ in try proxy.resp() })
            let slow = try (0..<3).map { _ in try proxy.resp() }
            for client in slow { for _ in 0..<128 { try client.send("GET", "k") } }
            // The replies already requested pass over the shared link first. If the slow clients blocked it, the others would wait forever.
            try others.await(500)
            try others.stop()
            let resident = try residentMegabytes(proxy)
            // Three clients, each within its limit, plus what the kernel would not accept.
            #expect(resident < 300, "\(resident) MB")
            // A client that is still connected gets every reply.
            let cut = try #require(try proxy.metric("mastergate_client_output_limit_disconnects_total"))
            var whole = 0
            for client in slow {
                let replies = try? (0..<128).map { _ in try client.reply() }
                if let replies, replies.allSatisfy({ if case .bulkString(let value) = $0 { value.count == 1 << 20 } else { false } }) { whole += 1 }
            }
            #expect(whole + cut == slow.count)
        }

        @Test(
            "when many clients request large replies at once, Redis produces only a few of them at a time", arguments: ["resp", "http", "pipeline"])
        func whenManyClientsRequestLargeRepliesAtOnceRedisProducesOnlyAFewOfThemAtATime(front: String) throws {
            try redis.client().command([Array("SET".utf8), Array("k".utf8), [UInt8](repeating: 0x76, count: 1 << 20)])
            let proxy = try redis.mastergate(["--threads", "1", "--redis-shared-links", "1"])
            let known = Others(try (0..<4).map { _ in try proxy.resp() })
            try known.await(200)
            // None of these clients reads. If all their requests were sent at once, the replies would take 4 GB.
            let body = "[" + Array(repeating: #"["GET","k"]"#, count: 100).joined(separator: ",") + "]"
            let request =
                switch front {
                case "resp": String(repeating: "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", count: 100)
                case "http": String(repeating: "GET /GET/k.raw HTTP/1.1\r\nHost: localhost\r\n\r\n", count: 100)
                default: "POST /pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
                }
            let streams = try (0..<40).map { _ in try RESPClient(port: front == "resp" ? proxy.respPort : proxy.httpPort).stream }
            for stream in streams { try stream.write(Array(request.utf8)) }
            let observer = try redis.client()
            var peak = 0
            for _ in 1...20 {
                guard case .bulkString(let info) = try observer.command("INFO", "memory") else { continue }
                let line = String(decoding: info, as: UTF8.self).split(separator: "\r\n").first { $0.hasPrefix("mem_clients_normal:") }
                peak = max(peak, line.flatMap { Int($0.split(separator: ":")[1]) } ?? 0)
                try known.await(20)
            }
            try known.stop()
            #expect(peak < 600 << 20, "\(peak >> 20) MB")
        }

        @Test("a client over its output limit is disconnected when others wait behind it")
        func aClientOverItsOutputLimitIsDisconnectedWhenOthersWaitBehindIt() throws {
            try redis.client().command([Array("SET".utf8), Array("k".utf8), [UInt8](repeating: 0x76, count: 400_000)])
            let proxy = try redis.mastergate([
                "--threads", "1", "--redis-shared-links", "1", "--client-output-limit", "1mb", "--client-output-grace", "100ms",
            ])
            let slow = try proxy.resp()
            let other = try proxy.resp()
            #expect(try slow.command("PING") == .simpleString("PONG"))
            #expect(try other.command("PING") == .simpleString("PONG"))
            // Both are sent while the server is stopped, so that the second request waits behind the first.
            redis.process.signal(SIGSTOP)
            for _ in 0..<60 { try slow.send("GET", "k") }
            try proxy.awaitCommands(3)
            try other.send("ECHO", "behind")
            try proxy.awaitCommands(4)
            redis.process.signal(SIGCONT)
            #expect(try other.reply() == .bulk("behind"))
            try Patience.wait("the slow client to be cut") { try proxy.metric("mastergate_client_output_limit_disconnects_total") == 1 }
            #expect(throws: (any Error).self) { for _ in 0..<60 { _ = try slow.reply() } }
            #expect(proxy.log.contains("it does not read its replies"))
        }

        @Test("an HTTP client that does not read is held back too") func anHTTPClientThatDoesNotReadIsHeldBackToo() throws {
            try redis.client().command([Array("SET".utf8), Array("k".utf8), [UInt8](repeating: 0x76, count: 4 << 20)])
            let proxy = try redis.mastergate(["--threads", "1", "--redis-shared-links", "1", "--client-output-limit", "16mb"])
            let slow = try proxy.http()
            for _ in 0..<64 { try slow.send("GET /GET/k.txt HTTP/1.1\r\nHost: h\r\n\r\n") }
            try proxy.awaitUnreadReplies()
            let resident = try residentMegabytes(proxy)
            #expect(resident < 100, "\(resident) MB")
            #expect(try proxy.http().get("/PING.txt").text == "+PONG")
            for _ in 0..<64 { #expect(try slow.response().body.count == 4 << 20) }
        }

        @Test("ten thousand idle clients cost next to nothing, and one more is refused")
        func tenThousandIdleClientsCostNextToNothing() throws {
            let proxy = try redis.mastergate(["--listen-max-clients", "10000"])
            let empty = try residentMegabytes(proxy)
            var clients = try (0..<10_000).map { _ in try proxy.resp() }
            for index in stride(from: 0, to: 10_000, by: 50) { #expect(try clients[index].command("ECHO", "\(index)") == .bulk("\(index)")) }
            for index in stride(from: 25, to: 10_000, by: 50) { try clients[index].send("ECHO", "\(index)") }
            for index in stride(from: 25, to: 10_000, by: 50) { #expect(try clients[index].reply() == .bulk("\(index)")) }
            let resident = try residentMegabytes(proxy)
            #expect(resident - empty < 60, "\(resident) MB")
            let tooMany = try proxy.resp()
            #expect(try tooMany.reply() == .error("ERR max number of clients reached"))
            #expect(throws: (any Error).self) { try tooMany.reply() }
            clients.removeLast(1000)
            try Patience.wait("room for another") { try proxy.resp().command("PING") == .simpleString("PONG") }
        }
    }
}
