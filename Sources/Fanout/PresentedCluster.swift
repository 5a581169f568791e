import Bytes
import RESP
import Routing

/// Answers the questions by which cluster clients find their nodes, for a port that presents itself as a cluster of one node: itself
/// (`listen.presents: cluster`). So programs that only speak to clusters can use any master or cluster behind the port.
///
/// Source: https://redis.io/docs/latest/commands/cluster-slots/ and the pages beside it
public struct PresentedCluster {
    private let host: String
    private let port: Int

    /// - Parameter address: where clients reach the port.
    public init(_ address: Endpoint) { (host, port) = (address.host, Int(address.port)) }

    /// The node's id: 40 hexadecimal digits, the same for the same address.
    private var id: String {
        var hash: UInt64 = 0xCBF2_9CE4_8422_2325
        for byte in "\(host):\(port)".utf8 { hash = (hash ^ UInt64(byte)) &* 0x0000_0100_0000_01B3 }
        let digits = String(hash, radix: 16)
        return String((digits + digits + digits + String(repeating: "0", count: 40)).prefix(40))
    }

    /// Returns the reply to CLUSTER, READONLY, READWRITE or ASKING.
    public func reply(to arguments: [[UInt8]], protocolVersion: Int) -> [UInt8] {
        let words = arguments.map { String(decoding: $0, as: UTF8.self).uppercased() }
        return ReplyWriter.bytes(of: words.first == "CLUSTER" ? answer(words, arguments) : .simpleString("OK"), protocolVersion: protocolVersion)
    }

    private func answer(_ words: [String], _ arguments: [[UInt8]]) -> ReplyValue {
        func text(_ text: String) -> ReplyValue { .bulkString(Array(text.utf8)) }
        let last = HashSlot.count - 1
        switch words.count > 1 ? words[1] : "" {
        case "SLOTS":
            return .array([
                .array([.integer(0), .integer(Int64(last)), .array([text(host), .integer(Int64(port)), text(id), .array([])])])
            ])
        case "SHARDS":
            let node: [ReplyValue] = [
                text("id"), text(id), text("port"), .integer(Int64(port)), text("ip"), text(host), text("endpoint"), text(host), text("role"),
                text("master"), text("replication-offset"), .integer(0), text("health"), text("online"),
            ]
            return .array([.map([text("slots"), .array([.integer(0), .integer(Int64(last))]), text("nodes"), .array([.map(node)])])])
        case "NODES": return text("\(id) \(host):\(port)@0 myself,master - 0 0 1 connected 0-\(last)\n")
        case "INFO":
            return text(
                """
                cluster_enabled:1\r\ncluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\ncluster_slots_pfail:0\r
                cluster_slots_fail:0\r\ncluster_known_nodes:1\r\ncluster_size:1\r\ncluster_current_epoch:1\r\ncluster_my_epoch:1\r\n
                """)
        case "MYID": return text(id)
        case "REPLICAS", "SLAVES", "LINKS": return .array([])
        case "KEYSLOT" where arguments.count == 3:
            let key = arguments[2]
            return .integer(Int64(HashSlot.of(key.span)))
        default: return .error("ERR this port presents itself as a cluster of one node, which cannot be changed")
        }
    }
}
