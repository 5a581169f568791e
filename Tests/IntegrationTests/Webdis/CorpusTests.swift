import EventLoop
import Foundation
import Glibc
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Responses recorded from the real Webdis, with corrections where these are wrong (`corpus.jsonl`).
    @Suite("Webdis corpus") struct WebdisCorpus {
        private static let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent().path

        /// Cases that are not replayed. Webdis answers this one with two responses, which no correct server does.
        private static let leftOut: Set = ["method-CONNECT"]

        /// The arguments of the Redis behind a configuration, and the password of its default user.
        private static let servers: [String: (arguments: [String], password: String)] = [
            "auth-pass": (["--requirepass", "sekret"], "sekret"), "auth-bad": (["--requirepass", "sekret"], "sekret"),
            "auth-user": (["--requirepass", "sekret", "--user", "gw", "on", ">gwpass", "~*", "&*", "+@all"], "sekret"),
        ]

        private static func cases() throws -> [CorpusCase] {
            try String(contentsOfFile: folder + "/corpus.jsonl", encoding: .utf8).split(separator: "\n").compactMap { CorpusCase($0) }
        }

        @Test("the corpus has 740 cases") func theCorpusIsRead() throws {
            #expect(try Self.cases().count == 740)
        }

        @Test(
            "every recorded case gets the expected responses",
            arguments: [
                "base", "ws", "acl", "acl-ip", "acl-any", "acl-prefix", "auth-pass", "auth-user", "auth-bad", "db3", "down", "env",
                "limits",
                "multi", "root", "unix",
            ])
        func everyCaseOf(_ configuration: String) throws {
            let server = Self.servers[configuration]
            let redis = try RedisServer(["--unixsocket", "redis.sock"] + (server?.arguments ?? []))
            var gateway = try start(configuration, redis)
            defer { gateway.stop() }
            let cases = try Self.cases().filter { $0.config == configuration && !Self.leftOut.contains($0.id) && (!$0.isBug || $0.fixed != nil) }
            #expect(!cases.isEmpty)
            for one in cases {
                let difference = try one.difference(gateway: gateway.httpPort, redis: redis.port, password: server?.password, in: redis.folder)
                #expect(difference == nil, "\(one.id)")
                guard gateway.process.isRunning else {
                    Issue.record("\(one.id) ended the gateway")
                    gateway = try start(configuration, redis)
                    continue
                }
            }
        }

        /// The only recorded case of this configuration shows a bug of Webdis, and has no corrected response.
        @Test("a name that begins with a star does not stand for all commands") func aclStar() throws {
            let redis = try RedisServer()
            let gateway = try start("acl-star", redis)
            #expect(try gateway.http().get("/PING").text == #"{"PING":[true,"PONG"]}"#)
        }

        @Test("a wrong password for Redis is still told after the hold") func wrongPasswordAfterTheHold() throws {
            let redis = try RedisServer(["--requirepass", "sekret"])
            let gateway = try start("auth-bad", redis)
            // Twice the hold of a webdis.json.
            usleep(500_000)
            #expect(try gateway.http().get("/GET/k").text == #"{"GET":[false,"NOAUTH Authentication required."]}"#)
        }

        /// Starts Mastergate with the recorded configuration, adapted to the ports and paths of this run.
        private func start(_ name: String, _ redis: RedisServer) throws -> MastergateProcess {
            let data = try Data(contentsOf: URL(fileURLWithPath: "\(Self.folder)/configs/\(name).json"))
            var object = try #require(try JSONSerialization.jsonObject(with: data) as? [String: Any])
            if name == "env" {
                let variables = [
                    "REDIS_HOST": "127.0.0.1", "REDIS_PORT": "\(redis.port)", "HTTP_HOST": "127.0.0.1", "HTTP_PORT": "7379", "ONE": "1", "DB": "5",
                    "TRUE": "true",
                    "FALSE": "false", "MAX": "1000000", "ROOT": "/GET/root.txt", "CMD": "FLUSHALL", "CRED": "eve:pw", "IP": "127.0.0.0/8",
                    "LOG": redis.folder.path + "/env.log",
                ]
                for (variable, value) in variables { setenv("W1_" + variable, value, 1) }
            } else {
                if (object["redis_host"] as? String)?.hasPrefix("/") == true { object["redis_host"] = redis.folder.path + "/redis.sock" }
                object["redis_port"] = name == "down" ? Int(try FreePort.next()) : Int(redis.port)
                object["logfile"] = "\(redis.folder.path)/\(name).log"
            }
            let file = "\(redis.folder.path)/\(name).json"
            try JSONSerialization.data(withJSONObject: object).write(to: URL(fileURLWithPath: file))
            let gateway = try MastergateProcess(executable: Program.path, ["--webdis-config", file], in: redis.folder)
            if name == "down" {
                try Patience.wait("the gateway to live") { (try? gateway.admin("/livez").status) == 200 }
            } else {
                try gateway.awaitReady()
            }
            return gateway
        }
    }
}
