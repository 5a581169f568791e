/// What a client of either frontend waits for. It decides about timeouts, and about a client that has closed its sending side.
///
/// It is computed and never stored: a client can be subscribed, in flight at one shard and held at another, all at once.
public enum ClientWait: CaseIterable, Sendable {
    /// A request is not sent, because there is no master or replica for it.
    case held
    /// The same for one shard, but so briefly that it may be a redirection.
    case redirected
    /// A request is with Redis, which may never answer it.
    case blocked
    /// A request awaits its reply, earlier replies, a handshake, or room on a link.
    case inFlight
    case listening
    case loggingIn
    case idle

    public struct Facts {
        public var isHeld: Bool = false
        public var isRedirected: Bool = false
        public var isBlocked: Bool = false
        public var hasUnanswered: Bool = false
        public var isListening: Bool = false
        public var isLoggedIn: Bool = true

        public init() {}
    }

    /// What is known of the client's end of the connection.
    public struct Peer {
        public enum Input: Sendable {
            case open
            /// The client has closed its sending side, behind bytes that are not read yet.
            case endsUnread
            case ended
        }

        public var input: Input = .open
        /// How long the client has been given nothing, and has taken nothing. What it sends counts only while it awaits nothing.
        public var silentMilliseconds: Int = 0
        /// How long its servers may take without being slow.
        public var usualReplyMilliseconds: Int = 0
        public var hasUnsentOutput: Bool = false
        /// Whether an injected fault keeps the next reply from it for ever.
        public var isReplyWithheld: Bool = false
        /// Whether it has sent CLIENT REPLY OFF, so that it cannot run into a timeout.
        public var wantsNoReplies: Bool = false
        public var isInHold: Bool = false
        public var isIdleTimeOver: Bool = false
        public var isLoginTimeOver: Bool = false

        public init() {}

        public var stallMilliseconds: Int { Departure.stallMilliseconds + usualReplyMilliseconds }
        var graceMilliseconds: Int { ClientWait.graceMilliseconds + usualReplyMilliseconds }
    }

    public enum Verdict: Equatable, Sendable {
        case goOn
        /// Close the sending side of the client's link. Redis then answers or cancels the request, as for a direct client.
        case halfCloseLink
        case close(CloseReason)
    }

    /// How much longer than usual a request may wait for a shard or a replica before it counts as held.
    public static let graceMilliseconds: Int = 200
    /// How often each client is reviewed, whatever happens to it.
    public static let reviewMilliseconds: Int = 250
    /// How long a client that has closed its sending side may wait without getting a byte.
    private static let patienceMilliseconds: Int = 30_000

    public init(_ facts: Facts) {
        if !facts.isLoggedIn {
            self = .loggingIn
        } else if facts.isHeld {
            self = .held
        } else if facts.isRedirected {
            self = .redirected
        } else if facts.isBlocked {
            self = .blocked
        } else if facts.hasUnanswered {
            self = .inFlight
        } else {
            self = facts.isListening ? .listening : .idle
        }
    }

    public var lacksMaster: Bool { self == .held || self == .redirected }

    /// - Parameter wait: evaluated only if it matters, which is rare.
    public static func verdict(on peer: Peer, _ wait: @autoclosure () -> ClientWait) -> Verdict {
        // Its requests wait for nothing but its own reading.
        if peer.isIdleTimeOver, peer.hasUnsentOutput, wait() == .inFlight {
            return .close(.idleTimeout)
        }
        guard peer.input == .open else { return wait().verdictAfterEnd(peer) }
        if peer.isLoginTimeOver, wait() == .loggingIn {
            return .close(.loginTimeout)
        }
        if peer.isIdleTimeOver, [.idle, .loggingIn].contains(wait()) {
            return .close(.idleTimeout)
        }
        return .goOn
    }

    /// A client that has gone looks like one that has only closed its sending side and still reads. So the place of its request decides.
    private func verdictAfterEnd(_ peer: Peer) -> Verdict {
        // Unsent output shows the difference by itself: the kernel of a client that has gone resets the connection.
        let waitsInVain = !peer.hasUnsentOutput && (peer.isReplyWithheld || peer.silentMilliseconds > Self.patienceMilliseconds)
        switch self {
        // The client has probably given up, and sends its request again elsewhere.
        case .held: return .close(.leftInHold)
        case .loggingIn: return .close(.clientClosed)
        case .idle where peer.input == .ended, .listening where peer.input == .ended: return .close(.clientClosed)
        case .blocked: return waitsInVain ? .close(.clientClosed) : .halfCloseLink
        default: return waitsInVain ? .close(.halfClosed) : .goOn
        }
    }
}
