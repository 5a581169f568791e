import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    @Suite("Commands for a slot that is being moved") struct MovingSlots {
        @Test("a redirected command counts once for the rate, and runs also if it is large or its client has closed its side") func redirected()
            throws
        {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate(["--threads", "1", "--client-rate-per-address", "11"])
            let (source, target) = (try cluster.client(0), try cluster.client(1))
            // The slot of the key "b".
            #expect(try target.command("CLUSTER", "SETSLOT", "3300", "IMPORTING", source.command("CLUSTER", "MYID").text ?? "") == .ok)
            #expect(try source.command("CLUSTER", "SETSLOT", "3300", "MIGRATING", target.command("CLUSTER", "MYID").text ?? "") == .ok)
            let client = try proxy.resp()
            for number in 1...8 { #expect(try client.command("INCR", "b") == .integer(Int64(number))) }
            try client.send("INCR", "b")
            client.stream.shutdownWriting()
            #expect(try client.reply() == .integer(9))
            // It cannot be sent twice, so the node that takes it is found first.
            #expect(try proxy.resp().command("SET", "{b}large", String(repeating: "x", count: 9 << 20)) == .ok)
            #expect(try target.command("ASKING") == .ok)
            #expect(try target.command("STRLEN", "{b}large") == .integer(9 << 20))
        }
    }
}
