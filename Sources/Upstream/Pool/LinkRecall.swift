import EventLoop
import Forwarding

/// Takes requests back from the links of one pool when a reload has led them elsewhere: those that a pause has kept from being sent, and
/// blocking commands. They return to their clients as in a failover. So do held requests if one of their clients has left.
public final class LinkRecall {
    /// How long a blocking command waits if no link can be opened over which it could be ended. Its own link is cut then.
    private static let retryMilliseconds = 2000

    private unowned let pool: UpstreamPool
    private var links: [ObjectKey: (link: UpstreamLink, endsBlocking: Bool, since: Int, stallEndsAt: Int)] = [:]
    private var isOpeningMessenger = false
    /// Whether the last attempt to open that link has failed. Until then, the server may be in a stall.
    private var hasMessengerFailed: Bool = false

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// - Parameter endsBlocking: whether a blocking command on `link` belongs elsewhere now.
    public func add(_ link: UpstreamLink, endsBlocking: Bool) {
        guard endsBlocking || link.heldBackBytes > 0 && links[ObjectKey(link)] == nil else { return }
        if links.isEmpty {
            hasMessengerFailed = false
            pool.loop.atTurnEnd { [self] in proceed() }
        }
        links[ObjectKey(link)] = (link, endsBlocking, pool.loop.nowMilliseconds, pool.unblockings.stallEndsAt)
    }

    func proceed() {
        guard !links.isEmpty else { return }
        var blocked: [(link: UpstreamLink, id: Int)] = []
        // A command that was sent just now may not be blocked yet.
        for (key, entry) in links where entry.link.isGone || entry.link.owedReplyCount == 0 {
            let link = entry.link
            let isBlocked = entry.endsBlocking && link.hasOnlyBlockingCommand
            if !pool.hasRoute { links[key]?.since = pool.loop.nowMilliseconds }
            let mayServerBeSlow: Bool = !hasMessengerFailed && pool.loop.nowMilliseconds < entry.stallEndsAt
            let isPatient = mayServerBeSlow || pool.loop.nowMilliseconds - entry.since < Self.retryMilliseconds
            if isBlocked, isPatient, !link.isUnblocking, let id = link.serverID {
                blocked.append((link, id))
                continue
            }
            links[key] = nil
            if !link.isGone, !link.isUnblocking, isBlocked || link.heldBackBytes > 0 { link.fence() }
        }
        for (identity, blocked) in pool.unblockings.byMessenger(blocked) {
            if let messenger = pool.idle.takeMessenger(of: identity) {
                pool.unblockings.begin(blocked) { _ in messenger }
            } else {
                openMessenger(as: identity)
            }
        }
    }

    private func openMessenger(as identity: Int) {
        guard !isOpeningMessenger else { return }
        let question = ServerQuestion(OwnCommand.encode("PING")) { [self] answered in
            isOpeningMessenger = false
            hasMessengerFailed = answered == nil
            guard let link = answered?.link else { return }
            pool.idle.takeBack(link)
            proceed()
        }
        isOpeningMessenger = pool.links.open(carrying: SessionState(identity: identity), for: question) != nil
        if !isOpeningMessenger {
            hasMessengerFailed = true
        }
    }
}
