import Bytes
import RESP

/// The protocol state of a link that carries whole requests of many clients: where each reply ends, which client it belongs to,
/// and what becomes of unanswered requests.
///
///     answering ──an error by which the server denies being a usable master──▶ disowned
///         │                                                                       │ every reply has arrived
///         └──────────────────────────── the link is lost ─────────────────────────┴──▶ over: ``ended(unsentBytes:isRerun:now:ageMax:busyMilliseconds:)``
///
/// A server that denied being a master runs no write after that reply, unless it is promoted again meanwhile. Its replies to later
/// reads are discarded, and those reads run again elsewhere.
public struct SharedLinkSession: ~Copyable {
    /// What the bytes of a link mean. Reading continues at the offset `next`.
    public enum Event {
        /// `count` whole replies end before `end`, all for the owner that was next. The rest before `end` is part of its next reply.
        case replies(count: Int, end: Int, next: Int)
        /// A write was refused for lack of replicas, and its owner awaits nothing else: it can run again in a moment.
        case lacksReplicas(RequestLedger.Owner, request: [UInt8], next: Int)
        /// A node of a cluster ran nothing of its owner's next request, for this reason.
        case refused(RequestLedger.Owner, request: [UInt8], error: [UInt8], next: Int)
        /// A message that answers nothing. Only reported if ``reportsPushes``.
        case push([UInt8], next: Int)
        /// The server denied being a usable master, by `-READONLY` or another error. Nothing more must be sent to it.
        case denied(isReadOnly: Bool, next: Int)
        /// All bytes were read. The server had already denied being a master.
        case disownedRead
        /// A reply answers no request, so the link is unusable.
        case surplus
        case failed(String)
    }

    /// Which errors are trusted to mean that the server ran nothing. Scripts can return such errors too.
    public struct Trust {
        /// Whether an error such as `-READONLY` shows that the server is no usable master.
        public var believesDenials: Bool
        /// Whether a migration may fence the server, so that its refusal of a script is believed too.
        public var expectsFence: Bool
        /// Whether `-NOREPLICAS` is temporary: the master was promoted a moment ago.
        public var awaitsReplicas: Bool
        /// Whether the server was asked to end blocking commands, so that `-UNBLOCKED` shows that nothing was taken.
        public var endsWaits: Bool
        /// Whether the server is a node of a cluster: then each request that it refuses goes to another node on its own.
        public var isClusterNode: Bool
        /// Whether the link is for reads at a replica.
        let isReplica: Bool
        /// Whether several clients may use the link.
        let isShared: Bool
        /// Counts the errors that are passed on as well, if the client belongs to another pool.
        let clientTally: CommandTally?

        public init(
            believesDenials: Bool, expectsFence: Bool = false, awaitsReplicas: Bool = false, endsWaits: Bool = false, isClusterNode: Bool = false,
            isReplica: Bool = false, isShared: Bool = false, clientTally: CommandTally? = nil
        ) {
            (self.isReplica, self.isShared) = (isReplica, isShared)
            self.clientTally = clientTally
            self.isClusterNode = isClusterNode
            self.believesDenials = believesDenials
            self.expectsFence = expectsFence
            self.awaitsReplicas = awaitsReplicas
            self.endsWaits = endsWaits
        }
    }

    /// The verdicts on one owner's unanswered requests, in the order sent.
    public struct Returned {
        public let owner: RequestLedger.Owner
        public internal(set) var requests: [ReturnedRequest]
        /// Whether the owner has received part of the first request's reply.
        public internal(set) var replyHasBegun = false
    }

    public var ledger = RequestLedger()
    private var framer: ReplyFramer
    private var beginning = ReplyBeginning()
    /// Bytes that have arrived of the current reply.
    public private(set) var partialBytes = 0
    /// Whether the current reply is a push. Nobody subscribes on a shared link, so it belongs to nobody.
    private var isPush = false
    /// Whether messages that answer nothing are for the only user of the link.
    public var reportsPushes = false
    /// What has arrived of such a message.
    private var partialPush: [UInt8] = []
    /// A larger one ends the link, so that its user is told to forget all keys.
    private static let pushBytesMax = 16 << 20
    /// Whether everything was answered although more bytes had arrived: they answer nothing that was sent since.
    private var hasSurplus = false
    /// Whether any request was answered with an error.
    public private(set) var hasError = false
    public var observer: (any ReplyObserver)?
    /// The size from which on the observer learns of a reply.
    public var notableReplyBytes = Int.max
    private var disowned: DisownedRequests?
    /// How many replies to the next request have arrived, if it is a transaction and the server is disowned.
    private var transactionReplies = 0
    private let kinds: CommandKinds
    private let tally: CommandTally
    private let nestingDepthMax: Int
    /// The largest reply of a disowned server that is waited for, in bytes.
    private let discardedBytesMax: Int

    public init(kinds: CommandKinds = .standard, tally: CommandTally = CommandTally(), nestingDepthMax: Int = 128, discardedBytesMax: Int = .max) {
        self.kinds = kinds
        self.tally = tally
        self.nestingDepthMax = nestingDepthMax
        self.discardedBytesMax = discardedBytesMax
        framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
    }

    public var isDisowned: Bool { disowned != nil }
    /// Whether no reply is awaited and none has begun.
    public var isBetweenReplies: Bool { ledger.isEmpty && framer.isBetweenReplies && beginning.isEmpty }
    /// The kind of the command whose reply comes next.
    public var nextKind: CommandKind { ledger.nextKind(kinds) }

    /// Whether the next reply may be long in coming.
    public var mayBeBlocked: Bool { [.blocking, .blocksWhenTold, .readBlocksWhenTold, .waitsForReplicas].contains(nextKind) }

    /// Whether nothing is in flight but one blocking command.
    public var awaitsOnlyBlockingCommand: Bool {
        guard ledger.count == 1, framer.isBetweenReplies, beginning.isEmpty else { return false }
        let kind = nextKind
        return kind == .blocking || kind == .blocksWhenTold || kind == .readBlocksWhenTold
    }

    // MARK: Replies

    /// Returns the held beginning of a reply followed by `bytes`, to be read in their place; nil if nothing is held back.
    public mutating func joined(with bytes: UnsafeRawBufferPointer) -> [UInt8]? { beginning.isEmpty ? nil : beginning.joined(with: bytes) }

    /// Reads the bytes of one chunk from `offset` on, up to the end of the next owner's replies.
    ///
    /// - Parameters:
    ///   - taking: how that owner takes several replies.
    ///   - trust: evaluated for errors only.
    public mutating func read(_ bytes: Span<UInt8>, from offset: Int, _ taking: ReplyTaking, trust: @autoclosure () -> Trust) -> Event {
        let (ends, singly) = (taking.ends, taking.isSingly)
        // Taken out of the object meanwhile, which saves much for each reply.
        var offsets: [Int] = []
        if let ends {
            swap(&offsets, &ends.offsets)
            offsets.removeAll(keepingCapacity: true)
        }
        defer { if let ends { swap(&offsets, &ends.offsets) } }
        if disowned != nil { return readDisowned(bytes, from: offset) }
        if offset == 0 { hasSurplus = false }
        let owner = ledger.nextKey
        if partialBytes == 0, owner == 0 || hasSurplus, bytes[offset] != UInt8(ascii: ">") { return .surplus }
        if ledger.nextTransactionReplies > 0, !isPush, bytes[offset] != UInt8(ascii: ">") { return readTransaction(bytes, from: offset, trust) }
        var start = offset
        var count = 0
        while true {
            switch framer.advance(bytes, from: start) {
            case .incomplete: return unfinished(bytes, from: start, after: count)
            case .malformed(let error):
                guard count > 0 else { return .failed("unreadable reply: \(error.kind)") }
                // What precedes it belongs to its owner. The next call fails at the same place.
                framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
                return .replies(count: count, end: start, next: start)
            case .reply(let marker, let end):
                if marker == UInt8(ascii: "-"), let event = readError(bytes, start..<end, after: count, trust()) { return event }
                if partialBytes &+ end &- start >= notableReplyBytes, marker != UInt8(ascii: ">") { reportLarge(partialBytes + end - start) }
                if marker == UInt8(ascii: ">"), reportsPushes, partialBytes == partialPush.count {
                    return count > 0 ? .replies(count: count, end: start, next: start) : endPush(bytes, start..<end)
                }
                partialBytes = 0
                isPush = false
                if marker == UInt8(ascii: ">") { return .replies(count: count, end: start, next: end) }
                let keepsOwner: Bool = ledger.followingCount > 0
                _ = ledger.completeFirst()
                count &+= 1
                start = end
                if ends != nil { offsets.append(end &- offset) }
                if keepsOwner, !singly, start < bytes.count {
                    assert(ledger.nextKey == owner && ledger.nextTransactionReplies == 0, "A run of requests has one owner and no transaction")
                    continue
                }
                let next = ledger.nextKey
                guard next == owner, !singly, start < bytes.count, ledger.nextTransactionReplies == 0 else {
                    hasSurplus = next == 0
                    return .replies(count: count, end: start, next: start)
                }
            }
        }
    }

    @inline(never) private mutating func endPush(_ bytes: Span<UInt8>, _ rest: Range<Int>) -> Event {
        (partialBytes, isPush) = (0, false)
        partialPush.append(bytes.extracting(rest))
        return .push(exchange(&partialPush, with: []), next: rest.upperBound)
    }

    /// Judges the error that ends with `range`, behind `count` replies. Returns nil if its owner gets it like any reply.
    @inline(never) private mutating func readError(_ bytes: Span<UInt8>, _ range: Range<Int>, after count: Int, _ trust: Trust) -> Event? {
        hasError = true
        let (error, kind) = (bytes.extracting(range), nextKind)
        let before: Event? = count > 0 ? .replies(count: count, end: range.lowerBound, next: range.lowerBound) : nil
        if partialBytes == 0, case let verdict = verdict(on: error, trust), verdict != .passes {
            return before ?? refused(error, verdict, trust, next: range.upperBound)
        }
        // Everything that other clients have sent since would belong to it.
        if kind == .discard, trust.isShared, leavesTransactionOpen(error) { return before ?? .failed("a transaction that DISCARD did not end") }
        tally.countError(kind)
        trust.clientTally?.countError(kind)
        if let owner = ledger.next { observer?.sawError(partialBytes == 0 ? error : error.extracting(0..<0), for: owner) }
        return nil
    }

    /// Judges the error of a DISCARD. Only the proxy's own follows a MULTI here, so a client's has nothing to end, whatever the error says.
    private func leavesTransactionOpen(_ error: Span<UInt8>) -> Bool {
        var isOwn: Bool = false
        ledger.forEachRequest(countMax: 1) { _, request, _ in isOwn = RequestArguments.all(of: request).first.map(OwnCommand.isSpelling) ?? false }
        return isOwn && !error.begins(with: "-ERR DISCARD without MULTI")
    }

    @inline(never) private func reportLarge(_ byteCount: Int) {
        ledger.forEachRequest(countMax: 1) { [observer] owner, request, _ in observer?.sawLargeReply(byteCount, to: request, for: owner) }
    }

    /// How many of the next bytes are the content of a string whose beginning the next owner has got. They may go there unread.
    public var skippableBytes: Int { partialBytes > 0 && !isPush && disowned == nil ? framer.skippableBytes : 0 }

    /// Notes that `count` of the ``skippableBytes`` have gone to their owner.
    public mutating func skip(_ count: Int) {
        framer.skip(count)
        partialBytes &+= count
    }

    /// A reply up to this size is passed on only whole. A crash cuts a reply on each busy link, and the client of a begun one is lost.
    private static let usualReplyBytes = 16 << 10

    /// Handles the end of a chunk, in which no reply ends.
    private mutating func unfinished(_ bytes: Span<UInt8>, from start: Int, after count: Int) -> Event {
        let rest = bytes.extracting(start..<bytes.count)
        if partialBytes == 0 {
            let isOfUsualSize = rest.count &+ framer.skippableBytes <= Self.usualReplyBytes
            if isOfUsualSize, beginning.hold(rest, bytesMax: Self.usualReplyBytes) {
                // It is read again from its first byte once more has arrived.
                framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
                return .replies(count: count, end: start, next: bytes.count)
            }
            isPush = rest[0] == UInt8(ascii: ">")
        }
        if isPush, reportsPushes, partialBytes == partialPush.count {
            guard partialBytes <= Self.pushBytesMax else { return .failed("a message of more than \(Self.pushBytesMax >> 20) MB") }
            partialPush.append(rest)
        }
        partialBytes &+= rest.count
        return .replies(count: count, end: isPush ? start : bytes.count, next: bytes.count)
    }

    /// The most of a transaction's replies that is held back until all have arrived, in bytes: enough for a long error to each command.
    private static let transactionBytesMax = WholeTransaction.commandsMax << 10
    /// A result of this size is passed on as it comes.
    private static let largeResultBytes = 16 << 10

    /// Reads the replies to a transaction. Its owner gets them together, so that what a server refuses can run elsewhere.
    private mutating func readTransaction(_ bytes: Span<UInt8>, from offset: Int, _ trust: () -> Trust) -> Event {
        let replyCount = ledger.nextTransactionReplies
        var outcome = TransactionOutcome()
        var start = offset
        for number in 1...replyCount {
            switch framer.advance(bytes, from: start) {
            case .malformed(let error): return .failed("unreadable reply: \(error.kind)")
            case .incomplete: return unfinishedTransaction(bytes, from: offset, result: number == replyCount ? start : nil)
            case .reply(let marker, let end):
                if marker == UInt8(ascii: ">") { return .failed("a message within a transaction") }
                outcome.add(bytes.extracting(start..<end))
                start = end
            }
        }
        // Everything that other clients have sent since would belong to it.
        guard outcome.isOver else { return .failed("a transaction that EXEC did not end") }
        switch outcome.refusal {
        case .denied where trust().isClusterNode, .redirected where trust().isClusterNode:
            guard let (owner, request) = ledger.takeFirst() else { break }
            hasSurplus = ledger.isEmpty
            return .refused(owner, request: request, error: [UInt8](bytes.extracting(offset..<start)), next: start)
        case .denied(let isReadOnly) where trust().believesDenials:
            guard let (owner, request) = ledger.takeFirst() else { break }
            var disowned = DisownedRequests(endsWaits: trust().endsWaits, expectsFence: trust().expectsFence)
            disowned.refused(owner, transaction: request)
            self.disowned = disowned
            return .denied(isReadOnly: isReadOnly, next: start)
        case .lacksReplicas where trust().awaitsReplicas && ledger.isNextAlone:
            guard let (owner, request) = ledger.takeFirst() else { break }
            hasSurplus = ledger.isEmpty
            return .lacksReplicas(owner, request: request, next: start)
        case .denied, .lacksReplicas, .redirected, nil: break
        }
        if outcome.hasError { reportErrors(ofTransaction: bytes.extracting(offset..<start), trust()) }
        _ = ledger.completeFirst()
        hasSurplus = ledger.isEmpty
        return .replies(count: 1, end: start, next: start)
    }

    @inline(never) private func reportErrors(ofTransaction replies: Span<UInt8>, _ trust: Trust) {
        var framer: ReplyFramer = ReplyFramer(nestingDepthMax: nestingDepthMax)
        var start: Int = 0
        while start < replies.count, let owner = ledger.next, case .reply(let marker, let end) = framer.advance(replies, from: start) {
            defer { start = end }
            guard marker == UInt8(ascii: "-") else { continue }
            tally.countError(.multi)
            trust.clientTally?.countError(.multi)
            observer?.sawError(replies.extracting(start..<end), for: owner)
        }
    }

    /// Holds the replies to a transaction back, or passes them on if the result is large: then it has run.
    ///
    /// - Parameter result: where the reply to EXEC begins, if all others are complete.
    private mutating func unfinishedTransaction(_ bytes: Span<UInt8>, from offset: Int, result: Int?) -> Event {
        if let result, bytes.count - result > Self.largeResultBytes {
            ledger.transactionHasRun()
            partialBytes = bytes.count - result
            isPush = false
            return .replies(count: 0, end: bytes.count, next: bytes.count)
        }
        framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
        guard beginning.hold(bytes.extracting(offset..<bytes.count), bytesMax: Self.transactionBytesMax) else {
            return .failed("too many errors in a transaction")
        }
        return .replies(count: 0, end: offset, next: bytes.count)
    }

    /// The owner that has got a part of its next reply; nil for none.
    public var ownerOfBegunReply: RequestLedger.Owner? { partialBytes > 0 && !isPush && disowned == nil ? ledger.next : nil }

    /// Whether the next byte begins a reply that its owner is to get.
    private var isAtReply: Bool { disowned == nil && partialBytes == 0 && beginning.isEmpty && framer.isBetweenReplies }

    /// Returns how many replies from `offset` of a chunk on the next owner may read by itself; see ``tookWhole(_:)``. Its last one is never
    /// among them.
    public mutating func leadingCount(from offset: Int) -> Int {
        if offset == 0 { hasSurplus = false }
        return ledger.followingCount > 0 && !hasSurplus && isAtReply ? ledger.followingCount : 0
    }

    /// Notes `count` whole replies, none of them an error or a push, without reading them. Returns false if they must be read after all.
    public mutating func tookWhole(_ count: Int) -> Bool {
        guard isAtReply, ledger.count >= count else { return false }
        for _ in 0..<count { _ = ledger.completeFirst() }
        return true
    }

    private enum Verdict { case passes, lacksReplicas, denies, refuses }

    /// Judges whether `error`, the next reply, says that the server ran nothing because it is no usable master.
    private func verdict(on error: Span<UInt8>, _ trust: Trust) -> Verdict {
        if trust.isClusterNode {
            if nextKind.callsScript { return NotMasterReply.isOfClusterNode(toScript: error, isReplica: trust.isReplica) ? .refuses : .passes }
            return NotMasterReply.isOfClusterNode(error) || (trust.endsWaits && NotMasterReply.isUnblocking(error)) ? .refuses : .passes
        }
        if trust.expectsFence, trust.believesDenials, nextKind.callsScript, NotMasterReply.isOfFence(error) { return .denies }
        guard nextKind.isAnsweredByServer else { return .passes }
        if NotMasterReply.wantsReplicas(error) { return trust.awaitsReplicas && ledger.isNextAlone ? .lacksReplicas : .passes }
        if trust.endsWaits { return NotMasterReply.isUnblocking(error) ? .denies : .passes }
        return trust.believesDenials && (NotMasterReply.matches(error) || NotMasterReply.isForcedUnblocking(error)) ? .denies : .passes
    }

    private mutating func refused(_ error: Span<UInt8>, _ verdict: Verdict, _ trust: Trust, next: Int) -> Event {
        guard let (owner, request) = ledger.takeFirst() else { return .surplus }
        if verdict == .refuses {
            hasSurplus = ledger.isEmpty
            return .refused(owner, request: request, error: [UInt8](error), next: next)
        }
        if verdict == .lacksReplicas {
            hasSurplus = ledger.isEmpty
            return .lacksReplicas(owner, request: request, next: next)
        }
        tally.countError(KeptRequest.kind(of: request.span, kinds))
        var disowned = DisownedRequests(endsWaits: trust.endsWaits, expectsFence: trust.expectsFence)
        disowned.answered(owner, request, error, kinds: kinds)
        self.disowned = disowned
        return .denied(isReadOnly: NotMasterReply.isReadOnly(error), next: next)
    }

    /// Keeps the replies of a server that denied being a master until all have arrived.
    private mutating func readDisowned(_ bytes: Span<UInt8>, from offset: Int) -> Event {
        var start = offset
        while start < bytes.count {
            switch framer.advance(bytes, from: start) {
            case .malformed(let error): return .failed("unreadable reply: \(error.kind)")
            case .incomplete:
                disowned?.append(bytes.extracting(start..<bytes.count))
                if disowned?.partialBytes ?? 0 > discardedBytesMax { return .failed("a large reply of a server that is no master") }
                return .disownedRead
            case .reply(let marker, let end):
                defer { start = end }
                if marker == UInt8(ascii: ">") { continue }
                let reply = bytes.extracting(start..<end)
                if ledger.nextTransactionReplies > 0 {
                    guard readDisownedTransaction(reply) else { return .failed("a transaction that EXEC did not end") }
                    continue
                }
                guard let (owner, request) = ledger.takeFirst() else { return .surplus }
                disowned?.answered(owner, request, reply, kinds: kinds)
            }
        }
        return .disownedRead
    }

    /// Adds a reply to a transaction. `rest` is the part that was not added yet. Returns false if it was the last one, and the transaction
    /// is still open.
    private mutating func readDisownedTransaction(_ rest: Span<UInt8>) -> Bool {
        transactionReplies += 1
        let replyCount = ledger.nextTransactionReplies
        guard transactionReplies >= replyCount, let (owner, request) = ledger.takeFirst() else {
            disowned?.append(rest)
            return true
        }
        transactionReplies = 0
        return disowned?.answered(owner, transaction: request, rest, replyCount: replyCount, kinds: kinds) ?? false
    }

    // MARK: The end

    /// Returns the verdicts on all unanswered requests, after the link was lost or its server denied being a master.
    ///
    /// - Parameters:
    ///   - unsentBytes: how many of the last bytes given to the link never reached the kernel.
    ///   - isRerun: whether the requests have lost a link before, so that they do not run a third time.
    ///   - now: monotonic milliseconds.
    ///   - ageMax: the longest time in flight of a request that may run again, in milliseconds.
    ///   - busyMilliseconds: how long the link has had requests in flight without a break.
    public mutating func ended(
        unsentBytes: Int, isRerun: Bool = false, now: Int = 0, ageMax: Int = .max, busyMilliseconds: Int = 0, scriptsDeclareKeys: Bool = false
    ) -> [Returned] {
        let replyOwner = ownerOfBegunReply
        var all = (disowned?.requests ?? []).map { [kinds] owner, requests in
            let resumed = requests.map { returned -> ReturnedRequest in
                guard case .resend(let request) = returned else { return returned }
                return .resend(kinds.resumed(request, after: busyMilliseconds))
            }
            return Returned(owner: owner, requests: resumed)
        }
        var places = Dictionary(uniqueKeysWithValues: all.indices.map { (all[$0].owner, $0) })
        let judged = ledger.removeAll(unsentBytes: unsentBytes, kinds: kinds, now: now, ageMax: ageMax, scriptsDeclareKeys: scriptsDeclareKeys) {
            [observer] owner, request, verdict in
            observer?.lost(request.span, isRerun ? verdict.afterRerun : verdict, of: owner)
        }
        for (owner, lost) in judged {
            let requests = isRerun ? lost.map(\.afterRerun) : lost
            if let place = places[owner] {
                all[place].requests += requests
            } else {
                places[owner] = all.count
                all.append(Returned(owner: owner, requests: requests, replyHasBegun: owner == replyOwner))
            }
        }
        disowned = nil
        transactionReplies = 0
        beginning = ReplyBeginning()
        framer = ReplyFramer(nestingDepthMax: nestingDepthMax)
        partialBytes = 0
        (isPush, partialPush) = (false, [])
        return all
    }
}
