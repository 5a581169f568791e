import Forwarding
import RESP

/// Requests of the pool itself, on a link of their own.
final class ServerQuestion: UpstreamLinkOwner {
    private let requests: [UInt8]
    private var repliesLeft: Int
    /// Called once, with the link and the last answer, or with nil if the link is lost before.
    private let done: ((link: UpstreamLink, answer: ReplyValue)?) -> Void
    /// Whether lists are skipped: on a link that a client has used, they are messages that answer nothing.
    var skipsLists = false
    /// Whether `writes.confirm` applies to the requests.
    var isConfirmed = true
    /// Whether a late answer makes a client wait for a slow server, and not for a failover; see ``ServerPace``.
    var isAwaitedByClient = false
    /// Is called if the server refuses the link's user, or that user lacks the right to a request before the last.
    var wasForbidden: () -> Void = {}
    private var replies = ReplyStream(bytesMax: 64 << 10)

    /// - Parameter isOfClient: whether a client has sent it so, and MONITOR should show it.
    init(_ requests: [UInt8], count: Int = 1, isOfClient: Bool = false, done: @escaping ((link: UpstreamLink, answer: ReplyValue)?) -> Void) {
        self.requests = count == 1 && !isOfClient ? OwnCommand.respelled(requests) : requests
        repliesLeft = count
        self.done = done
    }

    /// Asks on a link that is ready.
    func ask(on link: UpstreamLink) {
        link.lend(to: self)
        linkBecameReady(link)
    }

    /// Asks on an idle or a new link. Returns false if there is none.
    @discardableResult func ask(at pool: UpstreamPool, as state: SessionState, mayCallScripts: Bool = true) -> Bool {
        guard let link = pool.links.link(carrying: state, mayCallScripts: mayCallScripts, for: self) else { return false }
        if link.isReady { linkBecameReady(link) }
        return true
    }

    func linkBecameReady(_ link: UpstreamLink) {
        if isAwaitedByClient { link.noteQuestion() }
        if isConfirmed { link.send(requests) } else { link.sendUnconfirmed(requests) }
    }

    var asksAgainAfterLoss: Bool { true }

    func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        if case .handshake(.authentication) = reason { wasForbidden() }
        done(nil)
    }

    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        replies.append(bytes)
        do {
            while let answer = try replies.next() {
                if !skipsLists || answer.elements == nil { repliesLeft -= 1 }
                guard repliesLeft == 0 else {
                    if answer.errorText?.hasPrefix("NOPERM") ?? false { wasForbidden() }
                    continue
                }
                if isAwaitedByClient { link.noteAnswer() }
                return done((link, answer))
            }
        } catch {
            link.abandon("unreadable reply: \(error.kind)")
        }
    }
}
