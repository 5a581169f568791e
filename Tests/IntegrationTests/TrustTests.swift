import EventLoop
import Foundation
import LocalCluster
import RESP
import TestSupport
import Testing

extension RealServers {
    /// Which peers and users the proxy trusts, and what it logs about the others.
    @Suite("Trust") struct Trust {
        @Test("a PROXY protocol header is accepted from listed peers only") func aPROXYProtocolHeaderIsAcceptedFromListedPeersOnly() throws {
            let redis = try RedisServer()
            func answers(_ proxy: MastergateProcess, _ text: String) throws -> Bool {
                let client = try proxy.resp()
                try client.stream.write(Array("PROXY TCP4 192.0.2.7 192.0.2.1 1 2\r\nPING\r\n".utf8))
                return (try? client.reply()) == .simpleString("PONG")
            }
            let proxy = try MastergateProcess(
                executable: Program.path, ["--upstream", "127.0.0.1:\(redis.port)", "--listen-proxy-protocol", "true"], in: redis.folder)
            try proxy.awaitReady()
            #expect(try answers(proxy, "by default"))
            let strict = try MastergateProcess(
                executable: Program.path,
                ["--upstream", "127.0.0.1:\(redis.port)", "--listen-proxy-protocol", "true", "--listen-proxy-protocol-from", "10.0.0.0/8"],
                in: redis.folder)
            try strict.awaitReady()
            #expect(try !answers(strict, "from elsewhere"))
            try Patience.wait("the line") { strict.log.contains("peer refused: not in proxy_protocol_from") }
            #expect(try strict.metric("mastergate_acl_denied_total{reason=\"address_resp\"}") == 1)
        }

        @Test("refused clients are logged with address and user, without secrets and at a limited rate")
        func refusedClientsAreLoggedWithAddressAndUser() throws {
            let redis = try RedisServer()
            let proxy = try redis.mastergate(["--client-password", "right-one", "--http-acl", "+* -flushall"])
            for _ in 0..<60 { _ = try proxy.resp().command("AUTH", "mallory\u{1B}[31m", "wrong-one") }
            #expect(try proxy.http().get("/PING").status == 401)
            let basic = Data("default:right-one".utf8).base64EncodedString()
            #expect(try proxy.http().request("GET", "/FLUSHALL", fields: ["Authorization": "Basic \(basic)"]).status == 403)
            try Patience.wait("the count") { proxy.log.contains("further messages of this kind were not logged") }
            let lines = proxy.log.split(separator: "\n").filter { $0.contains("client refused") }
            #expect(lines.count >= 2 && lines.count < 10)
            #expect(
                lines.contains {
                    $0.contains("front=resp") && $0.contains("peer=127.0.0.1:") && $0.contains("user=(unknown)")
                        && $0.contains("WRONGPASS")
                })
            for secret in ["right-one", "wrong-one", "mallory", basic, "\u{1B}"] { #expect(!proxy.log.contains(secret)) }
        }

        @Test("clients refused over HTTP are logged with the user in every dialect")
        func clientsRefusedOverHTTPAreLoggedWithTheUserInEveryDialect() throws {
            let redis = try RedisServer()
            let rules = ["path%1B", "whole", "part"].map { "auth=\($0):s3cret -flushall" }
            let proxy = try redis.mastergate(["--http-acl", rules.joined(separator: ",")])
            func fields(_ user: String) -> [String: String] { ["Authorization": "Basic " + Data("\(user):s3cret".utf8).base64EncodedString()] }
            #expect(try proxy.http().request("GET", "/FLUSHALL", fields: fields("path\u{1B}")).status == 403)
            #expect(try proxy.http().request("POST", "/multi-exec", fields: fields("whole"), body: Array(#"[["FLUSHALL"]]"#.utf8)).status == 403)
            #expect(
                try proxy.http().request("POST", "/pipeline", fields: fields("part"), body: Array(#"[["PING"],["FLUSHALL"]]"#.utf8)).status == 200)
            for user in [#""path\u001B""#, "whole", "part"] {
                try Patience.wait("a line of \(user)") {
                    proxy.log.split(separator: "\n").contains {
                        $0.contains("client refused front=http peer=127.0.0.1:") && $0.hasSuffix("user=\(user)")
                    }
                }
            }
            #expect(!proxy.log.contains("s3cret"))
        }

        @Test("a login refused by Redis itself is logged with address and user")
        func aLoginRefusedByRedisItselfIsLoggedWithAddressAndUser() throws {
            let redis = try RedisServer(["--requirepass", "right-one", "--user", "eve", "on", ">her-own", "+@all"])
            let proxy = try redis.mastergate(["--redis-password", "right-one", "--threads", "1"])
            #expect(try proxy.resp().command("AUTH", "eve", "her-own") == .ok)
            #expect(try proxy.resp().command("AUTH", "mallory\u{1B}[31m", "wrong-one") != .ok)
            _ = try proxy.resp().command("HELLO", "3", "AUTH", "eve", "wrong-one")
            for user in ["(unknown)", "eve"] {
                try Patience.wait("a line of \(user)") {
                    proxy.log.split(separator: "\n").contains {
                        $0.contains("client refused front=resp peer=127.0.0.1:") && $0.hasSuffix("user=\(user)")
                    }
                }
            }
            #expect(try proxy.resp().command("AUTH", "right-one") == .ok)
            #expect(proxy.log.components(separatedBy: "client refused").count == 3)
            for secret in ["right-one", "wrong-one", "\u{1B}"] { #expect(!proxy.log.contains(secret)) }
            #expect(try proxy.metric("mastergate_acl_denied_total{reason=\"password\"}") == 2)
        }

        @Test("a limit of open files that is too low for the max_clients that was set is a warning")
        func aLowLimitOfOpenFilesIsAWarningIfMaxClientsIsSet() throws {
            let redis = try RedisServer()
            let proxy = try MastergateProcess(
                executable: Program.path, ["--upstream", "127.0.0.1:\(redis.port)", "--listen-max-clients", "5000"], in: redis.folder,
                launcher: ["sh", "-c", "ulimit -n 400; exec \"$@\"", "sh"])
            try Patience.wait("the warning") { proxy.log.contains("the limit of open files is too low for max_clients") }
        }

        @Test("a sentinel that is named as Redis is not ready, and the reason says so", arguments: ["--upstream", "--cluster"])
        func aSentinelThatIsNamedAsRedisIsNotReady(flag: String) throws {
            let cluster = try LocalCluster.started {
                $0.replicaCount = 0
                $0.sentinelCount = 1
            }
            let proxy = try MastergateProcess(executable: Program.path, [flag, "127.0.0.1:\(cluster.sentinels[0].port)"], in: cluster.folder)
            try Patience.wait("the reason") { (try? proxy.admin("/readyz"))?.text.contains("this is a sentinel, not a Redis server") == true }
            #expect(try proxy.admin("/readyz").status == 503)
        }

        @Test("the proxy accepts no more clients than its file descriptors allow, and logs this")
        func theProxyAcceptsNoMoreClientsThanItsFileDescriptorsAllow() throws {
            let redis = try RedisServer()
            let proxy = try MastergateProcess(
                executable: Program.path, ["--upstream", "127.0.0.1:\(redis.port)", "--threads", "1"], in: redis.folder,
                launcher: ["sh", "-c", "ulimit -n 200; exec \"$@\"", "sh"])
            try proxy.awaitReady()
            #expect(!proxy.log.contains(" warning "), "\(proxy.log)")
            let clients = try (0..<200).map { _ in try proxy.resp() }
            try Patience.wait("the warning") { proxy.log.contains("clients come near what the limit of open files allows") }
            #expect(try proxy.admin("/livez").status == 200)
            #expect(try clients[0].command("EVAL", "return 7", "0") == .integer(7))
            try Patience.wait("the line") { proxy.log.contains("no more clients are accepted") }
            let open = try #require(try proxy.metric("process_open_fds"))
            #expect(open < 200)
        }

        @Test("with --group alone the process drops all its other groups", .needsRoot)
        func withGroupAloneTheProcessDropsAllItsOtherGroups() throws {
            let redis = try RedisServer()
            let proxy = try MastergateProcess(
                executable: Program.path, ["--upstream", "127.0.0.1:\(redis.port)", "--group", "nogroup"], in: redis.folder,
                launcher: ["setpriv", "--groups", "0,4,6"])
            try proxy.awaitReady()
            let status = try String(contentsOfFile: "/proc/\(proxy.process.processID)/status", encoding: .utf8)
            let groups = status.split(separator: "\n").first { $0.hasPrefix("Groups:") }?.split(separator: "\t").dropFirst().joined().split(
                separator: " "
            ).map(String.init)
            let gid = status.split(separator: "\n").first { $0.hasPrefix("Gid:") }?.split(separator: "\t").dropFirst().first.map(String.init)
            #expect(groups == gid.map { [$0] })
            #expect(gid != "0")
        }

        @Test("the master watch can use one Redis user and the clients another") func theMasterWatchCanUseOneRedisUserAndTheClientsAnother() throws {
            let cluster = try LocalCluster.started {
                $0.replicaCount = 1
                $0.sentinelCount = 1
            }
            for server in cluster.servers {
                let client = try RESPClient(port: server.port)
                #expect(
                    try client.command(
                        "ACL", "SETUSER", "watch", "on", ">watching", "+role", "+ping", "+auth", "+client", "&__sentinel__:hello", "+subscribe")
                        == .ok)
                #expect(try client.command("ACL", "SETUSER", "app", "on", ">serving", "~*", "resetchannels", "&app:*", "+@all") == .ok)
            }
            let proxy = try cluster.mastergate([
                "--redis-user", "app", "--redis-password", "serving", "--sentinel-redis-user", "watch", "--sentinel-redis-password", "watching",
            ])
            try proxy.awaitReady()
            #expect(try proxy.resp().command("ACL", "WHOAMI") == .bulk("app"))
            try Patience.wait("the hello subscriptions") {
                try cluster.servers.allSatisfy { server in
                    try RESPClient(port: server.port).command("CLIENT", "LIST").text?.split(separator: "\n").contains {
                        $0.contains("user=watch") && $0.contains(" sub=1")
                    } ?? false
                }
            }
        }
    }
}
