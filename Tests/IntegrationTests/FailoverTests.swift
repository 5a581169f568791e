import EventLoop
import Foundation
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Failovers") struct Failovers {
        @Test("a client that knows Sentinel alone is led to the proxy, before a failover and after it")
        func sentinelProtocol() throws {
            let cluster = try LocalCluster.started { $0.sentinelCount = 1 }
            let port = try FreePort.next()
            let proxy = try cluster.mastergate(["--listen-sentinel", "127.0.0.1:\(port)"])
            try proxy.awaitReady()
            let asked = try RESPClient(port: port)
            func address() throws -> ReplyValue { try asked.command("SENTINEL", "get-master-addr-by-name", "mymaster") }
            let own = ReplyValue.array([.bulk("127.0.0.1"), .bulk("\(proxy.respPort)")])
            #expect(try address() == own)
            let client = try RESPClient(port: proxy.respPort)
            #expect(try client.command("SET", "k", "v") == .ok)
            _ = try cluster.failOver()
            #expect(try address() == own)
            #expect(try client.command("GET", "k") == .bulk("v"))
            #expect(try asked.command("SET", "k", "v") != .ok)
            // Many libraries show the password of Redis to the sentinels as well.
            #expect(try "\(asked.command("AUTH", "of Redis"))".contains("without any password configured"))
            #expect(try asked.command("HELLO", "2", "AUTH", "default", "of Redis").fields?["mode"] == "sentinel")
            #expect(try asked.command("CLIENT", "SETNAME", "me") == .ok && asked.command("CLIENT", "GETNAME") == .bulk("me"))
        }

        @Test("a killed master is replaced and writes continue") func aKilledMasterIsReplacedAndWritesContinue() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "before") == .ok)

            let old = cluster.servers[0]
            try cluster.killMaster()
            // Nothing is in flight and the client has no state on its connection, so it stays connected and the command waits.
            #expect(try client.command("SET", "k", "after") == .ok)

            let new = try cluster.awaitSwitch(from: old.port)
            #expect(try cluster.portBehind(proxy) == new)
            #expect(try proxy.http().get("/GET/k").text == #"{"GET":"after"}"#)
            #expect(try proxy.firstMaster()["master"] as? String == "127.0.0.1:\(new)")
            #expect(try proxy.firstMaster()["epoch"] as? Int == 1)
        }

        @Test("after a forced failover RESP and HTTP use the new master and no link to the old one remains")
        func afterAForcedFailoverRESPAndHTTPUseTheNewMasterAndNoLinkToTheOldOneRemains() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let clients = try (0..<20).map { _ in try proxy.resp() }
            for client in clients { #expect(try client.command("PING") == .simpleString("PONG")) }
            let web = try proxy.http()
            #expect(try web.get("/PING").status == 200)

            let old = cluster.servers[0]
            let new = try cluster.failOver()
            try Patience.wait("both fronts to lead to the new master") { try cluster.portBehind(proxy) == new }
            for client in clients { #expect(try client.command("CONFIG", "GET", "port").elements?.last == .bulk("\(new)")) }
            #expect(try web.get("/CONFIG/GET/port").text == #"{"CONFIG":["port","\#(new)"]}"#)
            // The old master keeps running and stays writable for seconds, so no client link may be connected to it.
            let listed = try cluster.client(old).command("CLIENT", "LIST", "TYPE", "normal").text ?? ""
            #expect(
                listed.split(separator: "\n").allSatisfy {
                    $0.contains("cmd=client|list") || $0.contains("cmd=role") || $0.contains("sentinel") || $0.contains("cmd=ping")
                        || $0.contains("cmd=info") || $0.contains("cmd=NULL")
                }, "\(listed)")
            #expect(try #require(try proxy.metric("mastergate_upstream_errors_total{kind=\"fenced\"}")) > 0)
        }

        @Test("one dead sentinel of three changes nothing") func oneDeadSentinelOfThreeChangesNothing() throws {
            let cluster = try LocalCluster.started()
            cluster.sentinels[0].process?.kill9()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            try cluster.killMaster()
            let new = try cluster.awaitSwitch(from: cluster.servers[0].port, ignoring: [cluster.sentinels[0]])
            #expect(try cluster.portBehind(proxy) == new)
            #expect(try proxy.firstMaster()["quorum"] as? Bool == true)
        }

        @Test("a sentinel that was suspended during the failover is not believed") func aSentinelThatWasSuspendedDuringTheFailoverIsNotBelieved()
            throws
        {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate()
            try proxy.awaitReady()
            let sleeper = cluster.sentinels[0]
            sleeper.process?.signal(SIGSTOP)
            let new = try cluster.failOver(asking: cluster.sentinels[1], ignoring: [sleeper])
            try Patience.wait("the new master") { try cluster.portBehind(proxy) == new }
            sleeper.process?.signal(SIGCONT)
            // It wakes up with its old view until the others correct it. Meanwhile the proxy must not switch back.
            try Patience.wait("the sleeper to have caught up") {
                #expect(try cluster.portBehind(proxy) == new)
                return try cluster.masterPort(by: sleeper) == new
            }
            #expect(try cluster.portBehind(proxy) == new)
            #expect(proxy.log.components(separatedBy: "master adopted").count - 1 == 2)
        }

        /// Returns the state letter of each thread from /proc.
        private func threadStates(of proxy: MastergateProcess) -> [Substring] {
            let tasks = "/proc/\(proxy.process.processID)/task"
            let threads = (try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? []
            return threads.compactMap { thread in
                let stat = try? String(contentsOfFile: "\(tasks)/\(thread)/stat", encoding: .utf8)
                return stat?.split(separator: ")").last?.split(separator: " ").first
            }
        }

        @Test("a proxy that was suspended during the failover sends nothing to the old master")
        func aProxyThatWasSuspendedDuringTheFailoverSendsNothingToTheOldMaster() throws {
            let cluster = try LocalCluster.started()
            let proxy = try cluster.mastergate(["--failover-stall-limit", "400ms"])
            try proxy.awaitReady()
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "before") == .ok)
            let old = cluster.servers[0]

            proxy.process.signal(SIGSTOP)
            try Patience.wait("every thread to stand still") { threadStates(of: proxy).allSatisfy { $0 == "T" } }
            // The command waits in the socket while the master moves. The old one stays writable for seconds.
            try client.send("SET", "k", "while asleep")
            let new = try cluster.failOver()
            // However quick the failover was, the stall must exceed the limit.
            usleep(500_000)
            proxy.process.signal(SIGCONT)
            // The command runs on the new master. The old one sees it only as that one's replica.
            #expect(try client.reply() == .ok)
            #expect(try cluster.client(#require(cluster.server(at: new))).command("GET", "k") == .bulk("while asleep"))
            #expect(proxy.log.contains("the process stalled"))
            let seen = try cluster.client(old).command("GET", "k")
            let isMasterYet = try cluster.client(old).command("ROLE").elements?.first?.text == "master"
            if isMasterYet { #expect(seen == .bulk("before")) }
        }

        @Test("without a master commands are refused and reported as not executed") func withoutAMasterCommandsAreRefusedAndReportedAsNotExecuted()
            throws
        {
            let cluster = try LocalCluster.started {
                $0.replicaCount = 0
                $0.sentinelCount = 1
            }
            let proxy = try cluster.mastergate(["--failover-hold", "500ms"])
            try proxy.awaitReady()
            let client = try proxy.resp()
            #expect(try client.command("SET", "k", "1") == .ok)
            cluster.servers[0].process?.kill9()
            try client.awaitLossOfMaster()
            try client.send("SET", "k", "2")
            try client.send("INCR", "k")
            for _ in 0..<2 {
                guard case .error(let text) = try client.reply() else { return #expect(Bool(false), "an error was due") }
                #expect(text.hasPrefix("NOMASTER "))
                #expect(text.hasSuffix("the command was not executed"))
            }
            let answer = try proxy.http().get("/SET/k/3")
            #expect(answer.status == 503)
            #expect(answer.fields["retry-after"] == "1")
            #expect(try #require(try proxy.metric("mastergate_refused_no_master_total")) >= 4)

            try cluster.start(cluster.servers[0])
            try Patience.wait("the master to be back") { try proxy.resp().command("SET", "k", "4") == .ok }
            #expect(try client.command("GET", "k") == .bulk("4"))
        }
    }
}
