import EventLoop
import LocalCluster
import RESP
import Testing

extension RealServers {
    /// CLIENT TRACKING in front of a cluster, where every master tracks what it has served.
    @Suite("Tracked keys of a cluster") struct ClusterTracking {
        private static func invalidation(_ keys: ReplyValue) -> ReplyValue { .array([.bulk("invalidate"), keys]) }

        /// Returns the keys of the next message to a subscribed client.
        private func redirectedKeys(_ client: RESPClient) throws -> [String] {
            let message = try client.reply().elements ?? []
            #expect(message.prefix(2).compactMap(\.text) == ["message", "__redis__:invalidate"])
            return message.last?.elements?.compactMap(\.text) ?? []
        }

        @Test("changes are reported by every master, also to the client that they are redirected to") func everyMaster() throws {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate()
            let (client, other, writer) = (try proxy.resp(), try proxy.resp(), try proxy.resp())
            let keys = try (0..<RedisCluster.masterCount).map { try cluster.key(of: $0) }
            guard case .integer(let id) = try other.command("CLIENT", "ID") else { throw IOError("CLIENT ID", detail: "no number") }
            _ = try other.command("SUBSCRIBE", "__redis__:invalidate")
            let reply = try client.command("CLIENT", "TRACKING", "ON", "REDIRECT", "\(id)")
            #expect(reply == .ok)
            for key in keys {
                _ = try client.command("GET", key)
                _ = try writer.command("SET", key, "1")
                #expect(try redirectedKeys(other) == [key])
            }
            #expect(try client.command("CLIENT", "TRACKING", "OFF") == .ok)

            _ = try client.command("HELLO", "3")
            #expect(try client.command("CLIENT", "TRACKING", "ON", "OPTIN") == .ok)
            for key in keys {
                _ = try client.command("GET", key)
                _ = try writer.command("SET", key, "2")
                #expect(try client.command("CLIENT", "CACHING", "YES") == .ok)
                #expect(try client.command("GET", key).text == "2")
                _ = try writer.command("SET", key, "3")
                #expect(try client.reply() == Self.invalidation(.array([.bulk(key)])))
            }
        }

        @Test("when a master is lost, the client is told to forget its keys, and the new master tracks for it") func lostMaster() throws {
            let cluster = try RedisCluster()
            let proxy = try cluster.mastergate()
            let (client, writer) = (try proxy.resp(), try proxy.resp())
            let key = try cluster.key(of: 0)
            _ = try client.command("HELLO", "3")
            #expect(try client.command("CLIENT", "TRACKING", "ON", "BCAST") == .ok)
            cluster.nodes[0].process.kill9()
            try cluster.noticeDeaths()
            #expect(try client.reply() == Self.invalidation(.null))
            try cluster.awaitMaster(RedisCluster.masterCount)
            _ = try writer.command("SET", key, "1")
            // The client asks for nothing meanwhile. Its own link to the new master may have come just after the write.
            try Patience.wait("an invalidation by the new master") {
                _ = try writer.command("SET", key, "2")
                return try client.replyIfReadable() == Self.invalidation(.array([.bulk(key)]))
            }
        }
    }
}
