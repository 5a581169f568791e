import Gateway
import Upstream

extension HTTPConnection {
    /// Ends heads, bodies and connections that take too long.
    func sweep(now: Int) {
        guard let socket else { return }
        if let memorySince = unfinished?.memorySince { sweepWaitForMemory(since: memorySince, now: now) }
        if let webSocket {
            if inFlight.isEmpty { inFlight.releaseMemory() }
            return webSocket.sweep(now: now)
        }
        if let stream {
            if socket.hasPeerLeftUnread { return leave() }
            return stream.sweep(now: now)
        }
        // A blocking command would take an element for nobody.
        if isBlocked, socket.hasPeerLeftUnread { return leave() }
        let commandTimeout = pool.settings.commandTimeoutMilliseconds
        if isLinkExclusive, !linkMayBlock, commandTimeout > 0 { link?.giveUpIfOverdue(now: now, limit: commandTimeout) }
        let settings = context.settings.http
        if inFlight.isEmpty { inFlight.releaseMemory() }
        if unfinished?.isEmpty == true, !isLinkExclusive, inFlight.isEmpty || !awaitsSharedTransaction { unfinished = nil }
        // Responses are sent in order, so the timeout is reported once all earlier requests are answered.
        if isQuiet, let headStartedAt = unfinished?.headStartedAt, now - headStartedAt > settings.headerTimeoutMilliseconds {
            return respond(.requestTimeout, ResponseFraming())
        }
        guard settings.idleTimeoutMilliseconds > 0, isQuiet, idleMilliseconds(now: now) > settings.idleTimeoutMilliseconds else { return }
        if intake.isInBody { respond(.requestTimeout, awaitedFraming.closing) } else { leave() }
    }
}
