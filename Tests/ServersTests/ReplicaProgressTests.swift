import Bytes
import Testing

@testable import Servers

@Suite("How much replicas have") struct ReplicaProgressTests {
    private let one = Endpoint(host: "10.0.0.1", port: 6379)

    private func master(_ offset: Int, history: String = "a") -> ReplicationReport? {
        replicationReport("# Replication\r\nrole:master\r\nmaster_replid:\(history)\r\nmaster_repl_offset:\(offset)\r\n")
    }

    private func replica(_ offset: Int, history: String = "a", link: String = "up") -> ReplicationReport? {
        replicationReport(
            "role:slave\r\nmaster_link_status:\(link)\r\nslave_repl_offset:\(offset)\r\nmaster_replid:\(history)\r\nmaster_repl_offset:\(offset)\r\n")
    }

    @Test("a replica of a former master is cut off, and one of an unrelated master is a stranger") func strangers() throws {
        var progress = ReplicaProgress()
        for history in ["a", "b"] { progress.masterAnswered(try #require(master(5, history: history)), askedAt: 1) }
        for (history, expected) in [("b", [true]), ("a", [false]), ("foreign", [])] {
            progress.replicaAnswered(one, try #require(replica(5, history: history)))
            #expect(progress.usable().map(\.isConnected) == expected)
        }
    }

    @Test("a master's replicas are read with their places, unless they are still being filled")
    func report() throws {
        let text = """
            role:master\r\nconnected_slaves:3\r\nslave0:ip=10.0.0.1,port=6379,state=online,offset=5,lag=0\r
            slave1:ip=fe80::1,port=6380,state=wait_bgsave,offset=0,lag=0\r\nslave2:port=1\r\nmaster_replid:x\r\nmaster_repl_offset:5\r\n
            """
        let report = try #require(replicationReport(text))
        #expect(report.isMaster && report.offset == 5 && report.historyID == "x")
        #expect(report.replicas == [one])
        #expect(replicationReport("redis_version:7") == nil)
    }

    @Test("a replica that has never followed its master is left out, unless it has the data of an earlier time")
    func firstCopy() throws {
        var progress = ReplicaProgress()
        progress.masterAnswered(try #require(master(5000)), askedAt: 100)
        for (history, downSince, expected) in [("b", "-1", 0), ("b", "3", 0), ("a", "3", 1), ("a", "-1", 1)] {
            let text = "role:slave\r\nmaster_link_status:down\r\nmaster_link_down_since_seconds:\(downSince)\r\nmaster_replid:\(history)\r\n"
            progress.replicaAnswered(one, try #require(replicationReport(text)))
            #expect(progress.usable().count == expected, "\(history) \(downSince)")
        }
    }

    @Test("a replica has what was written before the master was asked for an offset that it has reached")
    func coverage() throws {
        var progress = ReplicaProgress()
        let covered = { (progress: ReplicaProgress) in progress.usable().map(\.coveredUntil) }
        progress.masterAnswered(try #require(master(5000)), askedAt: 100)
        progress.masterAnswered(try #require(master(7000)), askedAt: 200)
        progress.replicaAnswered(one, try #require(replica(4999)))
        #expect(covered(progress) == [0])
        progress.replicaAnswered(one, try #require(replica(6100)))
        #expect(covered(progress) == [100])
        progress.replicaAnswered(one, try #require(replica(7000)))
        #expect(covered(progress) == [200])
        progress.masterAnswered(try #require(master(7000)), askedAt: 300)
        progress.replicaAnswered(one, try #require(replica(7000)))
        #expect(covered(progress) == [300], "nothing was written since")
        progress.masterAnswered(try #require(master(7000, history: "b")), askedAt: 400)
        #expect(covered(progress) == [0], "the offsets of another history say nothing")
        progress.replicaAnswered(one, try #require(replica(9000)))
        #expect(covered(progress) == [0])
    }

    @Test("replicas that are masters now, silent or too far behind are left out; one without a master is not")
    func usable() throws {
        var progress = ReplicaProgress()
        for time in 1...40 { progress.masterAnswered(try #require(master(time * 100)), askedAt: time * 100) }
        progress.replicaAnswered(one, try #require(replica(3000)))
        #expect(progress.usable(within: .milliseconds(1000)).map(\.coveredUntil) == [3000])
        #expect(progress.usable(within: .milliseconds(999)).isEmpty)
        #expect(progress.usable(within: .bytes(1)).isEmpty)
        #expect(progress.usable(within: .bytes(1 << 20)).count == 1)
        progress.replicaAnswered(one, try #require(replica(3000, link: "down")))
        #expect(progress.usable(within: .milliseconds(999)).isEmpty, "a replica that is cut off ages like any other")
        #expect(progress.usable(within: .milliseconds(999), hasMaster: false).map(\.isConnected) == [false])
        progress.replicaAnswered(one, try #require(master(3000)))
        #expect(progress.usable().isEmpty)
        progress.replicaAnswered(one, try #require(replica(3000)))
        progress.lost(one)
        #expect(progress.usable().isEmpty)
    }

    @Test("a replica that is far behind can be placed however often the master was asked since")
    func thinning() throws {
        var progress = ReplicaProgress()
        for time in 1...100_000 { progress.masterAnswered(try #require(master(time)), askedAt: time) }
        progress.replicaAnswered(one, try #require(replica(60_000)))
        let covered = try #require(progress.usable().first?.coveredUntil)
        #expect(covered > 0 && covered <= 60_000)
    }

    @Test("without the master's offset, no replica has a write or is within a lag") func unknownOffset() throws {
        var progress = ReplicaProgress()
        progress.masterAnswered(try #require(replicationReport("role:master\r\nmaster_replid:a\r\n")), askedAt: 100)
        progress.replicaAnswered(one, try #require(replica(50)))
        #expect(progress.usable().map(\.coveredUntil) == [0])
        #expect(progress.usable(within: .milliseconds(1000)).isEmpty && progress.usable(within: .bytes(1000)).isEmpty)
        #expect(progress.usable(within: .milliseconds(1000, sparesUnmeasured: true)).count == 1)
    }
}

private func replicationReport(_ text: String) -> ReplicationReport? { ServerInformation(.bulkString(Array(text.utf8))).replication }
