/// Closes idle links before the server does (`timeout` in redis.conf), because a request sent at that moment would be lost.
///
/// ``idleMillisecondsMax`` is learned from the first link that the server closes. It is not requested with CONFIG GET, which the
/// user may not be allowed to run.
extension UpstreamPool {
    /// Redis counts in seconds, so a link that was closed sooner had another reason.
    private static var timeoutMillisecondsMin: Int { 900 }

    /// Notes that the server closed a link that was idle for this long.
    func serverClosedIdleLink(after milliseconds: Int) {
        guard milliseconds >= Self.timeoutMillisecondsMin else { return }
        // The server checks its clients only now and then, so it is late.
        idleMillisecondsMax = min(idleMillisecondsMax, max(Self.timeoutMillisecondsMin, milliseconds) / 2)
    }

    func idleLinkEnded(_ link: UpstreamLink, _ reason: LinkEnd) {
        if case .lost = reason { serverClosedIdleLink(after: loop.nowMilliseconds - link.idleSince) }
    }

    /// Closes the links that the server may be about to close.
    func releaseLinksBeforeServerDoes(now: Int) {
        guard idleMillisecondsMax < .max else { return }
        idle.release(unusedSince: now - idleMillisecondsMax)
        sharedLinks.release(unusedSince: now - idleMillisecondsMax)
    }
}
