import RESP

/// A request of which only the beginning has arrived.
public struct PartialRequest {
    enum Fate: Equatable {
        /// Its bytes stay in the client's input.
        case waiting
        /// The same until it is whole, although it is large: a router needs it whole.
        case collected
        /// It passes in pieces to the client's own link, or to the router.
        case streamed, routed
        /// Its link is lost together with its beginning. The rest is skipped, and the request fails.
        case cutShort
        /// The rest is skipped, and the client gets this reply.
        case refused([UInt8])
    }

    var scanner: RequestScanner
    var fate: Fate = .waiting
    /// Known once the request is streamed.
    var kind: CommandKind = .plain

    /// Whether the client's input still has all of it, so that it can be scanned again.
    var isInInput: Bool { fate == .waiting || fate == .collected }
    var isPassing: Bool { fate == .streamed || fate == .routed }

    /// Takes what can be passed on of the `byteCount` bytes that were scanned. Returns its length.
    mutating func takePiece(of byteCount: Int) -> Int {
        let count = scanner.passableBytes(of: byteCount)
        if count > 0 {
            scanner.passed(count)
        }
        return count
    }
}
