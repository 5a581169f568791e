import EventLoop
import Forwarding

/// Large strings that go from the server to their client unread.
extension SharedLink {
    private var nextUser: (any SharedLinkUser)? { session.ledger.next.flatMap { context.clients[$0] } }

    public func spliceTarget(of link: UpstreamLink) -> SpliceTarget? {
        SpliceTarget(translation == nil ? nextUser?.socketForSplicing(from: self) : nil, byteCount: session.skippableBytes)
    }

    public func link(_ link: UpstreamLink, spliced count: Int) {
        waitingSince = loop.nowMilliseconds
        session.skip(count)
        let user = nextUser
        user?.noteSpliced(count)
        if session.partialBytes > pool.largeReplyBytes { noteLargeReply(user) }
    }
}
