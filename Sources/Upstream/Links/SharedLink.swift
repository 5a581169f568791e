import Cache
import EventLoop
import Forwarding
import Observability
import Routing

/// A link that carries whole requests of many clients, one after another, and gives each client its replies
/// (``SharedLinkSession``).
///
///     settling ──▶ accepting ──one client holds up the others──▶ retired ──all replies in──▶ returned to the pool
///                      └──a reply by which the server is no usable master──▶ disowned ──all replies in, or lost──▶ gone
///
/// When the link is lost or disowned, unanswered requests are returned to their owners (``ReturnedRequest``).
///
/// It is never paused for one client while others wait for their replies, except for the moment that
/// `client.output_grace` grants to all such clients together. It is retired first, so that no others join.
public final class SharedLink: UpstreamLinkOwner, TurnEndWorker {
    /// A backlog of so many bytes takes longer than a new connection.
    private static let longBacklogBytes = 1 << 20
    /// A link whose reply is this much later than usual may be held up by one command (``BlockageProbe``).
    private static let stallMilliseconds = 50

    public let state: SessionState
    /// Changes only when an extra link becomes a regular one.
    private(set) var role: SharedLinkRole
    /// Whether it is only for clients whose replies are not yet known to be of usual size.
    public let isForNewcomers: Bool
    private let confirmsWrites: Bool
    /// Whether Redis clients get each reply alone, because a ``WriteRefusal`` may end their connections.
    public let separatesRefusals: Bool
    public let pool: UpstreamPool
    public let context: LoopContext
    let loop: EventLoop
    private let newcomers: NewcomerWindow
    private let clients: ConnectionTable

    public internal(set) var session: SharedLinkSession
    private var backlog = LinkBacklog()
    private var timing = ReplyTiming()
    private var patience = ReaderPatience()
    private var translations = TranslatedReplies()
    /// Nil unless a large request is unanswered.
    private var slices: RequestSlices?
    private var abandonedPops: AbandonedPops?
    /// Writes that make remembered replies outdated.
    var writes = WritesOnTheWay()

    private(set) var link: UpstreamLink? { didSet { if link == nil, role.use?.countsAsRerun ?? false { pool.dedicatedLinks.rerunLinkEnded() } } }
    private(set) var isRetired = false
    private var hasScripts: Bool
    /// Whether the ``OffsetSampler`` asks at the end of this turn.
    private var isSampleDue = false
    /// Whose replies are arriving, since when, and how many bytes of them have come since.
    private var head: (key: UInt64, since: Int, byteCount: Int) = (0, 0, 0)
    /// Whether it has ended while its next reply was that of a command that may block.
    private(set) var endedBlocked = false
    /// Whether Redis has ended it because its only client had closed its sending side.
    public private(set) var endedHalfClosed = false
    /// When a request was last sent with no other in flight.
    private var busySince = 0
    /// When the oldest unanswered request was sent, or the reply before it arrived.
    private var waitingSince = 0
    /// Until when it is known to be held up, in monotonic milliseconds.
    var nextExaminationAt = 0
    /// The only client of an own link, which waits for it to settle.
    weak var waiter: Router?
    /// The only user of the link, if the server sends it messages that answer nothing.
    var listener: RequestLedger.Owner? { didSet { session.reportsPushes = listener != nil } }
    var servesOtherPools = false
    /// Whether ``RequestCopies`` awaits one of its replies.
    var holdsUpCopies: Bool = false

    /// Returns nil while there is no master.
    ///
    /// - Parameter isNew: see ``DedicatedUse/isNew``.
    init?(_ pool: UpstreamPool, state: SessionState, role: SharedLinkRole, isNew: Bool = false) {
        self.pool = pool
        self.state = state
        self.role = role
        confirmsWrites = pool.settings.confirmsWrites
        separatesRefusals = pool.settings.confirmsWrites && pool.settings.failover.isDirect || pool.isCutOff
        isForNewcomers = role.group?.isForNewcomers ?? false
        hasScripts = role.use?.isRerun ?? false
        context = pool.context
        loop = context.loop
        newcomers = context.newcomers
        clients = context.clients
        session = SharedLinkSession(
            kinds: context.kinds, tally: pool.tally, nestingDepthMax: pool.settings.nestingDepthMax,
            discardedBytesMax: pool.settings.client.largeReplyBytes)
        session.observer = context.traffic
        waitingSince = loop.nowMilliseconds
        if role.isExtra {
            link = pool.links.optionalLink(carrying: state, for: self)
        } else {
            link = pool.links.link(carrying: state, mayCallScripts: role.mayCallScripts, isNew: isNew, isShared: role.isShared, for: self)
        }
        if link == nil { return nil }
        if translation == .cursor { link?.identifyServer() }
    }

    /// Opens an extra link for the clients of `busy`.
    convenience init?(beside busy: SharedLink) {
        guard let group = busy.role.group else { return nil }
        self.init(busy.pool, state: busy.state, role: .extra(group))
        backlog = LinkBacklog(like: busy.backlog)
    }

    func becameRegular() {
        if case .extra(let group) = role { role = .regular(group) }
        link?.isOptional = false
    }

    @inline(__always) public var isDedicated: Bool { role.isDedicated }
    /// What to change in the reply to the one request that the link is for.
    public var translation: ReplyTranslation? { role.use?.translation }

    /// Holds at the end of each event. Only a build with assertions evaluates any of it.
    @inline(__always) private func assertInvariants() {
        assert(session.ledger.isConsistent, "The counted replies and bytes are not the sums of the ledger's entries")
        assert(isGone || link?.owner === self, "The replies of a link go to another owner")
        assert(isGone || session.isDisowned || timing.repliesLeft <= session.ledger.count, "A reply is timed that is not awaited")
        assert(isGone || session.isDisowned || translations.replyCount <= session.ledger.count, "A translation is left for another reply")
        assert(isGone || session.isDisowned || slices == nil || role.isDedicated && !isIdle, "A large request is answered, or shares its link")
        assert(link.map { $0.isGone || $0.isPausedByOwner == patience.isPaused } ?? true, "Reading is not paused exactly while a reader is slow")
        assert(!patience.isPaused || isRetired || role.isOwn, "New clients may join a link that is paused")
        assert(!isRetired || role.group?.count { $0 === self } ?? 0 == 0, "A retired link is still in its group")
        assert(role.isOwn || listener == nil && waiter == nil, "A link that others may get serves one router")
    }

    // MARK: The backlog

    @inline(__always) var hasBacklog: Bool { backlog.isFull(session.ledger) }
    @inline(__always) var backlogBytes: Int { backlog.bytes(session.ledger) }
    /// Whether no other link could be better for a client that has used this one.
    @inline(__always) var isFirstChoice: Bool { !role.isExtra && !hasBacklog }
    /// Whether its requests wait for replicas, as they would on any other link.
    var awaitsReplicas: Bool { link?.confirmed?.isWaiting ?? false }

    /// Returns the link of its group for the next requests of `client`, who has none in flight.
    @inline(__always) func choice(for client: RequestLedger.Owner) -> SharedLink {
        isFirstChoice ? self : role.group?.choice(slot: Int(client.slot)) ?? self
    }

    /// Sets how many requests a client may add whose reply sizes are unknown.
    public func limitNewcomers() { newcomers.noteQueue(role.group?.awaitedCount(beside: self) ?? session.ledger.count) }

    // MARK: Requests

    public var awaitedReplyCount: Int? { session.ledger.count }
    public var hasOnlyBlockingCommand: Bool { !role.isShared && session.awaitsOnlyBlockingCommand }

    public var loginChance: LoginChance {
        guard !isRetired else { return .notNow }
        if session.isBetweenReplies { return .now() }
        guard !role.isShared else { return .onNewLink }
        guard mayBeBlocked else { return .afterReplies }
        return waiter?.session.isWatching == true ? .notNow : .afterUnblocking
    }

    public func replace(_ link: UpstreamLink) {
        spend()
        retire()
    }

    /// Takes back what has not run, after a reload has replaced the `former` map.
    func recall(from former: ShardMap, to map: ShardMap) {
        var hasMoved = false
        if isDedicated, mayBeBlocked { session.ledger.forEachRequest(countMax: 1) { _, request, _ in hasMoved = !map.treats(request, like: former) } }
        if let link { pool.recall.add(link, endsBlocking: hasMoved) }
    }

    /// Whether the next reply may be long in coming.
    var mayBeBlocked: Bool { session.mayBeBlocked }
    public var isGone: Bool { link == nil }
    var isIdle: Bool { session.ledger.isEmpty }
    /// Returns whether nothing was sent or received since `limit`, in monotonic milliseconds.
    func isUnused(since limit: Int) -> Bool { session.isBetweenReplies && isReady && !patience.isPaused && waitingSince < limit }
    /// Whether it is settled, so that submitted requests are sent.
    public var isReady: Bool { link?.isReady ?? false }
    /// Whether it is settled with a confirmed master and open to new requests.
    public var isAccepting: Bool {
        guard let link, !isRetired else { return false }
        return link.isReady && !link.isHeld
    }

    /// Whether more may be submitted before earlier requests have been sent.
    @inline(__always) public var hasRoom: Bool {
        let unsentBytes = (confirmsWrites ? link?.unsentBytes : link?.socketBytes) ?? 0
        return unsentBytes <= pool.settings.redis.linkBufferBytes && canKeepMore
    }

    /// Whether there is memory for more requests. The tail of a client that has left needs nothing else; see ``Departure``.
    @inline(__always) var canKeepMore: Bool {
        let keptBytes = session.ledger.keptBytes
        guard keptBytes <= pool.settings.failover.linkMemoryBytes else { return false }
        return keptBytes <= MemoryBounds.smallBytes || context.memory.mayDouble(keptBytes)
    }

    /// Sends `count` whole requests, whose replies go to `owner`. The link must be ready.
    ///
    /// - Parameters:
    ///   - isTransaction: whether they are one transaction, which counts as one request.
    ///   - onlyReads: whether all are known to be plain reads.
    public func submit(
        _ requests: UnsafeRawBufferPointer, count commandCount: Int, isTransaction: Bool = false, onlyReads: Bool = false,
        for owner: RequestLedger.Owner
    ) {
        let count = isTransaction ? 1 : commandCount
        willSend(requests, count: count)
        if isTransaction {
            session.ledger.append(owner, transaction: requests, replyCount: commandCount, at: loop.nowMilliseconds)
        } else {
            session.ledger.append(owner, requests, count: count, at: loop.nowMilliseconds)
        }
        if !timing.isRunning, owner != session.ledger.bystander {
            timing.begin(for: owner, place: session.ledger.count, now: loop.turnStamp)
            if context.accessLog != nil, count == 1 { timing.words = context.shownWords(of: requests.bindMemory(to: UInt8.self).span) }
        }
        if context.sampleClock.isDue(among: commandCount) { takeSample(of: requests, count: commandCount, for: owner) }
        if confirmsWrites, onlyReads, role.isShared {
            link?.send(reads: requests, count: count)
        } else if link?.addToDueOutput(requests) == false {
            link?.send(requests)
        }
        if !onlyReads, !isSampleDue, pool.sampler?.isDue == true { noteForSample(requests) }
        assertInvariants()
    }

    @inline(__always) private func willSend(_ requests: UnsafeRawBufferPointer, count: Int) {
        if session.ledger.isEmpty { (waitingSince, busySince) = (loop.nowMilliseconds, loop.nowMilliseconds) }
        if context.watchedKeys != nil { noteWrites(requests, count: count) }
    }

    @inline(never) private func takeSample(of requests: UnsafeRawBufferPointer, count: Int, for owner: RequestLedger.Owner) {
        let sample = context.traffic.sample(requests.bindMemory(to: UInt8.self).span, count: count, of: owner)
        guard let sample, !timing.isAwaited else { return }
        timing.begin(for: owner, place: session.ledger.count, now: loop.turnStamp)
        timing.sample = sample
    }

    private func noteForSample(_ requests: UnsafeRawBufferPointer) {
        guard role.isShared, state.identity == 0, context.kinds.mayWrite(requests.bindMemory(to: UInt8.self).span) else { return }
        isSampleDue = true
        loop.atTurnEnd(self)
    }

    public func turnEnds() {
        isSampleDue = false
        guard isAccepting, let sampler = pool.sampler else { return }
        session.ledger.bystander = sampler.owner
        sampler.ask(on: self)
    }

    /// Returns whether the server is identified, so that cursors can be checked. If not, asks it; waiting clients are notified afterwards.
    func knowsServer() -> Bool {
        guard let link, link.serverMark == nil else { return true }
        guard !translations.isIdentifying else { return false }
        link.noteQuestion()
        translations.expectIdentification(after: session.ledger.count)
        let question = OwnCommand.encode("INFO", "server")
        submit(question, written: question, for: .nobody)
        return false
    }

    /// Returns who issues the cursors of one scan; nil if the server has not told.
    func takeIssuer() -> OpenScans.Issuer? {
        guard let mark = link?.takeServerMark(), mark != ScanCursor.unmarked else { return nil }
        return OpenScans.Issuer(address: pool.lastAddress, process: mark)
    }

    /// Returns whether all is known that can be about who issues its cursors. If not, waiting clients are notified afterwards.
    func knowsIssuer(slot: Int) -> Bool {
        guard knowsServer() else { return false }
        let needsOwnUser: Bool = link?.serverMark == ScanCursor.unmarked && state.identity != 0
        return !needsOwnUser || pool.issuer(slot: slot) != nil
    }

    /// Sends a request whose reply is translated. Returns false without sending if its cursor is another server's. The link must be ready.
    ///
    /// - Parameter written: the request as the client sent it.
    public func submitTranslated(_ request: [UInt8], by translation: ReplyTranslation, written: [UInt8], for owner: RequestLedger.Owner) -> Bool {
        let translator = ReplyTranslator(translation, pool)
        if translation == .cursor, let position = ScanCursor.position(in: request.span) {
            let toldToOwnUser = { [pool, state] in state.identity == 0 ? nil : pool.issuer(slot: Int(owner.slot)) }
            translator.scan = FollowedScan(position, of: owner, at: pool, to: takeIssuer() ?? toldToOwnUser() ?? pool.unidentifiedIssuer)
        }
        guard let sent = translator.request(request) else { return false }
        translations.expect(translator, savedBytes: max(0, written.count - sent.count), after: session.ledger.count)
        submit(sent, written: written, for: owner)
        return true
    }

    private func submit(_ sent: [UInt8], written: [UInt8], for owner: RequestLedger.Owner) {
        written.withUnsafeBytes { willSend($0, count: 1) }
        // If the link is lost, the original request runs again, and its cursor is checked for the next server.
        written.withUnsafeBytes { session.ledger.append(owner, $0, at: loop.nowMilliseconds) }
        link?.send(sent)
        assertInvariants()
    }

    /// Sends a WAIT or WAITAOF, whose reply goes to `owner`. The link must be ready, used by `owner` only, and between replies.
    ///
    /// - Parameter client: whose writes it is about.
    public func submitWait(_ request: UnsafeRawBufferPointer, about client: RequestLedger.Owner, for owner: RequestLedger.Owner) {
        waitingSince = loop.nowMilliseconds
        session.ledger.append(owner, request, count: 1, at: waitingSince)
        link?.sendWait(request, about: client)
    }

    /// Sends a ``PopTrial``, which counts as one request. Returns false if this link takes none, or not yet. The link must be ready.
    public func submit(trial: [UInt8], of pop: [UInt8], for owner: RequestLedger.Owner) -> Bool {
        // A write that waits for replicas cannot be cancelled for one client.
        guard role.isShared, !confirmsWrites, !pool.isCutOff, link?.confirmed == nil else { return false }
        guard pool.transactions.includes(state.identity) else {
            TransactionTrial.begin(as: state, at: pool)
            return false
        }
        if let end = PopTrial.listEnd(of: pop.span) {
            let right = TransactionTrust.PushRight(of: state.identity, at: end)
            let mayPush: Bool? = pool.transactions.pushRights[right]
            if mayPush == nil { TransactionTrial.tryPush(right, undoing: pop, as: state, at: pool) }
            guard mayPush == true else { return false }
        }
        submit(transaction: trial, commandCount: PopTrial.commandCount, for: owner)
        return true
    }

    private func submit(transaction: [UInt8], commandCount: Int, for owner: RequestLedger.Owner) {
        transaction.withUnsafeBytes { bytes in
            willSend(bytes, count: 1)
            session.ledger.append(owner, transaction: bytes, replyCount: commandCount, at: loop.nowMilliseconds)
            link?.send(bytes)
        }
        assertInvariants()
    }

    /// Takes over the trial of a client that is leaving; see ``AbandonedPops``.
    public func abandon(_ pop: [UInt8], of owner: RequestLedger.Owner, lateAt: Int) {
        abandonedPops = abandonedPops ?? AbandonedPops()
        abandonedPops?.add(pop, of: owner, lateAt: lateAt)
    }

    @inline(never) private func putJobsBack(after replies: UnsafeRawBufferPointer, isLast: Bool, for owner: RequestLedger.Owner) {
        guard let pushes = abandonedPops?.received(replies, isLast: isLast, for: owner, now: loop.nowMilliseconds) else { return }
        abandonedPops = nil
        for push in pushes where !isGone { submit(transaction: Array(push.joined()), commandCount: push.count, for: .nobody) }
    }

    /// See ``UpstreamLink/ask(for:)``. The link must be dedicated.
    public func ask(for ends: StreamEnds) { link?.ask(for: ends) }

    /// Returns whether the server's own answer to a WAIT of `client` within a transaction is true.
    public func mayQueueWait(of client: RequestLedger.Owner) -> Bool { link?.mayQueueWait(of: client) ?? false }

    /// Makes sure that no other client ever gets the link.
    public func spend() { link?.spend() }
    public var isSpent: Bool { link?.isSpent ?? true }

    /// Notes that its only user sends scripts; see ``CommandKind/mayForgeReplies``. The result of a transaction hides their errors.
    public func noteScripts(inTransaction: Bool) {
        hasScripts = true
        if inTransaction { link?.mayOweReplies = true }
    }

    /// Takes no more requests, and returns the link to the pool when all replies have arrived.
    public func retire() {
        guard !isRetired, !role.isOwn || session.isDisowned else { return }
        isRetired = true
        pool.sharedLinks.retired(self)
        recycleWhenIdle()
        assertInvariants()
    }

    /// Gives up the link; replies in flight are discarded. If there are none, the link can be lent again unless it is spent.
    public func release() {
        guard let link else { return }
        self.link = nil
        if hasScripts, session.hasError { link.mayOweReplies = true }
        if session.isBetweenReplies, link.isReady {
            pool.idle.takeBack(link)
        } else if session.awaitsOnlyBlockingCommand {
            link.releaseAnswered()
        } else {
            link.release()
        }
    }

    /// Its spare memory counts as held, so it must not stay for good, nor while clients need the memory.
    func releaseSpareMemory(now: Int) {
        if now - waitingSince > Self.spareMemoryMilliseconds || !context.memory.isPlentiful { session.ledger.releaseSpareMemory() }
    }

    private static let spareMemoryMilliseconds: Int = 500

    /// Applies `redis.command_timeout`. A script or a paused write that holds up nobody may take longer while the master answers the watch.
    func giveUpIfOverdue(now: Int) {
        let limit = pool.settings.redis.commandTimeoutMilliseconds
        guard limit > 0, !session.ledger.isEmpty, !patience.isPaused, now - waitingSince > limit else { return }
        let isAlwaysQuick = translation != nil || session.nextKind == .read || session.nextKind == .plain && !pool.writesWait
        guard role.isShared || isAlwaysQuick || pool.outage.isReportedGone && !mayBeBlocked else { return }
        link?.abandon("no reply for \(limit) ms")
    }

    /// Returns how one client may be holding up the others; nil if nothing suggests that.
    func suspectedBlockage(now: Int) -> BlockageProbe.Blockage? {
        guard !session.ledger.isEmpty, !patience.isPaused, isReady, !session.isDisowned, now >= nextExaminationAt else { return nil }
        // Another link would make these reads wait just the same.
        if pool.settings.redis.writes.holdsReads, awaitsReplicas { return nil }
        let lateBefore = now - Self.stallMilliseconds - pool.pace.usualReplyMilliseconds
        let isHeadedByOne = head.key == session.ledger.nextKey && head.since < now - Self.stallMilliseconds
        // A silent link between two replies waits for a command, and not for bytes.
        let overtakenBefore = session.partialBytes > 0 ? lateBefore : min(lateBefore, waitingSince - Self.stallMilliseconds)
        if isHeadedByOne, let (owner, sentAt) = session.ledger.firstBehindNext(now: now), sentAt < overtakenBefore {
            return .traffic(before: owner, sentAt: sentAt)
        }
        // Redis never makes a plain read wait while it serves others.
        guard waitingSince < lateBefore, session.partialBytes == 0, ![.read, .scan].contains(session.nextKind) else { return nil }
        return .command(since: waitingSince)
    }

    // MARK: Replies

    public func linkBecameReady(_ link: UpstreamLink) {
        guard !role.isExtra else { return }
        if let waiter {
            waiter.linkOpeningEnded(isReady: true)
        } else if isDedicated || state.identity > 0 {
            pool.waiters.wakeLater()
        } else {
            pool.waiters.wake()
        }
    }

    public func link(_ link: UpstreamLink, received bytes: UnsafeRawBufferPointer) {
        if let whole = session.joined(with: bytes) { return whole.withUnsafeBytes { self.link(link, received: $0) } }
        defer { assertInvariants() }
        if loop.nowMilliseconds &- waitingSince >= Incident.slowMilliseconds { noteLateReplies() }
        (waitingSince, session.notableReplyBytes) = (loop.nowMilliseconds, context.traffic.notableReplyBytes)
        if holdsUpCopies { pool.waiters.copies.reviewLater() }
        let isFull = session.ledger.keptBytes > pool.settings.failover.linkMemoryBytes
        defer { if isFull, session.ledger.keptBytes <= pool.settings.failover.linkMemoryBytes { pool.waiters.wake() } }
        let before = (answeredCount: session.ledger.answeredCount, partialBytes: session.partialBytes)
        var start = 0
        while start < bytes.count {
            guard let next = read(bytes, from: start, on: link, for: session.ledger.next.flatMap { clients[$0] }) else { return }
            // A client may have released the link meanwhile.
            guard self.link != nil else { return noteSurplus(in: bytes, from: next, on: link) }
            start = next
        }
        if session.isDisowned { return endIfAnswered() }
        backlog.repliesArrived(
            session.ledger.answeredCount &- before.answeredCount, byteCount: before.partialBytes &+ bytes.count &- session.partialBytes)
        followHead(after: bytes.count)
        if !role.isExtra { limitNewcomers() }
        if isRetired { recycleWhenIdle() }
    }

    /// Notes whose replies come next, after `byteCount` more bytes.
    @inline(__always) private func followHead(after byteCount: Int) {
        backlog.replyIsUnfinished(knownBytes: session.partialBytes &+ session.skippableBytes)
        let key = session.ledger.nextKey
        head = key == head.key && key != 0 ? (key, head.since, head.byteCount &+ byteCount) : (key, waitingSince, session.partialBytes)
        guard head.byteCount > 0, head.byteCount &+ session.skippableBytes > pool.settings.client.largeReplyBytes else { return }
        pool.sharedLinks.blockage.sawLargeReplies(for: session.ledger.next ?? .nobody)
        // A write cannot move, so the next one should find another link open.
        if backlogBytes > Self.longBacklogBytes, isAccepting { role.group?.makesRoom(beside: self) }
    }

    /// Reports bytes behind the last reply on a link that has just been given back. Nobody else may use that link.
    @inline(never) private func noteSurplus(in bytes: UnsafeRawBufferPointer, from offset: Int, on link: UpstreamLink) {
        guard offset < bytes.count, session.isBetweenReplies, bytes[offset] != UInt8(ascii: ">"), !link.isGone else { return }
        _ = handle(.surplus, on: link, byteCount: bytes.count)
    }

    /// Reads the replies to the next requests, which are those of `user`. Returns where reading goes on; nil if the link is unusable.
    @inline(__always) private func read(_ bytes: UnsafeRawBufferPointer, from offset: Int, on link: UpstreamLink, for user: (any FrontConnection)?)
        -> Int?
    {
        let span = bytes.bindMemory(to: UInt8.self).span
        var start = offset
        var taking = user?.replyTaking ?? .together
        if !translations.isEmpty {
            // A router takes its replies with their ends, and translates them itself.
            if case .together = taking { taking = .singly }
        } else if case .singly = taking, let user {
            start &+= offerLeading(span, from: start, to: user)
            if start == bytes.count { return start }
        } else if separatesRefusals, case .together = taking {
            taking = .singly
        }
        let owner = session.ledger.next
        switch session.read(span, from: start, taking, trust: trust(for: user)) {
        case .replies(let count, let end, let next):
            let replies = UnsafeRawBufferPointer(rebasing: bytes[start..<end])
            if !translations.isEmpty {
                passTranslated(replies, completing: count, to: user)
            } else {
                if count > 0 { noteAnswered(count) }
                if end > start { user?.received(replies, completing: count, from: self) }
            }
            if abandonedPops != nil, let owner { putJobsBack(after: replies, isLast: count > 0, for: owner) }
            if end == next, session.partialBytes > pool.settings.client.largeReplyBytes { noteLargeReply(user) }
            return next
        case let event: return handle(event, on: link, byteCount: bytes.count)
        }
    }

    /// Handles what is no reply for the next client.
    @inline(never) private func handle(_ event: SharedLinkSession.Event, on link: UpstreamLink, byteCount: Int) -> Int? {
        switch event {
        case .replies(_, _, let next): return next
        case .lacksReplicas(let owner, let request, let next):
            noteAnswered(1)
            let returned = request.isEmpty ? ReturnedRequest.notExecuted : .resend(request)
            clients[owner]?.requestsReturned([returned], replyHasBegun: false, from: self)
            return next
        case .push(let message, let next):
            listener.flatMap { clients[$0] }?.receivedPush(message.span, from: self)
            return next
        case .refused(let owner, let request, let error, let next):
            noteAnswered(1)
            clients[owner]?.requestRefused(context.kinds.resumed(request, after: loop.nowMilliseconds - busySince), by: error, from: self)
            return next
        case .denied(let isReadOnly, let next):
            disown(isReadOnly: isReadOnly)
            return next
        case .disownedRead: return byteCount
        case .surplus:
            context.sawSurplusReply(at: pool, isShared: role.isShared)
            link.abandon("a reply that nobody asked for")
            return nil
        case .failed(let reason):
            link.abandon(reason)
            return nil
        }
    }

    @inline(never) private func passTranslated(_ bytes: UnsafeRawBufferPointer, completing count: Int, to user: (any FrontConnection)?) {
        let replacement = translations.replacement(for: bytes)
        if count > 0 { noteAnswered(count) }
        func pass(_ part: UnsafeRawBufferPointer) { if !part.isEmpty { user?.received(part, completing: count, from: self) } }
        if let replacement { replacement.withUnsafeBytes(pass) } else { pass(bytes) }
    }

    @inline(never) private func noteLateReplies() {
        guard !session.ledger.isEmpty, session.partialBytes == 0, !session.mayBeBlocked else { return }
        context.traffic.repliesWereLate(loop.nowMilliseconds - waitingSince, at: pool) {
            session.ledger.forEachRequest(countMax: TrafficMeter.examinedMax, $0)
        }
    }

    /// Returns how many bytes `user` has taken of the replies to its pipeline.
    private func offerLeading(_ bytes: Span<UInt8>, from start: Int, to user: any FrontConnection) -> Int {
        let countMax = session.leadingCount(from: start)
        guard countMax > 0 else { return 0 }
        let (count, byteCount) = user.takeLeading(bytes.extracting(start..<bytes.count), countMax: countMax, from: self)
        if count > 0, session.tookWhole(count) { noteAnswered(count) }
        return byteCount
    }

    /// Which errors of this server are trusted.
    private func trust(for user: (any FrontConnection)?) -> SharedLinkSession.Trust {
        SharedLinkSession.Trust(
            believesDenials: pool.believesDenials, expectsFence: pool.settings.isMoving, awaitsReplicas: pool.awaitsReplicas,
            endsWaits: link?.isUnblocking == true,
            isClusterNode: pool.settings.isClusterNode, isReplica: pool.settings.isReplica, isShared: role.isShared,
            clientTally: otherPool(of: user)?.tally)
    }

    /// Returns the pool of a client that uses the link of another pool, whose metrics count its commands as well; nil for any other.
    private func otherPool(of user: (any FrontConnection)?) -> UpstreamPool? {
        user.flatMap { $0.service != .max && $0.pool !== pool ? $0.pool : nil }
    }

    /// Notes that `count` replies have arrived, one of which may be timed or belong to a large request.
    private func noteAnswered(_ count: Int) {
        if slices != nil { endLarge() }
        if isDedicated { link?.forgetStreamEnds() }
        if !translations.isEmpty, let information = translations.answered(count) {
            link?.identified(by: information)
            pool.waiters.wakeLater()
        }
        if confirmsWrites { link?.confirmed?.answered(count) }
        if context.recentWrites != nil { link?.repliesArrived() }
        if !writes.isEmpty { writes.answered(count, .shared) }
        guard let microseconds = timing.answered(count, now: loop.turnStamp) else { return }
        pool.latencies.record(microseconds)
        if role.isShared { pool.roundTrip.replyArrived(afterMicroseconds: microseconds) }
        if servesOtherPools { otherPool(of: clients[timing.owner])?.latencies.record(microseconds) }
        guard timing.isAwaited else { return }
        if let name = timing.sample.take() { context.traffic.sampleAnswered(name, microseconds: microseconds) }
        if let words = timing.words.take() { context.logTimed(words, microseconds, of: timing.owner) }
    }

    private func noteLargeReply(_ user: (any SharedLinkUser)?) {
        newcomers.sawLargeReply(now: loop.nowMilliseconds)
        user?.receivesLargeReply(from: self)
    }

    private func recycleWhenIdle() {
        guard isRetired, !session.isDisowned, session.isBetweenReplies, let link else { return }
        patience = ReaderPatience()
        link.resumeReading()
        release()
    }

    public func linkDrained(_ link: UpstreamLink) {
        guard slices?.bytesLeft ?? 0 > 0 else { return pool.waiters.wake() }
        if context.isTurnLong { context.postpone { [weak self] in self?.sendSlice() } } else { sendSlice() }
    }

    public func linkIsEnding(_ link: UpstreamLink) { retire() }

    public func linkClosed(_ link: UpstreamLink, reason: LinkEnd) {
        self.link = nil
        patience = ReaderPatience()
        var isAnswer = false
        var closedByServer: UInt64?
        switch reason {
        case .fenced: break
        case _ where role.isExtra: role.group?.extras.linkFailed()
        case .handshake(let failure): isAnswer = pool.sharedLinks.refused(self, failure)
        case .lost, .unreachable: break
        }
        if case .lost = reason {
            closedByServer = link.generation
            pool.distrustServer()
            if session.ledger.count > NewcomerWindow.usualMax { newcomers.lostBusyLink(now: loop.nowMilliseconds) }
            if session.isBetweenReplies { pool.idle.serverClosedLink(after: loop.nowMilliseconds - waitingSince) }
        }
        returnRequests(from: link, unsentBytes: unsentBytes(of: link), closedByServer: closedByServer)
        // It may have awaited nothing but messages.
        listener.flatMap { clients[$0] }?.requestsReturned([], replyHasBegun: false, from: self)
        pool.sharedLinks.retired(self)
        waiter?.linkOpeningEnded(isReady: false)
        if isAnswer { pool.waiters.wake() }
    }

    // MARK: Requests that are returned

    /// Stops sending to a server that denied being a usable master.
    private func disown(isReadOnly: Bool) {
        link?.endWriting()
        if link?.isUnblocking != true { context.masterDenied(pool, isReadOnly: isReadOnly) }
        retire()
    }

    public func owedReplyCount(on link: UpstreamLink) -> Int {
        guard let next = session.ledger.next else { return 0 }
        let isLate = loop.nowMilliseconds - waitingSince > UpstreamLink.blockedAfterMilliseconds
        if isLate, session.mayBeBlocked, session.ledger.isOnly(next) { return 0 }
        let heldBytes = link.isHeld ? unsentBytes(of: link) : 0
        guard heldBytes > 0 else { return session.ledger.count }
        return session.ledger.expectsReply(unsentBytes: heldBytes + translations.savedBytes) ? session.ledger.count : 0
    }

    /// Ends a disowned link once its server owes no more replies.
    private func endIfAnswered() {
        guard let link else { return }
        let unsentBytes = unsentBytes(of: link)
        // A rewritten request that was not sent must not be waited for.
        let savedBytes = unsentBytes > 0 ? translations.savedBytes : 0
        guard !session.ledger.expectsReply(unsentBytes: unsentBytes + savedBytes) else { return }
        self.link = nil
        link.discard()
        returnRequests(from: link, unsentBytes: unsentBytes)
        pool.sharedLinks.retired(self)
    }

    /// - Parameter closedByServer: the generation of the route, if it was the server that closed the link.
    private func returnRequests(from link: UpstreamLink, unsentBytes: Int, closedByServer: UInt64? = nil) {
        let mayBeBlocked = session.nextKind == .readBlocksWhenTold
        endedBlocked = session.mayBeBlocked
        endedHalfClosed = link.isHalfClosed
        // A command that Redis has cancelled for a departed client is no incident.
        if endedHalfClosed {
            session.observer = nil
        }
        let busyMilliseconds: Int = loop.nowMilliseconds - busySince
        let isSecondLoss = RecoveryPolicy.isSecondLoss(isRerun: role.use?.isRerun ?? false, blockedMilliseconds: endedBlocked ? busyMilliseconds : 0)
        let all = session.ended(
            unsentBytes: unsentBytes, isRerun: isSecondLoss, now: loop.nowMilliseconds, ageMax: context.settings.failover.holdMilliseconds,
            busyMilliseconds: busyMilliseconds, scriptsDeclareKeys: pool.settings.redis.reading.scriptsDeclareKeys)
        assert(isIdle, "A request has got neither a reply nor a verdict")
        pool.dedicatedLinks.lost(all.reduce(0) { $0 + $1.requests.count }, isBlocked: mayBeBlocked, closedBy: closedByServer)
        if !writes.isEmpty { writes.lost(.shared) }
        (slices, timing) = (nil, ReplyTiming())
        if servesOtherPools { for lost in all { otherPool(of: clients[lost.owner])?.serverGroup?.mapIsDoubted(by: pool.index) } }
        for lost in all { clients[lost.owner]?.requestsReturned(link.resuming(lost.requests), replyHasBegun: lost.replyHasBegun, from: self) }
    }

    // MARK: Large requests

    /// Sends `count` large requests, a slice at a time. The link must be ready, and used by `owner` only.
    public func submitLarge(_ requests: [UInt8], count: Int, for owner: RequestLedger.Owner) {
        (waitingSince, busySince) = (loop.nowMilliseconds, loop.nowMilliseconds)
        requests.withUnsafeBytes { noteWrites($0, count: count) }
        session.ledger.adopt(owner, requests, count: count, at: waitingSince)
        slices = RequestSlices(requests)
        sendSlice()
    }

    private func sendSlice() {
        guard let link, !session.isDisowned, let slice = slices?.next() else { return }
        waitingSince = loop.nowMilliseconds
        slice.withUnsafeBytes(link.sendSlice)
        assertInvariants()
    }

    /// The memory of its requests, in bytes.
    var heldBytes: Int { session.ledger.keptBytes + (link?.unsentBytes ?? 0) }

    /// Returns the bytes of requests that have not reached the kernel.
    private func unsentBytes(of link: UpstreamLink) -> Int { link.unsentBytes + (slices?.bytesLeft ?? 0) }

    /// Ends a large request that was answered. No other client gets the link: Redis keeps the memory for it, and may not have read all of it.
    private func endLarge() {
        guard let bytes = slices?.bytes, session.ledger.isEmpty else { return }
        spend()
        slices = nil
        context.discard(bytes)
    }

    // MARK: Large strings that go to their client unread

    private var nextUser: (any SharedLinkUser)? { session.ledger.next.flatMap { context.clients[$0] } }

    public func spliceTarget(of link: UpstreamLink) -> SpliceTarget? {
        SpliceTarget(translations.isEmpty ? nextUser?.socketForSplicing(from: self) : nil, byteCount: session.skippableBytes)
    }

    public func link(_ link: UpstreamLink, spliced count: Int) {
        waitingSince = loop.nowMilliseconds
        session.skip(count)
        followHead(after: count)
        let user = nextUser
        user?.noteSpliced(count)
        if session.partialBytes > pool.settings.client.largeReplyBytes { noteLargeReply(user) }
    }

    // MARK: Clients that read more slowly than Redis answers

    /// Handles a client with more unsent output than is comfortable: the link accepts no new clients, and pauses until the client
    /// has read if no others are waiting, or if it is above its limit.
    public func waitForClient(_ owner: RequestLedger.Owner, isOverLimit: Bool) {
        if isOverLimit || session.ledger.isOnly(owner) { waitFor(owner) } else { retire() }
    }

    /// Pauses the link for a client whose unsent output exceeds its limit: only briefly if others are waiting, and not at all if
    /// it awaits no more replies.
    private func waitFor(_ owner: RequestLedger.Owner) {
        guard session.ledger.awaits(owner) else { return }
        retire()
        guard !patience.isPaused else { return }
        // Others have waited long enough for slow clients, and do not wait for another one.
        if patience.isSpent(grace: pool.settings.client.outputGraceMilliseconds, now: loop.nowMilliseconds), !session.ledger.isOnly(owner) {
            context.clients[owner]?.linkGaveUpWaiting(self)
            return
        }
        patience.begin(for: owner, now: loop.nowMilliseconds)
        link?.pauseReading()
        assertInvariants()
    }

    /// Resumes the link after the client has read its output.
    public func clientDrained(_ owner: RequestLedger.Owner) { if patience.reader == owner { endPause() } }

    /// Notes that a client has left, perhaps with requests in flight.
    public func clientLeft(_ owner: RequestLedger.Owner) {
        clientDrained(owner)
        if isDedicated { return release() }
        // What a hold has kept from being sent returns to the clients that are still there.
        if let link, link.heldBackBytes > 0, pool.settings.keepsClients, session.ledger.awaits(owner) {
            pool.recall.add(link, endsBlocking: false)
        }
    }

    /// A rewritten request has another length on the link than in the ledger.
    private func sender(ofLast byteCount: Int) -> (owner: RequestLedger.Owner, waited: Int)? {
        translations.isEmpty && slices == nil ? session.ledger.sender(ofLast: byteCount, now: loop.nowMilliseconds) : nil
    }

    public func hasGivenUp(onLast byteCount: Int, blockedSince: Int) -> Bool {
        guard let (owner, waited) = sender(ofLast: byteCount) else { return false }
        return clients[owner]?.hasGivenUp(afterMilliseconds: min(waited, loop.nowMilliseconds - blockedSince)) ?? false
    }

    public func dropsWrite(ofLast byteCount: Int) -> Bool {
        guard let owner = sender(ofLast: byteCount)?.owner, owner != .nobody else { return false }
        guard let client = clients[owner] else { return true }
        guard client.hasEnded else { return false }
        client.writeWasDropped()
        return true
    }

    /// Gives up on a client that others have waited for too long.
    func giveUpOnSlowClient(now: Int) {
        guard let owner = patience.reader, !session.ledger.isOnly(owner) else { return }
        guard patience.isSpent(grace: pool.settings.client.outputGraceMilliseconds, now: now) else { return }
        endPause()
        context.clients[owner]?.linkGaveUpWaiting(self)
    }

    public func holdBegan() { endPause() }

    private func endPause() {
        guard let reader = patience.reader else { return }
        waitingSince = loop.nowMilliseconds
        patience.end(heldUpOthers: !session.ledger.isOnly(reader), now: waitingSince)
        link?.resumeReading()
        assertInvariants()
    }

    // MARK: Requests that another client's command holds up

    /// Returns the reads that wait for another client's command, to run on another link, where the server answers. Returns
    /// whether they wait for a write.
    func handOverReads() -> Bool {
        // What is held back, such as the reply to MULTI, has not reached its client.
        guard session.partialBytes == 0, !session.isDisowned else { return false }
        let isWrite = [.plain, .multi].contains(session.nextKind)
        _ = handOverReads(ownersMax: .max) { _ in true }
        return isWrite
    }

    /// Returns the `count` requests in flight of `owner`, all of them reads, whose replies nobody gets any longer.
    func takeBackReads(of owner: RequestLedger.Owner, count: Int) -> [ReturnedRequest] {
        if let reads = session.ledger.handOverReads(context.kinds, where: { $0 == owner }).first { return reads.requests.map(ReturnedRequest.resend) }
        // Their replies will come, so the client must not get this link again.
        retire()
        return Array(repeating: .unknown, count: count)
    }

    private func handOverReads(ownersMax: Int, where isWanted: (RequestLedger.Owner) -> Bool) -> [RequestLedger.Owner] {
        let all = session.ledger.handOverReads(context.kinds, ownersMax: ownersMax, where: isWanted)
        for (owner, requests) in all {
            context.clients[owner]?.readsHandedOver(requests.map(ReturnedRequest.resend), from: self)
        }
        return all.map(\.owner)
    }

    /// Leaves the link to the client whose traffic holds up the others, and keeps that client apart afterwards. Returns the others whose
    /// reads it has moved; nil if they would find a backlog on every other link too.
    func leaveToNextClient(movingAtMost countMax: Int) -> [RequestLedger.Owner]? {
        if let group = role.group, group.count(where: { $0 !== self && $0.isAccepting }) > 0, !group.makesRoom(beside: self) { return nil }
        let next = session.ledger.next
        newcomers.sawLargeReply(now: loop.nowMilliseconds)
        nextUser?.receivesLargeReply(from: self)
        retire()
        return handOverReads(ownersMax: countMax) { [clients, bystander = session.ledger.bystander] in
            $0 != next && $0 != bystander && clients[$0] != nil
        }
    }

    /// Closes a link that nobody wants if only reads of clients that have left are in flight, or their writes that Redis has paused.
    func closeIfAbandoned() {
        guard isRetired || backlogBytes > Self.longBacklogBytes, !session.isDisowned,
            session.ledger.isAbandoned(context.kinds, dropsWrites: pool.writesWait, { context.clients[$0] != nil })
        else { return }
        release()
        role.group?.remove(self)
    }
}
