import TestSupport
import Testing

@testable import Fanout
@testable import Routing

@Suite("Reports of a node") struct ClusterReportTests {
    private static let report = """
        07c37dfeb235213a872192d90877d0cd55635b91 127.0.0.1:30004@31004,host4 slave e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca 0 1426238317239 4 connected
        67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1 127.0.0.1:30002@31002,host2 master - 0 1426238316232 2 connected 5461-10922
        292f8b365bb7edb5e285caf0b7e6ddc7265d2f4f 127.0.0.1:30003@31003 master,fail? - 0 1426238318243 3 disconnected 10923-16382 16383
        6ec23923021cf3ffec47632106199cb7f496ce01 :0@0 slave,fail,noaddr 67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1 0 1426238316232 5 disconnected
        824fe116063bc5fcf9f4ffd895bc17aee7731ac3 10.0.0.9:6379@16379 handshake - 1426238316232 0 0 disconnected
        e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca 127.0.0.1:30001@31001 myself,master - 0 0 1 connected 0-92 94-5460 [93->-292f8b365bb7edb5e285caf0b7e6ddc7265d2f4f] [77-<-67ed2db8d677e59ec4a4cefb06858cf2a1a89fa1]

        """

    private func node(_ prefix: String) throws -> ClusterReport.Node {
        try #require(ClusterReport(Self.report)?.nodes.first { $0.id.hasPrefix(prefix) })
    }

    @Test("the reporting node is the one called myself") func myself() throws {
        let myself = try #require(ClusterReport(Self.report)?.myself)
        #expect(myself.id == "e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca" && myself.isMaster && myself.epoch == 1)
        #expect(myself.host == "127.0.0.1" && myself.port == 30001)
    }

    @Test("slots on their way are no ranges of their own") func openSlots() throws { #expect(try node("e7d1").slots == [0...92, 94...5460]) }

    @Test("a replica names its master and has no slots") func replica() throws {
        let replica = try node("07c3")
        #expect(!replica.isMaster && replica.slots.isEmpty && replica.masterID == "e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca")
        #expect(replica.host == "127.0.0.1" && replica.port == 30004 && replica.isReachable)
    }

    @Test("suspected is not failed") func suspicion() throws {
        let (suspected, failed) = (try node("292f"), try node("6ec2"))
        #expect(suspected.isSuspected && !suspected.hasFailed && suspected.slots == [10923...16382, 16383...16383])
        #expect(failed.hasFailed && !failed.isSuspected)
    }

    @Test("a node without an address or in its handshake cannot be reached") func unreachable() throws {
        #expect(try !node("6ec2").isReachable && !node("824f").isReachable)
    }

    @Test("newer servers add the shard and the other port after the name") func newerFields() throws {
        let line = "a1 10.0.0.7:6379@16379,redis-0.local,shard-id=69bc,tls-port=6380 myself,master - 0 0 12 connected 0-16383\n"
        let myself = try #require(ClusterReport(line)?.myself)
        #expect(myself.port == 6379 && myself.tlsPort == 6380 && myself.slots == [0...16383])
        #expect(try node("e7d1").tlsPort == nil)
    }

    @Test("an address may be IPv6, or missing before the first meeting") func addresses() throws {
        #expect(ClusterReport("a 2001:db8::7:6379@16379 myself,master - 0 0 0 connected")?.myself?.host == "2001:db8::7")
        let alone = try #require(ClusterReport("a :6379@16379 myself,master - 0 0 0 connected")?.myself)
        #expect(alone.host.isEmpty && alone.port == 6379 && alone.isReachable)
    }

    @Test("what is no report is refused", arguments: ["", "\n", "ERR", "a b c d e f g h", "a 1:2@3 master - 0 0 1 connected 0-5"])
    func nonsense(_ text: String) { #expect(ClusterReport(text) == nil) }

    @Test("impossible slots are left out", arguments: ["16384", "5-3", "-", "-1", "1-99999", "x-y", "[", "99999999999999999999"])
    func impossibleSlots(_ text: String) throws {
        let myself = try #require(ClusterReport("a 1.1.1.1:2@3 myself,master - 0 0 1 connected \(text) 7")?.myself)
        #expect(myself.slots.last == 7...7 && myself.slots.allSatisfy { $0.upperBound < HashSlot.count })
    }

    @Test("no damage to a report traps") func damage() {
        var random = SeededGenerator(seed: 1)
        let original = Array(Self.report.utf8)
        for _ in 0..<2000 {
            var bytes = original
            for _ in 0..<random.number(1...6) {
                let place = random.number(0...(bytes.count - 1))
                if random.chance(50) {
                    bytes[place] = random.choice(Array(" ,:@-[]\n09a\u{0}".utf8))
                } else {
                    bytes.removeSubrange(place..<min(bytes.count, place + random.number(1...40)))
                }
                if bytes.isEmpty { bytes = original }
            }
            for node in ClusterReport(String(decoding: bytes, as: UTF8.self))?.nodes ?? [] {
                #expect(node.slots.allSatisfy { $0.lowerBound >= 0 && $0.upperBound < HashSlot.count })
            }
        }
    }
}
