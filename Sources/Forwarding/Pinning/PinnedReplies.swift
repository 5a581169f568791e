import RESP

/// Matches the replies on a client's own link with their requests, and writes what each reply confirms into the client's record.
struct PinnedReplies {
    let record: ClientRecord
    let rules: SessionRules

    /// Notes a complete reply, and returns what else it changes.
    ///
    /// - Parameter edges: its beginning and end, as far as ``Pin/replyReading`` asked for them.
    func arrived(marker: UInt8, edges: ReplyEdges, _ state: borrowing SessionState) -> OwnReplyEffect {
        guard !record.link.isEndless else { return .none }
        if marker == UInt8(ascii: "-") {
            rules.tally.countError(record.link.sent.firstKind ?? .unknown)
            record.link.hasError = true
            record.transaction.lacksQueued = record.transaction.isOpen
        }
        if marker == UInt8(ascii: "*"), record.link.sent.firstKind == .exec {
            rules.transactions.transactionRan(as: state.identity)
        }
        let isPush = marker == UInt8(ascii: ">")
        if !isPush, !record.standing.isSubscribed, record.link.awaited.removeFirstIfPlain() {
            forgetFirstRequests(1)
            return .none
        }
        // In version 3 of the protocol, only pushes are about subscriptions.
        let mayBeAboutSubscriptions = state.protocolVersion == 3 ? isPush : marker == UInt8(ascii: "*")
        if mayBeAboutSubscriptions, takeSubscriptionReply(edges) {
            return .none
        }
        return isPush ? .none : answered(marker, edges)
    }

    /// Notes the whole replies from `start` on that confirm nothing: messages, or else successes of plain requests.
    ///
    /// - Parameter bytesMax: a longer reply needs a closer look.
    func plainRepliesArrived(_ bytes: Span<UInt8>, from start: Int, bytesMax: Int) -> (count: Int, end: Int) {
        guard record.standing.tracking == nil else { return (0, start) }
        let isSubscribed = record.standing.isSubscribed
        let countMax = isSubscribed ? (record.link.awaited.isEmpty ? Int.max : 0) : record.link.awaited.leadingPlainCount
        var count = 0
        var end = start
        while count < countMax, end < bytes.count {
            let marker = bytes[end]
            guard let next = ReplyFramer.wholeReply(bytes, from: end) ?? ReplyFramer.wholeShortArray(bytes, from: end), next &- end <= bytesMax,
                isSubscribed ? ReplyEdges.isMessage(bytes.extracting(end..<next)) : marker != UInt8(ascii: "-") && marker != UInt8(ascii: ">")
            else { break }
            count &+= 1
            end = next
        }
        if count > 0, !isSubscribed {
            record.link.awaited.removeLeadingPlain(count)
            forgetFirstRequests(count)
        }
        return (count, end)
    }

    private func forgetFirstRequests(_ count: Int) {
        if record.transaction.isOpen {
            record.transaction.keepFirst(count, of: record.link.sent)
        }
        record.link.sent.removeFirst(count)
    }

    private func answered(_ marker: UInt8, _ edges: ReplyEdges) -> OwnReplyEffect {
        guard let expectation = record.link.awaited.first else {
            // Redis has refused a CLIENT REPLY, or has answered something twice.
            record.link.following = .unread
            record.link.isSpent = true
            return exchange(&record.link.silence, with: .none) == .none && !record.link.isUnconfirmed ? .surplus : .none
        }
        let settlement = record.link.awaited.removeFirst()
        defer { forgetFirstRequests(1) }
        if marker == UInt8(ascii: "-") {
            return refused(expectation, settlement, edges)
        }
        if expectation.reading == .all, edges.isQueued {
            queued(expectation)
            return .none
        }
        guard expectation.isSuccess(marker, edges) else { return .none }
        return settlement.map(settled) ?? succeeded(expectation, edges)
    }

    private func refused(_ expectation: ReplyExpectation, _ settlement: Settlement?, _ edges: ReplyEdges) -> OwnReplyEffect {
        if expectation == .exec, edges.isExecAbort {
            record.transaction.ended()
        }
        if expectation == .multi, !record.transaction.isOpen, !record.link.awaited.contains(.multi) {
            record.link.asksForTransaction = false
        }
        switch settlement {
        case .credentials(let user, _): return .loginRefused(user: user)
        case .hello(let hello) where hello.password != nil && edges.isWrongPassword: return .loginRefused(user: hello.user)
        case .hello(let hello) where hello.password != nil && !edges.isWrongVersion && !edges.isRefusalOfSubscriber:
            // Some servers accept the password before they refuse the rest. Then only this link has the user that the client expects.
            record.link.tie = .irreplaceable
            return .none
        default: return .none
        }
    }

    /// Handles `+QUEUED`: the command is part of a transaction, and EXEC's reply will contain its result.
    private func queued(_ expectation: ReplyExpectation) {
        record.transaction.isOpen = true
        switch expectation {
        case .unwatch, .id: break
        case .pause(let milliseconds): record.transaction.queuedEffect = .serverPaused(milliseconds: milliseconds)
        // EXEC's replies cannot be counted, or use another protocol version than before.
        case .subscribe, .unsubscribe, .monitor, .hello: record.link.following = .unread
        default: record.transaction.changesConnection = true
        }
    }

    private func settled(_ settlement: Settlement) -> OwnReplyEffect {
        switch settlement {
        case .name(let name): return .settled(StateChange(name: name))
        case .credentials(let user, let password): return .authenticated(user: user, password: password)
        case .hello(let hello):
            let change = StateChange(protocolVersion: hello.version, name: hello.name)
            return hello.password.map { .authenticated(user: hello.user, password: $0, change) } ?? .settled(change)
        case .tracking(let arguments):
            record.standing.tracking = TrackingRequest(arguments, rules.knownLinkIDs, after: record.standing.tracking)
            return record.standing.tracking?.listener.map(OwnReplyEffect.redirected) ?? .none
        }
    }

    private func succeeded(_ expectation: ReplyExpectation, _ edges: ReplyEdges) -> OwnReplyEffect {
        switch expectation {
        case .plain, .information, .blocking, .replyOn, .subscribe, .unsubscribe, .hello, .settles: break
        case .id: return edges.lastInteger.map(OwnReplyEffect.linkID) ?? .none
        case .multi: record.transaction.isOpen = true
        case .exec:
            defer { record.transaction.ended() }
            if record.transaction.changesConnection {
                record.link.tie = .irreplaceable
            }
            return record.transaction.queuedEffect
        case .discard: record.transaction.ended()
        case .watch: record.transaction.isWatching = true
        case .unwatch: record.transaction.isWatching = false
        case .select(let database?): return .settled(StateChange(database: database))
        case .pause(let milliseconds): return .serverPaused(milliseconds: milliseconds)
        case .reconfiguration:
            if record.transaction.isOpen, record.transaction.queuedEffect == .none {
                record.transaction.queuedEffect = .serverReconfigured
            }
            return .serverReconfigured
        case .trackingOff: record.standing.tracking = nil
        case .noEvict(let isOn): record.standing.options.isNotEvicted = isOn
        case .noTouch(let isOn): record.standing.options.isNotTouching = isOn
        case .select(nil), .stays: record.link.tie = .irreplaceable
        case .unknown: Pin(record: record).keepForGood()
        case .monitor:
            record.standing.options.isMonitoring = true
            record.link.following = .monitoring
        case .reset: return .reset
        }
        return .none
    }

    // MARK: Subscriptions

    /// Returns whether the reply is a message, or confirms that a subscription has begun or ended.
    private func takeSubscriptionReply(_ edges: ReplyEdges) -> Bool {
        guard Pin(record: record).replyReading == .all else { return false }
        if edges.isMessage {
            return record.standing.isSubscribed
        }
        guard let word = edges.firstElement, let total = edges.lastInteger else { return false }
        switch word {
        case "subscribe": confirmed(.channel, isNew: true, total: total)
        case "psubscribe": confirmed(.pattern, isNew: true, total: total)
        case "ssubscribe": confirmed(.shard, isNew: true, total: total)
        case "unsubscribe": confirmed(.channel, isNew: false, total: total)
        case "punsubscribe": confirmed(.pattern, isNew: false, total: total)
        case "sunsubscribe": confirmed(.shard, isNew: false, total: total)
        default: return false
        }
        return true
    }

    /// - Parameter total: the remaining subscriptions: channels and patterns together, or shard channels alone.
    private func confirmed(_ kind: SubscriptionKind, isNew: Bool, total: Int) {
        let otherCount = kind == .shard ? 0 : record.standing.subscriptions[kind == .channel ? .pattern : .channel]
        record.standing.subscriptions[kind] = total > otherCount ? total - otherCount : 0
        switch record.link.awaited.first {
        case .unsubscribe(kind, count: 0) where !isNew:
            record.standing.confirmedEndOfAll(kind)
            if record.standing.subscriptions[kind] == 0 {
                endSubscriptionRequest()
            }
        case .subscribe(kind, let left) where isNew, .unsubscribe(kind, let left) where !isNew:
            record.standing.confirmed(kind, name: name(leaving: left), isNew: isNew, bytesMax: rules.clientMemoryBytes)
            guard left > 1 else { return endSubscriptionRequest() }
            record.link.awaited.replaceFirst(isNew ? .subscribe(kind, count: left - 1) : .unsubscribe(kind, count: left - 1))
        default: record.standing.confirmed(kind, name: nil, isNew: isNew, bytesMax: rules.clientMemoryBytes)
        }
    }

    /// Returns the first of the last `count` names of the first request; nil if that request is not kept.
    private func name(leaving count: Int) -> [UInt8]? {
        if record.link.confirmedArguments.isEmpty, let request = record.link.sent.firstRequest {
            record.link.confirmedArguments = RequestArguments.all(of: request.span)
        }
        let index = record.link.confirmedArguments.count - count
        return count > 0 && index > 0 ? record.link.confirmedArguments[index] : nil
    }

    private func endSubscriptionRequest() {
        record.link.awaited.removeFirst()
        record.link.confirmedArguments = []
        forgetFirstRequests(1)
    }
}
