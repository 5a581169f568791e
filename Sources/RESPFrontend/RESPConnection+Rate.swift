import Bytes
import Forwarding
import Upstream

/// Limits on the rate of a client's commands.
extension RESPConnection {
    private static let refusal = Array("-ERR rate limit: too many commands a second from this client; the command was not executed\r\n".utf8)

    /// Requests sent for all clients, and those in flight on the own link.
    private var sentCount: Int { context.counters.commands &+ session.ownAwaitedCount }

    /// Returns the next step, with no more requests than the client may send now. If there are none, the next request is refused.
    func nextLimited(_ bytes: Span<UInt8>, from start: Int) -> ClientSession.Step {
        // Requests that are sent again were charged the first time.
        guard let rates = context.rates, !hasReturnedRequests else { return session.next(bytes, from: start) }
        charge(rates)
        rates.sentBefore = sentCount
        let (now, identity) = (context.loop.nowMilliseconds, heldIdentity)
        let allowance = rates.allowance(
            of: owner, socket?.peer?.ip, login: UInt64(bitPattern: Int64(identity)), user: { pool.userHash(of: identity) }, now: now)
        if allowance == 0, let refusal = session.refuseNext(bytes, from: start, with: Self.refusal) {
            if case .answer = refusal { context.refusedForRate() }
            return refusal
        }
        session.allow(max(1, allowance))
        defer { session.allow(.max) }
        return session.next(bytes, from: start)
    }

    /// Charges the requests that the last step has sent.
    private func charge(_ rates: ClientRates) {
        if let before = rates.sentBefore { rates.charge(sentCount &- before, to: owner, now: context.loop.nowMilliseconds) }
        rates.sentBefore = nil
    }

    /// Counts the requests of the input that was just processed.
    ///
    /// - Parameter ownBefore: how many were in flight on the own link before.
    func processed(ownBefore: Int) {
        if let rates = context.rates { charge(rates) }
        context.counters.commands &+= max(0, session.ownAwaitedCount &- ownBefore)
    }
}
