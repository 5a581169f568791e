import Bytes

/// What one node of a Redis Cluster says about all nodes: its reply to `CLUSTER NODES`, the only one that carries epochs.
///
/// Source: https://redis.io/docs/latest/commands/cluster-nodes/
public struct ClusterReport: Equatable, Sendable {
    public struct Node: Equatable, Sendable {
        public let id: String
        /// The host, as the reporting node knows it; empty if it knows none.
        public let host: String
        /// The name that the node has been given; nil without one. Redirections may use it instead of the host.
        public let hostname: String?
        /// 0 if unknown.
        public let port: UInt16
        /// The port for TLS, if the report names it separately.
        public let tlsPort: UInt16?
        public let isMyself: Bool
        public let isMaster: Bool
        /// Whether the node counts as failed (`fail`), or is suspected (`fail?`).
        public let hasFailed: Bool
        public let isSuspected: Bool
        /// False with `cluster-replica-no-failover`.
        public let mayFailOver: Bool
        /// Whether its address is usable.
        public let isReachable: Bool
        /// Whether the reporting node has a connection to it.
        public let isConnected: Bool
        public let masterID: String?
        /// When the reporting node last heard from it, in milliseconds since 1970.
        public let heardAt: Int
        public let epoch: UInt64
        public let slots: [ClosedRange<Int>]
        /// The slots that it is giving away, and getting. Only the reporting node tells them.
        public let (migrating, importing): ([Int], [Int])
        /// The ids of the nodes that those slots go to or come from.
        public let partners: [String]
    }

    public let nodes: [Node]

    /// The reporting node itself.
    public var myself: Node? { nodes.first(where: \.isMyself) }

    /// The slots for which it names no owner.
    public var unassignedSlots: [ClosedRange<Int>] {
        var (gaps, next) = ([ClosedRange<Int>](), 0)
        for range in nodes.flatMap(\.slots).sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if range.lowerBound > next { gaps.append(next...(range.lowerBound - 1)) }
            next = max(next, range.upperBound + 1)
        }
        return next < HashSlot.count ? gaps + [next...(HashSlot.count - 1)] : gaps
    }

    /// Returns whether the node `id` belongs to the cluster and has not failed.
    public func hasWorking(_ id: String) -> Bool { nodes.contains { $0.id == id && $0.isReachable && !$0.hasFailed } }

    /// Returns nil if `text` is no such reply.
    public init?(_ text: String) {
        var nodes: [Node] = []
        // Bytes are compared much faster than characters, and reports are many.
        for line in Array(text.utf8).split(separator: ASCII.lineFeed) {
            guard let node = Node(line) else { return nil }
            nodes.append(node)
        }
        guard nodes.count(where: \.isMyself) == 1 else { return nil }
        self.nodes = nodes
    }
}

extension ClusterReport.Node {
    /// Reads `id ip:port@bus[,hostname[,name=value…]] flags master ping pong epoch link slot…`.
    init?(_ line: ArraySlice<UInt8>) {
        func text(_ bytes: ArraySlice<UInt8>) -> String { String(decoding: bytes, as: UTF8.self) }
        let line = line.last == ASCII.carriageReturn ? line.dropLast() : line
        let fields = line.split(separator: ASCII.space, omittingEmptySubsequences: false)
        guard fields.count >= 8, let epoch = UInt64(text(fields[6])) else { return nil }
        let places = fields[1].split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)
        let address = places.first?.prefix { $0 != UInt8(ascii: "@") } ?? []
        guard let colon = address.lastIndex(of: UInt8(ascii: ":")) else { return nil }
        let flags = fields[2].split(separator: UInt8(ascii: ",")).map(text)
        id = text(fields[0])
        host = text(address[..<colon])
        port = UInt16(text(address[(colon + 1)...])) ?? 0
        hostname = places.dropFirst().first.map(text).flatMap { $0.isEmpty || $0.contains("=") ? nil : $0 }
        tlsPort = places.dropFirst().map(text).first { $0.hasPrefix("tls-port=") }.flatMap { UInt16($0.dropFirst(9)) }
        isMyself = flags.contains("myself")
        isMaster = flags.contains("master")
        hasFailed = flags.contains("fail")
        isSuspected = flags.contains("fail?")
        mayFailOver = !flags.contains("nofailover")
        isReachable = !flags.contains("noaddr") && !flags.contains("handshake") && port != 0
        isConnected = text(fields[7]) == "connected"
        masterID = fields[3].elementsEqual([UInt8(ascii: "-")]) ? nil : text(fields[3])
        (self.epoch, heardAt) = (epoch, Int(text(fields[5])) ?? 0)
        slots = fields[8...].compactMap(Self.range)
        // They are written as `[93->-id]` and `[93-<-id]`.
        let moves = fields[8...].filter { $0.first == UInt8(ascii: "[") }
        let slot = { (move: ArraySlice<UInt8>) in Int(text(move.dropFirst().prefix(while: ASCII.isDigit))) }
        migrating = moves.filter { $0.contains(UInt8(ascii: ">")) }.compactMap(slot)
        importing = moves.filter { $0.contains(UInt8(ascii: "<")) }.compactMap(slot)
        partners = moves.compactMap { $0.dropLast().split(separator: UInt8(ascii: "-")).last.map(text) }
    }

    /// Reads `7` or `0-5460`. Slots on the move, as in `[93->-id]`, are listed among the owner's as well.
    private static func range(_ text: ArraySlice<UInt8>) -> ClosedRange<Int>? {
        guard text.first != UInt8(ascii: "[") else { return nil }
        let ends = text.split(separator: UInt8(ascii: "-")).map { Int(String(decoding: $0, as: UTF8.self)) }
        guard let first = ends.first ?? nil, let last = ends.last ?? nil, first >= 0, first <= last, last < HashSlot.count else { return nil }
        return first...last
    }
}
