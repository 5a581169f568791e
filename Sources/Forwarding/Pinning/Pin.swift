import RESP

/// A pinned client's record, as its own link sees it. It is valid only until the client is unpinned, so it must not be stored.
///
///     pinned ──nothing awaited, no transaction, no watch, no subscription, nothing else left behind──▶ over
public struct Pin {
    let record: ClientRecord

    // MARK: Requests in flight

    public var awaitedCount: Int { record.link.awaited.count }
    public var hasOnlyRead: Bool { record.link.hasOnlyRead }
    public var isBlocking: Bool { record.link.awaited.blockingCount > 0 }
    /// Whether the awaited replies may stand behind a blocking command that gets none.
    public var mayBlockSilently: Bool { record.link.hasSilentBlockingCommand && awaitedCount > 0 }
    public var isStreaming: Bool { record.partial?.fate == .streamed }
    /// The kind of the request that is answered next; nil if requests are not kept.
    public var nextKind: CommandKind? { record.link.sent.firstKind }
    public var awaitsInformation: Bool { record.link.awaited.first == .information }
    public var awaitsLogin: Bool { record.link.awaited.asksForLogin }
    /// In monotonic milliseconds.
    public var oldestSentAt: Int? { record.link.sent.firstSentAt }
    /// Whether a reply will tell that the last request has run.
    public var areRepliesCounted: Bool { !record.link.isUnconfirmed && !isEndless }
    /// Whether all that was sent has certainly run: nothing is unanswered, or queued in a transaction that the replies may have hidden.
    public var hasAllRun: Bool { awaitedCount == 0 && !isInTransaction && areRepliesCounted && record.link.tie != .irreplaceable }

    /// Passes the unanswered requests to `body`, if they are kept.
    public func withRequests(_ body: (Span<UInt8>) -> Void) { record.link.sent.withKept(body) }

    /// Returns how many replies the server owes, if the link's last `heldBytes` are not sent.
    ///
    /// - Parameter blockedBefore: a blocking command that was sent before this time is blocked, and so is all behind it.
    public func owedCount(heldBytes: Int, blockedBefore: Int) -> Int {
        guard isMatched, let nextKind, let oldestSentAt else { return 0 }
        let mayBlock = nextKind.mayAwaitData || nextKind == .waitsForReplicas
        guard !mayBlock || oldestSentAt >= blockedBefore else { return 0 }
        // The rest of a half-sent request would be held too, so nobody must wait for its reply.
        let wholeCount = record.link.sent.count - (isStreaming ? 1 : 0)
        return heldBytes == 0 ? wholeCount : min(wholeCount, record.link.sent.all(unsentBytes: heldBytes).count { $0.wasHandedOver })
    }

    /// Returns the verdicts on the requests in flight if the link is closed now, without its last `heldBytes`.
    public func verdicts(heldBytes: Int) -> [ReturnedRequest] {
        let heldCount: Int = heldBytes > 0 && isMatched ? record.link.sent.all(unsentBytes: heldBytes).count { !$0.wasHandedOver } : 0
        return (0..<awaitedCount).map { $0 < awaitedCount - heldCount ? .unknown : .notExecuted }
    }

    /// Sets what the connection knows before the next requests.
    public func update(now: Int, isMessageBegun: Bool) {
        record.link.nowMilliseconds = now
        record.link.isMessageBegun = isMessageBegun
    }

    /// Lets a command count as blocking that the server has described only after it was sent.
    public func reviewUnknownCommand(_ kinds: CommandKinds) {
        guard awaitedCount == 1, record.link.awaited.first == .unknown, !isInTransaction, let request = record.link.sent.firstRequest,
            kinds.blocks(request.span)
        else { return }
        record.link.awaited.replaceFirst(.blocking)
        record.link.sent.firstTurnedOutToBlock()
    }

    /// Notes whether writes are paused. After a pause, the client stays behind it until the paused requests have their replies.
    ///
    /// - Parameter isOnlyForPause: whether the client returns to a shared link after its next reply. It stays behind the pause until then.
    func notePause(_ isPaused: Bool, isOnlyForPause: @autoclosure () -> Bool) {
        guard isPaused || record.link.isBehindPause else { return }
        let hasCaughtUp = !isPaused && awaitedCount == 0 && !isOnlyForPause()
        // Where replies are not counted, none would ever make room.
        record.link.isBehindPause = !hasCaughtUp && !isEndless
    }

    /// Returns the changes to the server's scripts since the last call.
    public func takeScripts() -> [ScriptEvent] { exchange(&record.link.scripts, with: []) }

    // MARK: Replies

    /// Whether the link's bytes are passed on unread.
    public var isEndless: Bool { record.link.isEndless }
    public var isMonitoring: Bool { record.link.following == .monitoring }
    /// Whether such a link is about to end. Afterwards the client is reset, or closed with ``failure``.
    public var isEnding: Bool { record.link.isEnding }
    public var failure: RequestError? { record.link.failure }
    /// Whether every reply answers a request, and every request gets a reply.
    var isMatched: Bool { !isEndless && !record.standing.isSubscribed && record.link.silence != .all }
    /// Whether the server may send pushes to the client. On a clean link, a push belongs to somebody else, and must not be read.
    public var mayReceivePushes: Bool { record.link.isSpent || record.standing.isRedirectionTarget }
    /// How much of the next reply is needed besides its first byte.
    public var replyReading: ReplyReading { record.standing.isSubscribed ? .all : record.link.awaited.first?.reading ?? .nothing }
    /// Whether no counted reply is awaited, and none has begun. Only then may the client get a reply from elsewhere.
    var isBetweenReplies: Bool { isEndless || awaitedCount == 0 && !record.link.isMessageBegun }

    public func repliesBecameUnreadable() {
        if !isEndless {
            record.link.following = .unread
        }
    }

    /// Returns the next reply as a ``RedirectionReply``; nil if it is none.
    public func withListenerNumber(_ reply: Span<UInt8>) -> [UInt8]? {
        guard let listener, let linkID = record.standing.tracking?.linkID else { return nil }
        return RedirectionReply.renumbered(reply, to: record.link.sent.firstRequest, linkID: linkID, listener: listener)
    }

    // MARK: State on the link

    public var isInTransaction: Bool { record.transaction.isOpen }
    public var listensToInvalidations: Bool { record.standing.listensToInvalidations }
    /// The client that gets this one's invalidations; nil for none.
    public var listener: ClientNumber? { record.standing.tracking?.listener }

    /// Whether the client has no state on the link. Replies may still be awaited.
    public var leavesNothing: Bool {
        let hasTransaction = isInTransaction || record.transaction.isWatching
        return !hasTransaction && record.standing.isEmpty && areRepliesCounted && record.link.tie == .none && !isStreaming
    }

    /// Whether nothing keeps the client on the link.
    public var isOver: Bool { awaitedCount == 0 && leavesNothing }
    public var mayOweReplies: Bool { record.link.mayOweReplies }
    /// Whether no other client may use the link afterwards. A reply that a script has made up may hide that keys are watched.
    public var isSpent: Bool { record.link.isSpent || !isOver || record.link.hasSent.watchAfterScript && mayOweReplies }

    /// Notes that a request of the open transaction has not reached Redis, so that no other link may continue the transaction.
    public func spoilTransaction() { record.transaction.lacksQueued = true }

    /// Keeps the client on the link until it disconnects.
    public func keepForGood() {
        if record.link.tie != .irreplaceable { record.link.tie = .stays }
    }

    /// Returns whether the client could go on without the link: its state is known, and no command without a reply may be lost.
    func isReplaceable(_ kinds: CommandKinds) -> Bool {
        let mayLoseSilentCommands = record.link.isUnconfirmed || record.link.awaited.contains(.replyOn)
        let hasUnknownState = record.link.following == .unread || record.link.tie == .irreplaceable || record.link.hasUnknownState(kinds)
        return !mayLoseSilentCommands && !hasUnknownState
    }

    /// Adds the state that the client has on the link.
    public func describe(_ client: inout ListedClient) {
        client.subscriptions = record.standing.subscriptions
        client.queuedCount = isInTransaction ? record.link.queuedCount : nil
        client.isMonitor = isMonitoring
        client.isTracking = record.standing.tracking != nil
        client.tracksBroadcast = record.standing.tracking?.isBroadcast ?? false
        client.isNotEvicted = record.standing.options.isNotEvicted
        client.isNotTouching = record.standing.options.isNotTouching
        client.redirection = listener?.value
    }
}
