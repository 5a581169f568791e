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
    /// Within so many turns of Redis, the replies to moved reads show whether they are large.
    private static let answersBetweenMoves = 4
    /// How long writes are assumed to be blocked each time one is seen waiting while reads are answered.
    private static let presumedPauseMilliseconds = 500

    private struct Suspect {
        let link: SharedLink
        let blockage: Blockage
        var answerCount = 0
    }

    private unowned let pool: UpstreamPool
    private var suspects: [Suspect] = []
    private var moves = ReadMoves()
    private var answersUntilMove = 0
    private var isAsking = false { didSet { pool.idle.isOneBorrowed = isAsking } }

    init(_ pool: UpstreamPool) { self.pool = pool }

    /// Finds out whether `link` has this blockage, unless that is under way.
    func examine(_ link: SharedLink, for blockage: Blockage) {
        guard pool.hasRoute, !suspects.contains(where: { $0.link === link }) else { return }
        if case .traffic = blockage, moves.allowance(now: pool.loop.nowMilliseconds) == 0 { return }
        if !isAsking { moves.blockagesEnded() }
        suspects.removeAll(where: \.link.isGone)
        suspects.append(Suspect(link: link, blockage: blockage))
        guard !exchange(&isAsking, with: true) else { return }
        ask()
    }

    func sawLargeReplies(for owner: RequestLedger.Owner) { moves.sawLargeReplies(for: client(behind: owner), now: pool.loop.nowMilliseconds) }

    /// Behind routes or a cluster, a moved read is sent by its client's router.
    private func client(behind owner: RequestLedger.Owner) -> RequestLedger.Owner { pool.context.router(owner)?.client ?? owner }

    private func question() -> ServerQuestion {
        ServerQuestion(CommandWriter.encode("PING")) { [unowned self] answered in
            if let link = answered?.link { serverAnswered(on: link) } else { end() }
        }
    }

    private func serverAnswered(on spare: UpstreamLink) {
        suspects.removeAll { $0.link.suspectedBlockage(now: pool.loop.nowMilliseconds) != $0.blockage }
        for index in suspects.indices { suspects[index].answerCount += 1 }
        answersUntilMove = max(0, answersUntilMove - 1)
        let heldUp = suspects.filter { $0.answerCount >= Self.answersNeeded }
        guard !heldUp.isEmpty || suspects.isEmpty else { return question().ask(on: spare) }
        // The clients that move may need this very link.
        pool.idle.keep(spare)
        for suspect in heldUp where relieve(suspect.link, of: suspect.blockage) {
            suspects.removeAll { $0.link === suspect.link }
        }
        ask()
    }

    private func ask() {
        guard let identity = suspects.first?.link.state.identity else { return end() }
        if let spare = pool.idle.takeAny() { return question().ask(on: spare) }
        if pool.links.open(carrying: SessionState(identity: identity), for: question()) == nil { end() }
    }

    /// Moves other clients to another link. Returns false if more of them are to follow.
    private func relieve(_ link: SharedLink, of blockage: Blockage) -> Bool {
        let now = pool.loop.nowMilliseconds
        switch blockage {
        case .traffic:
            let allowance = moves.allowance(now: now)
            guard allowance > 0, answersUntilMove == 0 else { return allowance == 0 }
            guard let moved = link.leaveToNextClient(movingAtMost: allowance) else { return true }
            moves.clientsMoved(moved.map(client), now: now)
            answersUntilMove = moved.isEmpty ? 0 : Self.answersBetweenMoves
            pool.waiters.wake()
            guard moved.count < allowance else { return false }
        case .command:
            link.retire()
            let isBehindWrite = link.handOverReads()
            if isBehindWrite, !pool.writesWait { pool.context.serverPaused(pool, milliseconds: Self.presumedPauseMilliseconds) }
            pool.waiters.wake()
        }
        link.nextExaminationAt = now + Self.presumedPauseMilliseconds
        return true
    }

    private func end() {
        suspects = []
        isAsking = false
    }
}
