import Diagnosis
import Observability
import Upstream
import Watch

/// Whether the process can do its work, and if not, why.
enum Readiness {
    /// Returns why the process is not ready; nil if as many pools are usable as the setting `readiness` demands.
    ///
    /// - Parameter holding: for a load balancer, the indexes of pools that count as usable. Routes have no master, so only those named count.
    static func problem(_ control: ControlPlane, holding: Set<Int>? = nil) -> String? {
        if let problem = problemOfProcess(control) { return problem }
        let pools: [WatchedPool] = control.pools.current.filter { $0.settings.routes.isEmpty || holding?.contains($0.context.pool) ?? true }
        let problems: [String] = problems(control, holding: holding ?? [])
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

    private static func problems(_ control: ControlPlane, holding: Set<Int> = []) -> [String] {
        let judged: [WatchedPool] = control.pools.current.filter { !holding.contains($0.context.pool) }
        return judged.compactMap { pool in problem(of: pool, control).map { "\(pool.name): \($0)" } }
    }

    /// Passes to `done` the indexes of the pools that have lost their master, and whose commands still wait for the next one. Routes are
    /// among them while they serve or hold, also if only replicas answer.
    ///
    /// The worker loops count the time of a hold, so the first of them is asked, which is never dormant.
    static func findHoldingPools(_ control: ControlPlane, _ done: @escaping (Set<Int>) -> Void) {
        let lacking: [Int] = control.pools.current.filter { control.health.inspector.lackOfMaster(in: $0) != nil }.map(\.context.pool)
        guard !lacking.isEmpty, let first = control.workerMailboxes.first else { return done([]) }
        let routes: [Int] = control.pools.current.filter { !$0.settings.routes.isEmpty }.map(\.context.pool)
        let question: @Sendable (Worker) -> [Int] = { worker in
            let pools = worker.context.pools
            return (lacking + routes).filter { pools.indices.contains($0) && pools[$0].servesOrHolds }
        }
        control.ask([first], question) { done(Set($0.joined())) }
    }

    /// Returns what a process or pool that is ready says of itself.
    static func text(despite findings: [Finding]) -> String { Diagnosis.headline(findings).map { "ready, but degraded: \($0)" } ?? "ready" }
}
