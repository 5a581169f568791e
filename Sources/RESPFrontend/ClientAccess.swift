import Forwarding
import Upstream

/// Whether Redis serves one client without a password. It matters if the proxy has none of its own, and Redis decides when a client connects.
struct ClientAccess {
    private enum Knowledge: UInt8 {
        case none
        /// Redis was known to serve such clients when this one connected.
        case presumed
        case certain
    }

    private var knowledge = Knowledge.none

    init() {}
    init(_ pool: UpstreamPool) { if pool.access.servesWithoutPassword { knowledge = .presumed } }

    var isKnown: Bool { knowledge == .certain }

    /// Finds it out, and gives a client that is refused the identity for that. Returns false while Redis has not told.
    mutating func check(_ session: inout ClientSession, at pool: UpstreamPool, connectedMilliseconds: Int) -> Bool {
        switch session.state.identity == 0 && session.asksRedis ? pool.access.verdictOnNewcomers() : .served {
        case .served: break
        case .refused: session.state.identity = SessionState.unauthenticated
        // The server is slow now, but was serving such clients a moment ago.
        case .unknown where knowledge == .presumed && connectedMilliseconds < DefaultUserAccess.freshMilliseconds: break
        case .unknown: return false
        }
        knowledge = .certain
        return true
    }
}
