import Observability
import Servers

/// Finds what holds up a pool's commands now, from what the watch knows at every moment.
struct ServiceRules {
    static let loadingCure = "wait; INFO persistence shows the progress"
    static let saveCure = "free its disk or correct the rights to its dir, then run `BGSAVE` there"
    /// For an election that takes a second round.
    private static let holdMarginSeconds = 8

    let pool: PoolEvidence
    let list: FindingList

    func apply() {
        checkAvailability()
        if let cluster = pool.cluster { check(cluster) }
        if pool.topology.isPaused { list.add(.paused, .warning, "paused", cure: "run `mastergate resume`") }
        if pool.dropsCopies {
            list.add(
                .mirrorStuck, .warning, "the mirror does not keep up, so copies of commands are dropped",
                cure: "restore the mirror's server or mirror fewer commands, then copy the data again")
        }
        pool.writes.forEach(check)
        if let rescue = pool.rescue { check(rescue) }
        checkHold()
    }

    private func checkHold() {
        guard !pool.isOnlyMirror, let needed = FailoverForecast(pool).failoverMilliseconds, pool.holdMilliseconds < needed else { return }
        let seconds = FailoverForecast.seconds(needed)
        let timer = pool.cluster == nil ? "the sentinels' down-after-milliseconds" : "cluster-node-timeout"
        // Whoever turns the hold off wants commands to fail at once.
        list.add(
            .shortHold, pool.holdMilliseconds == 0 ? .notice : .warning,
            "a failover takes about \(seconds) s, which is longer than failover.hold, so commands will be refused meanwhile",
            cure: "set `failover.hold: \(seconds + Self.holdMarginSeconds)s`, or lower \(timer), "
                + "at the price that shorter stalls cause a failover, which can lose writes")
    }

    private func checkAvailability() {
        let master = pool.topology.master?.endpoint.description ?? ""
        if let problem = pool.moveProblem {
            list.add(
                .moveStuck, pool.outage == nil ? .warning : .critical, problem,
                cure: "restore the target pool if it does not answer; then run `mastergate migrate` with --cutover or --abort")
        }
        if pool.cluster == nil, pool.outage == nil || pool.topology.masterState == .loading {
            check(pool.topology.masterState, of: master, called: "the master")
        }
    }

    private func check(_ state: ServerState, of server: String, called name: String, detail: String = "") {
        let problem = "\(name) \(state.problem ?? "")\(detail)"
        switch state {
        case .loading: list.add(.loading, .critical, at: server, problem, cure: Self.loadingCure)
        case .refusingWrites: list.add(.saveFailed, .critical, at: server, problem, cure: Self.saveCure)
        case .slow: list.add(.slowMaster, .warning, at: server, problem, cure: "look at its slow commands and its CPU; `SCRIPT KILL` ends a script")
        case .healthy, .unknown, .unreachable, .stranger: break
        }
    }

    private func check(_ cluster: ClusterState) {
        guard pool.outage == nil else { return }
        if cluster.unservedSlotCount > 0, let problem = cluster.problem {
            list.add(.slotsUnserved, .critical, problem, cure: DeadMasterAdvice(pool: pool, list: list).cure(ofUnserved: cluster))
        }
        for shard in cluster.shards {
            guard let state = [ServerState.loading, .refusingWrites, .slow].first(where: { $0.name == shard.state }) else { continue }
            check(state, of: shard.address, called: shard.address, detail: " (slots \(ClusterState.text(shard.slots)))")
        }
    }

    private func check(_ rescue: RescueOutcome) {
        let fate = rescue.obstacle.map { "lacks writes, and was not replaced: \($0)" } ?? "was replaced, to keep the last writes"
        let advice = rescue.obstacle == nil ? "after a crash, nothing is left to do" : "check what your applications have lost"
        list.add(
            .staleMaster, .notice, at: rescue.master, "\(rescue.master) \(fate) (failover.empty_master)",
            cure: "\(advice); \(RescueOutcome.restoreHint)")
    }

    private func check(_ laggard: WriteFacts.Laggard, of master: String) {
        let cause = laggard.callsItselfMaster ? "calls itself a master" : "does not acknowledge them, and may be about to be promoted"
        let deciders = pool.cluster == nil ? "sentinels" : "other masters"
        let cure =
            laggard.callsItselfMaster
            ? "if you have taken it out, stop its process; if it is being promoted, wait for the failover"
            : "restore its connection to the master, or that of most \(deciders) to the master and to Mastergate"
        list.add(
            .writesStalled, .critical, at: laggard.address, "writes to \(master) stand still: the replica \(laggard.address) \(cause)", cure: cure)
    }

    private func check(_ writes: WriteFacts) {
        for laggard in writes.laggards { check(laggard, of: writes.master) }
        if let problem = writes.problem {
            let areRefused = writes.replicasInStep.isEmpty && pool.settings.redis.writes.refusesWithoutReplica
            list.add(
                .writesUnprotected, areRefused ? .critical : .warning, at: writes.master, problem,
                cure: "start a replica that can be promoted, or set writes.confirm: none")
        }
        for concern in writes.concerns where writes.problem == nil || concern.isFault {
            list.add(
                .confirmationLimited, concern.isFault ? .warning : .notice, at: writes.master,
                "confirmed writes to \(writes.master): \(concern.text)", cure: concern.cure)
        }
    }
}
