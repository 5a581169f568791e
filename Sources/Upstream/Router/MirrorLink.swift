import Bytes
import EventLoop
import Fanout
import Forwarding
import RESP

/// One loop's link to a mirror: a pool that gets a copy of a service's commands. Whatever happens to the mirror, clients do not feel it:
/// what does not fit into the buffer is dropped whole.
///
/// It logs in as the client has, because a script can try more than its user may, and hide the refusal. If the mirror does not know that
/// user, the link has the proxy's own, and carries no scripts.
final class MirrorLink {
    private typealias Copy = (requests: [UInt8], count: Int, database: Int, comparison: ReplyComparison?)

    /// Whether the mirror runs the script of ``StreamAddition``. It is asked before the first call, which would be lost otherwise.
    private enum Scripting { case unknown, asked, allowed, refused }

    private let pool: UpstreamPool
    private let context: LoopContext
    private let link: PersistentLink
    /// Commands for the next link.
    private var queue: [UInt8] = []
    private var queuedCount = 0
    /// The database of the last command; nil if that is in doubt.
    private var database: Int? = 0
    private var databases = MirrorDatabases<Copy>()
    private var isWanted = false
    private var hasWaitingCopies = false
    /// Whether the mirror has refused the client's user.
    private var dropsScripts = false
    /// The scripts that were sent, which a server that was restarted no longer has.
    private var scripts = KnownScripts(bytesMax: 4 << 20)
    /// What gets each awaited reply, for as long as any is compared; nil for nobody.
    private var comparisons = FirstInFirstOut<ReplyComparison?>()
    private var comparisonCount = 0
    /// Number of awaited replies, and of those that the queue will have.
    private var awaitedCount = 0
    private var queuedReplyCount = 0
    /// How many of the awaited replies are for copies, at most.
    private var unansweredCount = 0
    /// When a sweep first found the next reply missing.
    private var silentSince: Int?
    private var scripting = Scripting.unknown
    /// More replies are not compared at a time.
    private static let comparisonsMax = 10_000

    /// - Parameter known: the scripts that clients have loaded before there was this mirror.
    init(_ pool: UpstreamPool, _ context: LoopContext, identity: Int, scripts known: [ScriptEvent]) {
        for script in known { scripts.note(script) }
        (self.pool, self.context) = (pool, context)
        link = PersistentLink(pool, context, state: SessionState(identity: identity))
        link.loginRefused = { [unowned self] in
            guard link.state.identity != 0 else { return }
            (link.state, dropsScripts) = (SessionState(), true)
            let (rest, droppedCount) = withoutScripts(queue)
            (queue, queuedCount, queuedReplyCount) = (rest, queuedCount - droppedCount, queuedReplyCount - droppedCount)
        }
        link.greeting = { [unowned self] in
            pool.counters.mirrored += queuedCount
            unansweredCount = queuedCount
            let loads = scripts.requests
            awaitedCount = queuedReplyCount + loads.count
            (queuedCount, queuedReplyCount) = (0, 0)
            return loads.bytes + exchange(&queue, with: [])
        }
        link.received = { [unowned self] in received($0) }
        link.owedCount = { [unowned self] in awaitedCount }
        link.chanceToLogIn = { [unowned self] in awaitedCount == 0 ? .now() : .afterReplies }
        // What was sent and not answered may be lost. The next link begins in database 0.
        link.lost = { [unowned self] in
            (comparisons, comparisonCount, awaitedCount) = (FirstInFirstOut(), 0, 0)
            pool.counters.mirrorDropped += exchange(&unansweredCount, with: 0)
            silentSince = nil
            guard queue.isEmpty else { return }
            scripting = .unknown
            database = 0
            databases.linkWasLost()
            proceed()
        }
        link.gaveUp = { [unowned self] in
            pool.counters.mirrorDropped += queuedCount + databases.removeAll().reduce(0) { $0 + $1.count }
            (queue, queuedCount, queuedReplyCount, database, isWanted) = ([], 0, 0, 0, false)
            scripting = .unknown
        }
    }

    /// About how many copies are on their way. Those for a mirror that is gone or paused are not worth waiting for.
    var owedCount: Int { pool.isServing ? awaitedCount + queuedCount + databases.waitingCount : 0 }

    var isIdle: Bool { awaitedCount + queuedCount + databases.waitingCount == 0 }

    private func received(_ reply: Span<UInt8>) {
        guard awaitedCount > 0 else { return context.sawSurplusReply(at: pool, isShared: false) }
        let isError = reply.begins(with: "-")
        // The router to a cluster answers in place of a node that is gone.
        let isLost = isError && (reply.begins(with: "-NOMASTER") || reply.begins(with: "-UNKNOWN"))
        awaitedCount -= 1
        unansweredCount = max(0, min(unansweredCount, awaitedCount))
        silentSince = nil
        if comparisonCount > 0 { compare(reply) }
        if scripting == .asked, awaitedCount == 0 {
            scripting = reply.begins(with: "-NOPERM") || reply.begins(with: "-ERR") ? .refused : .allowed
            return proceed()
        }
        if isLost { pool.counters.mirrorDropped += 1 } else if isError { pool.counters.mirrorErrors += 1 }
        guard awaitedCount == 0, databases.isAsking else { return }
        databases.answered(isAccepted: !isError, now: context.loop.nowMilliseconds)
        proceed()
    }

    /// Gives up on a mirror that has stopped answering. It may go on reading, so that the buffer never fills.
    func sweep(now: Int) {
        proceed()
        silentSince = awaitedCount > 0 && pool.hasRoute ? silentSince ?? now : nil
        let limit = pool.settings.redis.commandTimeoutMilliseconds
        if limit > 0, let silentSince, now - silentSince > limit { link.abandon("no reply for \(limit) ms") }
    }

    /// Sends `count` whole requests about `database`, or drops them.
    ///
    /// - Parameter comparison: gets the reply to the only request.
    func send(_ requests: UnsafeRawBufferPointer, count: Int, database: Int, _ comparison: ReplyComparison?) {
        guard link.unsentBytes + queue.count + (hasWaitingCopies ? databases.waitingBytes : 0) + requests.count <= context.settings.mirrorBufferBytes
        else {
            pool.counters.mirrorDropped += count
            return
        }
        let isAtTurn = database == self.database && !hasWaitingCopies && !link.isDrainingForLogin
        if isAtTurn, !dropsScripts, scripting == .allowed || !StreamAddition.isAmong(requests.bindMemory(to: UInt8.self).span) {
            return sendAll(requests, count: count, database: database, comparison)
        }
        databases.add((Array(requests), count, database, comparison), database: database, byteCount: requests.count)
        proceed()
    }

    /// Returns whether the next copy must wait for the mirror to tell whether it runs scripts.
    private func asksAboutScripts() -> Bool {
        if scripting == .unknown, !databases.isAsking, let next = databases.first, StreamAddition.isAmong(next.requests) {
            scripting = .asked
            StreamAddition.question.withUnsafeBytes { sendAll($0, count: 0, database: database ?? 0, nil, ownCount: 1) }
        }
        return scripting == .asked
    }

    private func proceed() {
        defer { hasWaitingCopies = databases.waitingCount > 0 }
        while !link.isDrainingForLogin, !asksAboutScripts(), let step = databases.next(now: context.loop.nowMilliseconds) {
            switch step {
            case .send(var copy):
                if scripting == .refused, StreamAddition.isAmong(copy.requests) { copy.requests = StreamAddition.asWritten(copy.requests) }
                let (kept, droppedCount) = dropsScripts ? withoutScripts(copy.requests) : (copy.requests, 0)
                guard droppedCount < copy.count else { continue }
                kept.withUnsafeBytes { sendAll($0, count: copy.count - droppedCount, database: copy.database, copy.comparison) }
            case .drop(let copy): pool.counters.mirrorDropped += copy.count
            case .ask(let asked):
                database = nil
                sendAll(UnsafeRawBufferPointer(start: nil, count: 0), count: 0, database: asked, nil)
                database = nil
            }
        }
    }

    private func withoutScripts(_ requests: [UInt8]) -> (requests: [UInt8], droppedCount: Int) {
        let all = KeptRequest.all(in: requests.span)
        let kept = all.filter {
            !KeptRequest.kind(of: $0.span, context.kinds).callsScript || $0 == StreamAddition.question || StreamAddition.isAmong($0)
        }
        pool.counters.mirrorDropped += all.count - kept.count
        return (Array(kept.joined()), all.count - kept.count)
    }

    /// - Parameter ownCount: how many of the requests are no copies.
    private func sendAll(_ requests: UnsafeRawBufferPointer, count: Int, database: Int, _ comparison: ReplyComparison?, ownCount: Int = 0) {
        if count == 1 { noteScript(requests.bindMemory(to: UInt8.self).span) }
        let select = database == self.database ? [] : CommandWriter.encode("SELECT", String(database))
        let replyCount = count + ownCount + (select.isEmpty ? 0 : 1)
        self.database = database
        if link.isReady {
            pool.counters.mirrored += count
            unansweredCount += count
            expect(replyCount, comparison)
            if !select.isEmpty { link.send(select) }
            return requests.isEmpty ? () : link.send(requests)
        }
        queue += select
        queue += requests
        queuedCount += count
        queuedReplyCount += replyCount
        if !exchange(&isWanted, with: true) { link.start() }
    }

    func stop() { link.stop() }

    private func noteScript(_ request: Span<UInt8>) {
        if let event = ScriptEvent(KeptRequest.kind(of: request, context.kinds), request) { scripts.note(event) }
    }

    /// Notes `count` awaited replies, the last of which is compared. Commands that wait for a link are not.
    private func expect(_ count: Int, _ comparison: ReplyComparison?) {
        awaitedCount += count
        guard let comparison, comparisonCount < Self.comparisonsMax else {
            if comparisonCount > 0 { for _ in 0..<count { comparisons.append(nil) } }
            return
        }
        // The replies before the first that is compared.
        if comparisonCount == 0 { comparisons = FirstInFirstOut() }
        while comparisons.count < awaitedCount - 1 { comparisons.append(nil) }
        comparisons.append(comparison)
        comparisonCount += 1
    }

    private func compare(_ reply: Span<UInt8>) {
        guard !comparisons.isEmpty, let comparison = comparisons.removeFirst() else { return }
        comparisonCount -= 1
        comparison.mirrorAnswered([UInt8](reply))
    }
}
