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

    /// Returns the place of the link for a client in `slot`.
    ///
    /// - Parameter isPrivate: whether each client has a link of its own: no node of a cluster may hold up the others' clients.
    mutating func place(of slot: Int, isPrivate: Bool) -> Int {
        guard isPrivate else { return slot % links.count }
        while links.count <= slot { links.append(nil) }
        return slot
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
}
