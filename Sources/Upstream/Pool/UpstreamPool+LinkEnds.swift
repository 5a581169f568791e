import Access
import Forwarding

extension UpstreamPool {
    /// Notes that `link` has settled, perhaps with a server that has started again.
    func linkSettled(_ link: UpstreamLink) {
        term.linkSettled(census) { [links] time in links.values.contains { $0 !== link && $0.isReady && $0.startedAt <= time } }
        scripts.load()
    }

    /// Draws conclusions from the end of a link.
    func linkEnded(_ link: UpstreamLink, _ reason: LinkEnd) {
        if link.isUnblocking { return }
        switch reason {
        case .fenced: return
        case .handshake(let failure) where access.note(link, failure) || failure == .passwordMustComeFirst:
            if failure == .passwordMustComeFirst { access.noteRequiredPassword() }
            counters.linksFailed += 1
            return wakeLater()
        // A refusal of what a client wants is no reason to doubt the master.
        case .handshake(.refused):
            counters.linksFailed += 1
            return
        case .handshake(.authentication) where link.carried.identity != 0:
            counters.linksFailed += 1
            return
        case .handshake(.authentication) where login.refused(link.ownLogin, now: loop.nowMilliseconds):
            counters.linksFailed += 1
            return wakeLater()
        case .handshake(.authentication(let words)) where !settings.tellsOfRefusedPassword:
            counters.linksFailed += 1
            areLinksRefused = true
            context.events?.linksRefused(self, words)
        case .handshake(.full):
            counters.linksFailed += 1
            isServerFull = true
            if link.isForAccessCheck { access.checkFailed() }
            return context.boundReached("maxclients of Redis", "links to it wait for room")
        case .handshake, .unreachable: counters.linksFailed += 1
        case .lost:
            term.linkLost(now: loop.nowMilliseconds, census)
            // A restart ends every link.
            if !links.values.contains(where: \.isReady) { scripts.serverMayBeEmpty() }
        }
        isLost = true
        context.linkFailed(self, "\(reason)")
    }
}
