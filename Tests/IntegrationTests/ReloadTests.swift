import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// Reloading the configuration while clients are connected.
    @Suite("Reloading") struct Reloading {
        private func reload(_ proxy: MastergateProcess, _ redis: RedisServer) throws -> (code: Int32?, output: String) {
            try Program.run(["reload", "--admin", "127.0.0.1:\(proxy.adminPort)"], in: redis.folder)
        }

        @Test("new passwords and rules apply to new requests, and no connection is closed")
        func newPasswordsAndRulesApplyToNewRequests() throws {
            let redis = try RedisServer()
            _ = try redis.folder.write("first\n", to: "password")
            _ = try redis.folder.write("client: {password: \"file:\(redis.folder.path)/password\"}\nhttp: {etag_max: 0}\n", to: "mastergate.yaml")
            let proxy = try redis.mastergate(["--config", "\(redis.folder.path)/mastergate.yaml"])
            let old = try proxy.resp()
            #expect(try old.command("AUTH", "first") == .ok)
            let page = try HTTPClient(port: proxy.httpPort)
            #expect(try page.request("GET", "/SET/k/v", fields: ["Authorization": "Basic OmZpcnN0"]).status == 200)

            _ = try redis.folder.write("second\n", to: "password")
            _ = try redis.folder.write(
                "client: {password: \"file:\(redis.folder.path)/password\"}\nhttp: {etag_max: 1kb, acl: [\"-set\"]}\nlog: {level: warning}\n",
                to: "mastergate.yaml")
            let (code, output) = try reload(proxy, redis)
            #expect(code == 0)
            #expect(output == "reloaded\n")
            #expect(proxy.log.contains("changed=http.etag_max,http.acl,client.password,log.level"), "\(proxy.log)")

            // The event loops receive the new settings shortly after the reload has been answered.
            try Patience.wait("the new password to hold") { try proxy.resp().command("AUTH", "second") == .ok }
            #expect(try proxy.resp().command("AUTH", "first") != .ok)
            #expect(try old.command("GET", "k") == .bulk("v"))
            #expect(try page.request("GET", "/GET/k", fields: ["Authorization": "Basic OmZpcnN0"]).status == 401)
            let answer = try HTTPClient(port: proxy.httpPort).request("GET", "/GET/k", fields: ["Authorization": "Basic OnNlY29uZA=="])
            #expect(answer.status == 200)
            #expect(answer.fields["etag"] != nil)
            #expect(try HTTPClient(port: proxy.httpPort).request("GET", "/SET/k/w", fields: ["Authorization": "Basic OnNlY29uZA=="]).status == 403)
        }

        @Test("the password of Redis and the sentinels can change before Mastergate's file or after it, and no command fails")
        func passwordOfServers() throws {
            let cluster = try LocalCluster.started { ($0.password, $0.sentinelPassword) = ("old", "old") }
            _ = try cluster.folder.write("old\n", to: "password")
            let file = "file:\(cluster.folder.path)/password"
            let proxy = try cluster.mastergate(["--redis-password", file, "--sentinel-password", file])
            try proxy.awaitReady()
            let client = try proxy.resp()
            let nodes = cluster.servers + cluster.sentinels
            var count: Int64 = 0
            // The watch's connections of old were accepted with the former password, and would stay.
            func cutAll(_ password: String) throws {
                for node in nodes {
                    let own = try RESPClient(port: node.port)
                    #expect(try own.command("AUTH", password) == .ok)
                    try own.command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
                    try own.command("CLIENT", "KILL", "TYPE", "pubsub")
                }
                for _ in 0..<20 {
                    count += 1
                    #expect(try client.command("INCR", "n") == .integer(count))
                }
                try Patience.wait("every sentinel to answer again") { try proxy.metric("mastergate_sentinel_up") == 3 }
            }
            _ = try cluster.folder.write("new\n", to: "password")
            try Patience.wait("the new password to be read") { proxy.log.contains("changed=") }
            try cutAll("old")
            for node in nodes {
                let own = try RESPClient(port: node.port)
                #expect(try own.command("AUTH", "old") == .ok)
                #expect(try own.command("ACL", "SETUSER", "default", "resetpass", ">new") == .ok)
            }
            try cutAll("new")
        }

        @Test("a pool that is led to a Redis Cluster is served at once, although its former master was being replaced")
        func otherServersDuringAFailover() throws {
            let (former, next) = (try LocalCluster.started { $0.replicaCount = 1 }, try RedisCluster())
            let file = "\(former.folder.path)/mastergate.yaml"
            let sentinels = former.sentinels.map { "\"127.0.0.1:\($0.port)\"" }.joined(separator: ", ")
            _ = try former.folder.write("pools: {main: {sentinel: {addresses: [\(sentinels)], master_name: mymaster}}}\n", to: "mastergate.yaml")
            let proxy = try MastergateProcess(executable: Program.path, ["--config", file], in: former.folder)
            try proxy.awaitReady()
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "v") == .ok)
            // The sentinel chooses the replica, which never becomes the master.
            let master = try #require(try former.masterPort(by: former.sentinels[0]))
            let replica = try #require(former.servers.first { $0.port != master }?.process)
            replica.signal(SIGSTOP)
            defer { replica.signal(SIGCONT) }
            try Patience.wait("the failover to begin") {
                try RESPClient(port: former.sentinels[0].port).command("SENTINEL", "FAILOVER", "mymaster") == .ok
            }
            try Patience.wait("commands to be held back") { try proxy.admin("/readyz").text.contains("is being changed") }
            _ = try former.folder.write("pools: {main: {cluster: [\"127.0.0.1:\(next.nodes[0].port)\"]}}\n", to: "mastergate.yaml")
            proxy.process.signal(SIGHUP)
            try Patience.wait("the new settings") { proxy.log.contains("configuration read again") }
            #expect(try proxy.resp().command("GET", "k") == .null, "\(proxy.log)")
        }

        @Test("a smaller allowlist keeps out new clients only") func aSmallerAllowlistKeepsOutNewClientsOnly() throws {
            let redis = try RedisServer()
            _ = try redis.folder.write("listen: {allow: [127.0.0.1]}\n", to: "mastergate.yaml")
            let proxy = try redis.mastergate(["--config", "\(redis.folder.path)/mastergate.yaml"])
            let old = try proxy.resp()
            #expect(try old.command("PING") == .simpleString("PONG"))
            _ = try redis.folder.write("listen: {allow: [10.0.0.0/8]}\n", to: "mastergate.yaml")
            proxy.process.signal(SIGHUP)
            try Patience.wait("new clients to be refused") { (try? proxy.resp().command("PING")) == nil }
            #expect(try old.command("PING") == .simpleString("PONG"))
        }

        @Test("an invalid file is refused as a whole, with the position of the mistake") func anInvalidFileIsRefusedAsAWhole() throws {
            let redis = try RedisServer()
            let path = "\(redis.folder.path)/mastergate.yaml"
            _ = try redis.folder.write("http:\n  etag_max: 0\n", to: "mastergate.yaml")
            let proxy = try redis.mastergate(["--config", path])
            _ = try redis.folder.write("http:\n  etag_max: 1kb\n  no_such_key: 1\n", to: "mastergate.yaml")
            var (code, output) = try reload(proxy, redis)
            #expect(code == 1)
            #expect(output.contains("\(path):3:3: http.no_such_key: unknown key"), "\(output)")
            #expect(proxy.log.contains("error the new configuration is refused; the current one stays in use"))
            _ = try proxy.http().get("/SET/k/v")
            #expect(try proxy.http().get("/GET/k").fields["etag"] == nil)

            // Changing a setting that needs a restart is an error too.
            _ = try redis.folder.write(
                "http:\n  etag_max: 1kb\nthreads: 1\nclient:\n  rate_burst: 2s\nredis:\n  warm_links: 7\n", to: "mastergate.yaml")
            (code, output) = try reload(proxy, redis)
            #expect(code == 1)
            #expect(output.contains("\(path):7:15: redis.warm_links: changes with a restart only; it was"), "\(output)")
            #expect(try proxy.http().get("/GET/k").fields["etag"] == nil)

            _ = try redis.folder.write("http:\n  etag_max: 1kb\n", to: "mastergate.yaml")
            #expect(try reload(proxy, redis).code == 0)
            try Patience.wait("the new setting to hold") { try proxy.http().get("/GET/k").fields["etag"] != nil }
        }

        @Test("a changed file is reloaded automatically") func aChangedFileIsReloadedAutomatically() throws {
            let redis = try RedisServer()
            _ = try redis.folder.write("first\n", to: "password")
            let proxy = try redis.mastergate(["--client-password", "file:\(redis.folder.path)/password"])
            _ = try redis.folder.write("second\n", to: "password")
            try Patience.wait("the new password to hold") { try proxy.resp().command("AUTH", "second") == .ok }
        }

        @Test("systemd is notified when the proxy is ready, reloads and stops") func systemdIsNotifiedWhenTheProxyIsReady() throws {
            let redis = try RedisServer()
            let path = "\(redis.folder.path)/notify"
            let listener = try ChildProcess(
                [
                    "python3", "-c",
                    "import socket,sys\ns=socket.socket(socket.AF_UNIX,socket.SOCK_DGRAM)\ns.bind(sys.argv[1])\nwhile True:\n print(s.recv(999).decode().split('=')[0],flush=True)",
                    path,
                ],
                output: .file("\(redis.folder.path)/notified"))
            redis.folder.entrust(listener)
            try Patience.wait("the socket") { access(path, F_OK) == 0 }
            let proxy = try MastergateProcess(
                executable: Program.path, ["--upstream", "127.0.0.1:\(redis.port)", "--drain-timeout", "100ms"], in: redis.folder,
                launcher: ["env", "NOTIFY_SOCKET=\(path)"])
            func told() -> [String] { ((try? redis.folder.read("notified")) ?? "").split(separator: "\n").map(String.init) }
            try Patience.wait("READY") { told() == ["READY"] }
            proxy.process.signal(SIGHUP)
            try Patience.wait("RELOADING") { told() == ["READY", "RELOADING", "READY"] }
            proxy.process.signal(SIGTERM)
            try Patience.wait("STOPPING") { told().last == "STOPPING" }
        }
    }
}
