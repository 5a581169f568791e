import Forwarding
import Upstream

/// Which user the client is to Redis: the one that it has logged in as, or none.
extension RESPConnection {
    /// Whether the client has waited too long to learn if Redis serves it, so that nothing may be sent for it, even if there is a
    /// link.
    var isAccessOverdue: Bool { isRefusing && !isAccessKnown }

    /// Finds out whether Redis serves the client without a password. Returns false if the client must wait for that.
    func checkAccess() -> Bool {
        guard session.state.identity == 0, session.asksRedis else {
            isAccessKnown = true
            return true
        }
        switch pool.access.verdictOnNewcomers() {
        case .served: break
        case .refused: session.state.identity = SessionState.unauthenticated
        // The server is slow now, but was serving such clients when this one connected.
        case .unknown where cameWhileServed && connectedMilliseconds(now: context.loop.nowMilliseconds) < DefaultUserAccess.freshMilliseconds: break
        case .unknown where isRefusing: return true
        case .unknown:
            waitForLink()
            return false
        }
        isAccessKnown = true
        return true
    }

    /// Discards the client's state, as if it had just connected.
    func forgetAll() {
        pool.identityChanged(from: heldIdentity, to: 0)
        session.forgotAll()
        (isAccessKnown, cameWhileServed) = (false, false)
    }

    /// Returns whether the client can request its own link now. If Redis accepts no more links without a password, only an
    /// existing one will do; if there is none, the client counts as refused, like one that connects now.
    func mayTakeOwnLink() -> Bool {
        let identity = session.state.identity
        if identity == SessionState.unauthenticated, pool.access.hasChanged(for: identity) { session.state.identity = 0 }
        guard session.state.identity == 0, !session.needsLinkForLogin, pool.access.refusesWithoutPassword, !pool.hasOwnLinkReady else { return true }
        if pool.sharedLinks.freesLink(identity: 0) { return false }
        session.state.identity = SessionState.unauthenticated
        return true
    }

    /// The state of a link for a login. It contains nothing that the client's current user may not be allowed to choose.
    var stateForLogin: SessionState {
        let isRefused = pool.access.refusesWithoutPassword || session.state.identity == SessionState.unauthenticated
        return SessionState(identity: isRefused ? SessionState.unauthenticated : 0)
    }

    /// Handles a login on the client's own link that Redis has accepted.
    func authenticated(_ user: [UInt8]?, _ password: [UInt8], on link: UpstreamLink) {
        let former = session.state.identity
        guard let identity = pool.identity(user: user, password: password) else {
            // The client stays on this link, which must get the state that it had before.
            if let preparation = LinkPreparation(from: link.carried.named(as: session.state), to: session.state) {
                link.prepare(session.state, preparation)
            }
            return session.pinForGood(isIrreplaceable: true)
        }
        pool.shown(identity, by: former)
        let held = heldIdentity
        session.state.identity = identity
        pool.identityChanged(from: held, to: heldIdentity)
        link.carried = session.state
    }

    /// False if state from its last link could not be restored, or the commands after a refused MULTI would run outside a transaction.
    var survivesRefusedLink: Bool { !session.needsRestoration && !hasReturnedRequests && !session.isMidRequest && !session.needsLinkForTransaction }

    /// Handles a refusal of the client's own link: the request that needed it gets the error, and the client goes on.
    func ownLinkRefused(_ words: String) {
        let reply = Array("-\(words)\r\n".utf8)
        let isUserRefused = ClientAuthentication.isRefusal(reply)
        if isUserRefused { noteRefusal(reply, of: Span()) }
        guard !isUserRefused, survivesRefusedLink else {
            answer(reply)
            return leave()
        }
        session.unpinned()
        stopWaiting()
        refusing(with: reply) { processPending() }
        if hasEnded { closeWhenSettled() }
    }
}
