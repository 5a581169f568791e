import EventLoop
import Forwarding

/// Takes requests back from the links of one pool when a reload has led them elsewhere: those that a pause has kept from being sent, and
/// blocking commands. They return to their clients as in a failover. So do held requests if one of their clients has left.
public final class LinkRecall {
    /// How long a blocking command waits for a link over which it can be ended. Its own link is cut then.
    private static let patienceMilliseconds = 2000

    private unowned let pool: UpstreamPool
    private var links: [ObjectKey: (link: UpstreamLink, endsBlocking: Bool, since: Int)] = [:]
    private var isOpeningMessenger = false

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// - Parameter endsBlocking: whether a blocking command on `link` belongs elsewhere now.
    public func add(_ link: UpstreamLink, endsBlocking: Bool) {
        guard endsBlocking || link.heldBackBytes > 0 && links[ObjectKey(link)] == nil else { return }
        if links.isEmpty { pool.loop.atTurnEnd { [self] in proceed() } }
        links[ObjectKey(link)] = (link, endsBlocking, pool.loop.nowMilliseconds)
    }

    func proceed() {
        guard !links.isEmpty else { return }
        var blocked: [(link: UpstreamLink, id: Int)] = []
        // A command that was sent just now may not be blocked yet.
        for (key, entry) in links where entry.link.isGone || entry.link.owedReplyCount == 0 {
            let link = entry.link
            let isBlocked = entry.endsBlocking && link.hasOnlyBlockingCommand
            if !pool.hasRoute { links[key]?.since = pool.loop.nowMilliseconds }
            let isPatient = pool.loop.nowMilliseconds - entry.since < Self.patienceMilliseconds
            if isBlocked, isPatient, !link.isUnblocking, let id = link.serverID {
                blocked.append((link, id))
                continue
            }
            links[key] = nil
            if !link.isGone, !link.isUnblocking, isBlocked || link.heldBackBytes > 0 { link.fence() }
        }
        guard !blocked.isEmpty else { return }
        guard let messenger = pool.idle.takeMessenger() else { return openMessenger() }
        pool.unblockings.begin(blocked) { _ in messenger }
    }

    private func openMessenger() {
        guard !isOpeningMessenger else { return }
        let question = ServerQuestion(OwnCommand.encode("PING")) { [self] answered in
            isOpeningMessenger = false
            guard let link = answered?.link else { return }
            pool.idle.takeBack(link)
            proceed()
        }
        isOpeningMessenger = pool.links.open(carrying: SessionState(), for: question) != nil
    }
}
