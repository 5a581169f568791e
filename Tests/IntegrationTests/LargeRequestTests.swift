import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Requests of many megabytes: they arrive complete and hardly delay other clients.
    @Suite("Large requests") struct LargeRequests {
        private static let count = 12 << 20
        private static let value = [UInt8](cycling: UInt8(ascii: "a")...UInt8(ascii: "w"), count: count)
        private let redis: RedisServer

        init() throws {
            redis = try RedisServer()
        }

        /// A way to store the value under `key`, with the expected response.
        private struct WayIn: Sendable {
            let name: String
            let answer: String
            let send: @Sendable (HTTPClient, _ key: String) throws -> HTTPClient.Response
        }

        private static func json(_ target: String, _ before: String, _ after: String, _ answer: String) -> WayIn {
            WayIn(name: target, answer: answer) { client, key in
                let body = Array(before.replacing("KEY", with: key).utf8) + value + Array(after.utf8)
                return try client.request("POST", target, fields: ["Content-Type": "application/json"], body: body)
            }
        }

        private static let waysIn: [WayIn] = [
            WayIn(name: "PUT", answer: #"{"SET":[true,"OK"]}"#) { client, key in try client.request("PUT", "/SET/\(key)", body: value) },
            WayIn(name: "POST", answer: #"{"SET":[true,"OK"]}"#) { client, key in
                try client.request("POST", "/", body: Array("SET/\(key)/".utf8) + value)
            },
            json("/", #"["SET","KEY",""#, #""]"#, #"{"result":"OK"}"#),
            json("/pipeline", #"[["STRLEN","none"],["SET","KEY",""#, #""],["STRLEN","none"]]"#, #"[{"result":0},{"result":"OK"},{"result":0}]"#),
            json("/multi-exec", #"[["STRLEN","none"],["SET","KEY",""#, #""]]"#, #"[{"result":0},{"result":"OK"}]"#),
        ]

        @Test("large values are stored completely while others are served") func largeValuesAreStoredCompletelyWhileOthersAreServed() throws {
            let proxy = try redis.mastergate(["--threads", "1"])
            let direct = try RESPClient(port: redis.port, timeoutMilliseconds: 20_000)
            let client = try proxy.http()
            let others = Others([try proxy.resp()])
            try others.await(10)
            for (index, way) in Self.waysIn.enumerated() {
                #expect(try way.send(client, "k\(index)").text == way.answer, "\(way.name)")
                #expect(try direct.command("GET", "k\(index)") == .bulkString(Self.value), "\(way.name)")
            }
            try others.await(10)
            try others.stop()
        }

        @Test("a large reply can be part of a batch") func aLargeReplyCanBePartOfABatch() throws {
            let proxy = try redis.mastergate(["--threads", "1"])
            try redis.client().command([Array("SET".utf8), Array("k".utf8), Self.value])
            let client = try proxy.http()
            for target in ["/pipeline", "/multi-exec"] {
                let body = Array(#"[["STRLEN","k"],["GET","k"],["STRLEN","k"]]"#.utf8)
                let response = try client.request("POST", target, fields: ["Content-Type": "application/json"], body: body)
                let whole = response.fields["transfer-encoding"] == "chunked" ? try client.chunks() : response.body
                let expected = Array("[{\"result\":\(Self.count)},{\"result\":\"".utf8) + Self.value + Array("\"},{\"result\":\(Self.count)}]".utf8)
                #expect(whole == expected, "\(target)")
                #expect(try client.get("/PING.txt").text == "+PONG", "\(target)")
            }
        }

        @Test("requests after a large one are answered after it") func requestsAfterALargeOneAreAnsweredAfterIt() throws {
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.http()
            let put = Array("PUT /SET/k HTTP/1.1\r\nHost: h\r\nContent-Length: \(Self.count)\r\n\r\n".utf8) + Self.value
            let behind = Array("GET /STRLEN/k HTTP/1.1\r\nHost: h\r\n\r\n".utf8)
            try client.send(bytes: behind + put + behind + put + behind)
            let answers = try (0..<5).map { _ in try client.response().text }
            #expect(
                answers == [
                    #"{"STRLEN":0}"#, #"{"SET":[true,"OK"]}"#, "{\"STRLEN\":\(Self.count)}", #"{"SET":[true,"OK"]}"#, "{\"STRLEN\":\(Self.count)}",
                ])
        }

        @Test("a client that closes its sending side after a large request is answered")
        func aClientThatClosesItsSendingSideAfterALargeRequestIsAnswered() throws {
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.http()
            try client.send(bytes: Array("PUT /SET/k HTTP/1.1\r\nHost: h\r\nContent-Length: \(Self.count)\r\n\r\n".utf8) + Self.value)
            client.endSending()
            #expect(try client.response().text == #"{"SET":[true,"OK"]}"#)
            #expect(try redis.client().command("STRLEN", "k") == .integer(Int64(Self.count)))
        }

        @Test("Redis may refuse a large request before its end") func redisMayRefuseALargeRequestBeforeItsEnd() throws {
            try redis.client().command("CONFIG", "SET", "proto-max-bulk-len", "\(2 << 20)")
            let proxy = try redis.mastergate(["--threads", "1"])
            for _ in 0..<3 {
                let client = try proxy.http()
                let answer = try client.request("PUT", "/SET/k", body: Self.value)
                #expect(answer.text.contains("Protocol error") || answer.status == 504 || answer.status == 503, "\(answer.status) \(answer.text)")
                #expect(try proxy.http().get("/SET/k/small").text == #"{"SET":[true,"OK"]}"#)
            }
        }

        @Test("a transaction that ran but lost its reply is not reported as not executed")
        func aTransactionThatRanButLostItsReplyIsNotReportedAsNotExecuted() throws {
            let redis = try RedisServer(["--client-output-buffer-limit", "normal 1mb 0 0"])
            try redis.client().command([Array("SET".utf8), Array("big".utf8), Self.value])
            let proxy = try redis.mastergate(["--threads", "1"])
            let client = try proxy.http()
            for (count, padding) in [(1, ""), (2, String(repeating: "p", count: 600 << 10))] {
                let body = #"[["INCR","n"],["SET","p","\#(padding)"],["GET","big"]]"#
                let response = try client.request("POST", "/multi-exec", fields: ["Content-Type": "application/json"], body: Array(body.utf8))
                #expect(response.status == 504)
                #expect(try redis.client().command("GET", "n") == .bulk("\(count)"))
            }
        }

        @Test("a reply that takes too much memory to render is refused and does not block those after it")
        func aReplyThatTakesTooMuchMemoryToRenderIsRefusedAndDoesNotBlockThoseAfterIt() throws {
            let proxy = try redis.mastergate(["--threads", "1", "--memory-max", "20mb"])
            // JSON encodes each of these bytes as six.
            try redis.client().command([Array("SET".utf8), Array("odd".utf8), [UInt8](repeating: 1, count: 4 << 20)])
            let get = "GET /GET/odd HTTP/1.1\r\nHost: h\r\n\r\n"
            let batch = #"[["GET","odd"],["PING"],["GET","odd"]]"#
            for _ in 0..<3 {
                let client = try proxy.http()
                try client.send(get + "GET /PING.txt HTTP/1.1\r\nHost: h\r\n\r\n" + get)
                #expect(try client.response().status == 502)
                #expect(try client.response().text == "+PONG")
                #expect(try client.response().status == 502)
                let response = try client.request("POST", "/pipeline", fields: ["Content-Type": "application/json"], body: Array(batch.utf8))
                #expect(response.text.contains(#"{"result":"PONG"}"#), "\(response.text.prefix(300))")
                #expect(try client.get("/PING.txt").text == "+PONG")
                try client.send(get)
            }
            try Patience.wait("all to be given back") {
                try proxy.metric("mastergate_client_connections{listener=\"http\"}") == 0
                    && (try proxy.metric("mastergate_held_bytes") ?? 0) < 1 << 20
            }
        }

        @Test("a large request that was not sent completely runs on the new master") func aLargeRequestThatWasNotSentCompletelyRunsOnTheNewMaster()
            throws
        {
            let cluster = try LocalCluster.started { $0.sentinelCount = 1 }
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let client = try proxy.http()
            #expect(try client.get("/PING").status == 200)
            let master = cluster.servers[0]
            let before = try #require(try proxy.metric("mastergate_commands_total"))
            master.process?.signal(SIGSTOP)
            try client.send(bytes: Array("PUT /APPEND/k HTTP/1.1\r\nHost: h\r\nContent-Length: \(Self.count)\r\n\r\n".utf8) + Self.value)
            // The request is larger than the socket buffers between the proxy and the server.
            try Patience.wait("the command to be on its way") { (try proxy.metric("mastergate_commands_total") ?? 0) > before }
            try cluster.killMaster()
            let answer = try client.response()
            #expect(answer.text == "{\"APPEND\":\(Self.count)}", "\(answer.text)")
        }
    }
}
