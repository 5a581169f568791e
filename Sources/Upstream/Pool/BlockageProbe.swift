import Forwarding
import RESP

/// Tells a shared link that one client holds up from a server that is slow for everybody. On direct connections, the other clients would not
/// wait for that one.
///
/// No clock decides. Redis serves all of its connections in each turn, so a link is held up only if the same request waits on it while the
/// server answers several questions, one after the other, on another link.
final class BlockageProbe {
    enum Blockage: Equatable {
        /// The link is silent: a long script, or a write during a CLIENT PAUSE that did not come through the proxy.
        case command(since: Int)
        /// Replies come, but all for one client, whose megabytes are ahead of this request.
        case traffic(before: RequestLedger.Owner, sentAt: Int)
    }

    /// Redis reads 16 KB of a connection in a turn, and a confirmed write takes further round trips.
    private static let answersNeeded = 8
    /// How long writes are assumed to be blocked each time one is seen waiting while reads are answered.
    private static let presumedPauseMilliseconds = 500

    private struct Suspect {
        let link: SharedLink
        let blockage: Blockage
        var answerCount = 0
    }

    private unowned let pool: UpstreamPool
    private var suspects: [Suspect] = []
    private var isAsking = false { didSet { pool.idle.isOneBorrowed = isAsking } }

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Finds out whether `link` has this blockage, unless that is under way.
    func examine(_ link: SharedLink, for blockage: Blockage) {
        guard pool.hasRoute, !suspects.contains(where: { $0.link === link }) else { return }
        suspects.removeAll(where: \.link.isGone)
        suspects.append(Suspect(link: link, blockage: blockage))
        guard !exchange(&isAsking, with: true) else { return }
        if let spare = pool.idle.takeAny() { return question().ask(on: spare) }
        if pool.links.open(carrying: SessionState(identity: link.state.identity), for: question()) == nil { end() }
    }

    private func question() -> ServerQuestion {
        ServerQuestion(CommandWriter.encode("PING")) { [unowned self] answered in
            if let link = answered?.link { serverAnswered(on: link) } else { end() }
        }
    }

    private func serverAnswered(on spare: UpstreamLink) {
        suspects.removeAll { $0.link.suspectedBlockage(now: pool.loop.nowMilliseconds) != $0.blockage }
        for index in suspects.indices { suspects[index].answerCount += 1 }
        let heldUp = suspects.filter { $0.answerCount >= Self.answersNeeded }
        suspects.removeAll { $0.answerCount >= Self.answersNeeded }
        if suspects.isEmpty {
            end()
            pool.idle.keep(spare)
        } else {
            question().ask(on: spare)
        }
        for suspect in heldUp { relieve(suspect.link, of: suspect.blockage) }
    }

    /// Moves the other clients to another link.
    private func relieve(_ link: SharedLink, of blockage: Blockage) {
        switch blockage {
        case .traffic: link.leaveToNextClient()
        case .command:
            link.retire()
            let isBehindWrite = link.handOverReads()
            if isBehindWrite, !pool.serverIsPaused { pool.context.serverPaused(pool, milliseconds: Self.presumedPauseMilliseconds) }
        }
        link.nextExaminationAt = pool.loop.nowMilliseconds + Self.presumedPauseMilliseconds
        pool.waiters.wake()
    }

    private func end() {
        suspects = []
        isAsking = false
    }
}
