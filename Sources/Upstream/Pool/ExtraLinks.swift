import EventLoop
import Forwarding
import Servers

/// The links that a ``SharedLinkGroup`` has beyond `redis.shared_links`, while bytes back up on all others.
///
/// They are optional: no client waits for one, and its failure says nothing about the server. One opens at first, and each finished
/// handshake permits two more, so a stalled server gets no storm of connections.
final class ExtraLinks {
    /// For all loops and groups of one server together. Distance looks like a backlog, so growth needs an end.
    private static let countMax: Int = 32
    /// How long a server that has reached `maxclients` gets none, and how long any other failure is remembered.
    private static let cautionMilliseconds: Int = 30_000

    private unowned let pool: UpstreamPool
    /// In the order in which clients take them.
    private(set) var all: [SharedLink] = [] {
        didSet { pool.census.extraLinksChanged(from: oldValue.count, to: all.count) }
    }
    private var backoff = ReconnectBackoff(minMilliseconds: 1000, maxMilliseconds: 30_000)
    private var pausedUntil: Int = .min

    init(_ pool: UpstreamPool) { self.pool = pool }

    private var now: Int { pool.loop.nowMilliseconds }
    private var fairCount: Int { max(1, Self.countMax / max(1, pool.census.spreadGroupCount)) }

    /// Whether connections are needed for something that cannot do without them.
    private var mustYield: Bool {
        pool.census.wasFull(since: now - Self.cautionMilliseconds) || pool.links.reachedBound != nil || pool.context.files.areShort
    }

    /// Opens one more link like `busy` in the background, if that harms nobody.
    func grow(beside busy: SharedLink) {
        // With its first link a group claims its share, which the others then give up.
        let hasShare =
            all.isEmpty ? pool.census.spreadGroupCount < Self.countMax : all.count < fairCount && pool.census.extraLinkCount < Self.countMax
        guard hasShare, now >= pausedUntil else { return }
        let readyCount = all.count(where: \.isReady)
        let openingMax = hasFailed ? 1 : readyCount + 1
        let identity = busy.state.identity
        guard all.count - readyCount < openingMax, identity >= 0, !mustYield, pool.links.allowOptionalLink(as: identity),
            !pool.writesWait, !busy.awaitsReplicas, let link = SharedLink(beside: busy)
        else { return }
        all.append(link)
    }

    /// Whether a link has failed lately, so that one is tried at a time.
    private var hasFailed: Bool { pausedUntil > now - Self.cautionMilliseconds }

    func linkFailed() {
        guard now >= pausedUntil else { return }
        if !hasFailed {
            backoff.succeeded()
        }
        pausedUntil = now + backoff.next(random: Chance.number())
    }

    func remove(_ link: SharedLink) {
        if let index = all.firstIndex(where: { $0 === link }) {
            all.remove(at: index)
        }
    }

    /// Removes and returns the least busy link, to take the place of a regular one.
    func promote() -> SharedLink? {
        guard let link = all.filter(\.isAccepting).min(by: { $0.backlogBytes < $1.backlogBytes }) else { return nil }
        remove(link)
        link.becameRegular()
        return link
    }

    /// Closes the links that are no longer used, or no longer allowed, once their replies are in.
    func sweep(now: Int) {
        guard !all.isEmpty else { return }
        let allowedCount = mustYield ? 0 : fairCount
        let unusedSince = now - pool.settings.redis.idleLinkTimeoutMilliseconds
        for (index, link) in all.enumerated() where index >= allowedCount || link.isUnused(since: unusedSince) {
            link.spend()
            link.retire()
        }
    }
}
