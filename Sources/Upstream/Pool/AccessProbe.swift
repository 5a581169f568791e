import Forwarding
import RESP

/// Checks whether Redis serves clients without a password, over a connection that it keeps open.
///
///     none ──look──▶ connecting ──served──▶ connected ──AUTH──▶ asking ──+OK, -WRONGPASS──▶ connected
///                        └─refused─▶ none                         └─another answer─▶ none
///
/// A new connection shows it by settling or not. An existing one asks with `AUTH default` and a random password: Redis accepts
/// any password for a default user that needs none, and refuses the random one otherwise. So there is an answer even when Redis
/// has no room for another connection, which any client can cause.
///
/// After a refusal, a new connection is used as long as there is room, because Redis logs refused passwords (ACL LOG).
///
/// Source: https://redis.io/docs/latest/commands/auth/
final class AccessProbe: UpstreamLinkOwner {
    private unowned let pool: UpstreamPool
    private var link: UpstreamLink?
    /// Opened while the other one still exists, because that was refused.
    private var newcomer: UpstreamLink?
    private var wasRefused = false
    private var replies = ReplyStream(bytesMax: 4 << 10)
    /// When the unanswered AUTH was sent, in monotonic milliseconds.
    private(set) var askedAt: Int?

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Whether it has a connection, or is opening one.
    var hasLink: Bool { link != nil }

    /// Connections that it has or is opening. None of them serves clients.
    var linkCount: Int { (link == nil ? 0 : 1) + (newcomer == nil ? 0 : 1) }
    /// How many of them have settled.
    var settledCount: Int { link?.isReady == true ? 1 : 0 }

    /// Takes one of several spare links if it has no connection, so that a waiting client is not also kept by a new one.
    func takeSpareLink() {
        guard link == nil, pool.idle.count > 1, let spare = pool.idle.takeQuiet() else { return }
        spare.isForAccessCheck = true
        spare.lend(to: self)
        link = spare
    }

    /// Checks access, unless a check is in progress.
    func check(now: Int) {
        guard let link else {
            self.link = pool.links.open(carrying: SessionState(), isForAccessCheck: true, for: self)
            return
        }
        guard newcomer == nil else { return }
        if wasRefused, !pool.links.isServerFull {
            newcomer = pool.links.open(carrying: SessionState(), isForAccessCheck: true, for: self)
            return
        }
        ask(link, now)
    }

    private func ask(_ link: UpstreamLink, _ now: Int) {
        guard link.isReady, !link.isHeld else { return }
        if let askedAt {
            if now - askedAt > pool.settings.replyTimeoutMilliseconds ?? .max { link.abandon("no reply to AUTH") }
            return
        }
        askedAt = now
        link.tellMonitorsOfSettling()
        link.send(CommandWriter.encode("AUTH", "default", String(UInt64.random(in: .min ... .max), radix: 36)))
    }

    /// Uses the connection before the server closes it for being idle: there may be no room for another one.
    func keepAlive(now: Int) {
        guard pool.idle.millisecondsMax < .max, let link, now - link.idleSince > pool.idle.millisecondsMax else { return }
        ask(link, now)
    }

    func release() {
        guard let link, link.isReady, askedAt == nil else { return }
        forget()
        link.release()
    }

    private func forget() {
        (link, askedAt, wasRefused) = (nil, nil, false)
        replies = ReplyStream(bytesMax: 4 << 10)
    }

    // MARK: UpstreamLinkOwner

    var asksAgainAfterLoss: Bool { true }

    func linkBecameReady(_ link: UpstreamLink) {
        guard link === newcomer else { return }
        let former = self.link
        forget()
        (self.link, newcomer) = (link, nil)
        former?.release()
    }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        do {
            guard let answer = try replies.next() else { return }
            guard let askedAt = askedAt.take() else { return link.abandon("bytes that nobody asked for") }
            pool.roundTrip.replyArrived(afterMicroseconds: (pool.loop.nowMilliseconds - askedAt + 1) * 1000)
            link.idleSince = pool.loop.nowMilliseconds
            switch answer {
            case .simpleString:
                wasRefused = false
                pool.access.saw(served: true, at: askedAt)
            case .error(let text) where text.hasPrefix("WRONGPASS"):
                wasRefused = true
                pool.access.saw(served: false, at: askedAt)
            // Redis before 6.0 has no users. Only a new connection can show it there.
            default:
                forget()
                link.release()
            }
            pool.waiters.wakeLater()
        } catch {
            link.abandon("unreadable reply: \(error.kind)")
        }
    }

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        if link === newcomer {
            newcomer = nil
            return
        }
        if case .lost = reason, askedAt == nil { pool.idle.serverClosedLink(after: pool.loop.nowMilliseconds - link.idleSince) }
        forget()
    }
}
