import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Process life cycle") struct Life {
        @Test("after SIGTERM commands in flight are finished first") func afterSIGTERMCommandsInFlightAreFinishedFirst() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let (busy, idle, web) = (try proxy.resp(), try proxy.resp(), try proxy.http())
            #expect(try idle.command("PING") == .simpleString("PONG"))
            try busy.send("EVAL", "local t = redis.call('TIME')[1] + 1 while redis.call('TIME')[1] + 0 < t + 0 do end return 'done'", "0")
            try web.send("GET /GET/k HTTP/1.1\r\nHost: h\r\n\r\n")
            try Patience.wait("both commands to be on their way") { try proxy.metric("mastergate_commands_total") == 3 }
            proxy.process.signal(SIGTERM)
            #expect(try busy.reply() == .bulk("done"))
            #expect(try web.response().status == 200)
            #expect(throws: (any Error).self) { try idle.reply() }
            #expect(proxy.process.ends())
            #expect(proxy.process.exitCode == 0)
            #expect(throws: (any Error).self) { try proxy.resp() }
        }

        @Test("after SIGTERM an HTTP client learns that its response is the last") func afterSIGTERMAnHTTPClientLearnsThatItsResponseIsTheLast()
            throws
        {
            let redis = try RedisServer()
            let proxy = try redis.mastergate()
            let (web, waiting) = (try proxy.http(), try proxy.http())
            for client in [web, waiting] { #expect(try client.get("/SET/k/v").fields["connection"] == nil) }
            proxy.process.signal(SIGTERM)
            try Patience.wait("the drain") { try proxy.admin("/readyz").text == "draining\n" }
            var last = try web.get("/GET/k")
            // The client's loop may hear of it a moment after the admin port.
            while last.fields["connection"] == nil { last = try web.get("/GET/k") }
            #expect(last.text == #"{"GET":"v"}"#)
            #expect(last.fields["connection"] == "Close")
            #expect(throws: (any Error).self) { try web.response() }
            // A client without a request is disconnected after a second.
            #expect(throws: (any Error).self) { try waiting.response() }
            #expect(proxy.process.ends())
            #expect(proxy.process.exitCode == 0)
        }

        @Test("the drain timeout is respected") func theDrainTimeoutIsRespected() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--drain-timeout", "300ms"])
            let waiting = try proxy.resp()
            try waiting.send("BLPOP", "queue", "0")
            let direct = try redis.client()
            try Patience.wait("the client to block") { try direct.command("INFO", "clients").text?.contains("blocked_clients:1") == true }
            proxy.process.signal(SIGTERM)
            #expect(proxy.process.ends())
            #expect(proxy.process.exitCode == 0)
        }

        @Test("SIGINT ends the process at once") func sigintEndsTheProcessAtOnce() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--drain-timeout", "10m"])
            let client = try proxy.resp()
            try client.send("BLPOP", "queue", "0")
            proxy.process.signal(SIGINT)
            #expect(proxy.process.ends())
            #expect(proxy.process.exitCode == 0)
        }

        @Test("log lines are JSON if so configured") func logLinesAreJSONIfSoConfigured() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--log-format", "json"])
            let lines = proxy.log.split(separator: "\n")
            #expect(lines.count > 3)
            for line in lines {
                let object = try JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
                #expect(object?["ts"] is String && object?["level"] is String && object?["event"] is String)
            }
        }

        @Test("a port in use gives an error that names it") func aPortInUseGivesAnErrorThatNamesIt() throws {
            let redis = try RedisServer()
            let result = try Program.run(
                ["--upstream", "127.0.0.1:\(redis.port)", "--listen", "127.0.0.1:\(redis.port)", "--admin", "off"], in: redis.folder)
            #expect(result.code == 1)
            #expect(result.output.contains("listen on 127.0.0.1:\(redis.port): Address already in use. Stop the program that listens there"))
        }

        @Test("a port in use at the loopback address of IPv6 prevents the start as well") func aPortInUseAtTheIPv6Loopback() throws {
            let redis = try RedisServer(["--bind", "127.0.0.1", "::1"])
            let result = try Program.run(
                ["--upstream", "127.0.0.1:\(redis.port)", "--listen", "[::1]:\(redis.port)", "--admin", "off"], in: redis.folder, seconds: 10)
            #expect(result.code == 1)
            #expect(result.output.contains("listen on [::1]:\(redis.port): Address already in use"))
        }

        @Test(
            "an IPv6 address that is not ours prevents the start, whichever front names it",
            arguments: ["listen", "http", "admin", "listen-sentinel"])
        func anIPv6AddressThatIsNotOursPreventsTheStart(front: String) throws {
            let redis = try RedisServer()
            var addresses = ["listen": "unix:\(redis.folder.path)/resp", "http": "off", "admin": "off"]
            addresses[front] = "[2001:db8::1]:9999"
            // Without allowlists the fronts would listen on loopback only.
            let result = try Program.run(
                ["--upstream", "127.0.0.1:\(redis.port)", "--client-allow", "::/0", "--admin-allow", "::/0"]
                    + addresses.flatMap { ["--\($0.key)", $0.value] }, in: redis.folder, seconds: 10)
            #expect(result.code == 1)
            #expect(result.output.contains("listen on [2001:db8::1]:9999: "))
        }

        @Test("check-config judges TLS files as the start does") func checkConfigLoadsTLSFiles() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let files = try Certificates(in: folder)
            let (certificate, key, otherKey) = (files.certificate("server"), files.key("server"), files.key("client"))
            let missing = "\(folder.path)/missing.crt"
            let cases: [(settings: String, code: Int32, output: String)] = [
                ("tls_ca: \(folder.path)\ntls_cert: \(certificate)\ntls_key: \(key)", 0, "ok\n"),
                ("tls_cert: \(certificate)\ntls_key: \(otherKey)", 78, "tls.yaml:4:10: tls_key: TLS key file \(otherKey): "),
                ("tls_cert: \(key)\ntls_key: \(certificate)", 78, "tls_cert: TLS certificate file \(key): "),
                ("tls_ca: \(key)", 78, "tls_ca: TLS authority file \(key): "),
                ("tls_ca: \(missing)", 78, "tls_ca: TLS authority file \(missing): No such file"),
                ("tls_ca: \(missing)\nlisten: {tls_address: ':1', tls_cert: \(certificate), tls_key: \(otherKey)}", 78, "listen.tls_key: TLS key"),
            ]
            for (settings, code, output) in cases {
                let path = try folder.write("upstream: a:6379\ntls: true\n\(settings)\n", to: "tls.yaml")
                let result = try Program.run(["check-config", path], in: folder)
                #expect(result.code == code, "\(settings)")
                #expect(result.output.contains(output))
            }
        }

        @Test("check-config reports the position of each mistake") func checkConfigReportsThePositionOfEachMistake() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let good = try folder.write("sentinel:\n  addresses: [a:26379, b:26379]\nhttp:\n  address: 127.0.0.1:7379\n", to: "good.yaml")
            let fine = try Program.run(["check-config", "--config", good], in: folder)
            #expect(fine.code == 0)
            let bad = try folder.write("sentinel:\n  addresses: [a]\nhttp:\n  lisen: x\nthreads: many\n", to: "bad.yaml")
            let wrong = try Program.run(["check-config", "--config", bad], in: folder)
            #expect(wrong.code == 78)
            #expect(wrong.output.contains("bad.yaml:4:3:"))
            #expect(wrong.output.contains("http.lisen"))
            #expect(wrong.output.contains("bad.yaml:5:"))
            let shown = try Program.run(["--config", good, "--redis-password", "hush", "--print-config"], in: folder)
            #expect(shown.code == 0)
            #expect(!shown.output.contains("hush"))
            #expect(try Program.run(["--version"], in: folder).output.hasPrefix("mastergate "))
            #expect(try Program.run(["--help"], in: folder).output.contains("--sentinel"))
        }

        @Test(
            "the demo fails over by itself, loses writes unless they are confirmed, and leaves nothing behind",
            arguments: [["--once"], ["--failover", "--writes-confirm", "replicas"]])
        func theDemoFailsOverByItselfAndLeavesNothingBehind(flags: [String]) throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let place = try folder.makeFolder("demo")
            let result = try Tool.run(["env", "TMPDIR=\(place)", Program.path, "demo"] + flags, in: folder, seconds: 90)
            #expect(result.code == 0 && result.output.contains("+switch-master") && result.output.contains("Outage: "), "\(result.output)")
            #expect(result.output.contains("Lost: 0 ") == flags.contains("replicas"), "\(result.output)")
            #expect(try FileManager.default.contentsOfDirectory(atPath: place).isEmpty)
        }

        @Test("the demo without redis-server says how to get it") func theDemoWithoutRedisSaysHowToGetIt() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let result = try Tool.run(["env", "-u", "REDIS_SERVER", "PATH=\(folder.path)", Program.path, "demo"], in: folder)
            #expect(result.code == 1 && result.output.contains("apt install redis-tools"), "\(result.output)")
        }

        @Test("the demo of a Redis Cluster loses a master, and the others do not notice") func theDemoOfAClusterLosesAMaster() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let place = try folder.makeFolder("demo")
            let result = try Tool.run(["env", "TMPDIR=\(place)", Program.path, "demo", "--cluster", "--once"], in: folder, seconds: 90)
            #expect(result.code == 0, "\(result.output)")
            #expect(result.output.contains(/Lost: \d+ of the acknowledged writes/), "\(result.output)")
            let waits = result.output.matches(of: /node-\d\t(\d+) ms/).compactMap { Int($0.output.1) }
            #expect(waits.count == 3 && waits[1] > max(1000, waits[0], waits[2]), "\(result.output)")
            #expect(try FileManager.default.contentsOfDirectory(atPath: place).isEmpty)
        }

        @Test("a killed demo leaves nothing behind either") func aKilledDemoLeavesNothingBehindEither() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let place = try folder.makeFolder("demo")
            let output = "\(folder.path)/demo.log"
            // The demo needs no more than Debian's redis-tools, and a shell that cleans up.
            let programs = try folder.makeFolder("programs")
            let linking = "for name in redis-check-rdb sh rm; do ln -s \"$(command -v $name)\" \(programs); done"
            try #require(Tool.run(["sh", "-ec", linking], in: folder).code == 0)
            let environment = ["env", "-u", "REDIS_SERVER", "PATH=\(programs)", "TMPDIR=\(place)"]
            let demo = try ChildProcess(environment + [Program.path, "demo"], output: .file(output))
            folder.entrust(demo)
            try Patience.wait("the demo to stand", seconds: 60) {
                try String(contentsOfFile: output, encoding: .utf8).contains("Ctrl-C ends everything")
            }
            // After an upgrade Mastergate is not the demo's child, yet it must end too.
            let admin = try #require(String(contentsOfFile: output, encoding: .utf8).firstMatch(of: /--admin (127\.0\.0\.1:\d+)/)?.output.1)
            #expect(try Program.run(["upgrade", "--admin", String(admin)], in: folder).code == 0)
            try Patience.wait("the demo to follow") { try String(contentsOfFile: output, encoding: .utf8).contains("is Mastergate now") }
            demo.kill9()
            try Patience.wait("files and processes to be gone") {
                let processes = try Tool.run(["pgrep", "-f", place], in: folder).output
                return try FileManager.default.contentsOfDirectory(atPath: place).isEmpty && processes.isEmpty
            }
        }
    }
}
