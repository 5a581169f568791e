import Certificates
import EventLoop
import Observability
import Sentinel
import Watch

/// The operator's commands from the admin port.
extension ControlPlane {
    /// How long a pause waits for the commands in flight to be answered.
    private static let quietLimitMilliseconds = 10_000
    /// How often they are counted meanwhile.
    private static let quietCheckMilliseconds = 10

    /// Moves the master of `pool` to a replica.
    func planFailover(_ pool: WatchedPool, _ done: @escaping (PlannedFailover.Outcome) -> Void) {
        pool.context.log.notice("an operator asks for a failover", metadata: ["master": "\(pool.name)"])
        pool.watch.failOver(done)
    }

    /// Holds back all commands for `pool`. Once those in flight are answered, or after a timeout, `done` receives the number still in
    /// flight.
    func pause(_ pool: WatchedPool, _ done: @escaping (Int) -> Void) {
        pool.context.log.notice("paused", metadata: ["master": "\(pool.name)"])
        pool.watch.pause(true)
        awaitQuiet(pool.context.pool, until: loop.nowMilliseconds + Self.quietLimitMilliseconds, done)
    }

    func resume(_ pool: WatchedPool) {
        pool.context.log.notice("resumed", metadata: ["master": "\(pool.name)"])
        pool.watch.pause(false)
    }

    /// Injects the faults of all services, or leaves them out. Returns the names of those that have any.
    func injectFaults(_ isOn: Bool) -> [String] {
        let pools = pools.current.filter { $0.watch.injectFaults(isOn) }.map(\.name)
        log.notice("faults", metadata: ["injected": "\(isOn)", "pools": "\(pools.joined(separator: ","))"])
        return pools
    }

    /// Reads the configuration and the TLS files again. Returns the problems; nil if there are none. The configuration is applied as a
    /// whole or not at all.
    ///
    /// - Parameter isRequested: whether someone says that the files are as they should be.
    func reload(isRequested: Bool = false) -> String? {
        let problem = rereadConfiguration()
        return isRequested && configuration.current.isInDoubt ? rereadConfiguration() : problem
    }

    private func rereadConfiguration() -> String? {
        ServiceNotification.reloading()
        defer { ServiceNotification.ready() }
        var renewed: (contexts: TLSContexts, problems: [String])?
        let (formerProblems, formerWarnings) = (configuration.current.documentProblems, Set(configuration.current.allWarnings))
        let outcome = configuration.reread { [tls, log] fresh in
            var contexts = tls
            let problems = contexts.reread(fresh, log)
            renewed = (contexts, problems)
            // Without its TLS files a pool would be contacted in plain text.
            return contexts.lacksTLS(of: fresh) ? problems : []
        }
        var problems: [String] = []
        if case .refused(let errors) = outcome {
            problems = errors
            // Certificates are renewed independently of the configuration, so they are read again even if it is refused.
            var contexts = tls
            renewed = (contexts, contexts.reread(settings, log))
        }
        // The workers get it before the log tells of it, so whoever acts on the log finds it in force.
        if let renewed { settingsChanged(renewed.contexts) }
        for leg in renewed?.contexts.renewedLegs ?? [] { log.notice("TLS files read again", metadata: ["leg": "\(leg)"]) }
        switch outcome {
        case .unchanged: log.notice("configuration read again: nothing has changed")
        case .changed(let keys):
            log.notice("configuration read again", metadata: ["changed": "\(keys.joined(separator: ","))"])
        case .refused(let errors):
            for error in errors { log.error("the new configuration is refused whole; the one in force stays", metadata: ["error": "\(error)"]) }
        }
        for warning in configuration.current.allWarnings where !formerWarnings.contains(warning) { log.warning("\(warning)") }
        noteDocumentProblems(since: formerProblems)
        if problems.isEmpty { configuration.applyLogLevel() }
        problems += renewed?.problems.filter { !problems.contains($0) } ?? []
        return problems.isEmpty ? nil : problems.joined(separator: "\n")
    }

    private func awaitQuiet(_ pool: Int, until deadline: Int, _ done: @escaping (Int) -> Void) {
        collectCounters(ofPool: pool) { [weak self] counters in
            guard let self else { return }
            guard counters.inFlightWhileHeld > 0, loop.nowMilliseconds < deadline else { return done(counters.inFlightWhileHeld) }
            lastQuietWait += 1
            quietWaits[lastQuietWait] = LoopTimer(loop, milliseconds: Self.quietCheckMilliseconds) { [unowned self, wait = lastQuietWait] in
                quietWaits[wait] = nil
                awaitQuiet(pool, until: deadline, done)
            }
        }
    }
}
