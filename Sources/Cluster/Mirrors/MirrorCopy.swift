import Forwarding
import RESP
import Routing

/// What the mirrors get of one request or transaction. It waits for the pool's answer, because a mirror gets only what has run. Each
/// command goes to the mirrors of its own keys, by the routes under which it was sent.
public struct MirrorCopy {
    /// The client, as it was when it sent the request.
    public struct Sender {
        public var database = 0
        /// What it has logged in with; nil for the proxy's own user.
        public var credentials: UpstreamHandshake.Client?

        public init() {}
    }

    /// Whole requests for one mirror, with the servers' names for keys.
    struct Delivery: Equatable {
        let mirror: KeyRoutes.Mirror
        var requests: [[UInt8]]
    }

    let sender: Sender
    /// The name of the command if the replies can be compared; otherwise empty.
    private(set) var comparedName: [UInt8] = []
    private let commands: [MirroredCommand]
    private let isTransaction: Bool
    private let routes: KeyRoutes
    /// The first key of a transaction; otherwise empty.
    private let firstKey: [UInt8]
    /// One throw of the dice for the whole, so that no mirror gets half a transaction.
    private let draw: Int

    /// Returns nil if no mirror gets anything of `requests`.
    ///
    /// - Parameter requests: one command, or those between MULTI and EXEC.
    init?(
        _ requests: Span<UInt8>, isTransaction: Bool, _ routes: KeyRoutes, _ table: CommandRoutes, _ sender: Sender, protocolVersion: Int, draw: Int
    ) {
        commands = KeptRequest.all(in: requests).compactMap { MirroredCommand($0, table) }
        firstKey = isTransaction ? commands.lazy.compactMap(\.firstKey).first ?? [] : []
        self.isTransaction = isTransaction
        self.routes = routes
        self.sender = sender
        self.draw = draw
        let mirrors = commands.flatMap { $0.mirrors(routes, neighbour: firstKey) }.filter(isChosen)
        guard let first = commands.first, !mirrors.isEmpty else { return nil }
        if !isTransaction, mirrors.contains(where: \.comparesReplies), first.isComparable(protocolVersion: protocolVersion) {
            comparedName = first.name
        }
    }

    private func isChosen(_ mirror: KeyRoutes.Mirror) -> Bool {
        draw < mirror.frequency && (!mirror.excludesReads || commands.contains { !$0.isRead })
    }

    /// Whether a ``ReplyOutline`` does not tell enough.
    var needsWholeReply: Bool { !comparedName.isEmpty || commands.contains(where: \.dependsOnReply) }

    /// Returns what has run according to the client's `reply`.
    func deliveries(after reply: [UInt8]) -> [Delivery] {
        let results = isTransaction ? ReplyMerge.elements(reply).map { Array($0) } : [reply]
        var deliveries: [Delivery] = []
        for (command, result) in zip(commands, results) {
            for piece in command.effect(after: result, routes) {
                for mirror in piece.mirrors(routes, neighbour: firstKey) where isChosen(mirror) {
                    if let index = deliveries.firstIndex(where: { $0.mirror.pool == mirror.pool }) {
                        deliveries[index].requests.append(piece.forServers(routes))
                    } else {
                        deliveries.append(Delivery(mirror: mirror, requests: [piece.forServers(routes)]))
                    }
                }
            }
        }
        guard isTransaction || commands[0].needsTransaction else { return deliveries }
        return deliveries.map {
            Delivery(mirror: $0.mirror, requests: [CommandWriter.encode("MULTI")] + $0.requests + [CommandWriter.encode("EXEC")])
        }
    }
}
