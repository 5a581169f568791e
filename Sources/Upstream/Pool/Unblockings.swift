/// The ``Unblocking``s of one pool that are under way.
final class Unblockings {
    private unowned let pool: UpstreamPool
    private var all: [Unblocking] = []

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Until when the server is waited for if its blocking commands are to end now, in monotonic milliseconds. The server has the whole hold,
    /// because a client without the proxy would outlast a stall too. A server that is already silent has no time: it may be the reason for the reload.
    var stallEndsAt: Int {
        let isServerSilent: Bool = pool.outage.isReportedGone || pool.topology.masterState == .slow
        return pool.loop.nowMilliseconds + (isServerSilent ? 0 : pool.holdMilliseconds)
    }

    /// Groups links with blocking commands by the identity that ends those commands: the proxy's own, or else that of their clients.
    func byMessenger(_ links: [(link: UpstreamLink, id: Int)]) -> [(identity: Int, links: [(link: UpstreamLink, id: Int)])] {
        let groups = Dictionary(grouping: links) { pool.access.askingIdentity(for: $0.link.carried.identity) ?? 0 }
        return groups.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    /// Returns nil if there is no link over which the commands could be ended.
    ///
    /// - Parameters:
    ///   - links: those with a blocking command, and their ids at the server.
    ///   - makeMessenger: returns an idle link or a new one; nil if there is none.
    @discardableResult func begin(_ links: [(link: UpstreamLink, id: Int)], makeMessenger: (any UpstreamLinkOwner) -> UpstreamLink?) -> Unblocking? {
        guard let unblocking = Unblocking(pool, links: links, makeMessenger: makeMessenger) else { return nil }
        all.append(unblocking)
        return unblocking
    }

    /// Notes that the server may have failed, so that no client waits for it much longer.
    func hurry() {
        for unblocking in all {
            unblocking.hurry()
        }
    }

    /// Cuts all their links.
    func end() {
        for unblocking in exchange(&all, with: []) {
            unblocking.end()
        }
    }

    func sweep() { all.removeAll(where: \.isOver) }
}
