import Bytes
import Routing

/// An error by which a node of a cluster says that it did not run a command.
///
/// Source: https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec/#redirection-and-resharding
public enum Redirection: Equatable, Sendable {
    /// The slot belongs to another node. The host is empty if it is that of the node that answered.
    case moved(slot: Int, host: String, port: UInt16)
    /// The slot is on its way to another node, which has the key or will create it. Only this command goes there.
    case ask(slot: Int, host: String, port: UInt16)
    /// The slot is on its way, and only some of the keys have arrived.
    case tryAgain
    /// Nobody serves the slot now, or the node is not ready.
    case unavailable

    var slot: Int? {
        switch self {
        case .moved(let slot, _, _), .ask(let slot, _, _): slot
        case .tryAgain, .unavailable: nil
        }
    }

    /// Returns the master to try next, and whether it must be sent ASKING first. Nil if only time or a newer map can help.
    public func next(after asked: ClusterMap.Node, in cluster: ClusterMap?) -> (node: ClusterMap.Node, isAsking: Bool)? {
        switch self {
        case .moved(_, let host, let port): cluster?.node(host: host, port: port, asked: asked).flatMap { $0 == asked ? nil : ($0, false) }
        case .ask(_, let host, let port): cluster?.node(host: host, port: port, asked: asked).map { ($0, true) }
        case .tryAgain, .unavailable: nil
        }
    }

    /// Returns nil for any other reply.
    public init?(_ reply: Span<UInt8>) {
        guard reply.count > 4, reply[0] == UInt8(ascii: "-") else { return nil }
        if reply.begins(with: "-MOVED ") || reply.begins(with: "-ASK ") {
            guard let end = ByteSearch.firstIndex(of: ASCII.carriageReturn, in: reply) else { return nil }
            let words = reply.extracting(1..<end).withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }.split(separator: " ")
            guard words.count == 3, let slot = Int(words[1]), (0..<HashSlot.count).contains(slot), let colon = words[2].lastIndex(of: ":"),
                let port = UInt16(words[2][words[2].index(after: colon)...])
            else { return nil }
            let host = String(words[2][..<colon])
            self = words[0] == "MOVED" ? .moved(slot: slot, host: host, port: port) : .ask(slot: slot, host: host, port: port)
        } else if reply.begins(with: "-TRYAGAIN ") {
            self = .tryAgain
        } else if reply.begins(with: "-CLUSTERDOWN ") {
            self = .unavailable
        } else {
            return nil
        }
    }
}
