import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Input as people write it") struct EverydayInput {
        private let redis: RedisServer

        init() throws { redis = try RedisServer() }

        @Test("a JSON command runs with a byte order mark, and without its content type") func jsonBodies() throws {
            let proxy = try redis.mastergate()
            let http = try proxy.http()
            var count = 0
            for type in ["application/json", "application/x-www-form-urlencoded", "text/plain"] {
                for mark in ["", "\u{FEFF}"] {
                    let post = { try http.request("POST", $0, fields: ["Content-Type": type], body: Array((mark + $1).utf8)).text }
                    #expect(try post("/", #"["INCR","n"]"#) == #"{"result":\#(count + 1)}"#)
                    #expect(try post("/pipeline", #"[["INCR","n"]]"#) == #"[{"result":\#(count + 2)}]"#)
                    count += 2
                }
            }
            let wide = try http.request("POST", "/", fields: ["Content-Type": "application/json"], body: [0xFF, 0xFE, 0x5B, 0x00])
            #expect(wide.status == 400 && wide.text.contains("UTF-16"))
        }

        @Test("a file of Webdis starts under any name, and says that scripts are refused") func webdisFile() throws {
            let json = #"{"redis_port": \#(redis.port), "logfile": "no/such/folder/log", "note": 1, "acl": [{"disabled": ["FLUSHALL"]}]}"#
            try redis.folder.write(json, to: "webdis.conf")
            let path = "\(redis.folder.path)/webdis.conf"
            for arguments in [["check-config", path], [path, "--print-config"]] {
                let (code, output) = try Program.run(arguments, in: redis.folder)
                #expect(code == 0 && output.contains("scripts (EVAL, EVALSHA, FCALL) are refused") && output.contains("note: Webdis has no such key"))
            }
            let proxy = try redis.mastergate(["--webdis-config", path])
            #expect(proxy.log.contains("the log goes to standard error") && proxy.log.contains("are refused"))
            let answer = try proxy.http().request("GET", "/EVAL/return%201/0")
            #expect(answer.status == 403 && answer.text.contains("scripts are refused"))
        }

        @Test("a URL leads to its server, and the admin token may be in a file of any encoding") func urlAndToken() throws {
            try redis.client().command("ACL", "SETUSER", "app", "on", ">p@ss/word", "~*", "&*", "+@all")
            try redis.folder.write("\u{FEFF}token\r\n", to: "token")
            let token = "file:\(redis.folder.path)/token"
            let arguments = [
                "--upstream", "redis://app:p%40ss/word@127.0.0.1:\(redis.port)/0", "--admin-token", token, "--admin-commands-allow", "10.0.0.1",
            ]
            let proxy = try MastergateProcess(executable: Program.path, arguments, in: redis.folder)
            try proxy.awaitReady()
            #expect(try proxy.resp().command("ACL", "WHOAMI") == .bulk("app"))
            #expect(try Program.run(["reload", "--admin", "127.0.0.1:\(proxy.adminPort)", "--token", token], in: redis.folder).code == 0)
            #expect(!proxy.log.contains("ss/word"))
        }

        @Test("labels of metrics have only the escapes that Prometheus knows") func labels() throws {
            let yaml = "pools: {main: {servers: '127.0.0.1:\(redis.port)'}}\nroutes: [{prefix: \"a\\x1f\\r\\n\", pool: main}, {pool: main}]"
            try redis.folder.write(yaml, to: "routes.yaml")
            let proxy = try MastergateProcess(executable: Program.path, ["--config", "\(redis.folder.path)/routes.yaml"], in: redis.folder)
            try proxy.awaitReady()
            #expect(try HTTPClient(port: proxy.adminPort).request("GET", "/metrics").text.contains(#"prefix="a\\u001F\\u000D\n""#))
        }
    }
}
