import Observability
import Sentinel
import Servers
import Settings

/// Finds what holds up a pool's commands now, from what the watch knows at every moment.
struct ServiceRules {
    static let loadingFix: Fix = [.run("INFO persistence", after: "Wait. To see the progress, ask the server for")]
    static let saveFix: Fix = ["Free the server's disk, or correct the permissions of its dir.", .runThere("BGSAVE")]
    /// A longer failover than this is more likely forgotten than chosen.
    private static let forgottenMilliseconds: Int = 15 * 60_000
    /// For an election that takes a second round.
    private static let holdMarginSeconds = 8

    let pool: PoolEvidence
    let list: FindingList

    func apply() {
        checkTimers()
        checkAvailability()
        if let cluster = pool.cluster { check(cluster) }
        if pool.topology.isPaused { list.add(.paused, .warning, "paused", fix: [.run(pool.command("resume"))]) }
        if pool.dropsCopies {
            list.add(
                .mirrorStuck, .warning, "the mirror does not keep up, so copies of commands are dropped",
                fix: [
                    "Restore the mirror's server, or mirror fewer commands.", "Copy the data again, because the mirror lacks the dropped commands.",
                ])
        }
        checkIsolation()
        pool.writes.forEach(check)
        if let rescue = pool.rescue { check(rescue) }
    }

    private func checkIsolation() {
        guard let master = pool.topology.master?.endpoint, !pool.topology.lostReplicas.isEmpty else { return }
        let replicas: String = CountText.list(pool.topology.lostReplicas.map(\.description))
        list.add(
            .writesStalled, .critical, at: "\(master)",
            "writes to \(master) stand still: it is cut off from \(replicas) and from most sentinels, which may replace it",
            fix: [
                "Restore the network to the sentinels, or start them.",
                "If their machines are dead, set `sentinel.on_quorum_loss: serve` and reload. If they are only cut off, that loses writes.",
            ])
    }

    private func checkTimers() {
        guard !pool.isOnlyMirror, let needed = FailoverForecast(pool).failoverMilliseconds else { return }
        let seconds = FailoverForecast.seconds(needed)
        let timer = pool.cluster == nil ? "the sentinels' down-after-milliseconds" : "cluster-node-timeout"
        // A longer hold would only hide that no client waits so long.
        if needed > NoticingTime.mostMilliseconds {
            let lower: [Fix.Step] =
                pool.cluster == nil
                ? [
                    .run(
                        "SENTINEL SET \(pool.settings.masterName) down-after-milliseconds 5000",
                        after: "Unless a restore is under way, go to each sentinel and run")
                ]
                : [.run("CONFIG SET cluster-node-timeout 15000", after: "Unless a restore is under way, go to each node and run"), .keepSetting]
            list.add(
                .slowFailover, needed > Self.forgottenMilliseconds ? .warning : .notice,
                "a dead master is replaced only after \(DurationText.text(needed)), because of \(timer)", fix: Fix(lower))
        }
        guard pool.holdMilliseconds < needed, !Settings.Failover.isMeantToBeShort(holdMilliseconds: pool.holdMilliseconds) else { return }
        list.add(
            .shortHold, .warning,
            "a failover takes about \(seconds) s, which is longer than failover.hold, so commands will be refused meanwhile", lacking: [.shortTimer],
            fix: [
                "Set `failover.hold: \(seconds + Self.holdMarginSeconds)s`, if the timeout of every client library exceeds that hold.",
                "If clients cannot wait so long, lower \(timer) instead. The price is that shorter stalls cause a failover, which can lose writes.",
            ])
    }

    private func checkAvailability() {
        let master = pool.topology.master?.endpoint.description ?? ""
        if let problem = pool.moveProblem {
            list.add(
                .moveStuck, pool.outage == nil ? .warning : .critical, problem,
                fix: [
                    "If it does not answer, restore the target pool.", .run("mastergate migrate --cutover", after: "To finish the migration, run"),
                    .run("mastergate migrate --abort", after: "To give it up instead, run"),
                ])
        }
        if pool.cluster == nil, pool.outage == nil || pool.topology.masterState == .loading {
            check(pool.topology.masterState, of: master, called: "the master")
        }
    }

    private func check(_ state: ServerState, of server: String, called name: String, detail: String = "") {
        let problem = "\(name) \(state.problem ?? "")\(detail)"
        switch state {
        case .loading: list.add(.loading, .critical, at: server, problem, fix: Self.loadingFix)
        case .refusingWrites: list.add(.saveFailed, .critical, at: server, problem, fix: Self.saveFix)
        case .slow:
            let fix: Fix = [
                "Look at the server's slow commands and its CPU.", .run("SCRIPT KILL", after: "If a script keeps it busy, end the script with"),
            ]
            list.add(.slowMaster, .warning, at: server, problem, fix: fix)
        case .healthy, .unknown, .unreachable, .refusing, .stranger: break
        }
    }

    private func check(_ cluster: ClusterState) {
        guard pool.outage == nil else { return }
        if cluster.unservedSlotCount > 0, let problem = cluster.problem {
            list.add(.slotsUnserved, .critical, problem, lacking: [.contact], fix: DeadMasterAdvice(pool: pool, list: list).fix(ofUnserved: cluster))
        }
        for shard in cluster.shards {
            guard let state = [ServerState.loading, .refusingWrites, .slow].first(where: { $0.name == shard.state }) else { continue }
            check(state, of: shard.address, called: shard.address, detail: " (slots \(ClusterState.text(shard.slots)))")
        }
    }

    private func check(_ rescue: RescueOutcome) {
        let fate = rescue.obstacle.map { "lacks writes, and was not replaced: \($0)" } ?? "was replaced, to keep the last writes"
        let advice: Fix.Step = rescue.obstacle == nil ? "After a crash, nothing is left to do." : "Check what your applications have lost."
        list.add(
            .staleMaster, .notice, at: rescue.master, "\(rescue.master) \(fate) (failover.empty_master)",
            fix: [
                advice, .run(pool.command("allow-restore"), after: "If you meant to restore a backup, begin again. Before you stop the master, run"),
            ])
    }

    private func check(_ laggard: WriteFacts.Laggard, of master: String) {
        let cause = laggard.callsItselfMaster ? "calls itself a master" : "does not acknowledge them, and may be about to be promoted"
        let deciders = pool.cluster == nil ? "sentinels" : "other masters"
        let fix: Fix =
            laggard.callsItselfMaster
            ? ["If you have taken the replica out, stop its process.", "If it is being promoted, wait for the failover."]
            : [
                "Restore the replica's connection to the master.",
                "If the replica is gone, restore the connections of most \(deciders) to the master and to Mastergate.",
            ]
        list.add(
            .writesStalled, .critical, at: laggard.address, "writes to \(master) stand still: the replica \(laggard.address) \(cause)",
            lacking: pool.outage == nil ? [] : [.master], fix: fix)
    }

    private func check(_ writes: WriteFacts) {
        for laggard in writes.laggards { check(laggard, of: writes.master) }
        if let problem = writes.problem {
            let areRefused = writes.replicasInStep.isEmpty && pool.settings.redis.writes.refusesWithoutReplica
            list.add(
                .writesUnprotected, areRefused ? .critical : .warning, at: writes.master, problem,
                lacking: (pool.outage == nil ? [] : [.master]) + [.replicas(of: writes.master)],
                fix: Fix(["Start a replica that can be promoted."], fallback: areRefused && pool.outage == nil ? [.acceptWithoutReplica] : []))
        }
        for concern in writes.concerns where writes.problem == nil || concern.isFault {
            list.add(
                .confirmationLimited, concern.isFault ? .warning : .notice, at: writes.master,
                "confirmed writes to \(writes.master): \(concern.text)",
                lacking: (pool.outage == nil ? [] : [.master]) + (concern.fix == .grantRights ? [.rights] : []), fix: concern.fix)
        }
    }
}
