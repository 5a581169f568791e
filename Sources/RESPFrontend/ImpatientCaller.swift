import Forwarding

/// Keeps the ``HeldWrites`` of a client whose library gives up before the hold ends.
struct ImpatientCaller {
    private let client: RESPConnection
    private let state: SlowPathState
    private let patience: Int
    private var now: Int { client.context.loop.nowMilliseconds }

    /// Returns nil for all other clients.
    init?(_ client: RESPConnection) {
        guard let patience = client.patienceMilliseconds, let state = client.slowPath else { return nil }
        self.client = client
        self.state = state
        self.patience = patience
    }

    func arrived(_ byteCount: Int) {
        noteOutage()
        state.heldWrites.arrived(byteCount, now: now, patience: patience)
    }

    func lackedMaster() { if client.dispatcher.wait == .link { state.heldWrites.lackedMaster() } }

    /// The handshake of a new link is no wait for a master. The input may be old only because the client's own command has blocked.
    func noteWait() { if client.dispatcher.isHeld(at: client.pool, now: now) { lackedMaster() } }

    func returned(_ requests: [ReturnedRequest]) {
        state.heldWrites.returned(
            requests, sentAt: min(now - client.silentMilliseconds, client.context.settledLinkSince ?? now), client.context.kinds)
    }

    /// Input is held too if it waits for replies that cannot come while there is no master.
    private func noteOutage() { state.heldWrites.lackedMaster(at: max(client.pool.lackedMasterAt, client.pool.awaited.lackedMasterAt)) }

    /// Returns how many bytes of the input must be refused, behind all returned requests; nil if nothing must.
    func abandonedBytes() -> Int? {
        guard client.refusal == nil, client.session.isAtRequest, client.hasPendingRequests else { return nil }
        noteOutage()
        let hasReturned: Bool = client.hasReturnedRequests
        return state.input.withSpan {
            state.heldWrites.abandonedBytes(of: $0, hasReturned: hasReturned, now: now, patience: patience, client.context.kinds)
        }
    }
}
