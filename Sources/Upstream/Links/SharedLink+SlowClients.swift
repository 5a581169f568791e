import Forwarding

/// Clients that read more slowly than Redis answers.
extension SharedLink {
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
        guard pausedSince == nil else { return }
        // Others have waited long enough for slow clients, and do not wait for another one.
        if patienceSpentMilliseconds > pool.outputGraceMilliseconds, !session.ledger.isOnly(owner) {
            context.clients[owner]?.linkGaveUpWaiting(self)
            return
        }
        pausedSince = loop.nowMilliseconds
        fullOwner = owner
        link?.pauseReading()
    }

    /// Resumes the link after the client has read its output.
    public func clientDrained(_ owner: RequestLedger.Owner) {
        guard fullOwner == owner else { return }
        endPause()
    }

    /// Notes that a client has left while awaiting `count` replies. If these are many, no new client should wait for them.
    public func clientLeft(_ owner: RequestLedger.Owner, awaiting count: Int) {
        clientDrained(owner)
        if isDedicated { return release() }
        if count > NewcomerWindow.usualMax { retire() }
    }

    /// Gives up on a client that others have waited for too long.
    func giveUpOnSlowClient(now: Int) {
        guard let pausedSince, let owner = fullOwner, !session.ledger.isOnly(owner),
            patienceSpentMilliseconds + now - pausedSince > pool.outputGraceMilliseconds
        else { return }
        endPause()
        context.clients[owner]?.linkGaveUpWaiting(self)
    }

    private func endPause() {
        waitingSince = loop.nowMilliseconds
        if let pausedSince, let fullOwner, !session.ledger.isOnly(fullOwner) { patienceSpentMilliseconds += waitingSince - pausedSince }
        pausedSince = nil
        fullOwner = nil
        link?.resumeReading()
    }
}
