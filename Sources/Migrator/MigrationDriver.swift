import Certificates
import EventLoop
import Migration
import Settings

/// Runs one migration to its end, and tells the operator what to do next.
package struct MigrationDriver {
    private let move: Settings.PlannedMove
    private let goal: MigrationRun.Goal
    private let budget: PauseBudget
    private let steps: MigrationSteps

    /// - Throws: ``IOError`` with the TLS file that cannot be used.
    package init(_ move: Settings.PlannedMove, _ settings: Settings, _ goal: MigrationRun.Goal, _ budget: PauseBudget, needsLastingFence: Bool)
        throws(IOError)
    {
        self.move = move
        self.goal = goal
        self.budget = budget
        // The keys of the listeners are not needed, and need not be readable.
        var upstreamOnly = settings
        upstreamOnly.listen.tls = nil
        upstreamOnly.http.tls = nil
        steps = MigrationSteps(move, try TLSContexts(upstreamOnly), goal, budget, needsLastingFence: needsLastingFence)
    }

    /// Returns whether the goal was reached.
    package func run() -> Bool {
        SystemLimits.ignoreBrokenPipes()
        var run = MigrationRun(goal, budget)
        while true {
            switch run.action {
            case .perform(let step): run.stepEnded(outcome(of: step))
            case .end(let ending): return report(ending)
            }
        }
    }

    private func outcome(of step: MigrationRun.Step) -> MigrationRun.Outcome {
        // Until then a signal may simply end the process. From then on, that would leave automatic failover off.
        if step.holdsUpSource { TerminationSignals.block() }
        do {
            let outcome = try steps.perform(step)
            let canTurnBack = step.holdsUpSource || step == .rehearse
            return canTurnBack && TerminationSignals.arrived(withinMilliseconds: 0) ? .failed("interrupted") : outcome
        } catch {
            return .failed("\(error)")
        }
    }

    private func report(_ ending: MigrationRun.Ending) -> Bool {
        let source = move.source.name
        let target = move.target.name
        let leftover = steps.hasBegunCopy ? "\nwhat it has copied stays in the pool \(target) until the next run, or --abort" : ""
        switch ending {
        case .rehearsed(let milliseconds):
            Progress.say("expected pause: \(milliseconds) ms")
            Progress.say("the copy stays in the pool \(target): --cutover replaces it and moves the clients, --abort removes it")
        case .moved:
            if !steps.hasBegunCopy { Progress.say("a former run has made the cutover, so this one has copied nothing") }
            Progress.say("moved: the pool \(target) serves the clients of \(source)")
            Progress.say("now stop the old servers and sentinels for good, and put \(target) in the place of \(source) in the configuration")
            Progress.say("when no instance has moves_to any more, remove the record: \(steps.record.removal.joined(separator: " "))")
        case .aborted: Progress.say("aborted: the pool \(source) serves as before, and \(target) has no copy")
        case .tooLateToAbort: return fail("the cutover has happened, and \(target) may have newer writes than \(source); it cannot be aborted")
        case .tooSlow:
            return fail(
                "the changes cannot be copied within a pause of \(budget.pauseMilliseconds) ms: \(steps.lastRound); "
                    + "allow a longer --pause, or run at a quieter time\(leftover)")
        case .failed(let reason): return fail("\(reason)\nthis run has moved no client\(leftover)")
        case .unfinished(let reason): return fail("\(reason)\nthe cutover may have happened; run --cutover again, which finds out and completes it")
        }
        return true
    }

    private func fail(_ message: String) -> Bool {
        StandardStreams.writeError("migrate: \(message)\n")
        return false
    }
}
