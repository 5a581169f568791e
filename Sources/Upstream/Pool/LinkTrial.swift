import EventLoop
import Forwarding

/// Tells whether a loop without links to a server could serve a new client as well as a loop with some. Redis checks `maxclients` and the
/// password only for a new connection.
public enum LinkTrial {
    public enum Verdict {
        case serves
        /// The waiters of this pool are notified when its handshake ends.
        case awaits(UpstreamPool)
        case isRefused
    }

    /// How long a failed handshake speaks for the next ones.
    private static let validMilliseconds: Int = 1000

    /// Opens the links that it needs for its verdict.
    public static func verdict(for pool: UpstreamPool) -> Verdict {
        guard let group = pool.serverGroup else { return verdict(at: pool) }
        var worst = Verdict.serves
        for server in group.servers {
            switch verdict(at: server) {
            case .serves: break
            case .awaits(let awaited): worst = .awaits(awaited)
            case .isRefused: return .isRefused
            }
        }
        return worst
    }

    private static func verdict(at server: UpstreamPool) -> Verdict {
        let links = server.links
        let hasLink = links.all.count > links.settlingCount + server.access.probe.settledCount
        let othersHaveLinks = server.census.linkCount > links.all.count
        guard !hasLink, othersHaveLinks, server.hasRoute else { return .serves }
        if links.failedAt > server.loop.nowMilliseconds - validMilliseconds {
            return links.isServerFull || links.areRefused ? .isRefused : .serves
        }
        if links.settlingCount == 0 {
            _ = server.acceptance(of: SessionState(), slot: 0)
        }
        return links.settlingCount > 0 && !server.pace.isOverdue(askedAt: links.oldestHandshakeAt ?? .min) ? .awaits(server) : .serves
    }
}
