import Forwarding
import RESP

/// Tells a shared link that one command holds up from a server that is slow for everybody. Such a command is a long script, or a write during a
/// CLIENT PAUSE that did not come through the proxy. On a direct connection, other clients would not wait for it.
///
/// No clock decides. Redis serves all of its connections in each turn, so a link is held up only if it stays silent while the server answers
/// several questions, one after the other, on another link.
final class BlockageProbe {
    /// Redis reads 16 KB of a connection in a turn, and a confirmed write takes further round trips.
    private static let answersNeeded = 8
    /// How long writes are assumed to be blocked each time one is seen waiting while reads are answered.
    private static let presumedPauseMilliseconds = 500

    private struct Suspect {
        let link: SharedLink
        let silentSince: Int
        var answerCount = 0
    }

    private unowned let pool: UpstreamPool
    private var suspects: [Suspect] = []
    private var isAsking = false { didSet { pool.idle.isOneBorrowed = isAsking } }

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Finds out why `link` is silent, unless that is under way.
    func examine(_ link: SharedLink) {
        guard pool.hasRoute, !suspects.contains(where: { $0.link === link }) else { return }
        suspects.removeAll(where: \.link.isGone)
        suspects.append(Suspect(link: link, silentSince: link.waitingSince))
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
        suspects.removeAll { $0.link.waitingSince != $0.silentSince || !$0.link.mayBeHeldUp(now: pool.loop.nowMilliseconds) }
        for index in suspects.indices { suspects[index].answerCount += 1 }
        let heldUp = suspects.filter { $0.answerCount >= Self.answersNeeded }
        suspects.removeAll { $0.answerCount >= Self.answersNeeded }
        if suspects.isEmpty {
            end()
            pool.idle.keep(spare)
        } else {
            question().ask(on: spare)
        }
        for suspect in heldUp { relieve(suspect.link) }
    }

    /// Moves the other clients to another link.
    private func relieve(_ link: SharedLink) {
        link.retire()
        let isBehindWrite = link.handOverReads()
        if isBehindWrite, !pool.serverIsPaused { pool.context.serverPaused(pool, milliseconds: Self.presumedPauseMilliseconds) }
        link.nextExaminationAt = pool.loop.nowMilliseconds + Self.presumedPauseMilliseconds
        pool.waiters.wake()
    }

    private func end() {
        suspects = []
        isAsking = false
    }
}
