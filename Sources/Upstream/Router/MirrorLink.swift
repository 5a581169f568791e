import Bytes
import Cluster
import EventLoop
import Forwarding
import RESP

/// One loop's link to a mirror: a pool that gets a copy of a service's commands. Whatever happens to the mirror, clients do not feel it:
/// what does not fit into the buffer is dropped whole.
///
/// It logs in as the client has, because a script can try more than its user may, and hide the refusal. If the mirror does not know that
/// user, the link has the proxy's own, and carries no scripts.
final class MirrorLink {
    private typealias Copy = (requests: [UInt8], count: Int, database: Int, comparison: ReplyComparison?)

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
    /// Whether the mirror has refused the client's user.
    private var dropsScripts = false
    /// The scripts that were sent, which a server that was restarted no longer has.
    private var scripts = ScriptCache(bytesMax: 4 << 20)
    /// What gets each awaited reply, for as long as any is compared; nil for nobody.
    private var comparisons = FirstInFirstOut<ReplyComparison?>()
    private var comparisonCount = 0
    /// Number of awaited replies, and of those that the queue will have.
    private var awaitedCount = 0
    private var queuedReplyCount = 0
    /// More replies are not compared at a time.
    private static let comparisonsMax = 10_000

    /// - Parameter known: the scripts that clients have loaded before there was this mirror.
    init(_ pool: UpstreamPool, _ context: LoopContext, identity: Int, scripts known: [[UInt8]]) {
        for script in known { _ = scripts.insert(script) }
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
            awaitedCount = queuedReplyCount + scripts.scripts.count
            (queuedCount, queuedReplyCount) = (0, 0)
            return scripts.requests + exchange(&queue, with: [])
        }
        link.received = { [unowned self] reply in
            if reply.count > 0, reply[0] == UInt8(ascii: "-") { pool.counters.mirrorErrors += 1 }
            awaitedCount -= 1
            if comparisonCount > 0 { compare(reply) }
            guard databases.isAsking, awaitedCount == 0 else { return }
            databases.answered(isAccepted: !reply.begins(with: "-"), now: context.loop.nowMilliseconds)
            proceed()
        }
        // What was sent and not answered may be lost. The next link begins in database 0.
        link.lost = { [unowned self] in
            (comparisons, comparisonCount, awaitedCount) = (FirstInFirstOut(), 0, 0)
            guard queue.isEmpty else { return }
            database = 0
            databases.linkWasLost()
            proceed()
        }
        link.gaveUp = { [unowned self] in
            pool.counters.mirrorDropped += queuedCount + databases.removeAll().reduce(0) { $0 + $1.count }
            (queue, queuedCount, queuedReplyCount, database, isWanted) = ([], 0, 0, 0, false)
        }
    }

    /// Sends `count` whole requests about `database`, or drops them.
    ///
    /// - Parameter comparison: gets the reply to the only request.
    func send(_ requests: [UInt8], count: Int, database: Int, _ comparison: ReplyComparison?) {
        guard link.unsentBytes + queue.count + databases.waitingBytes + requests.count <= context.settings.mirrorBufferBytes else {
            pool.counters.mirrorDropped += count
            return
        }
        databases.add((requests, count, database, comparison), database: database, byteCount: requests.count)
        proceed()
    }

    private func proceed() {
        while let step = databases.next(now: context.loop.nowMilliseconds) {
            switch step {
            case .send(let copy):
                let (kept, droppedCount) = dropsScripts ? withoutScripts(copy.requests) : (copy.requests, 0)
                if droppedCount < copy.count { sendAll(kept, count: copy.count - droppedCount, database: copy.database, copy.comparison) }
            case .drop(let copy): pool.counters.mirrorDropped += copy.count
            case .ask(let asked):
                database = nil
                sendAll([], count: 0, database: asked, nil)
                database = nil
            }
        }
    }

    private func withoutScripts(_ requests: [UInt8]) -> (requests: [UInt8], droppedCount: Int) {
        let all = KeptRequest.all(in: requests.span)
        let kept = all.filter { !KeptRequest.kind(of: $0.span, context.kinds).callsScript }
        pool.counters.mirrorDropped += all.count - kept.count
        return (Array(kept.joined()), all.count - kept.count)
    }

    private func sendAll(_ requests: [UInt8], count: Int, database: Int, _ comparison: ReplyComparison?) {
        if count == 1 { noteScript(requests.span) }
        let select = database == self.database ? [] : CommandWriter.encode("SELECT", String(database))
        let replyCount = count + (select.isEmpty ? 0 : 1)
        self.database = database
        if link.isReady {
            pool.counters.mirrored += count
            expect(replyCount, comparison)
            if !select.isEmpty { link.send(select) }
            return requests.isEmpty ? () : link.send(requests)
        }
        queue += select
        queue += requests
        queuedCount += count
        queuedReplyCount += replyCount
        guard !isWanted else { return }
        isWanted = true
        link.start()
    }

    func stop() { link.stop() }

    private func noteScript(_ request: Span<UInt8>) {
        guard let frame = RequestScanner.wholeRequest(request, limits: RESPLimits()) else { return }
        switch ScriptEvent(context.kinds.kind(of: request.extracting(frame.name), second: request.extracting(frame.second)), request) {
        case .loaded(let script)?: _ = scripts.insert(script)
        case .flushed?: scripts.removeAll()
        case nil: break
        }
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
        let copy = [UInt8](reply)
        comparison.mirrorAnswered(copy)
    }
}
