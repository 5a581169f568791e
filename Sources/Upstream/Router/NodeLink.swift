import Forwarding
import RESP

/// What carries the requests of a ``Router`` to one of its nodes: a link to a server, or the router of a Redis Cluster behind routes.
protocol NodeLink: AnyObject {
    var pool: UpstreamPool { get }
    var isReady: Bool { get }
    var isGone: Bool { get }
    var isAccepting: Bool { get }
    var hasRoom: Bool { get }
    /// Whether nothing is in flight, not even a part of a message.
    var isBetweenReplies: Bool { get }
    /// Whether the next reply may be long in coming.
    var mayBeBlocked: Bool { get }
    /// The link whose next reply is that of a command that may block; nil for none.
    var blockedLink: UpstreamLink? { get }
    func submit(_ requests: UnsafeRawBufferPointer, count: Int, isTransaction: Bool, onlyReads: Bool, for owner: RequestLedger.Owner)
    func submitWait(_ request: UnsafeRawBufferPointer, about client: RequestLedger.Owner, for owner: RequestLedger.Owner)
    func waitForClient(_ owner: RequestLedger.Owner, isOverLimit: Bool)
    func clientDrained(_ owner: RequestLedger.Owner)
    /// Gives it up while awaiting `count` replies.
    func clientLeft(_ owner: RequestLedger.Owner, awaiting count: Int)
}

extension SharedLink: NodeLink {
    var isBetweenReplies: Bool { session.isBetweenReplies }
    var mayBeBlocked: Bool { session.mayBeBlocked }
    var blockedLink: UpstreamLink? { mayBeBlocked ? link : nil }
}

/// The way from routes to a pool that is a Redis Cluster. Its router chooses links, follows redirections and sends requests again.
final class NestedRouter: NodeLink, RouterClient {
    let pool: UpstreamPool
    private unowned let outer: RouterLinks
    private var router: Router?
    private let replyEnds = ReplyEnds()

    init(_ group: ServerGroup, _ state: SessionState, under outer: RouterLinks, client: RequestLedger.Owner?) {
        (pool, self.outer) = (group.pool, outer)
        router = Router(group, for: self, client: client)
        router?.adopt(state)
    }

    func adopt(_ state: SessionState) { router?.adopt(state) }

    // MARK: NodeLink

    var isReady: Bool { router != nil }
    var isGone: Bool { router == nil }
    var isAccepting: Bool { router != nil }
    var hasRoom: Bool { pool.hasRoute && router?.hasRoom == true }
    var isBetweenReplies: Bool { router?.awaitsNothing ?? true }
    var mayBeBlocked: Bool { router?.isBlocking ?? false }
    var blockedLink: UpstreamLink? { router?.links.blockedLink }
    func submit(_ requests: UnsafeRawBufferPointer, count: Int, isTransaction: Bool, onlyReads: Bool, for owner: RequestLedger.Owner) {
        router?.submit(requests)
    }
    func submitWait(_ request: UnsafeRawBufferPointer, about client: RequestLedger.Owner, for owner: RequestLedger.Owner) { router?.submit(request) }
    func waitForClient(_ owner: RequestLedger.Owner, isOverLimit: Bool) { router?.clientIsSlow(isOverLimit: isOverLimit) }
    func clientDrained(_ owner: RequestLedger.Owner) { router?.clientDrained() }
    func clientLeft(_ owner: RequestLedger.Owner, awaiting count: Int) { router.take()?.close() }

    // MARK: RouterClient

    var replyTaking: ReplyTaking { .marked(replyEnds) }
    var hasEnded: Bool { outer.hasEnded }
    func receivedRouted(_ bytes: UnsafeRawBufferPointer, completing count: Int) { outer.received(bytes, ends: replyEnds.offsets, from: pool.index) }
    func requestFailed(_ failure: RequestFailure) { outer.failed(at: pool.index, failure) }
    func forgetsBegunReply() -> Bool { outer.router.session.retractReply(of: pool.index) }
    func receivesLargeReply() { outer.router.receiver?.receivesLargeReply() }
    func routerDisconnects() { outer.router.disconnect() }

    func receivedMessages(_ bytes: UnsafeRawBufferPointer) {
        let span = bytes.bindMemory(to: UInt8.self).span
        var (framer, start) = (ReplyFramer(nestingDepthMax: pool.settings.nestingDepthMax), 0)
        while start < span.count, case .reply(_, let end) = framer.advance(span, from: start) {
            outer.received(push: span.extracting(start..<end), from: pool.index)
            start = end
        }
    }
}
