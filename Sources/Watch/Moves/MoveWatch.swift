import Bytes
import EventLoop
import Forwarding
import Logging
import Migration
import Settings

/// Looks out for the cutover of one `moves_to`: for the fence at the source, and for the record at the target.
///
/// A master that is new to this instance may be a leftover of the old servers, so it gets no command until the target has denied the move.
/// After the move, the watch only restores a record that gets lost.
package final class MoveWatch {
    package let move: Settings.PlannedMove
    /// The pool and the services' copies of it; empty after the move.
    private let sources: [WatchedPool]
    private let target: WatchedPool
    private let placement: KeyPlacement
    private let moved: () -> Void
    private lazy var records = TargetRecords(target, MoveRecord(identity: move.identity), hasArrived: sources.isEmpty) { [unowned self] in decide() }
    private lazy var servers = sources.first.map { SourceServers($0, placement) { [unowned self] in sourceChanged($0) } }
    private var search: TargetKeySearch?
    /// The cutover that the target has on record, and whether it has turned out to be outdated.
    private var cutover: (stamp: SourceStamp?, isOutdated: Bool)?
    private var lostMaster: Endpoint?
    private var timer: LoopTimer?
    private var loggedProblem: String?
    package private(set) var hasMoved: Bool

    package init(_ move: Settings.PlannedMove, sources: [WatchedPool], target: WatchedPool, moved: @escaping () -> Void) {
        self.move = move
        self.sources = sources
        self.target = target
        self.moved = moved
        placement = KeyPlacement(hashTag: move.route.hashTag, isStandalone: move.route.isStandalone)
        hasMoved = sources.isEmpty
        for routes in sources.map(\.context.routes) {
            routes.masterChanged = { [weak self] in self?.askTargetAnew() }
            // The master in use is not new to this instance.
            if routes.facts.move == .unneeded { routes.facts.move = .granted(term: routes.term) }
        }
        let interval = move.source.redis.probeIntervalMilliseconds
        timer = LoopTimer(target.context.loop, milliseconds: interval, repeating: true) { [unowned self] in ask() }
        ask()
    }

    /// Why this instance cannot tell where the clients belong, or doubts the target; nil if all is well.
    package var problem: String? {
        guard !hasMoved else { return nil }
        switch verdict {
        case .nowhere: return "a migration has fenced the master, but the pool \(target.name) has no complete copy; check moves_to"
        case .sourceDespiteRecord:
            return "the pool \(target.name) has the record of a cutover that was undone, so the clients stay with \(move.source.name); "
                + "remove that record by `mastergate migrate --abort`"
        default:
            return (records.problem ?? search?.problem).map {
                "the record of moves_to in the pool \(target.name) is out of reach (\($0)); make that pool reachable, or remove moves_to"
            }
        }
    }

    package func stop() {
        timer = nil
        records.close()
        servers?.close()
        search.take()?.close()
        for source in sources { source.context.routes.masterChanged = nil }
    }

    package func ask() {
        if search?.problem != nil { search = nil }
        records.read()
        servers?.ask()
    }

    /// The clients wait until the target has answered.
    func askTargetAnew() {
        withdrawClearance()
        search.take()?.close()
        records.forgetAnswers()
        records.read()
    }

    private var verdict: MoveVerdict { MoveVerdict(evidence) }

    private var evidence: MoveEvidence {
        var evidence = MoveEvidence(source: servers?.state ?? .absent, records: records.entries)
        evidence.haveAllAnswered = records.haveAllAnswered
        evidence.targetHasKeys = search?.hasKeys
        // A fence, a restart or another master would have ended the clearance.
        let isInUse = sources.first.map(\.context.routes).map { $0.hasPlace && $0.facts.move == .granted(term: $0.term) } ?? false
        evidence.hasSourceOutlivedRecord = cutover?.isOutdated == true || isInUse && evidence.source.isServing
        return evidence
    }

    private func sourceChanged(_ event: SourceServers.Event) {
        records.subject = servers?.state.stamp?.subject ?? records.subject
        switch event {
        case .answered(let server): if lostMaster == server { lostMaster = nil }
        case .fenced(let server):
            if lostMaster == server { lostMaster = nil }
            askTargetAnew()
        case .disconnected(let server):
            // A master that restarts from a fresh configuration file has no fence.
            let isInUse = sources.first?.context.replication.master == server
            if isInUse, exchange(&lostMaster, with: server) != server { askTargetAnew() }
        case .overdue: break
        }
        // A verdict may change the pools, which must not happen while their servers report.
        target.context.loop.atTurnEnd { [self] in if timer != nil, !hasMoved { decide() } }
    }

    private func withdrawClearance() { for source in sources { source.context.routes.facts.move = .pending } }

    private func grantClearance() { for routes in sources.map(\.context.routes) { routes.facts.move = .granted(term: routes.term) } }

    private func releaseHeldReplies() {
        for replication in sources.map(\.context.replication) where replication.master.flatMap({ servers?.isFenced($0) }) == true {
            replication.dataMoved()
        }
    }

    private func recordMove() { if !target.context.isReadOnly { records.writeMoved() } }

    /// What was known before a cutover came on record says nothing about it.
    private func noteCutover() {
        guard let recorded = evidence.recordedCutover else {
            if records.haveAllAnswered { cutover = nil }
            return
        }
        if let cutover, cutover.stamp == recorded.stamp { return }
        cutover = (recorded.stamp, isOutdated: false)
        search.take()?.close()
        servers?.askAfresh()
    }

    private func decide() {
        if !hasMoved { noteCutover() }
        let verdict = verdict
        if verdict == .target { releaseHeldReplies() }
        guard !hasMoved else { return recordMove() }
        let problem = problem
        if exchange(&loggedProblem, with: problem) == nil, let problem { sources.first?.context.log.warning("\(problem)") }
        switch verdict {
        case .source: grantClearance()
        case .sourceDespiteRecord:
            cutover?.isOutdated = true
            grantClearance()
        case .targetOnceRecorded: recordMove()
        case .target where !records.isMoveUnderOwnName && !target.context.isReadOnly: recordMove()
        case .target:
            hasMoved = true
            withdrawClearance()
            ask()
            moved()
        case .unknownUntilSearched where search == nil && records.haveAllAnswered:
            search = TargetKeySearch(target, masters: records.masters, placement) { [unowned self] in decide() }
        case .unknown, .unknownUntilSearched, .nowhere: break
        }
    }

    /// Starts a watch for each of `moves`.
    package static func all(_ moves: [Settings.PlannedMove], among pools: [WatchedPool], moved: @escaping (Settings.PlannedMove) -> Void)
        -> [MoveWatch]
    {
        moves.compactMap { move in
            guard let target = pools.first(where: { $0.name == move.target.name }) else { return nil }
            return MoveWatch(move, sources: pools.filter { $0.settings.move?.origin == move.source.name }, target: target) { moved(move) }
        }
    }
}
