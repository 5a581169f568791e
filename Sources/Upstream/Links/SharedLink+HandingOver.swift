import Forwarding

/// Moves requests to another link if a command of another client holds them up.
extension SharedLink {
    /// How long known clients wait behind large replies of others, in milliseconds.
    private static var largeReplyPatienceMilliseconds: Int { 50 }

    /// Returns the reads that wait for another client's command, to run on another link, where the server answers. Returns
    /// whether they wait for a write.
    func handOverReads() -> Bool {
        // What is held back, such as the reply to MULTI, has not reached its client.
        guard session.partialBytes == 0, !session.isDisowned else { return false }
        let isWrite = [.plain, .multi].contains(session.nextKind)
        handOverReads { _ in true }
        return isWrite
    }

    /// Returns the `count` requests in flight of `owner`, all of them reads, whose replies nobody gets any longer.
    func takeBackReads(of owner: RequestLedger.Owner, count: Int) -> [ReturnedRequest] {
        if let reads = session.ledger.handOverReads(context.kinds, where: { $0 == owner }).first { return reads.requests.map(ReturnedRequest.resend) }
        // Their replies will come, so the client must not get this link again.
        retire()
        return Array(repeating: .unknown, count: count)
    }

    private func handOverReads(where isWanted: (RequestLedger.Owner) -> Bool) {
        for (owner, requests) in session.ledger.handOverReads(context.kinds, where: isWanted) {
            context.clients[owner]?.readsHandedOver(requests.map(ReturnedRequest.resend), from: self)
        }
    }

    /// If large replies hold up other clients, closes the link to new ones, and moves the reads of clients with replies of usual
    /// size to another link.
    func relieveKnownClients(now: Int) {
        guard let heldUpSince else { return }
        guard let next = session.ledger.next, !session.ledger.isOnly(next) else {
            self.heldUpSince = nil
            return
        }
        guard now - heldUpSince > Self.largeReplyPatienceMilliseconds, !session.isDisowned, isReady else { return }
        self.heldUpSince = nil
        retire()
        handOverReads { $0 != next && context.clients[$0]?.hasRepliesOfUsualSize == true }
    }

    /// Closes a retired link on which only reads of clients that have left are in flight.
    func closeIfAbandoned() {
        guard isRetired, !session.isDisowned, session.ledger.isAbandoned(context.kinds, { context.clients[$0] != nil }) else { return }
        release()
    }
}
