import Forwarding

/// Changes one request and the beginning of its reply, so that they are valid for a client of the proxy (``ReplyTranslation``).
final class ReplyTranslator {
    private let translation: ReplyTranslation
    private let pool: UpstreamPool
    /// Returns the mark of the servers' cursors as it is now.
    private let mark: () -> ScanCursor.Mark?
    /// The mark of the cursor with which the scan continues; nil if it begins.
    private var continuedMark: ScanCursor.Mark?
    /// Whether the server for a first page is chosen when the request comes, so that its cursor means nothing under a later mark.
    var choosesServerAtOnce = false
    /// Another mark of the same server. A router knows a server by its address, and a link by its id, and a reload can change between them.
    var alias: ScanCursor.Mark?
    /// The first bytes of the reply, until there are enough.
    private var head: [UInt8] = []
    /// Whether the rest of the reply passes as it is.
    private(set) var isDone = false

    init(_ translation: ReplyTranslation, _ pool: UpstreamPool, mark: @escaping () -> ScanCursor.Mark?) {
        (self.translation, self.pool, self.mark) = (translation, pool, mark)
    }

    /// Returns what is sent; nil if the cursor is another server's, and scans are not to be restarted.
    func request(_ request: [UInt8]) -> [UInt8]? {
        guard translation == .cursor else { return request }
        guard let mark = mark() else { return nil }
        if choosesServerAtOnce { continuedMark = mark }
        var verdict = ScanCursor.verdict(on: request.span, mark: mark)
        if case .stale = verdict, let alias { verdict = ScanCursor.verdict(on: request.span, mark: alias) }
        switch verdict {
        case .asItIs: return request
        case .rewritten(let rewritten):
            continuedMark = mark
            return rewritten
        case .stale(let restarted):
            guard pool.context.settings.failover.restartsScans else { return nil }
            pool.counters.scansRestarted += 1
            return restarted
        }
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
            return ScanCursor.marked(head, continuedMark ?? mark() ?? ScanCursor.unmarked, isStale: continuedMark.map { $0 != mark() } ?? false)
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
