import Certificates
import EventLoop
import Logging
import Settings
import Watch

/// One change of the configuration. It is applied as a whole or not at all, apart from certificates and the file of tokens.
///
///     read ──▶ new sentinels answer ──▶ pools that lose their links are held, and answered ──▶ former processes have it ──▶ applied on every loop
///       └───────────┴──▶ refused
///
/// The former settings and watches stay in force during the wait, because confirmed writes need their watch to be answered.
final class Reload {
    struct Outcome {
        let isRefused: Bool
        /// The reasons for a refusal, the TLS files that cannot be used, and what a former process could not do.
        let problems: [String]
    }

    /// How long a reload waits for the new master of a paused pool to be found.
    private static let searchLimitMilliseconds = 2000

    private let control: ControlPlane
    private let done: (Outcome) -> Void
    private var tls: TLSContexts
    private var problems: [String] = []
    /// It ends with that process, so it is no finding of this one.
    private var problemOfFormerProcess: String?
    private var held: [WatchedPool] = []
    private var configuration: Configuration { control.configuration }
    private var log: Logger { control.log }

    init(_ control: ControlPlane, _ done: @escaping (Outcome) -> Void) {
        self.control = control
        self.done = done
        tls = control.tls
    }

    func begin() {
        ServiceNotification.reloading()
        do {
            let candidate = try configuration.read()
            problems = tls.reread(candidate.loaded.settings, log)
            // Without its TLS files a pool would be contacted in plain text.
            guard !tls.lacksTLS(of: candidate.loaded.settings) else { return refuse(problems) }
            // The files that were read before need not fit other servers.
            guard problems.isEmpty || control.pools.losingLinks(by: candidate.loaded.settings).isEmpty else { return refuse(problems) }
            control.pools.trySeeds(of: candidate.loaded.settings, tls) { [self] refusals in
                if refusals.isEmpty { checkOtherProcesses(for: candidate) } else { refuse(refusals) }
            }
        } catch {
            refuse(error.reasons)
        }
    }

    /// Applies the cutovers of `moves_to`. Former processes see those by themselves.
    func beginCutover() {
        let candidate = configuration.afterCutovers()
        holdPools(for: candidate) { [self] in
            configuration.adopt(candidate)
            control.settingsChanged(tls)
            releasePools()
        }
    }

    /// Refuses other servers unless the clients of every process will follow.
    private func checkOtherProcesses(for candidate: Configuration.Candidate) {
        let hasOthers = control.tenure.isShared || control.former.isRunning
        guard hasOthers, Destinations(control.settings).conflict(with: Destinations(candidate.loaded.settings)) else {
            return holdPools(for: candidate) { [self] in tellFormerProcess(of: candidate) }
        }
        guard !control.tenure.isShared else { return refuse(["servers and routes cannot change during an upgrade"]) }
        control.former.give(.check) { [self] answer in
            if let problem = answer.problem { return refuse([problem]) }
            holdPools(for: candidate) { [self] in tellFormerProcess(of: candidate) }
        }
    }

    private func holdPools(for candidate: Configuration.Candidate, then proceed: @escaping () -> Void) {
        held = control.pools.losingLinks(by: candidate.loaded.settings)
        for pool in held { pool.context.routes.facts.isReloading = true }
        tellWorkers(replaced: held)
        if !held.isEmpty { log.notice("commands wait for the reload", metadata: ["pools": "\(held.map(\.name).joined(separator: ","))"]) }
        // The commands that wait meanwhile need the rest of their time for the new master to be found.
        let limit = min(ControlPlane.quietLimitMilliseconds, control.settings.failover.holdMilliseconds / 2)
        control.awaitReplies(from: held, until: control.loop.nowMilliseconds + limit) { [self] owed in
            if owed > 0 { log.warning("the reload cuts off commands that the former servers have not answered", metadata: ["commands": "\(owed)"]) }
            proceed()
        }
    }

    private func tellFormerProcess(of candidate: Configuration.Candidate) {
        control.former.give(candidate.changedKeys.isEmpty ? .reread : .reload) { [self] answer in
            if let problem = answer.problem, !problems.contains(problem) {
                log.error("the reload may not apply to all clients", metadata: ["error": "\(problem)"])
                problems.append(problem)
                problemOfFormerProcess = problem
            }
            apply(candidate)
        }
    }

    private func tellWorkers(replaced: [WatchedPool]) {
        let indices = replaced.map(\.context.pool)
        for worker in control.workerMailboxes { worker.post { $0.reloadReplaces(indices) } }
    }

    private func apply(_ candidate: Configuration.Candidate) {
        let former = configuration.current
        configuration.adopt(candidate)
        publish()
        if candidate.changedKeys.isEmpty {
            log.notice("configuration read again: nothing has changed")
        } else {
            log.notice("configuration read again", metadata: ["changed": "\(candidate.changedKeys.joined(separator: ","))"])
        }
        configuration.logNewWarnings(to: log)
        if former.settings.pools.map(\.routes) != candidate.loaded.settings.pools.map(\.routes)
            || former.settings.listen != candidate.loaded.settings.listen
        {
            control.health.poolsWithCrossSlot = []
        }
        control.noteDocumentProblems(since: former.documentProblems)
        configuration.applyLogLevel()
        releasePools()
    }

    private func releasePools() {
        // The watches publish maps and cut links at the end of the turn, and that must come first.
        control.loop.atTurnEnd { [self] in
            for pool in held { pool.context.routes.facts.isReloading = false }
            tellWorkers(replaced: [])
            awaitPausedMasters()
        }
    }

    /// A `resume` may follow at once. Commands that have waited for longer than `failover.hold` would fail then, if there were no master yet.
    private func awaitPausedMasters() {
        let unknown: Polls.Count = { [control] counted in
            let paused = control.pools.current.map(\.watch).filter(\.topology.isPaused)
            counted(paused.count { $0.topology.availability != .serving || $0.finder?.cluster?.unownedSlots.isEmpty == false })
        }
        control.polls.awaitZero(until: control.loop.nowMilliseconds + Self.searchLimitMilliseconds, of: unknown) { [self] _ in
            end(isRefused: false)
        }
    }

    private func refuse(_ reasons: [String]) {
        configuration.noteRefusal()
        // Certificates are renewed and tokens revoked independently of the configuration, so they are read again even if it is refused.
        let haveTokensChanged = configuration.rereadTokens()
        tls = control.tls
        problems = reasons + tls.reread(control.settings, log).filter { !reasons.contains($0) }
        publish()
        if haveTokensChanged { log.notice("the file of tokens is read again") }
        for reason in reasons { log.error("the new configuration is refused; the current one stays in use", metadata: ["error": "\(reason)"]) }
        end(isRefused: true)
    }

    /// The workers get the settings before the log tells of them, so whoever acts on the log finds them in force.
    private func publish() {
        configuration.problemsOfReload = problems.filter { $0 != problemOfFormerProcess }
        control.settingsChanged(tls)
        for leg in tls.renewedLegs { log.notice("TLS files read again", metadata: ["leg": "\(leg)"]) }
    }

    private func end(isRefused: Bool) {
        control.awaitLoops { [self] in
            ServiceNotification.ready()
            done(Outcome(isRefused: isRefused, problems: problems))
        }
    }
}
