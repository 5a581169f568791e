import Bytes
import RESP

/// The state of a client's own link: which replies are awaited, and what keeps the client there.
///
///     pinned ──nothing awaited, no transaction, no watch, no subscription, nothing else left behind──▶ over
///
/// Replies reveal the state that the client has set. Whether other clients may use the link afterwards depends on what was sent
/// (``CommandKind/leavesLinkClean``), whatever the replies.
///
/// State that cannot be tracked keeps the client on the link until it disconnects (``Tie/stays``). If even the replies cannot be
/// told apart, the link's bytes are passed on unread (``isEndless``).
struct PinnedSession: ~Copyable {
    /// A subscription, or the end of one, that the server confirmed.
    struct Confirmation: Equatable {
        var kind: SubscriptionKind
        var isNew: Bool
        /// How many names of its request were not confirmed before this one; nil if there is no request.
        var left: Int?
    }

    private(set) var awaited = ExpectationQueue()
    /// What the last reply confirmed.
    private(set) var confirmation: Confirmation?
    private(set) var following = Following.matched
    private(set) var silence = Silence.none
    private(set) var tie = Tie.none
    private(set) var options: Options = []
    private var transaction = Transaction.none
    private(set) var isWatching = false
    /// MULTI was sent, and EXEC or DISCARD was not. Redis's replies decide; until they arrive, this tells whether a blocking
    /// command is likely to block.
    private(set) var asksForTransaction = false
    /// Active subscriptions, by kind.
    private(set) var subscriptions = SubscriptionCounts()
    /// The last command gets no reply, so it is unknown when it has run.
    private(set) var isUnconfirmed = false
    /// Part of a large request was sent.
    var isStreaming = false
    /// Something was sent that may have changed the connection's state, so no other client may use the link after this one.
    private(set) var isSpent = false
    /// Whether a script was sent, and whether a transaction was begun, whose result would hide the script's error.
    private(set) var hasSent = (script: false, transaction: false, watchAfterScript: false, queuedReconfiguration: false)

    /// Number of commands that were sent since MULTI.
    private(set) var queuedCount = 0
    var isInTransaction: Bool { transaction != .none }
    var isSilent: Bool { silence == .all }
    var skipsNextReply: Bool { silence == .nextCommand }
    /// Whether replies can no longer be matched with requests, so that the link's bytes are passed on as they are.
    var isEndless: Bool { following != .matched }
    var isMonitoring: Bool { if case .monitoring = following { true } else { false } }

    /// Whether QUIT was sent while replies are passed on unread: all up to the link's end is for the client, except for its reply.
    var isEnding: Bool {
        switch following {
        case .monitoring(let isEnding), .unread(let isEnding): isEnding
        case .matched: false
        }
    }

    /// Whether nothing keeps the client on this link.
    var isOver: Bool { awaited.isEmpty && leavesNothing }

    /// Whether the client has left no state on the link. Replies may still be awaited.
    var leavesNothing: Bool {
        transaction == .none && !isWatching && !isSubscribed && silence != .all && !isUnconfirmed && options.isEmpty && tie == .none
            && following == .matched && !isStreaming
    }

    /// Whether all that was sent has certainly run: nothing is unanswered, or queued in a transaction that the replies may have hidden.
    var hasAllRun: Bool { awaited.isEmpty && !isInTransaction && !isUnconfirmed && !isEndless && tie != .irreplaceable }

    var isSubscribed: Bool { !subscriptions.isEmpty }
    /// Whether the server may send messages at any time. Then no reply may come from another link.
    var isSentMessages: Bool { isSubscribed || options.contains(.tracking) || isEndless }
    /// Whether a read would have the same effect on any other link.
    var isIndifferentToReads: Bool { !isWatching && options.isSubset(of: .noEvict) && tie == .none }

    /// Returns whether the server would run the next command at once, and answer it.
    func runsNextCommand(protocolVersion: Int) -> Bool {
        !isEndless && silence == .none && !isUnconfirmed && !isInTransaction && !asksForTransaction && (!isSubscribed || protocolVersion == 3)
    }

    var isBlocking: Bool { awaited.blockingCount > 0 }

    /// How much of the next reply is needed besides its first byte.
    var replyReading: ReplyReading {
        if isSubscribed { return .all }
        guard let first = awaited.first else { return .nothing }
        return first.reading
    }

    /// Whether the server may send pushes to the client. On a clean link, a push belongs to somebody else, and must not be read.
    var mayReceivePushes: Bool { isSpent }

    /// Returns whether a request must wait for the replies in flight. Subscriptions do not mix with other requests, because their
    /// replies could not be told apart. Nothing is sent after a blocking command, or after MONITOR, RESET and logins, which
    /// change the link. Commands that may change the connection's state wait until the replies show whether a transaction has begun.
    func mustWait(_ kind: CommandKind) -> Bool {
        guard !isEndless, let first = awaited.first else { return false }
        // It would run after the blocking command, perhaps on a server that is being replaced just then.
        if isBlocking { return true }
        if awaited.last == .monitor || awaited.last == .reset || awaited.asksForLogin { return true }
        switch first {
        case .subscribe, .unsubscribe: return !Self.isAboutSubscriptions(kind) || isInTransaction
        default: return !kind.leavesLinkClean && !joinsPipeline(kind)
        }
    }

    /// Returns whether the effect of a command that may change the connection can be followed without the earlier replies.
    private func joinsPipeline(_ kind: CommandKind) -> Bool {
        switch kind {
        case .spending, .mayAnswerTwice: true
        case .select, .clientSetInfo, .clientSetName, .clientGetName: !asksForTransaction && !isInTransaction
        default: false
        }
    }

    private static func isAboutSubscriptions(_ kind: CommandKind) -> Bool {
        switch kind {
        case .subscribe, .psubscribe, .ssubscribe, .unsubscribe, .punsubscribe, .sunsubscribe: true
        default: false
        }
    }

    /// Returns whether the client can stay connected if this link is lost: its state can be restored, and no command without a
    /// reply was sent.
    ///
    /// - Parameter tracking: the CLIENT TRACKING request in effect.
    func canLoseLink(protocolVersion: Int, tracking: TrackingRequest?) -> Bool {
        if options.contains(.tracking), tracking == nil || protocolVersion != 3 && tracking?.listener == nil { return false }
        return (!isEndless || isMonitoring) && silence != .all && !isUnconfirmed && tie != .irreplaceable && !awaited.contains(.replyOn)
    }

    /// Resets the state for a new link, but keeps the queue's memory.
    mutating func restart() {
        var queue = ExpectationQueue()
        swap(&queue, &awaited)
        self = PinnedSession()
        queue.removeAll()
        awaited = queue
    }

    /// Notes that the state of a lost link was restored on this one.
    mutating func restored(_ state: LinkState, isInTransaction: Bool) {
        transaction = isInTransaction ? .open(pause: nil) : .none
        asksForTransaction = isInTransaction
        subscriptions = SubscriptionCounts()
        for topic in state.topics { subscriptions[topic.kind] += 1 }
        set(.tracking, !state.options.tracking.isEmpty)
        set(.noEvict, state.options.isNotEvicted)
        set(.noTouch, state.options.isNotTouching)
        isSpent = true
        if state.options.isMonitoring { following = .monitoring(isEnding: false) }
    }

    // MARK: Requests

    /// Notes that a request of `kind` was sent.
    ///
    /// - Parameter arguments: all arguments, if the kind needs them.
    mutating func sent(_ kind: CommandKind, argumentCount: Int, blocks: Bool, arguments: [[UInt8]]) {
        if !kind.leavesLinkClean { isSpent = true }
        queuedCount = kind == .multi ? 0 : queuedCount &+ 1
        if kind == .watch, hasSent.script { hasSent.watchAfterScript = true }
        if kind.mayForgeReplies { hasSent.script = true } else if kind == .multi { hasSent.transaction = true }
        // The server closes the link after it, and no other one may take its place.
        if kind == .quit { tie = .irreplaceable }
        if isEndless { return }
        // Subscribed clients may not call CLIENT REPLY in RESP2, and the refusal may be silent.
        let mayBeRefused = kind == .clientReply && (isInTransaction || isSubscribed) && !turnsOnWhatIsOn(arguments)
        if Self.isAmbiguous(kind, arguments) || mayBeRefused {
            following = .unread(isEnding: false)
            return
        }
        if kind != .clientReply, silence.swallowsNext() {
            isUnconfirmed = true
            // What follows looks different, and only a reply would tell whether it does.
            if Self.changesReplies(kind) { following = .unread(isEnding: false) }
            // Without replies, its effect cannot be tracked.
            if kind != .plain, kind != .read { (tie, isSpent) = (.irreplaceable, true) }
            return
        }
        isUnconfirmed = false
        switch kind {
        case .information: awaited.append(.information)
        case .read, .plain, .scan, .alone, .slow, .spending, .namesClient, .eval, .scriptLoad, .scriptFlush, .readBlocksWhenTold,
            .blocksWhenTold, .waitsForReplicas, .blocking, .clientGetName, .clientSetInfo, .sentinelHello, .mayAnswerTwice:
            awaited.append(blocks && !asksForTransaction ? .blocking : .plain)
        case .multi:
            asksForTransaction = true
            awaited.append(.multi)
        case .exec:
            asksForTransaction = false
            awaited.append(.exec)
        case .discard:
            asksForTransaction = false
            awaited.append(.discard)
        case .watch: awaited.append(.watch)
        case .unwatch: awaited.append(.unwatch)
        case .clientReply: sentClientReply(arguments)
        case .endless, .disguised, .crossProtocol: following = .unread(isEnding: false)
        default: awaited.append(kind, argumentCount, arguments)
        }
    }

    /// Returns whether a command changes the form of later replies, or what else the server sends.
    private static func changesReplies(_ kind: CommandKind) -> Bool {
        switch kind {
        case .hello, .monitor, .subscribe, .psubscribe, .ssubscribe, .unsubscribe, .punsubscribe, .sunsubscribe: true
        default: false
        }
    }

    /// Returns whether Redis may read a decisive word of the request differently than it looks, or may not answer it.
    private static func isAmbiguous(_ kind: CommandKind, _ arguments: [[UInt8]]) -> Bool {
        switch kind {
        case .disguised: true
        // All arguments of these are options. HELLO also has passwords and names, which may contain any byte.
        case .clientReply, .clientNoEvict, .clientNoTouch, .clientPause, .select: arguments.contains { !CommandWord.isPlain($0.span) }
        case .stays: arguments.contains { CommandWord.equals($0, "ACK") || CommandWord.equals($0, "GETACK") }
        case .hello: HelloRequest.options(arguments).contains { !CommandWord.isPlain($0.span) }
        default: false
        }
    }

    /// Returns whether a CLIENT REPLY changes nothing, whenever it runs.
    private func turnsOnWhatIsOn(_ arguments: [[UInt8]]) -> Bool {
        silence == .none && arguments.count == 3 && ASCII.equalsIgnoringCase(arguments[2], "ON")
    }

    /// Notes that RESET was sent. Nothing is sent after it until its reply has arrived.
    mutating func sentReset() {
        silence = .none
        isUnconfirmed = false
        awaited.append(.reset)
    }

    private mutating func sentClientReply(_ arguments: [[UInt8]]) {
        if let next = silence.after(arguments) {
            silence = next
            if next == .none { awaited.append(.replyOn) } else { isUnconfirmed = true }
        } else if silence.swallowsNext() {
            isUnconfirmed = true
        } else {
            awaited.append(.plain)
        }
    }

    // MARK: Replies

    /// Notes a complete reply that cannot change any state. Returns false if it must go to
    /// ``replyArrived(marker:edges:protocolVersion:)`` instead.
    mutating func plainReplyArrived(marker: UInt8) -> Bool {
        guard !isEndless, !isSubscribed, marker != UInt8(ascii: ">"), awaited.removeFirstIfPlain() else { return false }
        confirmation = nil
        return true
    }

    /// Notes a complete reply, and returns its effect.
    ///
    /// - Parameters:
    ///   - edges: its beginning and end, as far as ``replyReading`` asked for them.
    ///   - protocolVersion: of RESP; in version 3, only pushes confirm subscriptions.
    mutating func replyArrived(marker: UInt8, edges: ReplyEdges, protocolVersion: Int) -> Effect {
        guard !isEndless else { return .none }
        confirmation = nil
        let mayTell = marker == UInt8(ascii: protocolVersion == 3 ? ">" : "*")
        if replyReading == .all, mayTell, let effect = subscriptionReply(edges) { return effect }
        guard marker != UInt8(ascii: ">") else { return .none }
        guard let expectation = awaited.first else {
            // A reply without a request: something sent was not what it seemed, or CLIENT REPLY was refused.
            following = .unread(isEnding: false)
            isSpent = true
            return exchange(&silence, with: .none) == .none ? .surplus : .none
        }
        let settlement = awaited.removeFirst()
        guard marker != UInt8(ascii: "-") else {
            refused(expectation, edges)
            // Some servers accept the password of a HELLO before they refuse the rest. Then only this link has the user that the
            // client expects.
            if case .hello(let hello) = settlement, hello.password != nil, !edges.isWrongPassword, !edges.isWrongVersion {
                tie = .irreplaceable
            }
            return Self.refusedLogin(settlement, edges)
        }
        if expectation.reading == .all, edges.isQueued { return queued(expectation) }
        guard expectation.isSuccess(marker, edges) else { return .none }
        if expectation == .id { return edges.lastInteger.map(Effect.id) ?? .none }
        return settlement.map(Self.settled) ?? succeeded(expectation)
    }

    /// Handles an error reply. Only EXEC may have ended a transaction nevertheless, and its error says so.
    private mutating func refused(_ expectation: ReplyExpectation, _ edges: ReplyEdges) {
        if expectation == .exec, edges.isExecAbort { endTransaction() }
        if expectation == .multi, !isInTransaction, !awaited.contains(.multi) { asksForTransaction = false }
    }

    /// Handles `+QUEUED`: the command is part of a transaction, and EXEC's reply will contain its result.
    private mutating func queued(_ expectation: ReplyExpectation) -> Effect {
        if transaction == .none { transaction = .open(pause: nil) }
        switch expectation {
        case .unwatch, .id, .reconfiguration, .replyOn: break
        case .pause(let milliseconds): transaction = .open(pause: milliseconds)
        // EXEC's replies cannot be counted, or use another protocol version than before.
        case .subscribe, .unsubscribe, .monitor, .hello: following = .unread(isEnding: false)
        default: tie = .irreplaceable
        }
        return .none
    }

    /// Returns the effect of an error reply to a login. HELLO may be refused for other reasons than its password.
    private static func refusedLogin(_ settlement: Settlement?, _ edges: ReplyEdges) -> Effect {
        switch settlement {
        case .credentials(let user, _): .loginRefused(user: user)
        case .hello(let hello) where hello.password != nil && edges.isWrongPassword: .loginRefused(user: hello.user)
        default: .none
        }
    }

    private static func settled(_ settlement: Settlement) -> Effect {
        switch settlement {
        case .hello(let hello): .greeted(hello)
        case .name(let name): .name(name)
        case .credentials(let user, let password): .authenticated(user: user, password: password)
        }
    }

    private mutating func set(_ option: Options, _ isOn: Bool) { if isOn { options.insert(option) } else { options.remove(option) } }

    /// Keeps the client on this link for as long as it is connected.
    mutating func staysForGood(isIrreplaceable: Bool) {
        if isIrreplaceable { tie = .irreplaceable } else if tie == .none { tie = .stays }
    }

    /// Notes that the link's replies can no longer be told apart.
    mutating func becameUnreadable() { if following == .matched { following = .unread(isEnding: false) } }

    /// Notes that QUIT was sent while replies are passed on unread.
    mutating func sentQuit() {
        switch following {
        case .monitoring: following = .monitoring(isEnding: true)
        case .unread: following = .unread(isEnding: true)
        case .matched: break
        }
    }

    private mutating func endTransaction() {
        transaction = .none
        isWatching = false
    }

    private mutating func succeeded(_ expectation: ReplyExpectation) -> Effect {
        switch expectation {
        case .plain, .information, .blocking, .replyOn, .subscribe, .unsubscribe, .hello, .settles, .id: return .none
        case .multi: if transaction == .none { transaction = .open(pause: nil) }
        case .exec:
            let former = transaction
            endTransaction()
            if case .open(let pause?) = former { return .paused(milliseconds: pause) }
            if exchange(&hasSent.queuedReconfiguration, with: false) { return .reconfigured }
        case .discard: endTransaction()
        case .watch: isWatching = true
        case .unwatch: isWatching = false
        case .select(let database?): return .database(database)
        case .pause(let milliseconds): return .paused(milliseconds: milliseconds)
        case .reconfiguration:
            hasSent.queuedReconfiguration = hasSent.queuedReconfiguration || isInTransaction
            return .reconfigured
        case .tracking(let isOn): set(.tracking, isOn)
        case .noEvict(let isOn): set(.noEvict, isOn)
        case .noTouch(let isOn): set(.noTouch, isOn)
        case .select(nil), .stays: tie = .irreplaceable
        case .unknown: staysForGood(isIrreplaceable: false)
        case .monitor: following = .monitoring(isEnding: false)
        case .reset: return .reset
        }
        return .none
    }

    /// Returns the effect of a message or a subscription's confirmation; nil for any other reply.
    private mutating func subscriptionReply(_ edges: ReplyEdges) -> Effect? {
        if edges.isMessage { return isSubscribed ? Effect.none : nil }
        guard let word = edges.firstElement else { return nil }
        switch String(decoding: word, as: UTF8.self) {
        case "subscribe": return confirmed(.channel, isNew: true, edges)
        case "psubscribe": return confirmed(.pattern, isNew: true, edges)
        case "ssubscribe": return confirmed(.shard, isNew: true, edges)
        case "unsubscribe": return confirmed(.channel, isNew: false, edges)
        case "punsubscribe": return confirmed(.pattern, isNew: false, edges)
        case "sunsubscribe": return confirmed(.shard, isNew: false, edges)
        default: return nil
        }
    }

    /// Notes a confirmation. It contains the remaining subscriptions: channels and patterns together, or shard channels alone.
    private mutating func confirmed(_ kind: SubscriptionKind, isNew: Bool, _ edges: ReplyEdges) -> Effect? {
        guard let standing = edges.lastInteger else { return nil }
        let others = kind == .shard ? 0 : subscriptions[kind == .channel ? .pattern : .channel]
        let before = subscriptions[kind]
        subscriptions[kind] = standing > others ? standing - others : 0
        confirmation = Confirmation(kind: kind, isNew: isNew, left: nil)
        switch awaited.first {
        case .subscribe(kind, let count) where isNew:
            confirmation?.left = count
            if count > 1 { awaited.replaceFirst(.subscribe(kind, count: count - 1)) } else { awaited.removeFirst() }
        case .unsubscribe(kind, let count) where !isNew:
            confirmation?.left = count
            let left = count == 0 ? max(1, before) : count
            if left > 1 { awaited.replaceFirst(.unsubscribe(kind, count: left - 1)) } else { awaited.removeFirst() }
        default: break
        }
        return Effect.none
    }
}
