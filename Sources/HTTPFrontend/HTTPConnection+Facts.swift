import Observability
import Upstream

/// Facts about a client, for its loop.
extension HTTPConnection {
    func facts(now: Int) -> ClientFacts? {
        guard let socket else { return nil }
        return ClientFacts(
            front: "HTTP", address: socket.peer.map { "\($0)" } ?? "", idleMilliseconds: idleMilliseconds(now: now), heldBytes: heldBytes)
    }

    /// Whether the client has read enough to be sent more.
    var hasRoomForReplies: Bool { (socket?.unsentBytes ?? 0) <= context.comfortableOutputBytes }

    var bufferedBytes: Int { socket?.unsentBytes ?? 0 }

    var inFlightAtHeldPools: [(pool: Int, count: Int)] { dispatcher.inFlightAtHeldServers(inFlight.count, of: pool) }

    var inFlightWhileHeld: Int { pool.hasRoute || isBlocked && unfinished?.blocked != nil ? 0 : inFlight.count }
}
