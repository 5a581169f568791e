import Bytes
import RESP
import Testing

@testable import Fanout

@Suite("A port that presents itself as a cluster") struct PresentedClusterTests {
    private func answer(_ words: String..., version: Int = 2) throws -> ReplyValue {
        let cluster = PresentedCluster(Endpoint(host: "10.0.0.7", port: 6379))
        let reply = cluster.reply(to: words.map { Array($0.utf8) }, protocolVersion: version)
        var reader = ReplyReader()
        return try #require(ReplyValue(reply.span, reader: &reader))
    }

    @Test("one node owns all slots, at the address that clients reach") func slots() throws {
        let range = try #require(answer("cluster", "slots").elements?.first?.elements)
        #expect(range[0] == .integer(0) && range[1] == .integer(16_383))
        #expect(range[2].elements?[0].text == "10.0.0.7" && range[2].elements?[1] == .integer(6379))
        #expect(try answer("CLUSTER", "NODES").text?.hasSuffix(" 10.0.0.7:6379@0 myself,master - 0 0 1 connected 0-16383\n") == true)
        #expect(try answer("CLUSTER", "SHARDS", version: 3).elements?.first?.elements?.count == 4)
    }

    @Test("its id has 40 digits and stays the same") func id() throws {
        #expect(try answer("CLUSTER", "MYID").text?.count == 40)
        #expect(try answer("CLUSTER", "MYID") == answer("CLUSTER", "MYID"))
    }

    @Test("what prepares reads or a redirection is accepted, and the cluster cannot be changed") func others() throws {
        for word in ["READONLY", "READWRITE", "ASKING"] { #expect(try answer(word) == .simpleString("OK")) }
        #expect(try answer("CLUSTER", "KEYSLOT", "foo") == .integer(12_182))
        #expect(try answer("CLUSTER", "FORGET", "x") == .error("ERR this port presents itself as a cluster of one node, which cannot be changed"))
    }
}
