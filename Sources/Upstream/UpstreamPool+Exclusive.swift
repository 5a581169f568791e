import Forwarding

/// Counts the requests in flight when a server closed its links.
struct LostRequests {
    /// The generation of the route to it.
    var generation: UInt64 = 0
    var count = 0
}

/// Links for one request at a time.
extension UpstreamPool {
    /// The most links for requests that may have caused the loss of a link.
    private static var rerunLinksMax: Int { 32 }

    /// Returns a link for one request of a client without connection state; nil while there is no master.
    public func exclusiveLink(identity: Int, database: Int) -> SharedLink? {
        let state = SessionState(identity: identity, database: database, name: settings.sharedLinkName)
        return SharedLink(self, context, state: state, mayCallScripts: true)
    }

    /// Returns a link for one request whose reply is translated; nil while there is no master.
    public func translatingLink(carrying state: SessionState, _ translation: ReplyTranslation) -> SharedLink? {
        var carried = state.shared
        carried.name = settings.sharedLinkName
        return SharedLink(self, context, state: carried, translation: translation)
    }

    /// Returns a link for one request that may have caused the loss of another link; nil while there is no master, or if there
    /// are too many such links.
    public func rerunLink(carrying state: SessionState, _ translation: ReplyTranslation? = nil) -> SharedLink? {
        guard rerunLinkCount < Self.rerunLinksMax else { return nil }
        var carried = state.shared
        carried.name = settings.sharedLinkName
        let link = SharedLink(self, context, state: carried, isForRerun: true, translation: translation)
        if link != nil { rerunLinkCount += 1 }
        return link
    }

    /// Notes that a server closed a link with `count` requests in flight.
    ///
    /// - Parameter isBlocked: whether one of them was a blocking command. Losing that is nothing unusual.
    public func lost(_ count: Int, isBlocked: Bool, generation: UInt64) {
        if lostRequests.generation != generation { lostRequests = LostRequests(generation: generation) }
        lostRequests.count += isBlocked ? count + 1 : count
    }

    /// Counts what becomes of a request that its server has not answered.
    public func count(_ verdict: ReturnedRequest) {
        switch verdict {
        case .resend, .rerun: counters.requestsRunAgain += 1
        case .unknown: counters.unknownOutcomes += 1
        case .notExecuted: counters.refusedNoMaster += 1
        case .reply: break
        }
    }

    /// Whether a read that lost its link may run on the current server. Not if it was the only request lost with the previous
    /// server, because it may have crashed that one.
    public var mayRerun: Bool { lostRequests.count != 1 || lostRequests.generation == route?.generation }

    func rerunLinkEnded() {
        rerunLinkCount -= 1
        wakeLater()
    }
}
