import Forwarding

/// One request of a scan at a server outside of a cluster, on its way through the ``OpenScans`` of the client's pool.
struct FollowedScan {
    private let pool: UpstreamPool
    private var page: OpenScans.Page
    /// How many pools a cursor counts through. The cursors below that begin the scan of a pool.
    private let poolCount: UInt64
    /// The server that a router may send the request to again after a loss, and its term at first.
    private var rerun: (server: UpstreamPool, term: UInt32)?

    /// - Parameter pool: the pool that `client` is connected to.
    init(_ position: ScanCursor.Position, of client: RequestLedger.Owner, at pool: UpstreamPool, to server: OpenScans.Issuer, poolCount: Int = 1) {
        self.pool = pool
        self.poolCount = UInt64(poolCount)
        let cursor: UInt64 = position.cursor < self.poolCount ? 0 : position.cursor
        page = OpenScans.Page(subject: position.subject, cursor: cursor, client: .init(loop: pool.context.index, owner: client), server: server)
    }

    /// Notes that the successor of `server` may answer in its place.
    mutating func mayRunAgain(at server: UpstreamPool) { rerun = (server, server.master.term) }

    /// Returns whether the cursor is another server's.
    func isStale() -> Bool { pool.census.withScans { $0.refuses(page, now: pool.loop.nowMilliseconds) } }

    mutating func restart() { page.cursor = 0 }

    /// Notes that the request is sent where its reply cannot be read.
    func sentUnread() { pool.census.withScans { $0.answered(page, next: nil, now: pool.loop.nowMilliseconds) } }

    /// Notes the cursor of the reply, and returns the one for the client.
    func answered(with cursor: UInt64) -> UInt64 {
        var answered: OpenScans.Page = page
        var next: UInt64 = cursor
        if let rerun, rerun.server.master.term != rerun.term {
            if page.cursor == 0 {
                answered.server = rerun.server.unidentifiedIssuer
            } else {
                // The page may be from another server. The client asks for it again, and its cursor is judged anew.
                next = page.cursor
            }
        }
        pool.census.withScans { $0.answered(answered, next: next < poolCount ? 0 : next, now: pool.loop.nowMilliseconds) }
        return next
    }
}

extension UpstreamPool {
    /// The issuer of this pool's cursors, as far as its address tells.
    var unidentifiedIssuer: OpenScans.Issuer { OpenScans.Issuer(address: lastAddress, process: ScanCursor.unmarked) }

    /// Returns who issues this pool's cursors now; nil while a shared link finds that out. Waiting clients are notified afterwards.
    ///
    /// If the user of `state` may not call INFO, the proxy's own user asks.
    func issuer(askedAs state: SessionState = SessionState(), slot: Int) -> OpenScans.Issuer? {
        // A transaction that a handover waits for must not wait in turn.
        guard isAnswering else { return unidentifiedIssuer }
        let isOwnUser: Bool = state.identity == 0
        if isOwnUser, access.isKnownToWantPassword() { return unidentifiedIssuer }
        switch sharedLinks.link(carrying: state, slot: slot) {
        case .ready(let link):
            guard link.knowsServer() else { return nil }
            if let issuer = link.takeIssuer() { return issuer }
        case .waiting where !links.isServerFull: return nil
        case .waiting, .refused, .accessChanged, .exhausted: break
        }
        return isOwnUser ? unidentifiedIssuer : issuer(slot: slot)
    }

    /// Returns who issues the cursors on the own link of `client`; nil if the client must wait to learn that.
    public func issuer(forPinned client: RequestLedger.Owner, _ state: SessionState, mayWait: Bool) -> OpenScans.Issuer? {
        if let issuer = server.issuer(askedAs: state, slot: Int(client.slot)) { return issuer }
        guard mayWait else { return server.unidentifiedIssuer }
        serverGroup?.follow(server)
        return nil
    }

    /// Returns what is sent for a scan whose reply is not read, as in a transaction; nil if its cursor is another server's.
    public func unreadScan(_ request: [UInt8], of client: RequestLedger.Owner, to issuer: OpenScans.Issuer) -> [UInt8]? {
        let translator: ReplyTranslator = ReplyTranslator(.cursor, self)
        translator.scan = ScanCursor.position(in: request.span).map { FollowedScan($0, of: client, at: self, to: issuer) }
        guard let sent = translator.request(request) else { return nil }
        translator.scan?.sentUnread()
        return sent
    }
}
