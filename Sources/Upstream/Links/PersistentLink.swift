import EventLoop
import Forwarding
import RESP

/// A link for replies and messages without end. If it is lost, or the master changes, a new one is opened and greeted again.
/// Delivers only complete messages and replies. Behind routes or a cluster, a ``Router`` takes the place of the link.
///
///     (stopped) ──start──▶ waiting ──a link is settled──▶ greeted ──lost, or its server is no master──▶ waiting
///                             └──no master for the hold time──▶ given up
public final class PersistentLink: UpstreamLinkOwner, RouterClient, MasterWaiter {
    private(set) unowned var pool: UpstreamPool
    private unowned let context: LoopContext
    /// What the next link must have.
    var state: SessionState
    private var link: UpstreamLink?
    private var router: Router?
    private var isWanted = false
    private var isReplacing: Bool = false
    /// When the link was last known to work, in monotonic milliseconds.
    private var aliveAt = 0
    private var framer = ReplyFramer(nestingDepthMax: PersistentLink.nestingDepthMax)
    /// The received part of the current message.
    private var partial: [UInt8] = []
    private var waitingSince: Int?
    /// Neither channel messages nor stream entries nest deeper.
    private static let nestingDepthMax = 8

    /// While ``received`` gets the error of a router that has no reply: the cause.
    public private(set) var failure: RequestFailure?
    /// Returns the first requests on each new link.
    public var greeting: () -> [UInt8] = { [] }
    /// Receives each message or reply. The bytes are valid during the call only.
    public var received: (Span<UInt8>) -> Void = { _ in }
    /// Returns whether a reply is given up of which so many bytes have arrived. A new link is greeted then.
    public var asksAgain: (_ byteCount: Int) -> Bool = { _ in false }
    /// Called after ``received``, once for all messages that came together.
    public var readingEnded: () -> Void = {}
    /// Called when the link was lost. Another one is being opened.
    public var lost: () -> Void = {}
    /// Called before ``lost`` with the server of a settled link, unless the link was replaced on purpose.
    var lostServer: (ServerTrace) -> Void = { _ in }
    /// Called before ``lost`` if a router has ended. Returns whether another one is wanted.
    var outlastsRouter: () -> Bool = { true }
    /// Called before ``lost`` if the server has refused the user.
    var loginRefused: () -> Void = {}
    /// Called when there was no master for too long, or its router has missed messages. Nothing more arrives before the next ``start()``.
    public var gaveUp: () -> Void = {}
    /// Tells whether the link can log in again. If its user counts no replies, it is replaced.
    var chanceToLogIn: () -> LoginChance = { .onNewLink }
    /// Returns the number of replies that a pause waits for.
    var owedCount: () -> Int = { 0 }

    public init(_ pool: UpstreamPool, _ context: LoopContext, state: SessionState = SessionState()) {
        self.pool = pool
        self.context = context
        self.state = state
    }

    /// Whether ``send(_:)`` sends now.
    public var isReady: Bool { link?.isReady ?? (router != nil) }

    /// Whether the network may have forgotten its link, so that it should get no further users.
    public var mayBeSilent: Bool { pool.group.servers.contains { $0.links.retiredAt > aliveAt } && isReady }

    /// The link's id at the server, once it is settled.
    var serverID: Int? { isReady ? link?.serverID ?? router?.number.value : nil }

    /// Nil without a link to one server.
    var trace: ServerTrace? { link?.trace }

    /// Bytes that the server has not taken yet.
    var unsentBytes: Int { link?.unsentBytes ?? router?.backlogBytes ?? 0 }

    var isDrainingForLogin: Bool { link?.isDrainingForLogin == true }

    /// Opens a link if there is none.
    public func start() {
        isWanted = true
        masterMayBeReachable()
    }

    /// Closes the link. Nothing is called afterwards.
    public func stop() {
        isWanted = false
        stopWaiting()
        if owedCount() == 0 {
            link.take()?.releaseAnswered()
        } else {
            link.take()?.release()
        }
        router.take()?.close()
    }

    /// Goes on with a settled link that is between two replies.
    func adopt(_ settled: UpstreamLink) {
        stop()
        isWanted = true
        link = settled
        settled.lend(to: self)
        settled.resumeReading()
    }

    /// Follows a service that a reload has moved.
    public func move(to next: UpstreamPool) {
        stopWaiting()
        pool = next
        router?.move(to: next)
        if let link, link.pool !== next.server { cutOnPurpose(link) }
        masterMayBeReachable()
    }

    /// Sends `bytes` if the link is settled. Otherwise the greeting must contain them.
    public func send(_ bytes: [UInt8]) { bytes.withUnsafeBytes { send($0) } }

    func send(_ bytes: UnsafeRawBufferPointer) {
        if link?.isReady == true { link?.send(bytes) }
        router?.submit(bytes)
    }

    private func connect(to group: ServerGroup) {
        guard pool.hasRoute else { return wait() }
        let answer = state.identity > 0 && group.spokesman?.isAnswering == true ? pool.acceptance(of: state, slot: 0) : nil
        guard answer.map({ $0.link != nil }) != false else {
            wait()
            return answer?.refusal == nil ? () : loginRefused()
        }
        router = Router(group, for: self, client: nil)
        router?.adopt(state)
        greet()
    }

    private func greet() {
        aliveAt = context.loop.nowMilliseconds
        stopWaiting()
        (framer, partial) = (ReplyFramer(nestingDepthMax: Self.nestingDepthMax), [])
        send(greeting())
    }

    private func connect() {
        if let group = pool.serverGroup { return connect(to: group) }
        link = pool.links.link(carrying: state, mayCallScripts: false, for: self)
        guard let link else { return wait() }
        if link.isReady { linkBecameReady(link) }
    }

    private func wait() {
        if waitingSince == nil { waitingSince = context.loop.nowMilliseconds }
        pool.waiters.add(self)
    }

    private func stopWaiting() {
        waitingSince = nil
        pool.waiters.remove(self)
    }

    // MARK: The link

    public func linkBecameReady(_ link: UpstreamLink) { if link === self.link { greet() } }
    public func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) { read(bytes) }

    public func owedReplyCount(on link: UpstreamLink) -> Int { link.heldBackBytes > 0 ? 0 : owedCount() }
    public var loginChance: LoginChance { partial.isEmpty ? chanceToLogIn() : .notNow }

    public func replace(_ link: UpstreamLink) {
        cutOnPurpose(link)
        masterMayBeReachable()
    }

    private func cutOnPurpose(_ link: UpstreamLink) {
        isReplacing = true
        link.fence()
        isReplacing = false
    }

    private func read(_ bytes: UnsafeRawBufferPointer) {
        // One of a router's links says nothing about the others.
        if link != nil { aliveAt = context.loop.nowMilliseconds }
        defer { readingEnded() }
        let (span, source) = (bytes.bindMemory(to: UInt8.self).span, (link: link, router: router))
        var start = 0
        while start < bytes.count, source.link === link, source.router === router {
            switch framer.advance(span, from: start) {
            case .malformed(let error): return abandon("unreadable message: \(error.kind)")
            case .incomplete:
                partial.append(contentsOf: bytes[start...])
                guard !asksAgain(partial.count) else {
                    stop()
                    return self.start()
                }
                if partial.count > context.settings.http.maxReplyBytes { abandon("a message larger than http.max_reply allows") }
                return
            case .reply(_, let end):
                if partial.isEmpty {
                    handOn(span.extracting(start..<end))
                } else {
                    let whole = exchange(&partial, with: []) + bytes[start..<end]
                    handOn(whole.span)
                }
                start = end
            }
        }
    }

    private func handOn(_ message: Span<UInt8>) {
        guard message[0] == UInt8(ascii: "-"), link != nil, NotMasterReply.matches(message) || NotMasterReply.isForcedUnblocking(message) else {
            return received(message)
        }
        // Even if the denial is not believed, this link waits for a usable server.
        context.masterDenied(link?.pool ?? pool, isReadOnly: NotMasterReply.isReadOnly(message))
        abandon("the server is no master")
    }

    func abandon(_ reason: String) { if let link { link.abandon(reason) } else { routerDisconnects(.linkLost) } }

    public func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        guard link === self.link else { return }
        self.link = nil
        guard isWanted else { return }
        if case .handshake(.authentication) = reason { loginRefused() }
        switch reason {
        case .lost: lostServer(link.trace)
        case .fenced where !isReplacing && !link.pool.isCutForReload: lostServer(link.trace)
        case .fenced, .handshake, .unreachable: break
        }
        wait()
        lost()
    }

    // MARK: The router

    public var replyTaking: ReplyTaking { .together }
    public var hasEnded: Bool { false }
    public func receivedRouted(_ bytes: UnsafeRawBufferPointer, completing count: Int) { read(bytes) }
    public func receivedMessages(_ bytes: UnsafeRawBufferPointer) { read(bytes) }
    public func requestFailed(_ failure: RequestFailure) {
        self.failure = failure
        failure.reply.withUnsafeBytes(read)
        self.failure = nil
    }

    public func forgetsBegunReply() -> Bool { false }

    public func routerDisconnects(_ reason: CloseReason) {
        guard outlastsRouter() else { return missedMessages() }
        router.take()?.close()
        wait()
        lost()
    }

    public func missedMessages() {
        stop()
        gaveUp()
    }

    // MARK: Waiting

    public var goesFirst: Bool { true }

    public func masterMayBeReachable() {
        if isWanted, link == nil, router == nil { connect() }
    }

    public func giveUpWaiting(now: Int) {
        guard let waitingSince, pool.isOverdue(since: waitingSince) else { return }
        stop()
        gaveUp()
    }
}
