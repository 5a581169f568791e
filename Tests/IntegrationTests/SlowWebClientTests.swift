import Foundation
import HTTP2Peer
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Slow web clients") struct SlowWebClients {
        private let redis: RedisServer
        private let proxy: MastergateProcess

        init() throws {
            redis = try RedisServer()
            proxy = try redis.mastergate(["--threads", "1", "--http-idle-timeout", "2s"])
        }

        @Test("a response over HTTP/2 awaits its turn while another makes progress, and is cancelled when none does") func turns() throws {
            try redis.client().command("SET", "file", String(repeating: "x", count: 20_000))
            let client = try HTTP2Client(port: proxy.httpPort, window: 100)
            client.grants = false
            let (read, waiting, forgotten) = try (
                client.open("GET", "/GET/file.bin"), client.open("GET", "/GET/file.bin"), client.open("GET", "/GET/file.bin")
            )
            for step in 1...40 {
                try client.read { client.peer.response(read).body.count >= 100 * step }
                try client.send(HTTP2Frame.grant(read, 100))
                usleep(100_000)
            }
            try client.send(HTTP2Frame.grant(waiting, 20_000))
            #expect(try client.response(waiting).body.count == 20_000)
            #expect(try client.response(forgotten).resetCode != nil)
            try Patience.wait("the log to name the setting") { proxy.log.contains("http.idle_timeout") }
        }

        @Test("a long answer goes on while its client reads a little, and ends when the client stops") func progress() throws {
            try redis.client().command("SETRANGE", "file", "30000000", "x")
            // The first byte follows the ETag of the whole value, which takes seconds with the thread sanitizer.
            let stream = try RESPClient(port: proxy.httpPort, timeoutMilliseconds: 60_000).stream
            try stream.write(Array("GET /GET/file.bin HTTP/1.1\r\nHost: localhost\r\n\r\n".utf8))
            for _ in 0..<40 {
                #expect(try !stream.read(bytesMax: 64 << 10).isEmpty)
                usleep(100_000)
            }
            #expect(!proxy.log.contains("idle_timeout"))
            try Patience.wait("the client to be disconnected") { proxy.log.contains("http.idle_timeout") }
        }

        @Test("large requests that await a later turn run although their clients have closed") func postponedRequests() throws {
            let body = "[" + Array(repeating: #"["INCR","a counter with a long name"]"#, count: 1000).joined(separator: ",") + "]"
            for _ in 0..<15 {
                let stream = try RESPClient(port: proxy.httpPort).stream
                try stream.write(Array("POST /pipeline HTTP/1.1\r\nHost: localhost\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)".utf8))
            }
            let direct = try redis.client()
            try Patience.wait("all commands to have run") { try direct.command("GET", "a counter with a long name").text == "15000" }
        }

        @Test("unread results of a transaction leave the master in a pause, and those of writes at once", arguments: ["GET", "GETEX"])
        func results(of command: String) throws {
            let patient = try redis.mastergate(["--threads", "1"])
            let direct = try redis.client()
            try direct.command("SET", "job", String(repeating: "x", count: 100_000))
            let body = "[" + Array(repeating: #"["\#(command)","job"]"#, count: 300).joined(separator: ",") + "]"
            let stream = try RESPClient(port: patient.httpPort).stream
            try stream.write(Array("POST /multi-exec HTTP/1.1\r\nHost: localhost\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)".utf8))
            try patient.awaitUnreadReplies()
            let admin = try RESPClient(port: patient.adminPort).stream
            if command == "GET" {
                try admin.write(Array("PUT /pause HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\n\r\n".utf8))
            }
            try Patience.wait("Redis to have sent all results") {
                let links = try direct.command("CLIENT", "LIST").text?.split(whereSeparator: \.isNewline) ?? []
                return links.allSatisfy { $0.contains(" oll=0 ") }
            }
        }
    }
}
