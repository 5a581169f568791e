import EventLoop
import RESP

/// Ends clients' blocking commands, such as BLPOP, at a server that is no longer the master, or on links that a reload replaces.
///
/// If their links were just cut, it would be unknown whether an element was taken for them. So the server, if it can still be
/// reached, is asked over another link to end these commands. A client whose command was ended has taken nothing, and continues
/// to wait at the new master.
///
///     parting ──UNBLOCKED on the link──▶ the client continues with the new master
///        ├──an element arrived first──▶ the client gets it
///        └──no reply in time──▶ cut, like all other links
///
/// A server in a stall has time to answer; see ``Unblockings/stallEndsAt``.
/// Source: https://redis.io/docs/latest/commands/client-unblock/
final class Unblocking: UpstreamLinkOwner {
    /// How long links are kept at a server that has answered, or is not waited for.
    static let limitMilliseconds = 300

    private unowned let pool: UpstreamPool
    private var travelMilliseconds: Int = 0
    private var stallEndsAt: Int
    private var messenger: UpstreamLink?
    private var links: [UpstreamLink]
    private var deadline: LoopTimer?
    private var replies = ReplyStream(bytesMax: 64 << 10)
    private var awaitedCount: Int
    private let requests: [UInt8]

    /// See ``Unblockings/begin(_:makeMessenger:)``.
    init?(_ pool: UpstreamPool, links: [(link: UpstreamLink, id: Int)], makeMessenger: (any UpstreamLinkOwner) -> UpstreamLink?) {
        self.pool = pool
        stallEndsAt = pool.unblockings.stallEndsAt
        self.links = links.map(\.link)
        awaitedCount = links.count
        requests = links.flatMap { CommandWriter.encode("CLIENT", "UNBLOCK", String($0.id), "ERROR") }
        messenger = makeMessenger(self)
        guard let messenger else { return nil }
        for (link, _) in links { link.beginUnblocking() }
        messenger.beginUnblocking()
        messenger.lend(to: self)
        messenger.resumeForLastCommands()
        if messenger.isReady { messenger.send(requests) }
        travelMilliseconds = pool.pace.usualReplyMilliseconds * (messenger.isReady ? 1 : 3)
        // The requests leave at the end of this turn, which may be a long one, as in a reload. The server's time counts from the next.
        deadline = LoopTimer(pool.loop, milliseconds: 0) { [unowned self] in startDeadline() }
    }

    var isOver: Bool { deadline == nil }

    private var mayServerBeSlow: Bool { pool.loop.nowMilliseconds < stallEndsAt }

    private func startDeadline() {
        deadline = LoopTimer(pool.loop, milliseconds: Self.limitMilliseconds + travelMilliseconds) { [unowned self] in
            if awaitedCount > 0, mayServerBeSlow {
                startDeadline()
            } else {
                end()
            }
        }
    }

    /// Lets the present deadline be the last one.
    func hurry() { stallEndsAt = pool.loop.nowMilliseconds }

    /// Cuts the remaining links.
    func end() {
        deadline = nil
        messenger?.discard()
        messenger = nil
        for link in exchange(&links, with: []) where !link.isGone { link.fence() }
    }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        while awaitedCount > 0 {
            guard let reply = try? replies.next() else { return }
            // The user may not run CLIENT UNBLOCK, so the outcomes are unknown.
            if case .error = reply { return end() }
            awaitedCount -= 1
        }
        // The replies on the links themselves may come a moment later.
        if mayServerBeSlow {
            startDeadline()
        }
    }

    func linkBecameReady(_ link: UpstreamLink) { link.send(requests) }

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        messenger = nil
        end()
    }
}
