import Forwarding

/// Changes one request and the beginning of its reply, so that they are valid for a client of the proxy (``ReplyTranslation``).
final class ReplyTranslator {
    private let translation: ReplyTranslation
    private let pool: UpstreamPool
    /// Returns the mark of the servers' cursors as it is now.
    var mark: () -> ScanCursor.Mark = { ScanCursor.unmarked }
    /// The mark of the cursor with which the scan continues; nil if it begins.
    private var continuedMark: ScanCursor.Mark?
    /// Whether the server for a first page is chosen when the request comes, so that its cursor means nothing under a later mark.
    var choosesServerAtOnce = false
    /// Nil unless the pool remembers who has issued the scan's cursors.
    var scan: FollowedScan?
    /// Whether ``scan`` learns of the reply too.
    var followsReply: Bool = true
    /// The first bytes of the reply, until there are enough.
    private var head: [UInt8] = []
    /// Whether the rest of the reply passes as it is.
    private(set) var isDone = false

    init(_ translation: ReplyTranslation, _ pool: UpstreamPool) {
        self.translation = translation
        self.pool = pool
    }

    /// Returns what is sent; nil if the cursor is another server's, and scans are not to be restarted.
    func request(_ request: [UInt8]) -> [UInt8]? {
        guard translation == .cursor else { return request }
        let mark: ScanCursor.Mark = mark()
        if choosesServerAtOnce { continuedMark = mark }
        guard scan?.isStale() != true else { return restarted(ScanCursor.fromStart(request.span)) }
        switch ScanCursor.verdict(on: request.span, mark: mark) {
        case .asItIs: return request
        case .rewritten(let rewritten):
            continuedMark = mark
            return rewritten
        case .stale(let fromStart): return restarted(fromStart)
        }
    }

    private func restarted(_ fromStart: [UInt8]) -> [UInt8]? {
        guard pool.context.settings.failover.restartsScans else { return nil }
        pool.counters.scansRestarted += 1
        scan?.restart()
        // A scan across pools begins again at the first one, which need not be the server of this page.
        followsReply = followsReply && mark() == ScanCursor.unmarked
        return fromStart
    }

    /// Takes the next bytes of the reply. Returns what the client gets of all so far; nil while more are needed.
    func translated(_ bytes: UnsafeRawBufferPointer) -> [UInt8]? {
        var all = exchange(&head, with: []) + bytes
        switch outcome(all.span) {
        case .incomplete:
            head = all
            return nil
        case .asItIs: break
        case .replaced(let count, let first): all.replaceSubrange(0..<count, with: first)
        }
        isDone = true
        return all
    }

    /// Forgets the reply so far.
    func restart() { (head, isDone) = ([], false) }

    private func outcome(_ head: Span<UInt8>) -> ReplyTranslation.Outcome {
        switch translation {
        case .cursor:
            let followed: FollowedScan? = followsReply ? scan : nil
            let isStale: Bool = continuedMark.map { $0 != mark() } ?? false
            return ScanCursor.marked(head, continuedMark ?? mark(), isStale: isStale) { followed?.answered(with: $0) ?? $0 }
        case .information, .readyCheck:
            let (counts, presentsCluster) = (pool.settings.redis.countsClientsInInfo, pool.context.settings.listen.presentsCluster)
            guard counts || presentsCluster || translation == .readyCheck else { return .asItIs }
            return InformationReply.counted(
                head, difference: counts ? pool.clientsLessLinks : 0, presentsCluster: presentsCluster, hidesRole: translation == .readyCheck)
        // Redis has permitted the CLIENT KILL, but does not know the client itself.
        case .client(let client) where client.action == .kill || client.action == .killOthers:
            guard head.count >= 4 else { return .incomplete }
            guard head.begins(with: ":0\r\n") else { return .asItIs }
            pool.context.kill(client.number, pool: pool.index)
            return .replaced(count: 4, by: Array(":1\r\n".utf8))
        case .client: return .asItIs
        }
    }
}
