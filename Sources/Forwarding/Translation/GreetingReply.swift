import RESP

/// The reply to a client's HELLO, based on what the server replied to the proxy's own.
///
/// Source: https://redis.io/docs/latest/commands/hello/
public enum GreetingReply {
    /// - Parameters:
    ///   - facts: the server's reply to HELLO, in either protocol version.
    ///   - clientID: the `id` that the client gets; nil for the server's.
    public static func make(_ facts: ReplyValue, protocolVersion: Int, clientID: Int64?, presentsCluster: Bool = false) -> [UInt8] {
        var pairs = facts.elements ?? []
        for index in stride(from: 0, to: pairs.count - 1, by: 2) {
            switch pairs[index].text {
            case "proto": pairs[index + 1] = .integer(Int64(protocolVersion))
            case "id": if let clientID { pairs[index + 1] = .integer(clientID) }
            case "mode" where presentsCluster: pairs[index + 1] = .bulkString(Array("cluster".utf8))
            // In version 2, each of them is a flat list.
            case "modules": pairs[index + 1] = .array((pairs[index + 1].elements ?? []).map { $0.elements.map(ReplyValue.map) ?? $0 })
            default: break
            }
        }
        return ReplyWriter.bytes(of: .map(pairs), protocolVersion: protocolVersion)
    }
}
