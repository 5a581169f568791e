import Diagnosis
import Observability
import Watch

/// Whether the process can do its work, and if not, why.
enum Readiness {
    /// Returns why the process is not ready; nil if as many pools are usable as the setting `readiness` demands.
    static func problem(_ control: ControlPlane) -> String? {
        if let problem = problemOfProcess(control) { return problem }
        let (pools, problems) = (control.pools.current, problems(control))
        let isReady = control.settings.needsAllPools ? problems.isEmpty : problems.count < pools.count
        return isReady ? nil : problems.joined(separator: "; ")
    }

    /// Returns why no pool is of use to clients; nil if some may be.
    static func problemOfProcess(_ control: ControlPlane) -> String? {
        if control.isDraining { return "draining" }
        let (loaded, documents) = (control.configuration.current, control.documents)
        guard loaded.awaitsDocuments || loaded.isClosedByDocuments && documents?.refusals.isEmpty == false else { return nil }
        return (["the documents of Kubernetes are unknown, so nobody is let in"] + (documents?.troubles ?? [])).joined(separator: "; ")
    }

    /// Returns why `pool` cannot be used; nil if it can.
    static func problem(of pool: WatchedPool, _ control: ControlPlane) -> String? { control.health.inspector.outage(of: pool) }

    static func areAllPoolsUsable(_ control: ControlPlane) -> Bool { problemOfProcess(control) == nil && problems(control).isEmpty }

    private static func problems(_ control: ControlPlane) -> [String] {
        control.pools.current.compactMap { pool in problem(of: pool, control).map { "\(pool.name): \($0)" } }
    }

    /// Returns what a process or pool that is ready says of itself.
    static func text(despite findings: [Finding]) -> String { Diagnosis.headline(findings).map { "ready, but degraded: \($0)" } ?? "ready" }
}
