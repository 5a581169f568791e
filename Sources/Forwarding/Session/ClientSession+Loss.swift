import Bytes
import RESP

/// The loss of a client's link.
extension ClientSession {
    /// Notes that the shared link was lost with `count` requests in flight, which the connection gets back.
    public mutating func sharedLinkLost(_ count: Int) {
        inFlight = max(0, inFlight - count)
        // An incomplete request in the input is scanned again, after those that run again.
        forgetPartial()
    }

    /// Whether the client's state allows it to continue without its own link.
    public var canLoseOwnLink: Bool {
        guard let box = pinBox else { return true }
        return !keepsLink && !box.hasUnknownState(rules.kinds)
            && box.session.canLoseLink(protocolVersion: state.protocolVersion, tracking: box.tracking)
    }

    /// Notes that the client's own link was lost. Returns the verdicts on the requests in flight, in the order sent; nil if the
    /// client must be disconnected, because it would not notice that something was lost.
    ///
    /// - Parameters:
    ///   - unsentBytes: how many of the last bytes given to the link never reached the kernel.
    ///   - replyHasBegun: whether the client has received part of the first request's reply.
    ///   - firstRanNot: whether the server said that it did not run the first request.
    ///   - isForReload: whether the link is given up on purpose, so that an open transaction goes on elsewhere.
    public mutating func ownLinkLost(unsentBytes: Int, replyHasBegun: Bool, firstRanNot: Bool = false, isForReload: Bool = false)
        -> [ReturnedRequest]?
    {
        guard let box = pinBox else { return [] }
        hasLostScans = true
        let isStreaming = box.session.isStreaming
        let keeps =
            !replyHasBegun && box.session.canLoseLink(protocolVersion: state.protocolVersion, tracking: box.tracking)
            && !box.hasUnknownState(rules.kinds) && !box.lacksTopics && box.failure == nil && box.sent.count == box.session.awaited.count
        var sent = box.sent.all(unsentBytes: unsentBytes)
        _ = takePin()
        forgetLinkID()
        guard keeps else { return nil }
        var begun: SentRequests.Entry?
        if isStreaming { begun = sent.popLast()?.entry }
        var transaction = aftermath?.transaction ?? .none
        let lostLink = LostLink(box, protocolVersion: state.protocolVersion, rules)
        let resent = isForReload && !isStreaming ? lostLink.continuingTransaction(sent) : nil
        if resent != nil { transaction = .open(.aborted) }
        guard let returned = resent ?? lostLink.verdicts(sent, firstRanNot: firstRanNot, lostTransaction: &transaction) else { return nil }
        let aftermath = self.aftermath ?? Aftermath()
        aftermath.transaction = transaction
        if begun != nil {
            if case .open = transaction {
                aftermath.replyToSkipped = LostTransaction.queued
            } else {
                aftermath.replyToSkipped = RequestFailure.cutShort.reply
            }
        }
        let wanted = box.wantedState
        if resent != nil { aftermath.queued = box.queued }
        if !wanted.isEmpty || resent != nil {
            aftermath.restoration = wanted
            aftermath.tracking = wanted.options.tracking.isEmpty ? nil : box.tracking
        }
        self.aftermath = aftermath.isOver ? nil : aftermath
        return returned
    }

    /// Whether the transaction that was open on the lost link is queued again on the next one.
    public var continuesTransaction: Bool { aftermath?.queued.isEmpty == false }

    /// Returns how many replies the server owes on the own link, whose last `heldBytes` are not sent.
    ///
    /// - Parameter blockedBefore: a blocking command that was sent before this time is blocked, and so is all behind it.
    public func owedOnOwnLink(heldBytes: Int, blockedBefore: Int) -> Int {
        guard let box = pinBox, isMatched, let kind = box.sent.firstKind, let sentAt = box.sent.firstSentAt else { return 0 }
        let mayBlock = [.blocking, .blocksWhenTold, .readBlocksWhenTold, .waitsForReplicas].contains(kind)
        if mayBlock, sentAt < blockedBefore { return 0 }
        // The rest of a half-sent request would be held too, so nobody must wait for its reply.
        let wholeCount = box.sent.count - (box.session.isStreaming ? 1 : 0)
        return heldBytes == 0 ? wholeCount : min(wholeCount, box.sent.all(unsentBytes: heldBytes).count { $0.wasHandedOver })
    }

    /// Refuses the complete request of the last ``Step/needLink(end:)`` for lack of a master. Returns the reply to
    /// the client, usually `refusal`.
    ///
    /// MULTI succeeds nevertheless, to be aborted by its EXEC: otherwise the commands after it would run outside a transaction. A
    /// refused WATCH counts as lost.
    public mutating func refused(_ refusal: [UInt8]) -> [UInt8] {
        switch unsharedKind {
        case .multi:
            aftermath = aftermath ?? Aftermath()
            aftermath?.transaction = .open(.refused)
            return LocalReply.ok
        case .watch:
            aftermath = aftermath ?? Aftermath()
            aftermath?.transaction = .watchLost
            return refusal
        default: return refusal
        }
    }

    /// Skips the rest of an incomplete request that cannot run. The client gets no reply at its end.
    public mutating func beginningRefused() {
        aftermath = aftermath ?? Aftermath()
        aftermath?.isSkipping = true
        aftermath?.replyToSkipped = []
    }

    var hasLostTransaction: Bool { (aftermath?.transaction ?? .none) != .none }

    /// Returns the reply to `request` if a lost transaction determines it; nil if it is sent to Redis as usual.
    mutating func replyAfterLoss(to request: ClientRequest) -> [UInt8]? {
        guard let aftermath else { return nil }
        defer { if aftermath.isOver { self.aftermath = nil } }
        aftermath.queued = []
        // A restoration without requests would wait for a reply for ever.
        if aftermath.restoration?.isEmpty == true { aftermath.restoration = nil }
        return aftermath.transaction.answer(request.kind, argumentCount: request.argumentCount, protocolVersion: state.protocolVersion)
    }

    /// The state of an incomplete request.
    public struct Beginning {
        fileprivate var partial: PartialRequest?
        /// The reply to it if it is being skipped; otherwise nil.
        fileprivate var replyToSkipped: [UInt8]?
    }

    /// Removes and returns the state of an incomplete request, so that returned requests before it can be processed; nil if there
    /// is none.
    public mutating func setBeginningAside() -> Beginning? {
        guard partial != nil || aftermath?.isSkipping == true else { return nil }
        let beginning = Beginning(partial: partial, replyToSkipped: aftermath.flatMap { $0.isSkipping ? $0.replyToSkipped : nil })
        partial = nil
        aftermath?.isSkipping = false
        if aftermath?.isOver == true { aftermath = nil }
        return beginning
    }

    /// Restores what ``setBeginningAside()`` returned.
    public mutating func restoreBeginning(_ beginning: Beginning?) {
        guard let beginning else { return }
        partial = beginning.partial
        guard let replyToSkipped = beginning.replyToSkipped else { return }
        aftermath = aftermath ?? Aftermath()
        aftermath?.isSkipping = true
        aftermath?.replyToSkipped = replyToSkipped
    }

    /// Skips the rest of a request that can no longer run.
    mutating func skipRequest(_ bytes: Span<UInt8>, from start: Int) -> Step {
        // Earlier requests are answered first.
        guard awaitedCount == 0 else { return .wait }
        let rest = bytes.extracting(start..<bytes.count)
        switch scan(rest) {
        case .incomplete: return passPiece(of: rest).map { .skip(end: start + $0) } ?? .needInput
        case .complete(let frame):
            let reply = aftermath?.replyToSkipped ?? []
            aftermath?.isSkipping = false
            if aftermath?.isOver == true { aftermath = nil }
            return .answer(reply, end: start + frame.byteCount)
        case .nothing(let count): return .skip(end: start + count)
        case .malformed(let error): return .close(error.reply)
        }
    }

    // MARK: Restoring the state on a new link

    /// Whether the client needs a link to restore its state, even if it sends nothing.
    public var needsRestoration: Bool { aftermath?.restoration != nil }

    /// Whether subscriptions are among that state.
    public var restoresSubscriptions: Bool { aftermath?.restoration?.hasTopics == true }

    /// Whether the client gets the invalidations of others, which must find it on its next link.
    public var listensToInvalidations: Bool { pinBox?.link.isSubscribed(to: ChannelTopic(kind: .channel, name: TrackingRequest.channel)) == true }

    /// The client that gets this one's invalidations; nil for none.
    public var listener: ClientNumber? { pinBox?.session.options.contains(.tracking) == true ? pinBox?.tracking?.listener : nil }

    /// Whether that one has got another link, so that they go nowhere.
    public var hasListenerMoved: Bool { listener != nil && pinBox?.tracking?.isOutdated(rules.knownLinkIDs) == true }

    /// Returns what restores the state on the client's new link; nil while the client that gets its invalidations has no link.
    public func beginRestoration() -> RestoringLink? {
        guard let aftermath, var wanted = aftermath.restoration, aftermath.tracking?.followListener(rules.knownLinkIDs) != false else { return nil }
        wanted.options.tracking = aftermath.tracking?.requests ?? []
        return RestoringLink(wanted, transaction: aftermath.queued)
    }

    /// Returns the state for a router to restore, which knows the listener to invalidations by its number.
    public mutating func takeRestoration() -> (state: LinkState, transaction: [UInt8])? {
        guard var wanted = aftermath?.restoration.take() else { return nil }
        if let listener = aftermath?.tracking.take()?.listener {
            wanted.options.tracking = wanted.options.tracking.map { TrackingRequest.redirected($0, to: listener.value) }
        }
        let transaction = aftermath?.takeQueued() ?? []
        if aftermath?.isOver == true { aftermath = nil }
        return (wanted, transaction)
    }

    /// Notes that the state was restored. Returns what to send to the client.
    public mutating func restored(by restoration: RestoringLink) -> [UInt8] {
        guard let box = pinBox else { return [] }
        box.link = restoration.state
        box.tracking = aftermath?.tracking.take()
        box.queued = aftermath?.takeQueued() ?? []
        box.session.restored(restoration.state, isInTransaction: !box.queued.isEmpty)
        aftermath?.restoration = nil
        if aftermath?.isOver == true { aftermath = nil }
        if listensToInvalidations { noteLinkIDKnown() }
        // The client's cached keys may have changed unnoticed. A null tells it to drop all of them.
        return box.tracking == nil || listener != nil ? [] : TrackingRequest.message(TrackingRequest.allKeys, protocolVersion: 3)
    }
}

/// Judges the requests of one client whose own link was lost.
private struct LostLink {
    private let box: PinnedBox
    private let protocolVersion: Int
    private let rules: SessionRules
    private let now: Int
    typealias Sent = (entry: SentRequests.Entry, request: [UInt8]?, wasHandedOver: Bool)

    init(_ box: PinnedBox, protocolVersion: Int, _ rules: SessionRules) {
        self.box = box
        self.protocolVersion = protocolVersion
        self.rules = rules
        now = box.nowMilliseconds
    }

    /// Returns the verdicts if the open transaction can be queued again: all of it is kept, and nothing of it has run or failed.
    func continuingTransaction(_ sent: [Sent]) -> [ReturnedRequest]? {
        guard box.session.isInTransaction, !box.session.isWatching, !box.lacksQueued, !box.hasError,
            sent.allSatisfy({ $0.request != nil && (!$0.wasHandedOver || $0.entry.kind != .exec && $0.entry.kind != .discard) })
        else { return nil }
        return sent.compactMap(\.request).map(ReturnedRequest.resend)
    }

    func verdicts(_ sent: [Sent], firstRanNot: Bool, lostTransaction: inout LostTransaction) -> [ReturnedRequest]? {
        var returned: [ReturnedRequest] = []
        var index = 0
        if box.session.isInTransaction {
            lostTransaction = .open(box.session.isWatching ? .watchLost : .aborted)
        } else if box.session.isWatching {
            lostTransaction = .watchLost
        }
        // If MULTI was answered, everything in flight is part of the transaction.
        while case .open = lostTransaction, index < sent.count {
            returned.append(ending(sent[index], ranNot: firstRanNot && index == 0, &lostTransaction))
            index += 1
        }
        // After an error for a WATCH, a transaction right behind it would run unwatched. So that WATCH succeeds, and is lost. Nothing before
        // it may be sent again that would end the loss.
        let lastWatch = sent.indices.last { sent[$0].entry.kind == .watch && (sent[$0].wasHandedOver || sent[$0].request == nil) } ?? -1
        while index < sent.count {
            let kind = sent[index].entry.kind
            guard kind == .multi else {
                let isAnswered = index <= lastWatch && (kind == .watch || kind == .unwatch)
                returned.append(isAnswered ? .reply(LocalReply.ok) : verdict(sent[index], index: index, ranNot: firstRanNot && index == 0))
                if index == lastWatch { lostTransaction = .watchLost }
                index += 1
                continue
            }
            let end = sent[index...].firstIndex { $0.entry.kind == .exec || $0.entry.kind == .discard }
            let last = end ?? sent.count - 1
            if let end, sent[end].entry.kind == .exec, sent[end].wasHandedOver {
                returned += ReturnedRequest.transaction(commandCount: end - index + 1, endingIn: .unknown)
                lostTransaction = .none
            } else if let end, end < lastWatch, sent[end].entry.kind == .discard {
                returned += ReturnedRequest.transaction(commandCount: end - index + 1, endingIn: .reply(LocalReply.ok))
            } else {
                // None of it can have run, so all of it runs again, or nothing does.
                for request in sent[index...last] {
                    guard let bytes = request.request else { return nil }
                    returned.append(.resend(bytes))
                }
            }
            index = last + 1
        }
        return returned
    }

    /// Judges a request in a transaction that began and will never be executed.
    private func ending(_ sent: Sent, ranNot: Bool, _ lostTransaction: inout LostTransaction) -> ReturnedRequest {
        if sent.entry.kind == .exec, sent.wasHandedOver, !ranNot {
            lostTransaction = .none
            return .unknown
        }
        return .reply(
            lostTransaction.answer(sent.entry.kind, argumentCount: sent.entry.kind == .watch ? 2 : 1, protocolVersion: protocolVersion)
                ?? LostTransaction.queued)
    }

    private func verdict(_ sent: Sent, index: Int, ranNot: Bool) -> ReturnedRequest {
        let ran = sent.wasHandedOver && !ranNot
        // It is about earlier writes on its connection, which another master cannot know.
        if sent.entry.kind == .waitsForReplicas { return ran ? .unknown : .notExecuted }
        guard var request = sent.request else { return ran ? .unknown : .notExecuted }
        if index == 0, case .subscribe(_, let left)? = box.session.awaited.first { request = Self.withLast(left, of: request) }
        let age = now - sent.entry.sentAt
        let verdict = RecoveryPolicy.verdict(on: request, wasHandedOver: ran, kinds: rules.kinds, age: age, ageMax: rules.rerunAgeMax)
        let blocked = sent.entry.kind.blocks(request.span) ? age : 0
        return RecoveryPolicy.isSecondLoss(isRerun: sent.entry.isRerun, blockedMilliseconds: blocked) ? verdict.afterRerun : verdict
    }

    /// Returns the request with its last `count` arguments only, because the others are already confirmed.
    private static func withLast(_ count: Int, of request: [UInt8]) -> [UInt8] {
        let arguments = RequestArguments.all(of: request.span)
        guard arguments.count > count + 1 else { return request }
        return CommandWriter.encode(arguments.prefix(1) + arguments.suffix(count))
    }
}
