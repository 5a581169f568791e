/// The order of the steps of one `mastergate migrate`, and what is undone when a step fails.
///
///     inspectSource ─▶ rearm ─▶ inspectTarget ─▶ check ─▶ copy ─▶ verify ─▶ rehearse ─▶ confirm ─▶ disarm ─▶ pause ─▶ drain ─▶ fence ─▶ record
///        │ fenced                 │ --abort                                    ▲                               └─ late or failed ─┘
///        ├─▶ record               └─▶ discard                                  └───────────── rearm ◀── resume ◀───────┘
///        │ --abort, and no answer
///        └─▶ ruleOutFence ─▶ rearm
///
/// The fence is the only decision. Before it the source has all data, and after it the target has, wherever the process dies.
package struct MigrationRun: ~Copyable {
    package enum Goal: CaseIterable, Sendable { case rehearsal, cutover, abort }

    package enum Step: Equatable, Sendable {
        /// Excludes other runs from the source and its sentinels, and looks for the fence.
        case inspectSource
        /// Excludes other runs from the target, and deals with the record of a cutover that the source has outlived.
        case inspectTarget
        /// Lets the target's record show that no run has fenced the source, which does not answer.
        case ruleOutFence
        case check, copy, verify
        /// Copies what has changed, and measures how long that takes.
        case rehearse
        /// Asks again whether the clients will work at the target, because some may have come during the copy.
        case confirm
        /// Switches the sentinels' automatic failover off or on.
        case disarm, rearm
        /// Begins or ends the pause of the source's writes.
        case pause, resume
        /// Copies the last changes, which the target's replicas confirm.
        case drain
        /// Ends the source's service, if the pause has lasted until now.
        case fence
        /// Tells the target that it has taken over.
        case record
        /// Removes the copy from the target.
        case discard

        /// Whether the source's writes or its failover may be held up after it, and the run can still turn back.
        package var holdsUpSource: Bool { self == .disarm || self == .pause || self == .drain }
    }

    package enum Outcome: Equatable, Sendable {
        case done
        /// An inspection has found that the cutover has happened.
        case foundCutover
        case took(milliseconds: Int)
        /// The pause has ended too early. The source is not fenced.
        case late
        case failed(String)
    }

    package enum Ending: Equatable, Sendable {
        case rehearsed(pauseMilliseconds: Int)
        case moved, aborted, tooLateToAbort
        /// The sentinels can replace a source that does not answer, for this reason. The copy stays, as it may be the only one.
        case rearmed(String)
        /// The changes cannot be copied within the pause.
        case tooSlow
        /// This run has not fenced the source.
        case failed(String)
        /// The source is or may be fenced, so the sentinels stay disarmed.
        case unfinished(String)
    }

    package enum Action: Equatable, Sendable {
        case perform(Step)
        case end(Ending)
    }

    private static let roundsMax = 12
    private static let attemptsMax = 3
    /// One short round may be luck.
    private static let shortRoundsMin = 2

    private let goal: Goal
    private let budget: PauseBudget
    private var roundCount = 0
    private var shortRounds: [Int] = []
    private var attemptCount = 0
    /// Why the run ends once the pause and the disarming are undone.
    private var failure: String?
    /// Why the source does not answer an abort.
    private var absence: String?
    package private(set) var action = Action.perform(.inspectSource)

    package init(_ goal: Goal, _ budget: PauseBudget) {
        self.goal = goal
        self.budget = budget
    }

    package mutating func stepEnded(_ outcome: Outcome) {
        guard case .perform(let step) = action else { preconditionFailure("Cannot end a step when the run is over") }
        switch outcome {
        case .done: action = successor(of: step)
        case .foundCutover where goal == .abort: action = .end(.tooLateToAbort)
        case .foundCutover: action = .perform(.record)
        case .took(let milliseconds): action = roundEnded(after: milliseconds)
        case .late: action = .perform(.resume)
        case .failed(let reason): action = recovery(from: step, reason)
        }
    }

    private func successor(of step: Step) -> Action {
        switch step {
        case .inspectSource: .perform(goal == .rehearsal ? .inspectTarget : .rearm)
        case .inspectTarget: .perform(goal == .abort ? .discard : .check)
        case .ruleOutFence: .perform(.rearm)
        case .check: .perform(.copy)
        case .copy: .perform(.verify)
        case .verify: .perform(.rehearse)
        case .rehearse: preconditionFailure("Cannot end a rehearsal without its duration")
        case .confirm: .perform(.disarm)
        case .disarm: .perform(.pause)
        case .pause: .perform(.drain)
        case .drain: .perform(.fence)
        case .fence: .perform(.record)
        case .resume: .perform(.rearm)
        case .rearm: actionAfterRearming
        case .record: .end(.moved)
        case .discard: .end(.aborted)
        }
    }

    private var actionAfterRearming: Action {
        if let failure { return .end(.failed(failure)) }
        if let absence { return .end(.rearmed(absence)) }
        if attemptCount == 0 { return .perform(.inspectTarget) }
        return attemptCount < Self.attemptsMax ? .perform(.rehearse) : .end(.tooSlow)
    }

    private mutating func roundEnded(after milliseconds: Int) -> Action {
        roundCount += 1
        shortRounds = milliseconds <= budget.roundMilliseconds ? shortRounds + [milliseconds] : []
        guard shortRounds.count >= Self.shortRoundsMin else { return roundCount < Self.roundsMax ? .perform(.rehearse) : .end(.tooSlow) }
        guard goal == .cutover else { return .end(.rehearsed(pauseMilliseconds: shortRounds.reduce(1, max))) }
        roundCount = 0
        shortRounds = []
        attemptCount += 1
        return .perform(.confirm)
    }

    private mutating func recovery(from step: Step, _ reason: String) -> Action {
        switch step {
        case .inspectSource where goal == .abort:
            absence = reason
            return .perform(.ruleOutFence)
        case .record where attemptCount == 0: return .end(.failed(reason))
        case .fence, .record: return .end(.unfinished(reason))
        case .pause, .drain:
            failure = reason
            return .perform(.resume)
        case .disarm, .resume:
            failure = failure ?? reason
            return .perform(.rearm)
        default: return .end(.failed((failure ?? absence).map { "\($0)\n\(reason)" } ?? reason))
        }
    }
}
