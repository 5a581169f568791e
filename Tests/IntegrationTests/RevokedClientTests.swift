import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// HTTP clients that wait or listen while a reload takes away the rights they came with.
    @Suite("Revoked clients") struct RevokedClients {
        enum Revocation: CaseIterable {
            case rule, command, password, token, readOnlyToken

            var before: String {
                switch self {
                case .rule: #"acl: ["auth=web:secret +*"], acl_default: deny"#
                case .command: #"acl: ["+*"], password: secret, user: web"#
                case .password: "password: secret, user: web"
                case .token: "token: secret"
                case .readOnlyToken: "token: other, read_only_token: secret"
                }
            }

            var after: String {
                switch self {
                case .rule: #"acl: ["auth=new:secret +*"], acl_default: deny"#
                case .command: #"acl: ["+* -blpop -xread -subscribe"], password: secret, user: web"#
                case .password: "password: changed, user: web"
                case .token: "token: changed"
                case .readOnlyToken: "token: other"
                }
            }

            var authorization: String {
                switch self {
                case .token, .readOnlyToken: "Bearer secret"
                default: "Basic \(Data("web:secret".utf8).base64EncodedString())"
                }
            }

            /// Whether the clients may take elements at first.
            var mayTake: Bool { self != .readOnlyToken }
        }

        private func connect(_ proxy: MastergateProcess, _ target: String, _ authorization: String, _ more: String = "", body: String = "") throws
            -> CorpusConnection
        {
            let connection = try CorpusConnection(port: proxy.httpPort, timeoutMilliseconds: 15_000)
            let length = body.isEmpty ? "" : "Content-Length: \(body.utf8.count)\r\n"
            connection.send(
                Array(
                    "\(body.isEmpty ? "GET" : "POST") \(target) HTTP/1.1\r\nHost: gw\r\nAuthorization: \(authorization)\r\n\(length)\(more)\r\n\(body)"
                        .utf8))
            return connection
        }

        private func webSocket(_ proxy: MastergateProcess, _ authorization: String, saying text: String) throws -> CorpusConnection {
            let handshake =
                "Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"
            let connection = try connect(proxy, "/.json", authorization, handshake)
            #expect(try connection.response(headOnly: true)["status"] as? Int == 101)
            let payload = Array(text.utf8)
            connection.send([0x81, 0x80 | UInt8(payload.count), 1, 2, 3, 4] + payload.enumerated().map { $1 ^ UInt8($0 % 4 + 1) })
            return connection
        }

        @Test("a client that has lost its rights takes no further element and hears no further message", arguments: Revocation.allCases)
        func revoked(_ revocation: Revocation) throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            func write(_ http: String) throws { _ = try redis.folder.write("http: {\(http)}\nreload_on_change: false\n", to: "mastergate.yaml") }
            try write(revocation.before)
            let proxy = try redis.mastergate(["--threads", "1", "--config", "\(redis.folder.path)/mastergate.yaml"])
            let login = revocation.authorization
            var takers: [CorpusConnection] = []
            if revocation.mayTake {
                takers = [
                    try webSocket(proxy, login, saying: #"["BLPOP","q","0"]"#),
                    try connect(proxy, "/BLPOP/q/0", login),
                    try connect(proxy, "/pipeline", login, body: #"[["GET","k"],["BLPOP","q","0"]]"#),
                ]
            }
            let readers = [
                try connect(proxy, "/XREAD/BLOCK/0/STREAMS/s/$", login),
                try webSocket(proxy, login, saying: #"["SUBSCRIBE","c"]"#),
                try connect(proxy, "/SUBSCRIBE/c", login),
            ]
            // Both share one subscription at Redis, so only their confirmations show that both are there.
            for subscriber in readers.dropFirst() { #expect(try subscriber.fill()) }
            try Patience.wait("everybody to wait") {
                let count = takers.count + 1
                let clients = try direct.command("INFO", "clients").text ?? ""
                return try clients.contains("blocked_clients:\(count)\r")
                    && direct.command("PUBSUB", "NUMSUB", "c") == .array([.bulk("c"), .integer(1)])
            }
            try write(revocation.after)
            proxy.process.signal(SIGHUP)
            try Patience.wait("nobody to wait any more") {
                let clients = try direct.command("INFO", "clients").text ?? ""
                return try clients.contains("blocked_clients:0\r") && direct.command("PUBSUB", "NUMSUB", "c") == .array([.bulk("c"), .integer(0)])
            }
            try direct.command("RPUSH", "q", "precious")
            #expect(try direct.command("LLEN", "q") == .integer(1))
            // Every connection ends, after a reason.
            for client in takers + readers { while try client.fill() {} }
        }

        @Test("reloaded rules leave alone who still has the rights") func unaffected() throws {
            let redis = try RedisServer()
            let direct = try redis.client()
            func write(_ http: String) throws { _ = try redis.folder.write("http: {\(http)}\nreload_on_change: false\n", to: "mastergate.yaml") }
            try write(#"acl: ["auth=web:secret +*"], acl_default: deny"#)
            let proxy = try redis.mastergate(["--threads", "1", "--config", "\(redis.folder.path)/mastergate.yaml"])
            let login = Revocation.rule.authorization
            let waiting = try connect(proxy, "/BLPOP/q/0", login)
            try Patience.wait("the client to wait") { try direct.command("INFO", "clients").text?.contains("blocked_clients:1\r") == true }
            try write(#"acl: ["auth=web:secret +* -flushall"], acl_default: deny"#)
            proxy.process.signal(SIGHUP)
            try Patience.wait("the new rules to hold") {
                try proxy.http().request("GET", "/FLUSHALL", fields: ["Authorization": login]).status == 403
            }
            try direct.command("RPUSH", "q", "precious")
            #expect(try waiting.response(headOnly: true)["status"] as? Int == 200)
        }

        @Test("with replace, tokens without rights of their own may do what no rule denies, even if others need a rule") func tokensAndDefault()
            throws
        {
            let redis = try RedisServer()
            let proxy = try redis.mastergate([
                "--http-token", "whole", "--http-read-only-token", "reads", "--http-acl", "-flushall", "--http-acl-default", "deny",
                "--http-token-rights", "replace",
            ])
            func status(_ command: String, _ token: String) throws -> Int {
                try proxy.http().request("GET", command, fields: ["Authorization": "Bearer \(token)"]).status
            }
            #expect(try status("/SET/k/v", "whole") == 200)
            #expect(try status("/GET/k", "reads") == 200)
            #expect(try status("/SET/k/v", "reads") == 400)
            #expect(try status("/FLUSHALL", "whole") == 403)
            #expect(try status("/GET/k", "strange") == 401)
        }
    }
}
