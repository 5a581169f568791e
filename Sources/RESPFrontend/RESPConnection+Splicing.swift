import EventLoop
import Forwarding
import Upstream

/// Large strings that go from Redis to the client unread.
extension RESPConnection {
    func socketForSplicing(from link: SharedLink) -> StreamSocket? { link === dispatcher.link ? socket : nil }

    func noteSpliced(_ count: Int) {
        context.counters.bytesToClients &+= count
        noteActivity()
    }

    func spliceTarget(of link: UpstreamLink) -> SpliceTarget? {
        guard let own, own.link === link, !session.isLinkEnding, !session.isEndless else { return nil }
        return SpliceTarget(socket, byteCount: own.replies.skippableBytes)
    }

    func link(_ link: UpstreamLink, spliced count: Int) {
        noteSpliced(count)
        own?.replies.skip(count)
        if own?.replies.partialBytes ?? 0 > pool.largeReplyBytes { session.sawLargeReply() }
    }
}
