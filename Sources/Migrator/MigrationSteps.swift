import Bytes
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
    private let otherPools: OtherPools
    private let placement: KeyPlacement
    private let options: MigrationOptions
    private lazy var sentinels = Result { try SentinelGroup(from) }
    private lazy var source = Result { try Source(from, sentinels.get(), endsOtherRun: options.goal == .abort) }
    private lazy var target = Result { try Target(to, placement, record) }
    private lazy var records = Result {
        try RunRecords(record, at: target.get(), processID: (try? source.get().processID) ?? sentinels.get()?.processID)
    }
    private lazy var former = Result { try FormerRun(source: source.get(), target: target.get(), records: records.get()) }
    private lazy var copy = Result { try LiveCopy(from: source.get(), to: target.get(), records.get(), options.budget) }
    private(set) var clients: ClientCheck?
    private var pause: LeasedPause?
    private(set) var hasBegunCopy = false
    private(set) var hasFoundUndoneCutover = false

    init(_ move: Settings.PlannedMove, _ settings: Settings, _ tls: TLSContexts, _ options: MigrationOptions) {
        record = MoveRecord(identity: move.identity)
        // An abort is most urgent when the source is gone.
        from = options.goal == .abort ? PoolConnector(move.source, tls).impatient : PoolConnector(move.source, tls)
        to = PoolConnector(move.target, tls)
        otherPools = OtherPools(move: move, settings: settings, tls: tls)
        placement = KeyPlacement(hashTag: move.route.hashTag, isStandalone: move.route.isStandalone)
        self.options = options
    }

    var lastRound: String { (try? copy.get().lastRound) ?? "" }
    var answeringReplicas: [Endpoint] { (try? OldReplicas.answering(beside: source.get())) ?? [] }

    func perform(_ step: MigrationRun.Step) throws -> MigrationRun.Outcome {
        switch step {
        case .inspectSource: return try source.get().isFenced ? .foundCutover : .done
        case .inspectTarget: hasFoundUndoneCutover = try former.get().removeUndoneCutover(needsEmptyTarget: options.goal != .abort)
        case .ruleOutFence: return try ruleOutFence()
        case .check: try check(source.get(), target.get(), records.get())
        case .copy: try copy.get().copyAll()
        case .verify: try copy.get().verifyAll()
        case .rehearse: return try rehearse()
        case .confirm:
            try clients?.examine()
            try clients?.requireNoRefusal()
        case .disarm: try sentinels.get()?.disarm()
        case .rearm: try sentinels.get()?.rearm()
        case .pause: return try beginPause() ? .done : .late
        case .drain: return try copy.get().round(recording: .complete, deadline: pause?.deadline ?? 0) ? .done : .late
        case .fence: return try pause?.fence() == true ? .done : .late
        case .resume: try resume()
        case .record: try recordMove(records.get())
        case .discard: try former.get().discardCopy()
        }
        return .done
    }

    private func check(_ source: Source, _ target: Target, _ records: RunRecords) throws {
        let preflight = Preflight(source: source, target: target)
        try preflight.check()
        if options.needsLastingFence { try preflight.requireConfigurationFile() }
        try former.get().discardCopy()
        try preflight.requireEmptyTarget()
        try FunctionCopier(source: source, target: target, records: records).requireNoNamesakes()
        Progress.say("from \(source.title) to \(target.keyOwners.map(\.endpoint.description).joined(separator: ", ")) of \(target.title)")
        let clients = try ClientCheck(source, target, records, otherPools, ignoring: options.ignored)
        self.clients = clients
        try clients.examine()
        Progress.say("instances of Mastergate that have this moves_to and will follow: \(clients.followerCount)")
        if options.goal == .cutover { try clients.requireNoRefusal() }
        for refusal in clients.refusals { Progress.say("warning: --cutover would refuse: \(refusal)") }
        try announce(source)
        if options.needsLastingFence, options.goal == .cutover { try preflight.rewriteConfigurationFile() }
        try records.write(.copying, source.stamp(placement))
        hasBegunCopy = true
    }

    private func announce(_ source: Source) throws {
        if try source.sentinels?.isDisarmed() == true {
            Progress.say("warning: a former run has left automatic failover off; `mastergate migrate --abort` switches it on")
        }
        Progress.say(options.goal == .cutover ? "after the copy, this run will:" : "this run changes nothing at the source; --cutover would:")
        if let sentinels = source.sentinels {
            Progress.say("  switch automatic failover off for good, by adding \(SentinelQuorum.surcharge) to the quorum at \(sentinels.addresses)")
        }
        Progress.say("  pause writes at \(source.link.endpoint) for at most \(options.budget.pauseMilliseconds) ms")
        let permanence = options.needsLastingFence ? "and rewrite its configuration file" : "at least until it restarts"
        Progress.say("  make that server refuse all reads and writes, \(permanence); its data stays")
        guard !source.replicas.isEmpty else { return }
        Progress.say(
            "  leave its replicas as they are, so that they answer with old data: \(source.replicas.map(\.description).joined(separator: ", "))")
    }

    /// A run records `complete` at every master before the fence, and it can record nothing more once this one has displaced it.
    private func ruleOutFence() throws -> MigrationRun.Outcome {
        guard let sentinels = try? sentinels.get() else { throw Obstacle("run again when the source answers") }
        let states = ((try? records.get().read()) ?? []).map { $0?.state }
        if states.contains(.moved) { return .foundCutover }
        try sentinels.excludeOtherRuns()
        let commands = try sentinels.rearmingCommands()
        guard !states.contains(.copying), !commands.isEmpty else { return .done }
        let doubt = "the pool \(to.pool.name) does not show that no run has fenced that master, so automatic failover stays off"
        throw Obstacle((["\(doubt); if no instance has moved its clients, remove moves_to from all, and send:"] + commands).joined(separator: "\n"))
    }

    private func rehearse() throws -> MigrationRun.Outcome {
        let startedAt = MonotonicClock.nowMilliseconds()
        let isConfirmed = try copy.get().round(recording: .copying, deadline: startedAt + options.budget.pauseMilliseconds)
        return .took(milliseconds: isConfirmed ? MonotonicClock.nowMilliseconds() - startedAt : .max)
    }

    private func beginPause() throws -> Bool {
        let next = try LeasedPause(source.get(), options.budget)
        // Disarming has taken time, whose changes need not prolong the pause.
        try copy.get().copyChanges()
        pause = next
        return try next.begin()
    }

    private func resume() throws {
        let ending = Result { try pause.take()?.end() }
        // The copy is no longer complete, whatever fence comes later. A target that is lost has been named by the step before.
        try? records.get().write(.copying, copy.get().stamp)
        try ending.get()
        Progress.say("the pause has ended without a cutover")
    }

    private func recordMove(_ records: RunRecords) throws {
        if hasBegunCopy {
            var evidence = MoveEvidence(source: .fenced(try copy.get().stamp), records: try records.read())
            // The last round has seen to that, and a search would make the clients wait.
            evidence.targetHasKeys = true
            guard MoveVerdict(evidence) != .nowhere else { throw try former.get().lostCopy }
            try records.write(.moved, evidence.source.stamp)
        } else {
            try former.get().completeCutover()
        }
        try records.removeLedger()
    }
}
