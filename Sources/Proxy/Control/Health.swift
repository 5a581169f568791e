import Checkup
import Diagnosis
import EventLoop
import Observability
import Servers
import Watch

/// Paces the checkups of a running instance, and provides its findings.
final class Health {
    private static let tickMilliseconds = 1000
    /// Servers that were started with Mastergate get this long to find each other.
    private static let firstRoundTick = 5
    private static let ticksPerRound = Pace.checkup / tickMilliseconds
    private static let roundsPerAudit = 6
    private static let roundsPerRetrial = 60
    /// How long a planned failover waits for its checkup.
    private static let patienceMilliseconds = 1000

    private static let auditedKinds: [FindingKind] = [
        .passwordRefused, .userMissing, .masterauth, .tlsReplication, .rightsMissing, .minReplicas, .fewReplicas, .keyEvents,
        .usersDiffer, .promotionRefused, .certificateEnds, .cannotConnect,
    ]

    private unowned let control: ControlPlane
    private var timer: LoopTimer?
    private(set) lazy var checkups: Checkups = Checkups(of: control.pools, isThorough: false) { [unowned self] in inspector }
    /// Since when there has been a critical finding without a break, in milliseconds since 1970.
    private(set) var criticalSince: Int?
    private var tick = 0
    private var log = FindingLog()
    private var readyLine = ReadyLine()
    private var isReviewDue: Bool = false
    /// By the index of the pool.
    private var droppedCopies: [Int] = []
    private var droppingPools: Set<Int> = []
    private var poolsWithWorkers: Set<Int> = []
    var poolsWithCrossSlot: Set<Int> = []

    init(_ control: ControlPlane) { self.control = control }

    var inspector: PoolInspector { PoolInspector(control.pools, moves: control.moves.watches) }

    var findings: [Finding] {
        let pools = control.pools.current.map { pool in
            var evidence = checkups.evidence(of: pool)
            evidence.dropsCopies = droppingPools.contains(pool.context.pool)
            evidence.hasWorkers = poolsWithWorkers.contains(pool.context.pool)
            return evidence
        }
        var process = ProcessEvidence()
        process.outage = Readiness.problemOfProcess(control)
        process.isDraining = control.isDraining
        process.refusedDocuments = control.documents?.refusals ?? []
        process.reloadProblems = control.configuration.problemsOfReload
        process.poolsWithCrossSlot = control.pools.current.filter { poolsWithCrossSlot.contains($0.context.pool) }.map(\.name)
        return Diagnosis.findings(pools, process: process)
    }

    func start() {
        let milliseconds = Pace.jittered(Self.tickMilliseconds, by: Chance.number())
        timer = LoopTimer(control.loop, milliseconds: milliseconds, repeating: true) { [unowned self] in timePassed() }
    }

    func stop() { timer = nil }

    /// A loop that begins to serve is the usual last step. Each tick covers the others, such as a late node of a cluster.
    ///
    /// Thousands of pools report together, and a review visits all of them. So there is one for each turn.
    func reviewReadiness() {
        guard !exchange(&isReviewDue, with: true) else { return }
        control.loop.atTurnEnd { [weak self] in
            guard let self else { return }
            isReviewDue = false
            readyLine.writeIfDue(control)
        }
    }

    /// Checks `pool` afresh, and passes on why a planned failover would end badly; nil if nothing says so.
    func vetFailover(of pool: WatchedPool, _ done: @escaping (Finding?) -> Void) {
        checkups.ask(pool, .audit, listsClients: true)
        let waiting: Polls.Count = { [checkups] in $0(checkups.isWaiting(for: pool) ? 1 : 0) }
        control.polls.awaitZero(until: control.loop.nowMilliseconds + Self.patienceMilliseconds, of: waiting) { [self] _ in
            let findings = Diagnosis.findings([checkups.evidence(of: pool, isFinal: true)])
            done(findings.first(where: FindingKind.spoilsFailover))
        }
    }

    private func timePassed() {
        tick += 1
        guard control.tenure != .retired else { return }
        reviewReadiness()
        let findings = findings
        criticalSince = findings.contains { $0.severity == .critical } ? criticalSince ?? MonotonicClock.wallMilliseconds() : nil
        guard tick >= Self.firstRoundTick || criticalSince != nil else { return }
        if tick >= Self.firstRoundTick { log.update(findings, control.log) }
        guard tick % Self.ticksPerRound == Self.firstRoundTick else {
            // In an outage, somebody reads the advice at once.
            let isUrgent: Bool = criticalSince != nil || tick.isMultiple(of: Self.firstRoundTick)
            for pool in control.pools.current where isUrgent && checkups.isOutdated(pool) { checkups.ask(pool, .vitals) }
            return
        }
        let round = tick / Self.ticksPerRound
        // A cure shows in the next round.
        let audited = Self.auditedKinds.map(\.rawValue)
        let awaitingCure = Set(findings.filter { $0.severity >= .warning && audited.contains($0.id) }.map(\.pool))
        for pool in control.pools.current {
            let isAuditDue = round.isMultiple(of: Self.roundsPerAudit) || awaitingCure.contains(pool.name)
            checkups.ask(pool, round.isMultiple(of: Self.roundsPerRetrial) ? .everything : isAuditDue ? .audit : .vitals)
        }
        control.collectCounters { [weak self] counters in
            self?.noteDroppedCopies(counters.pools.map(\.mirrorDropped))
            self?.poolsWithWorkers = Set(counters.pools.indices.filter { counters.pools[$0].blockingPops > 0 })
        }
    }

    private func noteDroppedCopies(_ counts: [Int]) {
        droppingPools = Set(counts.indices.filter { counts[$0] > droppedCopies.dropFirst($0).first ?? 0 })
        droppedCopies = counts
    }
}
