/// What a reply on a client's own link changed.
public enum OwnReplyEffect: Equatable, Sendable {
    case none
    /// The client now knows that its link has this id at Redis.
    case linkID(Int)
    /// Redis has confirmed this change, which ``ClientSession/state`` has by now.
    case settled(StateChange)
    /// The same, and Redis has accepted these credentials.
    case authenticated(user: [UInt8]?, password: [UInt8], StateChange = StateChange())
    /// Redis refused the credentials of this user; nil if none was named.
    case loginRefused(user: [UInt8]?)
    /// Redis blocks writes for this long from now on; 0 for no longer.
    case serverPaused(milliseconds: Int)
    /// The server was reconfigured, and may treat other clients differently from now on.
    case serverReconfigured
    /// Redis has run a RESET; to be confirmed by ``ClientSession/forgotAll()``.
    case reset
    /// The reply answers no request.
    case surplus
    /// Redis sends the client's invalidations to this other client from now on.
    case redirected(to: ClientNumber)

    /// What it confirms of the client's ``SessionState``, besides the user.
    public var change: StateChange? {
        switch self {
        case .settled(let change), .authenticated(_, _, let change): change
        default: nil
        }
    }
}
