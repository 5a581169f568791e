import Durability
import EventLoop

/// What the links of one pool on one loop need from the master's watch: whether writes may be sent, rounds of confirmation, and the fate of
/// lost links.
///
/// One round is asked for at a time, so the next one confirms all replies that have come meanwhile.
public final class WriteConfirmation: TurnEndWorker {
    /// A round costs far more than a batch, so it waits for up to this many more that are on their way.
    private static let postponementsMax = 3

    private unowned let pool: UpstreamPool
    private var postponements = 0
    private(set) var protection = Protection()
    /// The number of the next round, and whether anybody waits for it.
    private var (nextTicket, isWanted) = (1, false)
    private var isAsking = false
    private var isDue = false
    /// The links that wait for a round or a replica.
    private var waiting: [ObjectKey: ConfirmedLink] = [:]
    /// The links that have ended and wait for their marker, by ticket.
    private var settling: [Int: ConfirmedLink] = [:]
    private var lastSettlement = 0
    private lazy var sampler = OffsetSampler(pool)

    init(_ pool: UpstreamPool) { self.pool = pool }

    var holdMilliseconds: Int { protection.holdMilliseconds ?? pool.holdMilliseconds }

    /// Returns whether writes over a link of `generation` could be confirmed, or need not be.
    func hasReplica(_ generation: UInt64) -> Bool {
        !pool.settings.redis.writes.refusesWithoutReplica || protection.hasReplicaInStep && protection.generation == generation
    }

    /// Whether the master takes no writes at the moment, so that reads must not stand behind them.
    var holdsWrites: Bool {
        guard !protection.isCutOff else { return true }
        guard let route = pool.route else { return false }
        return pool.settings.confirmsWrites ? !hasReplica(route.generation) : lacksGoodReplicas(route.generation)
    }

    func lacksGoodReplicas(_ generation: UInt64) -> Bool { protection.lacksGoodReplicas && protection.generation == generation }

    /// Returns the number of a round that begins after this call.
    func ticket() -> Int {
        isWanted = true
        reconsider()
        return nextTicket
    }

    /// Asks for the round that is wanted at the end of this turn, unless it is postponed.
    func reconsider() { if isWanted, !isAsking, !exchange(&isDue, with: true) { pool.loop.atTurnEnd(self) } }

    public func turnEnds() {
        isDue = false
        guard isWanted, !isAsking else { return }
        if postponements < Self.postponementsMax, waiting.values.contains(where: \.expectsReplies) { postponements += 1 } else { askForRound() }
    }

    private func askForRound() {
        guard isWanted, !isAsking, let generation = pool.generation else { return }
        postponements = 0
        ask(.round(ticket: nextTicket, generation: generation))
        (nextTicket, isWanted, isAsking) = (nextTicket + 1, false, true)
    }

    func ask(_ request: ConfirmationRequest) { pool.context.events?.ask(request, about: pool) }

    func note(_ link: ConfirmedLink, isWaiting: Bool) { waiting[ObjectKey(link)] = isWaiting ? link : nil }

    func settle(_ link: ConfirmedLink, _ marker: Marker, linkID: Int?, generation: UInt64) {
        lastSettlement += 1
        settling[lastSettlement] = link
        ask(.settle(ticket: lastSettlement, marker, linkID: linkID, generation: generation))
    }

    /// Notes that all links are cut, so that no round for them is awaited.
    func fenced() { (isAsking, isWanted) = (false, false) }

    /// A link that outlasted the fence may have asked for a round of the former route, which the watch never answers.
    func routeOpened() {
        isAsking = false
        reconsider()
    }

    package func answered(_ answer: ConfirmationAnswer) {
        switch answer {
        case .protection(let next):
            let former: Protection = exchange(&protection, with: next)
            pool.noteHeldWrites()
            pool.sampler?.report()
            pool.sampler = next.wantsOffsets ? sampler : nil
            let hasOtherObstacle: Bool = former.lacksGoodReplicas != next.lacksGoodReplicas || former.isCutOff != next.isCutOff
            if hasOtherObstacle, next.isCutOff || !next.lacksGoodReplicas { pool.links.resumeWriting() }
            for link in Array(waiting.values) { link.proceed() }
            pool.waiters.wake()
        case .confirmed(let ticket, let generation):
            if ticket == nextTicket - 1 { isAsking = false }
            for link in Array(waiting.values) where link.generation == generation { link.confirmed(ticket) }
            turnEnds()
        case .settled(let ticket, let time): settling.removeValue(forKey: ticket)?.settled(time: time)
        }
    }

    var isIdle: Bool { waiting.isEmpty && settling.isEmpty }

    func sweep(now: Int) {
        askForRound()
        for link in Array(waiting.values) { link.sweep(now: now) }
        for (ticket, link) in settling where link.isOverdue(now: now) { settling.removeValue(forKey: ticket)?.settled(time: nil) }
    }
}
