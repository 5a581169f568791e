import Forwarding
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
    static func problem(of pool: WatchedPool, _ control: ControlPlane) -> String? {
        let routes = pool.context.routes
        if routes.holds.contains(.move) { return control.moves.problem(of: pool) ?? Hold.move.reason }
        if case .unavailable(let reason) = pool.watch.topology.availability { return reason }
        let masterProblem = pool.watch.masterProblem.map { "the master \($0)" }
        if pool.watch.topology.masterState == .loading { return masterProblem }
        if !routes.isOpen, routes.holds != [.pause] { return "the master is being changed" }
        if let cluster = pool.watch.cluster {
            // At the start, slots have no master only until it is heard.
            guard cluster.isComplete || cluster.unownedSlots.isEmpty else { return "not all nodes have answered yet" }
            guard cluster.shards.contains(where: \.isAnswering) else {
                return "no master of the cluster answers" + (cluster.problem.map { ": \($0)" } ?? "")
            }
        }
        if !pool.watch.isAnswering { return masterProblem }
        return control.pools.areLinksRefused(of: pool) ? "Redis refuses the links of clients: see \(pool.context.linkCredentials)" : nil
    }

    static func areAllPoolsUsable(_ control: ControlPlane) -> Bool { problemOfProcess(control) == nil && problems(control).isEmpty }

    private static func problems(_ control: ControlPlane) -> [String] {
        control.pools.current.compactMap { pool in problem(of: pool, control).map { "\(pool.name): \($0)" } }
    }

    /// Names a master whose replicas are all gone or cut off; nil if there is none. Where nobody has set up replicas, none are missed.
    private static func lackOfReplicas(of pool: WatchedPool, _ nodes: [NodeFacts]) -> String? {
        let replicas = pool.watch.knownReplicas ?? []
        guard !replicas.isEmpty || pool.failovers.contains(where: { $0.newMaster != nil }) else { return nil }
        let servers = nodes.filter { $0.pool == pool.name && $0.master != nil }
        let isLinked = { (address: String) in !servers.contains { $0.address == address && $0.isCutOff } }
        // For a moment after a failover, the sentinels have no connection to the replicas.
        let hasReplica = replicas.contains { $0.isOnline && isLinked($0.address) } || servers.contains { $0.isAnswering && !$0.isCutOff }
        let bare =
            pool.watch.cluster.map { $0.shards.first { !$0.replicas.contains { $0.isAnswering && isLinked($0.address) } }?.address }
            ?? (hasReplica ? nil : pool.watch.topology.master?.endpoint.description)
        return bare.map { "\($0) has no replica left" }
    }

    /// Returns what is wrong although the process is ready; nil if nothing is.
    ///
    /// - Parameter nodes: what the servers say, if they have been asked.
    static func degradation(_ control: ControlPlane, _ nodes: [NodeFacts]? = nil) -> String? {
        let ofPools = control.pools.current.compactMap { pool in
            (problem(of: pool, control) ?? degradation(of: pool, control) ?? nodes.flatMap { lackOfReplicas(of: pool, $0) }).map {
                "\(pool.name): \($0)"
            }
        }
        let problems = ofPools + (control.documents?.refusals ?? [])
        return problems.isEmpty ? nil : problems.joined(separator: "; ")
    }

    private static func degradation(of pool: WatchedPool, _ control: ControlPlane) -> String? {
        if let problem = pool.watch.masterProblem { return "the master \(problem)" }
        if let problem = pool.watch.cluster?.problem ?? control.pools.writeFacts(of: pool).compactMap(\.problem).first { return problem }
        if pool.watch.topology.isPaused { return "paused" }
        if let problem = control.moves.problem(of: pool) { return problem }
        return pool.settings.source == .sentinels && !pool.watch.topology.hasQuorum
            ? "no majority of sentinels answers" : pool.watch.topology.failoverObstacle
    }
}
