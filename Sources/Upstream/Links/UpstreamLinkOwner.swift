import EventLoop
import Forwarding

/// The user of an ``UpstreamLink``: one client, a link shared by many, or the pool itself.
public protocol UpstreamLinkOwner: AnyObject {
    /// The link is settled with a master and has the state that its owner wants. The owner can send now.
    func linkBecameReady(_ link: UpstreamLink)
    /// Receives replies, or parts of them. The bytes are valid during the call only.
    func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer)
    /// Returns where the next bytes of a reply may go unread; nil if they must be received.
    func spliceTarget(of link: UpstreamLink) -> SpliceTarget?
    /// `count` bytes have gone there.
    func link(_ link: UpstreamLink, spliced count: Int)
    /// The link has sent so much that it accepts more.
    func linkDrained(_ link: UpstreamLink)
    /// The link may be cut soon, so replies should not wait at the server for a slow client.
    func holdBegan()
    /// The link sends nothing more. Replies may still come before it is closed.
    func linkIsEnding(_ link: UpstreamLink)
    /// The link is gone; nothing more will be called.
    func linkClosed(_ link: UpstreamLink, reason: LinkEnd)
    /// Whether it needs the link to restore subscriptions or other state; see ``AwaitedSubscribers``.
    var goesFirst: Bool { get }
    /// Whether it only asks questions, so that nothing is lost with the link.
    var asksAgainAfterLoss: Bool { get }
    var hasOnlyBlockingCommand: Bool { get }
    /// Returns about how many replies the server owes, and 0 only if it owes none. Requests that are held back or blocked do not count.
    func owedReplyCount(on link: UpstreamLink) -> Int
    /// How many replies clients await, those to what is being sent included; 0 if replies do not tell what has run. Nil if the owner
    /// sends no requests of clients. Otherwise the owner calls ``UpstreamLink/repliesArrived()``.
    var awaitedReplyCount: Int? { get }
    /// Drops the write that begins `byteCount` bytes before the end of what the link was given, if its client has left. Returns whether it has.
    func dropsWrite(ofLast byteCount: Int) -> Bool
    /// Returns whether the caller of that write has timed out, while the link has waited for replicas since that time; see ``CallerPatience``.
    func hasGivenUp(onLast byteCount: Int, blockedSince: Int) -> Bool
    /// Whether the link can log in again after a change of the password.
    var loginChance: LoginChance { get }
    /// Goes on with another link, after `LoginChance.onNewLink`.
    func replace(_ link: UpstreamLink)
    /// ``UpstreamLink/isDrainingForLogin`` has ended.
    func linkTakesRequestsAgain()
}

extension UpstreamLinkOwner {
    public func spliceTarget(of link: UpstreamLink) -> SpliceTarget? { nil }
    public func link(_ link: UpstreamLink, spliced count: Int) {}
    public func linkDrained(_ link: UpstreamLink) {}
    public func holdBegan() {}
    public func linkIsEnding(_ link: UpstreamLink) {}
    public var goesFirst: Bool { false }
    public var asksAgainAfterLoss: Bool { false }
    public var hasOnlyBlockingCommand: Bool { false }
    public func owedReplyCount(on link: UpstreamLink) -> Int { 0 }
    public var awaitedReplyCount: Int? { nil }
    public func dropsWrite(ofLast byteCount: Int) -> Bool { false }
    public func hasGivenUp(onLast byteCount: Int, blockedSince: Int) -> Bool { false }
    public var loginChance: LoginChance { .notNow }
    public func linkTakesRequestsAgain() {}
    public func replace(_ link: UpstreamLink) {}
}

public enum LinkEnd: Error, Sendable, CustomStringConvertible {
    /// It never became ready, so nothing of its owner was sent.
    case handshake(HandshakeFailure)
    case unreachable(String)
    /// It was ready, and was lost.
    case lost(String)
    /// It was cut because its server is no longer the master.
    case fenced

    public var description: String {
        switch self {
        case .handshake(let failure): failure.description
        case .unreachable(let text), .lost(let text): text
        case .fenced: "closed: the server is no longer the master"
        }
    }
}
