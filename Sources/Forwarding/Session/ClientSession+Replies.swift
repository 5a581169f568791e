import Bytes
import RESP

/// Replies to a client.
extension ClientSession {
    /// How many times as many commands may be in flight on own links as on a shared one.
    private static let ownWindowFactor = 16
    /// Small replies after a large one until the client may use the shared link again.
    static let smallRepliesUntilShared: UInt8 = 32

    /// Whether the client's replies have proved to be of usual size, so that others may wait behind its pipelines.
    public var isProven: Bool { !replySizes.isEmpty && replySizes.window(bytesMax: rules.newcomers.awaitedBytesMax) > NewcomerWindow.usualMax }

    /// The most requests that may be in flight on the shared link now, or at the router.
    @inline(__always) func window(_ binding: Binding) -> Int {
        if largeCountdown > 0, binding.isPlanned { return ownWindow }
        let window = min(rules.inFlightMax, replySizes.window(bytesMax: rules.newcomers.awaitedBytesMax))
        if replySizes.areKnown { return window }
        return min(window, isProven ? 2 * NewcomerWindow.usualMax : rules.newcomers.size)
    }

    /// The most requests in flight on own links. A client that does not read gets no replies from there, and so sends no more.
    var ownWindow: Int { min(rules.inFlightMax * Self.ownWindowFactor, replySizes.window(bytesMax: ReplySizes.apartBytesMax)) }

    /// Lets the rest of a pipeline use own links. Returns false if it does so already, or if links are scarce.
    @inline(never) mutating func leavesSharedLink() -> Bool {
        guard largeCountdown == 0, !isOverdue, !isRerunning, rules.hasRoomForLinks(state.identity) else { return false }
        largeCountdown = Self.smallRepliesUntilShared
        return true
    }

    /// Whether the own link may owe more replies than were counted; see ``CommandKind/mayForgeReplies``.
    public var linkMayOweReplies: Bool { pinBox.map { $0.session.hasSent.script && ($0.hasError || $0.session.hasSent.transaction) } ?? false }

    /// Notes `count` complete replies on the shared link, of `bytes` bytes in total.
    public mutating func repliesArrived(_ count: Int, bytes: Int = 0) {
        inFlight = max(0, inFlight &- count)
        replySizes.add(bytes: bytes, completed: count)
    }

    /// Notes that `count` of those replies have come from the router.
    public mutating func routedRepliesArrived(_ count: Int) { largeCountdown -= UInt8(min(count, Int(largeCountdown))) }

    /// Notes bytes of replies that ``repliesArrived(_:bytes:)`` does not get: those on the own link, and those that pass unread.
    public mutating func replyBytesPassed(_ count: Int) { replySizes.add(bytes: count, completed: 0) }

    /// Notes a reply so large that the next commands should use the client's own link.
    public mutating func sawLargeReply() { largeCountdown = Self.smallRepliesUntilShared }

    /// When the oldest unanswered request on the client's own link was sent, in monotonic milliseconds.
    public var oldestOwnSentAt: Int? { pinBox?.sent.firstSentAt }

    /// Passes the unanswered requests on that link to `body`, if they are kept.
    public func withOwnRequests(_ body: (Span<UInt8>) -> Void) { pinBox?.sent.withKept(body) }

    /// Notes a complete reply on the client's own link. Returns what it changed, for the connection to deal with.
    public mutating func ownReplyArrived(marker: UInt8, edges: ReplyEdges) -> OwnReplyEffect {
        guard let box = pinBox else { return .none }
        if largeCountdown > 0 { largeCountdown -= 1 }
        replySizes.add(bytes: 0, completed: 1)
        if marker == UInt8(ascii: "-") {
            rules.tally.countError(box.sent.firstKind ?? .unknown)
            box.hasError = true
        }
        if marker == UInt8(ascii: "*"), box.sent.firstKind == .exec { rules.transactions.transactionRan(as: state.identity) }
        if box.session.plainReplyArrived(marker: marker) {
            if rules.keepsClients { box.firstAnswered() }
            return .none
        }
        if case .tracking(isOn: true)? = box.session.awaited.first, marker != UInt8(ascii: "-") {
            let former = box.session.options.contains(.tracking) ? box.tracking : nil
            box.tracking = box.sent.firstRequest.map { TrackingRequest(RequestArguments.all(of: $0.span), rules.knownLinkIDs, after: former) }
        }
        let awaitedBefore = box.session.awaited.count
        defer { if rules.keepsClients { box.replyTaken(awaitedBefore: awaitedBefore) } }
        switch box.session.replyArrived(marker: marker, edges: edges, protocolVersion: state.protocolVersion) {
        case .none: return .none
        case .database(let database): return .settled(applied(StateChange(database: database)))
        case .name(let name): return .settled(applied(StateChange(name: name)))
        case .id(let id): return .linkID(id)
        case .authenticated(let user, let password): return .authenticated(user: user, password: password)
        case .loginRefused(let user): return .loginRefused(user: user)
        case .paused(let milliseconds): return .serverPaused(milliseconds: milliseconds)
        case .reconfigured: return .serverReconfigured
        case .reset: return .reset
        case .surplus: return .surplus
        case .greeted(let hello):
            let change = applied(StateChange(protocolVersion: hello.version, name: hello.name))
            return hello.password.map { .authenticated(user: hello.user, password: $0, change) } ?? .settled(change)
        }
    }

    private mutating func applied(_ change: StateChange) -> StateChange {
        change.apply(to: &state)
        return change
    }

    /// Keeps the client on its own link until it disconnects.
    ///
    /// - Parameter isIrreplaceable: whether no other link could replace it.
    public mutating func pinForGood(isIrreplaceable: Bool = false) {
        pinBox?.session.staysForGood(isIrreplaceable: isIrreplaceable)
    }
}
