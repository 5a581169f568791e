import EventLoop
import RESP
import Testing

@testable import LocalCluster

extension RealServers {
    @Suite("TLS through a failover") struct TLSThroughAFailover {
        @Test("a cluster that speaks TLS only is followed through a failover") func aClusterThatSpeaksTLSOnlyIsFollowedThroughAFailover() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let certificates = try Certificates(in: folder)
            let cluster = try LocalCluster.started {
                $0.tls = LocalCluster.TLSFiles(
                    authority: certificates.authority,
                    identity: TLSIdentity(certificateFile: certificates.certificate("server"), keyFile: certificates.key("server")))
            }
            var arguments: [String] = []
            for leg in ["redis", "sentinel"] {
                arguments += ["--\(leg)-tls-ca", certificates.authority]
                arguments += ["--\(leg)-tls-cert", certificates.certificate("client"), "--\(leg)-tls-key", certificates.key("client")]
            }
            let securePort = try FreePort.next()
            arguments += ["--listen-tls", "127.0.0.1:\(securePort)"]
            arguments += ["--listen-tls-cert", certificates.certificate("server"), "--listen-tls-key", certificates.key("server")]
            let proxy = try cluster.mastergate(arguments)
            try proxy.awaitReady()
            let client = try RESPClient(port: securePort, timeoutMilliseconds: 20_000, tls: certificates.client())
            #expect(try client.command("SET", "k", "before") == .ok)
            #expect(try proxy.firstMaster()["quorum"] as? Bool == true)

            try cluster.killMaster()
            #expect(try client.command("SET", "k", "after") == .ok)
            let port = try cluster.awaitSwitch(from: cluster.servers[0].port)
            let master = try #require(cluster.server(at: port))
            #expect(try cluster.client(master).command("GET", "k") == .bulk("after"))
            #expect(try proxy.http().get("/GET/k").text == #"{"GET":"after"}"#)
            #expect(try proxy.metric("mastergate_upstream_connections_prepared_total") ?? 0 > 0, "no handshake was made ahead")
        }

        @Test("a stranger that a sentinel says is being promoted is never contacted") func aStrangerSaidToBePromotedIsNeverContacted() throws {
            let redis = try TLSTowardsRedis.SecureRedis(clients: "no")
            let stranger = try FalseServer.master()
            try Patience.wait("its first connection, which is this test's") { stranger.connectionCount == 1 }
            let details = "slave 127.0.0.1:\(stranger.port) 127.0.0.1 \(stranger.port) @ mymaster 127.0.0.1 \(redis.port)"
            let event = FalseServer.list(["message", "+failover-state-wait-promotion", details])
            let liar = try FalseServer.sentinel(master: redis.port, flood: event)
            let proxy = try MastergateProcess(
                executable: Program.path, ["--sentinel", "127.0.0.1:\(liar.port)", "--redis-tls-ca", redis.certificates.authority], in: redis.folder)
            try proxy.awaitReady()
            try Patience.wait("the event") { proxy.log.contains("said=+failover-state-wait-promotion") }
            for _ in 0..<50 { #expect(try proxy.resp().command("SET", "k", "v") == .ok) }
            #expect(stranger.connectionCount == 1)
        }

        @Test("a replica that cuts its clients while it is said to be promoted harms nobody")
        func aReplicaThatCutsItsClientsHarmsNobody() throws {
            let (redis, replica) = (try TLSTowardsRedis.SecureRedis(clients: "no"), try TLSTowardsRedis.SecureRedis(clients: "no"))
            let known = ["ip", "127.0.0.1", "port", "\(replica.port)", "flags", "slave", "master-link-status", "ok"]
            let details = "slave 127.0.0.1:\(replica.port) 127.0.0.1 \(replica.port) @ mymaster 127.0.0.1 \(redis.port)"
            let event = FalseServer.list(["message", "+failover-state-wait-promotion", details])
            let sentinel = try FalseServer.sentinel(master: redis.port, replicas: [known], flood: event)
            let proxy = try MastergateProcess(
                executable: Program.path,
                ["--sentinel", "127.0.0.1:\(sentinel.port)", "--redis-tls-ca", redis.certificates.authority, "--redis-tls-verify", "false"],
                in: redis.folder)
            try proxy.awaitReady()
            let administrator = try replica.client()
            func unusedConnections() throws -> Int {
                let clients = try administrator.command("CLIENT", "LIST").text ?? ""
                return clients.split(separator: "\n").count { $0.contains(" cmd=NULL ") }
            }
            for _ in 0..<3 {
                try Patience.wait("connections made ahead") { try unusedConnections() > 0 }
                try administrator.command("CLIENT", "KILL", "TYPE", "normal")
                #expect(try proxy.resp().command("SET", "k", "v") == .ok)
            }
            #expect(proxy.process.isRunning)
        }

        @Test("sentinels with an untrusted certificate are ignored") func sentinelsWithAnUntrustedCertificateAreIgnored() throws {
            let folder = try TemporaryFolder(prefix: "mastergate-test")
            let certificates = try Certificates(in: folder)
            let cluster = try LocalCluster.started {
                $0.replicaCount = 0
                $0.sentinelCount = 1
                $0.tls = LocalCluster.TLSFiles(
                    authority: certificates.authority,
                    identity: TLSIdentity(certificateFile: certificates.certificate("server"), keyFile: certificates.key("server")))
            }
            let identity = ["--sentinel-tls-cert", certificates.certificate("client"), "--sentinel-tls-key", certificates.key("client")]
            let proxy = try cluster.mastergate(identity + ["--sentinel-tls-ca", certificates.certificate("other")])
            try Patience.wait("the refusal to be logged") { proxy.log.contains("certificate verify failed") }
            let misled = try cluster.mastergate(identity + ["--sentinel-tls-ca", certificates.authority, "--sentinel-tls-server-name", "other.test"])
            try Patience.wait("the mismatch to be logged") { misled.log.contains("hostname mismatch") }
            #expect(try proxy.admin("/readyz").status == 503)
            #expect(try misled.admin("/readyz").status == 503)
        }
    }
}
