/// The state that a client can leave on its own link, and the effects of replies.
extension PinnedSession {
    /// How the replies on the link are followed.
    enum Following: Equatable {
        /// Each reply is matched with its request.
        case matched
        /// MONITOR: the server sends the commands that it runs, and nothing else.
        case monitoring(isEnding: Bool)
        /// Replies can no longer be told apart, or counted: the link's bytes are passed on as they are.
        case unread(isEnding: Bool)
    }

    /// What ties the client to this link for as long as it is connected.
    enum Tie {
        case none
        /// The client may have left state that only the link's end removes.
        case stays
        /// The same, and it cannot be restored on another link.
        case irreplaceable
    }

    /// Which of CLIENT TRACKING, NO-EVICT and NO-TOUCH are on.
    struct Options: OptionSet {
        let rawValue: UInt8
        static let tracking = Options(rawValue: 1), noEvict = Options(rawValue: 2), noTouch = Options(rawValue: 4)
    }

    enum Transaction: Equatable {
        case none
        /// MULTI was answered. A queued CLIENT PAUSE of `pause` milliseconds takes effect with EXEC.
        case open(pause: Int?)
    }

    /// The effect of a reply on the session.
    enum Effect: Equatable {
        case none
        /// The client now knows the link's id.
        case id(Int)
        case database(Int)
        case greeted(HelloRequest)
        case name([UInt8])
        case authenticated(user: [UInt8]?, password: [UInt8])
        case loginRefused(user: [UInt8]?)
        case paused(milliseconds: Int)
        case reconfigured
        case surplus
        case reset
    }
}
