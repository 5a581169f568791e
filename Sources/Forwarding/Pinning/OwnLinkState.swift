import Bytes
import RESP

/// What ends with a client's own link: the requests in flight, and how far its replies can be followed.
///
/// Whether other clients may use the link afterwards depends on what was sent (``CommandKind/leavesLinkClean``), whatever the replies.
struct OwnLinkState: ~Copyable {
    enum Following {
        /// Each reply is matched with its request.
        case matched
        /// MONITOR: the server sends the commands that it runs, and nothing else.
        case monitoring
        /// Replies can no longer be told apart, or counted: the link's bytes are passed on as they are.
        case unread
    }

    /// What keeps the client on this link for as long as it is connected.
    enum Tie {
        case none
        /// The client may have left state that only the link's end removes.
        case stays
        /// The same, and it cannot be restored on another link.
        case irreplaceable
    }

    private static let unknownCommandsMax: Int = 16

    var awaited = ExpectationQueue()
    /// The same requests, to run again after a loss. Empty if clients end with their links.
    var sent: SentRequests
    /// The arguments of the first request, while Redis confirms its subscriptions one by one.
    var confirmedArguments: [[UInt8]] = []
    /// Changes to the server's scripts since the connection last asked.
    var scripts: [ScriptEvent] = []
    /// The error in the client's last request. It is reported once everything before it is answered.
    var failure: RequestError?
    /// Monotonic time, as last set by the connection.
    var nowMilliseconds: Int = 0
    /// Number of commands that were sent since MULTI.
    private(set) var queuedCount: Int = 0
    /// The first two words of the commands that the table lacks, as requests. The server may describe them only afterwards.
    private var unknownCommands: Set<[UInt8]> = []

    var following: Following = .matched
    var silence: Silence = .none
    var tie: Tie = .none
    /// Whether the link has all of the ``ClientRecord``.
    var hasClientState: Bool = false
    /// Whether writes are paused, or the requests of a pause are still in flight.
    var isBehindPause: Bool = false
    /// Whether only a part of a message has arrived.
    var isMessageBegun: Bool = false
    /// Whether QUIT was sent while replies are not matched: all up to the link's end is for the client, except for its reply.
    var isEnding: Bool = false
    /// MULTI was sent, and EXEC or DISCARD was not. Until Redis's replies decide, this tells whether a command is likely to be queued.
    var asksForTransaction: Bool = false
    /// The last command gets no reply, so it is unknown when it has run.
    private(set) var isUnconfirmed: Bool = false
    /// A blocking command without a reply was sent since the link was last known to have run everything.
    private(set) var hasSilentBlockingCommand: Bool = false
    /// Something was sent that may have changed the connection's state, so no other client may use the link after this one.
    var isSpent: Bool = false
    /// Whether nothing but plain reads was sent.
    private(set) var hasOnlyRead: Bool = true
    /// Whether any reply was an error.
    var hasError: Bool = false
    private(set) var hasSent: (script: Bool, transaction: Bool, watchAfterScript: Bool) = (false, false, false)

    init(bytesMax: Int) { sent = SentRequests(bytesMax: bytesMax) }

    var isEndless: Bool { following != .matched }
    /// Whether the next command gets a reply that the proxy can find.
    var answersNext: Bool { !isEndless && silence == .none }
    /// Whether a script may have made up replies; see ``CommandKind/mayForgeReplies``. The result of a transaction hides a script's error.
    var mayOweReplies: Bool { hasSent.script && (hasError || hasSent.transaction) }

    /// Returns whether a command that the table lacks has set state, which would be lost with the link.
    func hasUnknownState(_ kinds: CommandKinds) -> Bool { tie != .none && unknownCommands.contains { kinds.setsConnectionState($0.span) } }

    /// Makes the state as new, but keeps the memory of its queues.
    mutating func restart() {
        var next = OwnLinkState(bytesMax: sent.bytesMax)
        swap(&next.awaited, &awaited)
        swap(&next.sent, &sent)
        next.awaited.removeAll()
        next.sent.removeAll()
        self = next
    }

    mutating func wasRestored(isInTransaction: Bool, isMonitoring: Bool) {
        hasClientState = true
        isSpent = true
        asksForTransaction = isInTransaction
        following = isMonitoring ? .monitoring : .matched
    }

    // MARK: Requests

    /// Notes a request that is sent. Returns whether a reply to it is awaited.
    ///
    /// - Parameters:
    ///   - arguments: all arguments, if the kind needs them.
    ///   - isRestricted: whether the client is in a transaction or subscribed, so that Redis may not run a CLIENT REPLY.
    mutating func expect(_ kind: CommandKind, argumentCount: Int, blocks: Bool, arguments: [[UInt8]], isRestricted: Bool) -> Bool {
        noteTraces(of: kind)
        guard !isEndless else { return false }
        if awaited.count == 0, !isUnconfirmed {
            hasSilentBlockingCommand = false
        }
        let mayBeRefusedSilently = kind == .clientReply && isRestricted && !turnsOnWhatIsOn(arguments)
        guard !Self.isAmbiguous(kind, arguments), !mayBeRefusedSilently else {
            following = .unread
            return false
        }
        if kind == .clientReply, let next = silence.after(arguments) {
            silence = next
            isUnconfirmed = next != .none
            if !isUnconfirmed {
                awaited.append(.replyOn)
            }
            return !isUnconfirmed
        }
        isUnconfirmed = silence.swallowsNext()
        guard !isUnconfirmed else {
            hasSilentBlockingCommand = hasSilentBlockingCommand || blocks
            noteSilenced(kind)
            return false
        }
        switch kind {
        case .information: awaited.append(.information)
        case .read, .plain, .scan, .alone, .slow, .spending, .changesRole, .namesClient, .eval, .scriptLoad, .scriptFlush, .readBlocksWhenTold,
            .blocksWhenTold, .waitsForReplicas, .blocking, .clientGetName, .clientSetInfo, .clientReply, .sentinelHello, .mayAnswerTwice:
            awaited.append(blocks && !asksForTransaction ? .blocking : .plain)
        case .multi: awaited.append(.multi)
        case .exec: awaited.append(.exec)
        case .discard: awaited.append(.discard)
        case .watch: awaited.append(.watch)
        case .unwatch: awaited.append(.unwatch)
        case .endless, .disguised, .crossProtocol: following = .unread
        default: awaited.append(kind, argumentCount, arguments)
        }
        return !isEndless
    }

    /// Notes `count` more plain reads and writes behind one whose reply is awaited.
    mutating func expectPlain(_ count: Int, reads: Int) {
        hasOnlyRead = hasOnlyRead && reads == count
        queuedCount &+= count
        awaited.appendPlain(count)
    }

    /// Notes that RESET was sent. Nothing is sent after it until its reply has arrived.
    mutating func expectReset() {
        silence = .none
        isUnconfirmed = false
        awaited.append(.reset)
    }

    mutating func noteUnknownCommand(_ request: Span<UInt8>) {
        guard unknownCommands.count < Self.unknownCommandsMax, let frame = KeptRequest.frame(in: request),
            frame.name.count + frame.second.count <= 256
        else { return }
        unknownCommands.insert(CommandWriter.encode([[UInt8](request.extracting(frame.name)), [UInt8](request.extracting(frame.second))]))
    }

    /// Notes what holds whatever Redis answers.
    private mutating func noteTraces(of kind: CommandKind) {
        isSpent = isSpent || !kind.leavesLinkClean
        hasOnlyRead = hasOnlyRead && kind == .read
        queuedCount &+= 1
        switch kind {
        case .multi:
            queuedCount = 0
            hasSent.transaction = true
            asksForTransaction = true
        case .exec, .discard: asksForTransaction = false
        case .watch: hasSent.watchAfterScript = hasSent.script
        // The server closes the link after it, and no other one may take its place.
        case .quit: tie = .irreplaceable
        default: hasSent.script = hasSent.script || kind.mayForgeReplies
        }
    }

    /// Without its reply, the effect of a command on the connection cannot be followed.
    private mutating func noteSilenced(_ kind: CommandKind) {
        guard kind != .plain, kind != .read, kind != .clientReply else { return }
        tie = .irreplaceable
        isSpent = true
        let changesLaterReplies = kind == .hello || kind == .monitor || SubscriptionKind.change(by: kind) != nil
        if changesLaterReplies {
            following = .unread
        }
    }

    /// Returns whether Redis may read a decisive word of the request differently than it looks, or may not answer it.
    private static func isAmbiguous(_ kind: CommandKind, _ arguments: [[UInt8]]) -> Bool {
        switch kind {
        case .disguised: true
        // All arguments of these are options. HELLO also has passwords and names, which may contain any byte.
        case .clientReply, .clientNoEvict, .clientNoTouch, .clientPause, .select: arguments.contains { !CommandWord.isPlain($0.span) }
        case .stays: arguments.contains { CommandWord.equals($0, "ACK") || CommandWord.equals($0, "GETACK") }
        case .hello: HelloRequest(arguments).options.contains { !CommandWord.isPlain($0.span) }
        default: false
        }
    }

    /// Returns whether a CLIENT REPLY changes nothing, whenever it runs.
    private func turnsOnWhatIsOn(_ arguments: [[UInt8]]) -> Bool {
        silence == .none && arguments.count == 3 && ASCII.equalsIgnoringCase(arguments[2], "ON")
    }
}
