import Bytes
import Forwarding
import RESP
import Routing

/// The beginning of a large request, if it tells where the whole must go: all its keys are in it, and they go one way.
public struct RequestBeginning {
    /// As the servers know them.
    public let keys: [[UInt8]]
    /// Their slot; nil if there is no key.
    public let slot: Int?
    public let callsScript: Bool
    private let pool: Int
    /// Nil in a Redis Cluster.
    public let route: KeyRoutes.Route?
    /// The request up to the end of its keys as the server gets it, and how many of the client's bytes that replaces.
    public private(set) var head: (bytes: [UInt8], replacedCount: Int) = ([], 0)

    public init?(_ bytes: Span<UInt8>, _ request: Request, _ map: ShardMap, database: Int) {
        guard request.kind == .plain || request.kind.callsScript, let places = RequestKeys.leading(in: bytes, request, map.commands) else {
            return nil
        }
        let names = places.map { [UInt8](bytes.extracting($0)) }
        let first = names.first ?? []
        let slot = map.slot(of: first.span)
        var routes = map.routes
        if routes?.isStandalone(pool: map.pool(ofSlot: slot)) == true {
            routes = routes?.inDatabase(database)
            guard StandaloneCommand(bytes.extracting(request.frame.name)) == nil, routes?.pool(of: first.span) == map.pool(ofSlot: slot) else {
                return nil
            }
        }
        let route = routes?.route(of: first.span)
        guard names.allSatisfy({ map.slot(of: $0.span) == slot && routes?.route(of: $0.span) == route }) else { return nil }
        // Keys of one slot may be at two nodes, and MSET is then divided.
        guard names.count <= 1 || request.kind.callsScript || map.cluster(ofSlot: slot) == nil else { return nil }
        keys = names.map { route?.serverName(of: $0.span) ?? $0 }
        self.slot = names.isEmpty ? nil : slot
        self.route = route
        pool = map.pool(ofSlot: slot)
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

    /// Returns whether both plans of one request lead to the same keys of the same pool, and to the same mirrors.
    public func goesSameWay(as other: RequestBeginning) -> Bool {
        pool == other.pool && keys == other.keys && route?.mirrors ?? [] == other.route?.mirrors ?? []
    }
}
