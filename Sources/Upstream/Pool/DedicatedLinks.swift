import Forwarding

/// The links of one pool that serve one request or one name, and the bounds on them.
public final class DedicatedLinks {
    /// The most links for requests that may have caused the loss of a link.
    private static let rerunLinksMax = 32

    /// Counts the requests in flight when a server closed its links.
    private struct LostRequests {
        /// The generation of the route to it.
        var generation: UInt64 = 0
        var count = 0
        /// Whether requests were lost for another reason after that server was left.
        var isOutdated: Bool = false

        var hasSuspect: Bool { count == 1 && !isOutdated }
    }

    private unowned let pool: UpstreamPool
    private var rerunLinkCount = 0
    private var namedLinkCount = 0
    private var lostRequests = LostRequests()
    /// Those of the node of a cluster whose place this one has taken, until it loses requests itself.
    weak var predecessor: DedicatedLinks?

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Returns a link for one request; nil while there is no master, or if too many requests run again.
    func link(_ use: DedicatedUse, carrying state: SessionState) -> SharedLink? {
        guard !use.countsAsRerun || rerunLinkCount < Self.rerunLinksMax else { return nil }
        var carried = state
        carried.name = pool.settings.sharedLinkName
        let link = SharedLink(pool, state: carried, role: .dedicated(use), isNew: use.isNew)
        if use.countsAsRerun, link != nil { rerunLinkCount += 1 }
        return link
    }

    /// Notes that a link has ended with `count` requests in flight.
    ///
    /// - Parameters:
    ///   - isBlocked: whether one of them was a blocking command. Losing that is nothing unusual.
    ///   - generation: that of the server which has closed the link; nil if the proxy has given the link up.
    public func lost(_ count: Int, isBlocked: Bool, closedBy generation: UInt64?) {
        guard let generation else { return count > 0 ? forgetLosses() : () }
        let beginsAnew: Bool = lostRequests.generation != generation || lostRequests.isOutdated && isLossOfCurrentServer
        if beginsAnew { lostRequests = LostRequests(generation: generation) }
        lostRequests.count += isBlocked ? count + 1 : count
        if count > 0 { predecessor = nil }
    }

    /// Whether a read that lost its link may run on the current server. Not if it was the only request lost with the previous
    /// server, because it may have crashed that one.
    public var mayRerun: Bool {
        let hasPredecessorSuspect: Bool = predecessor?.lostRequests.hasSuspect ?? false
        return !pool.hasRoute || !hasPredecessorSuspect && (!lostRequests.hasSuspect || isLossOfCurrentServer)
    }

    private var isLossOfCurrentServer: Bool { lostRequests.generation == pool.generation && !pool.isFenced }

    /// Notes that requests were lost without the server's doing. An earlier crash says nothing of them.
    func forgetLosses() {
        predecessor = nil
        if isLossOfCurrentServer {
            lostRequests = LostRequests()
        } else {
            // The count stays, because a link with confirmed writes reports late, and its request would then seem to be the only one.
            lostRequests.isOutdated = lostRequests.count > 0
        }
    }

    /// Counts a router that runs a read again on links of its own. Returns false if too many do, or if not all of them
    /// could have a link to each of `servers`: they would wait for each other's.
    func beginRerun(at servers: @autoclosure () -> [UpstreamPool]) -> Bool {
        guard rerunLinkCount < Self.rerunLinksMax, servers().allSatisfy({ $0.links.all.count + Self.rerunLinksMax <= $0.settings.linksMax }) else {
            return false
        }
        rerunLinkCount += 1
        return true
    }

    func rerunLinkEnded() {
        rerunLinkCount -= 1
        pool.waiters.wakeLater()
    }

    /// Returns a link for a client with a name, so that CLIENT LIST shows it; nil if too many are used for names, or if there is
    /// no room for another one. The server shows the name once the link is ready.
    public func namedLink(carrying state: SessionState, for owner: any UpstreamLinkOwner) -> UpstreamLink? {
        guard hasRoomForName, let link = pool.links.link(carrying: state, confirmsName: true, for: owner) else { return nil }
        namedLinkCount += 1
        return link
    }

    /// Returns whether a client may keep the link that already shows its name.
    public func takeRoomForName() -> Bool {
        guard hasRoomForName else { return false }
        namedLinkCount += 1
        return true
    }

    private var hasRoomForName: Bool {
        namedLinkCount < pool.settings.redis.namedLinks && pool.links.all.count < pool.settings.linksMax && pool.context.files.arePlentiful
    }

    /// Notes that a link is no longer needed for its name.
    public func namedLinkEnded() { namedLinkCount -= 1 }
}
