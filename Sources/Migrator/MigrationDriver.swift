import Certificates
import EventLoop
import Migration
import Settings

/// Runs one migration to its end, and tells the operator what to do next.
package struct MigrationDriver {
    private let move: Settings.PlannedMove
    private let loaded: LoadedSettings
    private let options: MigrationOptions
    private let steps: MigrationSteps

    /// - Throws: ``IOError`` with the TLS file that cannot be used.
    package init(_ move: Settings.PlannedMove, _ loaded: LoadedSettings, _ options: MigrationOptions) throws(IOError) {
        self.move = move
        self.loaded = loaded
        self.options = options
        // The keys of the listeners are not needed, and need not be readable.
        var upstreamOnly = loaded.settings
        upstreamOnly.listen.tls = nil
        upstreamOnly.http.tls = nil
        steps = MigrationSteps(move, loaded.settings, try TLSContexts(upstreamOnly), options)
    }

    /// Returns whether the goal was reached.
    package func run() -> Bool {
        SystemLimits.ignoreBrokenPipes()
        var run = MigrationRun(options.goal, options.budget)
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
            let canTurnBack = step.holdsUpSource || step == .rehearse || step == .confirm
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
            let yes = steps.clients?.hasDoubts == true ? "yes, unless a warning above applies to them" : "yes"
            Progress.say("clients will work after the cutover: \(steps.clients?.objections.isEmpty == true ? yes : "no, see the warnings")")
            Progress.say("expected pause: \(milliseconds) ms")
            Progress.say("the copy stays in the pool \(target): --cutover replaces it and moves the clients, --abort removes it")
        case .moved: adviseAfterCutover()
        case .aborted where steps.hasFoundUndoneCutover:
            Progress.say("aborted: the pool \(source) serves as before; the keys of \(target) stay, because clients may have written to them")
        case .aborted: Progress.say("aborted: the pool \(source) serves as before, and \(target) has no copy")
        case .rearmed(let absence):
            Progress.say("automatic failover is on, but the master does not answer: \(absence)")
            Progress.say("any copy stays in the pool \(target); run --abort again when \(source) has a master")
        case .tooLateToAbort:
            return fail(
                "the cutover has happened, and \(target) may have newer writes than \(source); it cannot be aborted\n"
                    + "to go back without those writes, remove moves_to from every instance, send REPLICAOF NO ONE to the old master, and run this again"
            )
        case .tooSlow:
            return fail(
                "the changes cannot be copied within a pause of \(options.budget.pauseMilliseconds) ms: \(steps.lastRound); "
                    + "allow a longer --pause, or run at a quieter time\(leftover)")
        case .failed(let reason): return fail("\(reason)\nthis run has moved no client\(leftover)")
        case .unfinished(let reason): return fail("\(reason)\nthe cutover may have happened; run --cutover again, which finds out and completes it")
        }
        return true
    }

    private func adviseAfterCutover() {
        if !steps.hasBegunCopy { Progress.say("a former run has made the cutover, so this one has copied nothing") }
        Progress.say("moved: the pool \(move.target.name) serves the clients of \(move.source.name)")
        Progress.say("now stop the old servers\(move.source.source == .sentinels ? " and sentinels" : "") for good")
        let replicas = steps.answeringReplicas.map(\.description).joined(separator: ", ")
        if !replicas.isEmpty { Progress.say("warning: until then these old replicas answer reads with old data: \(replicas)") }
        let edit = MovedConfiguration(loaded, after: move)
        Progress.say("then remove \(edit.removals.joined(separator: " and ")) from the configuration, and write these routes; keep all other lines:")
        for line in edit.yaml { Progress.say("  \(line)") }
        for note in edit.notes { Progress.say(note) }
        Progress.say("when no instance has moves_to any more, remove the record: \(steps.record.removal.joined(separator: " "))")
    }

    private func fail(_ message: String) -> Bool {
        StandardStreams.writeError("migrate: \(message)\n")
        return false
    }
}
