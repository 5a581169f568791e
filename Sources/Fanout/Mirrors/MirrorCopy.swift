import Forwarding
import RESP
import Routing

/// What the mirrors get of one request or transaction. It waits for the pool's answer, because a mirror gets only what has run. Each
/// command goes to the mirrors of its own keys, by the routes under which it was sent.
public final class MirrorCopy {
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
        var bytes: [UInt8]
        var count = 1
    }

    let sender: Sender
    /// The size of the requests that it keeps.
    let byteCount: Int
    /// The name of the command if the replies can be compared; otherwise nil.
    private(set) var comparedName: [UInt8]?
    private let commands: [MirroredCommand]
    private let isTransaction: Bool
    private let routes: KeyRoutes
    /// The first key of a transaction; otherwise nil.
    private let firstKey: [UInt8]?
    private let onlyReads: Bool
    /// The mirrors of a single command.
    private let mirrors: [KeyRoutes.Mirror]?
    /// One throw of the dice for the whole, so that no mirror gets half a transaction.
    private let draw: Int
    /// Nil unless standalone routes lead to the pool that has run it.
    var standalone: StandaloneRewriting?

    /// Returns nil if no mirror gets anything of `requests`.
    ///
    /// - Parameter requests: one command, or those between MULTI and EXEC.
    init?(
        _ requests: Span<UInt8>, isTransaction: Bool, _ routes: KeyRoutes, _ table: CommandRoutes, _ sender: Sender, protocolVersion: Int, draw: Int
    ) {
        commands =
            isTransaction
            ? KeptRequest.all(in: requests).compactMap { MirroredCommand($0, table) } : MirroredCommand([UInt8](requests), table).map { [$0] } ?? []
        firstKey = isTransaction ? commands.lazy.compactMap(\.firstKey).first : nil
        onlyReads = commands.allSatisfy(\.isRead)
        mirrors = isTransaction || commands.isEmpty ? nil : commands[0].mirrors(routes, neighbour: nil)
        self.isTransaction = isTransaction
        self.routes = routes
        self.sender = sender
        self.draw = draw
        byteCount = requests.count
        guard mirrors?.contains(where: isChosen) ?? commands.contains(where: { $0.mirrors(routes, neighbour: firstKey).contains(where: isChosen) })
        else {
            return nil
        }
        if !isTransaction, routes.comparesReplies, commands[0].isComparable(protocolVersion: protocolVersion) {
            comparedName = commands[0].name
        }
    }

    private func isChosen(_ mirror: KeyRoutes.Mirror) -> Bool { mirror.gets(isRead: onlyReads, draw: draw) }

    /// Whether a ``ReplyOutline`` does not tell enough.
    var needsWholeReply: Bool { comparedName != nil || commands.contains(where: \.dependsOnReply) }

    /// Calls `body` with what has run according to the client's `reply`.
    func forEachDelivery(after reply: UnsafeRawBufferPointer, _ body: (Delivery) -> Void) {
        guard let mirrors, commands[0].isItsOwnEffect, reply.first != UInt8(ascii: "-") else {
            return deliveries(after: Array(reply)).forEach(body)
        }
        let bytes = routes.renamesKeys ? commands[0].forServers(routes, standalone).bytes : commands[0].request
        for mirror in mirrors where isChosen(mirror) { body(Delivery(mirror: mirror, bytes: bytes)) }
    }

    private func deliveries(after reply: [UInt8]) -> [Delivery] {
        var deliveries: [Delivery] = []
        if isTransaction {
            for (command, result) in zip(commands, ReplyMerge.elements(reply)) { add(command, after: Array(result), to: &deliveries) }
        } else {
            add(commands[0], after: reply, to: &deliveries)
        }
        guard isTransaction || commands[0].needsTransaction else { return deliveries }
        return deliveries.map {
            Delivery(mirror: $0.mirror, bytes: CommandWriter.encode("MULTI") + $0.bytes + CommandWriter.encode("EXEC"), count: $0.count + 2)
        }
    }

    private func add(_ command: MirroredCommand, after result: [UInt8], to deliveries: inout [Delivery]) {
        for piece in command.effect(after: result, routes) {
            for mirror in piece.mirrors(routes, neighbour: firstKey) where isChosen(mirror) {
                let sent = piece.forServers(routes, standalone)
                if let preparation = sent.preparation { add(preparation, for: mirror, to: &deliveries) }
                add(sent.bytes, for: mirror, to: &deliveries)
            }
        }
    }

    private func add(_ request: [UInt8], for mirror: KeyRoutes.Mirror, to deliveries: inout [Delivery]) {
        guard let index = deliveries.firstIndex(where: { $0.mirror.pool == mirror.pool }) else {
            return deliveries.append(Delivery(mirror: mirror, bytes: request))
        }
        deliveries[index].bytes += request
        deliveries[index].count += 1
    }
}
