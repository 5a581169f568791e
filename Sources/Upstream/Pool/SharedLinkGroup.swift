import Forwarding

/// The shared links of one loop that carry the same state: user, database, protocol version.
///
/// A client with nothing in flight takes the first link without a backlog, or else the least busy one. So clients spread while bytes back
/// up, and small commands return to one batch.
final class SharedLinkGroup {
    let state: SessionState
    /// Whether they are for new clients, whose reply sizes are unknown (``NewcomerWindow``).
    let isForNewcomers: Bool
    /// The regular links, by the client's slot.
    var links: [SharedLink?]
    let extras: ExtraLinks
    /// Redis's error text if it refused such a link, and when.
    var refusal: (text: String, at: Int)?

    init(_ pool: UpstreamPool, _ state: SessionState, isForNewcomers: Bool = false) {
        self.state = state
        self.isForNewcomers = isForNewcomers
        links = Array(repeating: nil, count: pool.settings.redis.sharedLinks)
        extras = ExtraLinks(pool)
    }

    /// Calls `body` for the regular and the extra links. It may remove them.
    func forEachLink(_ body: (SharedLink) -> Void) {
        for case let link? in links {
            body(link)
        }
        for link in extras.all {
            body(link)
        }
    }

    func count(where condition: (SharedLink) -> Bool) -> Int { links.count { $0.map(condition) ?? false } + extras.all.count(where: condition) }

    /// Whether nobody uses its links. Somebody waits for one that is being opened.
    var isIdle: Bool { count { !$0.isGone && !($0.isReady && $0.isIdle) } == 0 }

    /// Returns the unanswered requests on `link`, or on all links while clients are spread.
    @inline(__always) func awaitedCount(beside link: SharedLink) -> Int {
        guard !extras.all.isEmpty else { return link.session.ledger.count }
        var sum: Int = 0
        forEachLink { sum &+= $0.session.ledger.count }
        return sum
    }

    /// Returns the link for the next requests of a client that has none in flight; nil if its regular link takes none.
    func choice(slot: Int) -> SharedLink? {
        guard let regular = links[slot % links.count], regular.isAccepting else { return nil }
        guard regular.hasBacklog else { return regular }
        if let free = extras.all.first(where: { !$0.hasBacklog && $0.isAccepting }) {
            return free
        }
        var least = (link: regular, bytes: regular.backlogBytes)
        for link in extras.all where link.backlogBytes < least.bytes && link.isAccepting {
            least = (link, link.backlogBytes)
        }
        extras.grow(beside: least.link)
        return least.link
    }

    /// Returns whether clients can avoid `busy` without meeting another backlog. If they cannot, another link may be opened.
    @discardableResult func makesRoom(beside busy: SharedLink) -> Bool {
        guard count(where: { $0 !== busy && $0.isAccepting && !$0.hasBacklog }) == 0 else { return true }
        extras.grow(beside: busy)
        return false
    }

    func remove(_ link: SharedLink) {
        extras.remove(link)
        for place in links.indices where links[place] === link {
            links[place] = nil
        }
    }

    func releaseAll() {
        forEachLink { link in
            link.release()
            remove(link)
        }
    }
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
