import Cluster
import Forwarding
import Upstream

/// Requests for a cluster or routes that go straight to the shared link of their server (``Shortcut``).
///
///     requests ──one server, nothing in flight elsewhere──▶ its shared link ──▶ replies
///         └──any others──▶ the long way ◀──refused, or lost with the link──┘
///
/// A client has requests in flight on one link at a time, so they keep their order.
extension RESPConnection {
    /// Whether the shared link in use belongs to another pool than the client.
    var isOnShortcut: Bool { shared.map { $0.pool !== pool } ?? false }

    /// Sends the requests by a shortcut. Returns false if they must take the long way.
    func takeShortcut(_ requests: UnsafeRawBufferPointer, count: Int, reads: Int, _ cluster: ClusterServer) -> Bool {
        guard takesShortcuts, attempt == .first, !hasReturnedRequests, session.inFlight == 0 || shared?.pool !== pool,
            session.state.identity == 0,
            isAccessKnown,
            !session.isRerunning, pool.hasRoute, pool.hotKeys(of: service) == nil
        else { return false }
        let map = cluster.map
        guard let shortcut = Shortcut(requests.bindMemory(to: UInt8.self).span, count: count, map),
            session.inFlight == 0 || (map.isAcrossPools && shared?.pool.index == shortcut.node)
        else {
            // These requests wait for a reply now. On the long way, the next ones need not.
            if session.inFlight > 0 { takesShortcuts = false }
            return takesShortcuts && count == 1 && splitRead(requests.bindMemory(to: UInt8.self).span, cluster)
        }
        guard let link = sharedLink(to: shortcut.node) else { return false }
        cluster.routeTally.count(requests.bindMemory(to: UInt8.self).span, count: count, by: shortcut)
        link.pool.tally.sentRun(count, reads: reads)
        submit(requests, count, reads: reads, to: link)
        return true
    }

    /// Changes to the shared link of another pool. Returns nil if that takes nothing now.
    private func sharedLink(to node: ClusterMap.Node) -> SharedLink? {
        let isNewcomer = !session.isProven && context.newcomers.isCautious
        if let shared, shared.pool.index == node, shared.takesMore, shared.isForNewcomers == isNewcomer { return shared }
        guard session.inFlight == 0, pool.keepsClients,
            let link = context.shortcutLink(to: node, carrying: session.state, for: owner, isNewcomer: isNewcomer)
        else { return nil }
        shared?.clientDrained(owner)
        link.hasShortcuts = true
        shared = link
        return link
    }

    func requestRefused(_ request: [UInt8], by error: [UInt8], from link: SharedLink) {
        guard link === shared, socket != nil else { return }
        takeLongWay(.resend(request))
    }

    /// Sends the only request in flight again.
    private func takeLongWay(_ request: ReturnedRequest) {
        shared = nil
        session.sharedLinkLost(1)
        // A redirection is followed even for a client that has closed its side.
        returnedRequests = leaveShortcut([request]) + returnedRequests
        masterMayBeReachable()
    }

    /// Returns the verdicts for the long way, which decides for itself how a read runs again.
    func leaveShortcut(_ requests: [ReturnedRequest]) -> [ReturnedRequest] {
        attempt = .afterRefusal
        return requests.map {
            guard case .rerun(let request) = $0 else { return $0 }
            attempt = .afterLoss
            return .resend(request)
        }
    }

    /// Returns whether the next requests may be sent. New ones wait for the replies to repeated ones, because ``attempt`` is about all in flight.
    func mayFollowRepeated() -> Bool {
        guard !hasReturnedRequests else { return true }
        guard session.awaitedCount == 0 else { return false }
        attempt = .first
        return true
    }

    var inFlightAtHeldPools: [(pool: Int, count: Int)] {
        guard let shared, isOnShortcut, !shared.pool.hasRoute else { return [] }
        return [(shared.pool.index, session.inFlight)]
    }
}

extension RESPConnection: SplitReadClient {
    /// Sends an MGET straight to the nodes. Nothing holds its reply back, so the client must have read all earlier ones.
    private func splitRead(_ request: Span<UInt8>, _ cluster: ClusterServer) -> Bool {
        guard session.isProven, pool.keepsClients, bufferedBytes == 0, cluster.split(request, session.state, for: self, owner) else { return false }
        stopWaiting()
        shared?.clientDrained(owner)
        shared = nil
        context.counters.commands &+= 1
        pool.tally.sentRun(1, reads: 1)
        session.shared(1)
        return true
    }

    func splitReadAnswered(_ reply: UnsafeRawBufferPointer) {
        guard let socket else { return }
        noteReplies(reply, completing: 1)
        socket.sendSoon(reply)
        continueAfterReplies(1)
    }

    func splitReadFailed(_ request: ReturnedRequest) { if socket != nil { takeLongWay(request) } }
}
