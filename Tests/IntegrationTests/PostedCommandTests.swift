import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Commands in the body of a POST") struct PostedCommands {
        @Test("the body is a command only at the root and at the manual's prefixes") func bodies() throws {
            let redis = try RedisServer(["--rename-command", "append", "extend"])
            let proxy = try redis.mastergate()
            try redis.client().command("SET", "a", "kept")
            func post(_ path: String, _ body: String, type: String = "text/plain") throws -> HTTPClient.Response {
                try proxy.http().request("POST", path, fields: ["Content-Type": type], body: Array(body.utf8))
            }
            for path in ["/", "/redis", "/redis/", "/api/redis"] {
                for type in ["text/plain", "application/json"] {
                    for body in ["GET/a", "/0/GET/a"] {
                        #expect(try post(path, body, type: type).text == #"{"GET":"kept"}"#, "\(path) \(type) \(body)")
                    }
                }
            }
            // A value never runs.
            let behindPrefixes = [
                "/redis/SET/b", "/redis/SET/", "/api/redis/3/set/b", "/redis/%53ET/b", "/v1/extend/b", "/\(String(repeating: "x", count: 200))/SET/b",
            ]
            for path in ["/SET/b", "/set/b", "/0/SET/b", "/JSON.SET/b", "/json.get", "/RENAMED/b", "/extend/c", "/sett/b", "/sett", "/pipeline"]
                + behindPrefixes
            {
                _ = try post(path, "DEL/a")
                #expect(try redis.client().command("GET", "a") == .bulk("kept"), "\(path)")
            }
            #expect(try redis.client().command("GET", "b") == .bulk("DEL/a"))
            #expect(try redis.client().command("GET", "c") == .bulk("DEL/a"))
            #expect(try post("/", #"{"GET":"a"}"#, type: "application/json").status == 400)
        }
    }
}
