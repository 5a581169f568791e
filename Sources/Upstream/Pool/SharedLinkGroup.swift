import Forwarding

/// The shared links of one loop that carry the same state: user, database, protocol version.
struct SharedLinkGroup {
    let state: SessionState
    /// Whether they are for new clients, whose reply sizes are unknown (``NewcomerWindow``).
    let isForNewcomers: Bool
    /// By the client's slot, so that all commands of one client go over one link.
    var links: [SharedLink?]
    /// Redis's error text if it refused such a link, and when.
    var refusal: (text: String, at: Int)?

    init(_ state: SessionState, isForNewcomers: Bool = false, count: Int) {
        self.state = state
        self.isForNewcomers = isForNewcomers
        links = Array(repeating: nil, count: count)
    }

    /// Whether nobody uses its links. Somebody waits for one that is being opened.
    var isIdle: Bool { links.allSatisfy { $0.map { $0.isGone || ($0.isReady && $0.isIdle) } ?? true } }
}

/// The answer to a client that needs a shared link.
public enum SharedLinkAnswer {
    case ready(SharedLink)
    /// A link is being opened, or there is no master. The client will be notified.
    case waiting
    /// Redis refused the link; with its error text.
    case refused(String)
    /// Redis now treats clients without a password differently: it serves those that it refused, or the reverse.
    case accessChanged
    /// The loop has as many kinds of links as are allowed.
    case exhausted

    public var link: SharedLink? { if case .ready(let link) = self { link } else { nil } }

    /// Redis's error text if it would not serve the client.
    public var refusal: String? {
        switch self {
        case .refused(let text): text
        case .accessChanged: RedisUsers.wantsPassword
        case .ready, .waiting, .exhausted: nil
        }
    }
}
