import Bytes
import RESP

/// Requests that need no ``ClusterSession``: each has one key, and all go to one server as they are. Their client can use that server's shared
/// link like a client of a single master. What the server does not answer takes the long way afterwards.
public struct Shortcut {
    /// What has happened to a request before a ``ClusterSession`` gets it.
    public enum Attempt: Sendable {
        case first
        /// It took a shortcut and did not run.
        case afterRefusal
        /// The same, but it is a read that has lost its link, and may have caused that.
        case afterLoss
    }

    public let node: ClusterMap.Node
    /// The place of their route; nil if they have several.
    private(set) var onlyRoute: Int?

    /// Returns nil if the `count` whole `requests` have no shortcut.
    public init?(_ requests: Span<UInt8>, count: Int, _ map: ClusterMap) {
        // A node of a Redis Cluster may refuse one request and run the next, which would then overtake it.
        guard map.hasShortcuts, count == 1 || map.isAcrossPools else { return nil }
        let (table, commands, limits) = (CommandTable.standard, map.commands, RESPLimits.checkedBefore)
        var (offset, reads, first) = (0, 0, 0)
        for index in 0..<count {
            let rest = requests.extracting(offset..<requests.count)
            guard let frame = index == count - 1 ? RequestScanner.onlyRequest(rest) : RequestScanner.wholeRequest(rest, limits: limits) else {
                return nil
            }
            let key = rest.extracting(frame.second)
            guard let place = table.place(of: rest.extracting(frame.name), second: key),
                commands.hasOneKey(at: place, argumentCount: frame.argumentCount)
            else { return nil }
            let way = map.routes?.place(of: key) ?? HashSlot.of(key)
            if index == 0 {
                (first, onlyRoute) = (way, way)
            } else if way != first {
                guard map.routes?.areAlike(way, first) == true else { return nil }
                onlyRoute = nil
            }
            if !map.dividesPlainly, table[place].isReadOnly { reads += 1 }
            offset += frame.byteCount
        }
        if map.dividesPlainly {
            guard let node = map.isAcrossPools ? map.routes?.pool(at: first) : map.owner(of: first) else { return nil }
            self.node = node
            return
        }
        guard let route = map.routes?.route(at: first), !route.removesPrefix else { return nil }
        // A mirror gets only what has run, and a shortcut does not read the replies.
        guard route.mirrors.allSatisfy({ $0.excludesReads && reads == count }) else { return nil }
        node = route.pool
    }
}
