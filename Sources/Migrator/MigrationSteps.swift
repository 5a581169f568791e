import Certificates
import EventLoop
import Migration
import Sentinel
import Settings

/// Carries out the steps that a ``MigrationRun`` asks for. Each part is made by the first step that needs it.
final class MigrationSteps {
    let record: MoveRecord
    private let from: PoolConnector
    private let to: PoolConnector
    private let placement: KeyPlacement
    private let goal: MigrationRun.Goal
    private let budget: PauseBudget
    private let needsLastingFence: Bool
    private lazy var source = Result { try Source(from, endsOtherRun: goal == .abort) }
    private lazy var target = Result { try Target(to, placement, record) }
    private lazy var copy = Result { try LiveCopy(from: source.get(), to: target.get(), budget) }
    private var pause: LeasedPause?
    private(set) var hasBegunCopy = false

    init(_ move: Settings.PlannedMove, _ tls: TLSContexts, _ goal: MigrationRun.Goal, _ budget: PauseBudget, needsLastingFence: Bool) {
        record = MoveRecord(identity: move.identity)
        from = PoolConnector(pool: move.source, tls: tls[pool: move.source.name])
        to = PoolConnector(pool: move.target, tls: tls[pool: move.target.name])
        placement = KeyPlacement(hashTag: move.route.hashTag, isStandalone: move.route.isStandalone)
        self.goal = goal
        self.budget = budget
        self.needsLastingFence = needsLastingFence
    }

    var lastRound: String { (try? copy.get().lastRound) ?? "" }

    func perform(_ step: MigrationRun.Step) throws -> MigrationRun.Outcome {
        switch step {
        case .inspectSource: return try source.get().isFenced ? .foundCutover : .done
        case .inspectTarget: return try target.get().readRecords().contains(.moved) ? .foundCutover : .done
        case .check: try check(source.get(), target.get())
        case .copy: try copy.get().copyAll()
        case .verify: try copy.get().verifyAll()
        case .rehearse: return try rehearse()
        case .disarm: try source.get().sentinels?.disarm()
        case .rearm: try source.get().sentinels?.rearm()
        case .pause: return try beginPause() ? .done : .late
        case .drain: return try copy.get().round(recording: .complete, deadline: pause?.deadline ?? 0) ? .done : .late
        case .fence: return try pause?.fence() == true ? .done : .late
        case .resume:
            try pause.take()?.end()
            Progress.say("the pause has ended without a cutover")
        case .record: try recordMove(target.get())
        case .discard: try discard(source.get(), target.get())
        }
        return .done
    }

    private func check(_ source: Source, _ target: Target) throws {
        let preflight = Preflight(source: source, target: target)
        try preflight.check()
        if needsLastingFence { try preflight.requireConfigurationFile() }
        try discard(source, target)
        try preflight.requireEmptyTarget()
        try FunctionCopier(from: source, to: target).requireNoNamesakes()
        try announce(source, target)
        if needsLastingFence, goal == .cutover { try preflight.rewriteConfigurationFile() }
        try target.writeRecords(.copying)
        hasBegunCopy = true
    }

    private func announce(_ source: Source, _ target: Target) throws {
        Progress.say("from \(source.title) to \(target.keyOwners.map(\.endpoint.description).joined(separator: ", ")) of \(target.title)")
        let followerCount = try target.masters[0].otherClients(named: record.followerName).count
        Progress.say("instances of Mastergate that have this moves_to and will follow: \(followerCount)")
        if followerCount == 0 { Progress.say("warning: after a cutover, an instance serves no client of this pool until it has moves_to") }
        if try source.sentinels?.isDisarmed() == true {
            Progress.say("warning: a former run has left automatic failover off; `mastergate migrate --abort` switches it on")
        }
        Progress.say(goal == .cutover ? "after the copy, this run will:" : "this run changes nothing at the source; --cutover would:")
        if let sentinels = source.sentinels {
            Progress.say("  switch automatic failover off for good, by adding \(SentinelQuorum.surcharge) to the quorum at \(sentinels.addresses)")
        }
        Progress.say("  pause writes at \(source.link.endpoint) for at most \(budget.pauseMilliseconds) ms")
        let permanence = needsLastingFence ? "and rewrite its configuration file" : "at least until it restarts"
        Progress.say("  make that server refuse all reads and writes, \(permanence); its data stays")
    }

    private func rehearse() throws -> MigrationRun.Outcome {
        let startedAt = MonotonicClock.nowMilliseconds()
        let isConfirmed = try copy.get().round(recording: .copying, deadline: startedAt + budget.pauseMilliseconds)
        return .took(milliseconds: isConfirmed ? MonotonicClock.nowMilliseconds() - startedAt : .max)
    }

    private func beginPause() throws -> Bool {
        let next = try LeasedPause(source.get(), budget)
        // Disarming has taken time, whose changes need not prolong the pause.
        try copy.get().copyChanges()
        pause = next
        return try next.begin()
    }

    private func recordMove(_ target: Target) throws {
        guard MoveVerdict(isSourceFenced: true, records: try target.readRecords(), haveAllAnswered: true) != .nowhere else {
            throw Obstacle("the source is fenced, but \(target.title) has no complete copy; correct moves_to, or lift the fence by REPLICAOF NO ONE")
        }
        try target.writeRecords(.moved)
    }

    /// Removes what a former run has copied. Without its record, the target's keys are somebody else's.
    private func discard(_ source: Source, _ target: Target) throws {
        guard try target.readRecords().contains(where: { $0 != nil }) else { return }
        Progress.say("removing the copy of a former run from \(target.title)")
        try target.removeKeys(afterEachPage: source.keepAlive)
        try FunctionCopier(from: source, to: target).removeCopies()
        try target.removeRecords()
    }
}
