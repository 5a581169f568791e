import EventLoop
import Forwarding
import RESP

/// Ends clients' blocking commands, such as BLPOP, at a server that is no longer the master.
///
/// If their links were just cut, it would be unknown whether an element was taken for them. So the server, if it can still be
/// reached, is asked over another link to end these commands. A client whose command was ended has taken nothing, and continues
/// to wait at the new master.
///
///     parting ──UNBLOCKED on the link──▶ the client continues with the new master
///        ├──an element arrived first──▶ the client gets it
///        └──no reply in time──▶ cut, like all other links
/// Source: https://redis.io/docs/latest/commands/client-unblock/
final class Unblocking: UpstreamLinkOwner {
    /// How long links are kept for it.
    static let limitMilliseconds = 300

    private var messenger: UpstreamLink?
    private var links: [UpstreamLink]
    private var deadline: LoopTimer?
    private var replies = ReplyStream(bytesMax: 64 << 10)
    private var awaitedCount: Int
    private let requests: [UInt8]

    /// - Parameters:
    ///   - makeMessenger: returns an idle link or a new one; nil if there is none.
    ///   - links: those with a blocking command, and their ids at the server.
    init?(_ pool: UpstreamPool, links: [(link: UpstreamLink, id: Int)], makeMessenger: (any UpstreamLinkOwner) -> UpstreamLink?) {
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
        let travel = pool.pace.usualReplyMilliseconds * (messenger.isReady ? 1 : 3)
        // The requests leave at the end of this turn, which may be a long one, as in a reload. The server's time counts from the next.
        deadline = LoopTimer(pool.loop, milliseconds: 0) { [unowned self, loop = pool.loop] in
            deadline = LoopTimer(loop, milliseconds: Self.limitMilliseconds + travel) { [unowned self] in end() }
        }
    }

    var isOver: Bool { deadline == nil }

    /// Cuts the remaining links.
    func end() {
        deadline = nil
        messenger?.discard()
        messenger = nil
        let left = links
        links = []
        for link in left where !link.isGone { link.fence() }
    }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        while awaitedCount > 0 {
            guard let reply = try? replies.next() else { return }
            // The user may not run CLIENT UNBLOCK, so the outcomes are unknown.
            if case .error = reply { return end() }
            awaitedCount -= 1
        }
    }

    func linkBecameReady(_ link: UpstreamLink) { link.send(requests) }

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        messenger = nil
        end()
    }
}
