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

    /// Returns a link for one request; nil while there is no master, or if too many requests run again.
    func dedicatedLink(_ use: DedicatedUse, carrying state: SessionState) -> SharedLink? {
        guard !use.isRerun || rerunLinkCount < Self.rerunLinksMax else { return nil }
        var carried = state
        carried.name = settings.sharedLinkName
        let link = SharedLink(self, context, state: carried, mayCallScripts: use == DedicatedUse(), use: use)
        if use.isRerun, link != nil { rerunLinkCount += 1 }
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
    public var mayRerun: Bool { !hasRoute || lostRequests.count != 1 || lostRequests.generation == route?.generation }

    func rerunLinkEnded() {
        rerunLinkCount -= 1
        wakeLater()
    }
}
