import Bytes
import RESP
import Servers
import Testing

@Suite("What a server says is read into values") struct ReaderTests {
    private func bulk(_ lines: [String], ending: String) -> ReplyValue { .bulkString(Array(lines.joined(separator: ending).utf8)) }

    @Test("INFO is read with either ending of a line, and without the last one", arguments: ["\r\n", "\n"])
    func information(ending: String) {
        let lines = [
            "role:master", "slave0:ip=::1,port=7001,state=online,offset=9,lag=0", "slave1:ip=10.0.0.2,port=0,state=online",
            "slave2:ip=10.0.0.3,port=7003,state=send_bulk", "slave_expires_tracked_keys:0", "cmdstat_get:calls=2,usec=1",
            "cmdstat_set:calls=0,usec=0", "db0:keys=4,expires=0", "db12:keys=1,expires=1",
        ]
        let information = ServerInformation(bulk(lines, ending: ending))
        #expect(information.attachedReplicas.map(\.endpoint?.port) == [7001, nil, 7003])
        #expect(information.replication?.replicas == [Endpoint(host: "::1", port: 7001)])
        #expect(information.keyCounts == [0: 4, 12: 1])
        #expect(information.hasExpiringKeys)
        #expect(information.usedCommands == ["get"])
        #expect(information.statistics(of: ["get", "swapdb"]) == ["calls=2,usec=1", ""])
    }

    @Test("a field of CLIENT LIST is found by its whole name") func clients() throws {
        let lines = ["id=7 lib-name=x name=sentinel-1-cmd flags=N db=3 cmd=ping user=watch", "id=8 name= flags=bS cmd=NULL"]
        let clients = try #require(ClientListEntry.all(in: bulk(lines, ending: "\n")))
        #expect(clients.map(\.id) == [7, 8])
        #expect(clients[0].carriesSentinelCommands && clients[0].user == "watch" && clients[0].database == 3)
        #expect(clients[1].isBlocked && clients[1].isReplica && !clients[1].hasSentCommand)
        #expect(ClientListEntry.all(in: .error("NOPERM no")) == nil)
    }

    @Test("an error's code is its whole first word") func codes() {
        #expect(ReplyValue.error("BUSY Redis is busy running a script.").errorCode == .busy)
        #expect(ReplyValue.error("BUSYKEY Target key name already exists.").errorCode == nil)
        #expect(ReplyValue.simpleString("LOADING").errorCode == nil)
    }
}
