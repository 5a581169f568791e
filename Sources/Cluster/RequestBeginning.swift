import Bytes
import Forwarding
import RESP
import Routing

/// The beginning of a large request, if it tells where the whole must go: all its keys are in it, and they go one way.
public struct RequestBeginning {
    /// As the servers know them.
    public let keys: [[UInt8]]
    /// The first one as the client knows it; nil if there is none.
    public let clientKey: [UInt8]?
    public let callsScript: Bool
    /// Nil in a Redis Cluster.
    public let route: KeyRoutes.Route?
    /// The request up to the end of its keys as the server gets it, and how many of the client's bytes that replaces.
    public private(set) var head: (bytes: [UInt8], replacedCount: Int) = ([], 0)

    public init?(_ bytes: Span<UInt8>, _ request: Request, _ map: ClusterMap) {
        guard request.kind == .plain || request.kind.callsScript, let places = RequestKeys.leading(in: bytes, request, map.commands) else {
            return nil
        }
        let names = places.map { [UInt8](bytes.extracting($0)) }
        let first = names.first ?? []
        let (slot, route) = (map.slot(of: first.span), map.routes?.route(of: first.span))
        guard names.allSatisfy({ map.slot(of: $0.span) == slot && map.routes?.route(of: $0.span) == route }) else { return nil }
        (keys, clientKey, self.route) = (names.map { route?.serverName(of: $0.span) ?? $0 }, names.first, route)
        callsScript = request.kind.callsScript
        guard route?.renamesKeys == true, let last = places.last else { return }
        var reader = ReplyReader()
        _ = reader.next(in: bytes)
        var (rewritten, renamed) = ([UInt8](bytes.extracting(0..<reader.offset)), zip(places, keys).map(\.self)[...])
        while reader.offset < last.upperBound, let argument = reader.nextBulkString(in: bytes) {
            let name = renamed.first?.0 == argument ? renamed.removeFirst().1 : [UInt8](bytes.extracting(argument))
            name.withUnsafeBufferPointer { CommandWriter.appendBulk($0, to: &rewritten) }
        }
        head = (rewritten, reader.offset)
    }

    /// Whether a Redis Cluster takes it whole. Keys of one slot may be at two nodes, and MSET is then divided.
    public var suitsCluster: Bool { keys.count <= 1 || callsScript && Set(keys.map { HashSlot.of($0.span) }).count == 1 }
}
