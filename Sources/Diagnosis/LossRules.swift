import Observability
import Sentinel

/// Words what ``Survival`` finds for the loss of each server and of each machine.
struct LossRules {
    let pool: PoolEvidence
    let list: FindingList

    private var survival: Survival { Survival(pool: pool) }

    func apply() {
        let masters = survival.groups.map(\.master.address) + (survival.silentMaster.map { [$0] } ?? [])
        var explained: [Survival.Failure] = []
        for server in masters + survival.groups.flatMap(\.replicas).map(\.address) {
            let failures = survival.failures(losing: [server])
            for failure in failures { note(failure, losing: server) }
            explained += failures
        }
        guard pool.failsOver, pool.outage == nil, !survival.groups.isEmpty else { return }
        checkMachines(beyond: explained)
    }

    private func note(_ failure: Survival.Failure, losing lost: String) {
        switch failure {
        case .noSuccessor(let master): noteNoSuccessor(of: master)
        case .noElection(let votes, let known, let needed):
            if pool.cluster == nil { noteNoElection(votes: votes, known: known, needed: needed) } else { noteFewMasters(known) }
        case .lateElection(let milliseconds): list.add(.shortHold, .warning, Self.lateness(milliseconds), cure: timerCure)
        case .tooFewReplicas(let server, let left): noteTooFewReplicas(at: server, left: left)
        case .unconfirmed(let master) where master == lost:
            list.add(
                .fewReplicas, .warning, at: master, "if \(master) dies, no replica is left to confirm writes, so they will be refused",
                cure: "add a second replica, or set `writes.without_replica: accept`")
        // The loss of the master shows the first too, and the second takes the loss of a sentinel.
        case .unconfirmed, .noMajority: break
        }
    }

    private func noteNoElection(votes: Int, known: Int, needed: Int) {
        guard needed > known else {
            guard pool.topology.hasQuorum else { return }
            return list.add(
                .noQuorum, .warning, FailoverObstacle.tooFewVotes(answering: votes, known: known, needed: needed).description,
                cure: pool.idleSentinels.isEmpty
                    ? "start the missing sentinels; \(SentinelRules.peerLoginCure)" : "let every sentinel monitor \(pool.settings.masterName)")
        }
        // More sentinels may run than know each other. With a lower quorum, each part would promote a replica by itself.
        list.add(
            .noQuorum, .warning, "the quorum is \(needed), but the sentinels number only \(known)",
            cure: "start more sentinels; \(SentinelRules.peerLoginCure), and that no two have the same `sentinel myid`, as copies of one file do")
    }

    /// A cluster that has lost masters already is reported by its slots.
    private func noteFewMasters(_ count: Int) {
        guard count < 3, pool.outage == nil, pool.cluster?.unownedSlots.isEmpty == true else { return }
        list.add(
            .fewVoters, .warning, "with fewer than three masters, the cluster has no majority to replace one",
            cure: "spread the slots over at least three masters")
    }

    private func noteNoSuccessor(of master: String) {
        if master == survival.silentMaster, let promotion = pool.forcedPromotion {
            return list.add(
                .noReplica, .warning, at: master, "the replicas have been without \(master) for too long for the sentinels to promote one",
                cure: "if that master is dead, \(promotion.advice)")
        }
        guard let group = survival.groups.first(where: { $0.master.address == master }) else {
            return list.add(
                .noReplica, .warning, at: master, "the sentinels reach no replica of \(master) that may be promoted",
                cure: "give a replica that has the data a replica-priority above 0, the sentinels' auth-user and auth-pass, and a network to them; "
                    + "do not start an empty replica now: the sentinels could promote it")
        }
        if group.replicas.contains(where: \.follows) {
            let setting = pool.cluster == nil ? "replica-priority 100" : "cluster-replica-no-failover no"
            list.add(.noReplica, .warning, at: master, "no replica of \(master) may be promoted", cure: "run `CONFIG SET \(setting)` at a replica")
        } else if pool.settings.source == .sentinels, group.replicas.isEmpty, let followers = group.master.vitals?.replicas, !followers.isEmpty {
            list.add(
                .noReplica, .warning, at: master, "\(master) has the replicas \(followers.joined(separator: ", ")), but the sentinels know none",
                cure: "if the replicas announce names, set resolve-hostnames yes at each sentinel, and see that it can resolve them; "
                    + "otherwise check the sentinels' auth-user and auth-pass; a sentinel finds a new replica within 10 s")
        } else {
            list.add(
                .noReplica, .warning, at: master, "\(master) has no replica left to take over",
                cure: "start a replica of that master; if one runs, its log says why it does not follow")
        }
    }

    private func noteTooFewReplicas(at server: String, left: Int) {
        // A planned failover leaves one more, since the former master follows.
        let failsAnyway = pool.servers.contains { $0.address == server && $0.replicaCountMin > left + 1 }
        let isMaster = pool.groups.contains { $0.master.address == server }
        // ServerRules reports a master that refuses writes already.
        if failsAnyway, isMaster { return }
        let event = isMaster ? "if a replica of \(server) dies" : "whenever \(server) takes over\(failsAnyway ? "" : " from a dead master")"
        list.add(
            failsAnyway ? .minReplicas : .fewReplicas, .warning, at: server,
            "\(event), \(isMaster ? "that master" : "it") will refuse writes: fewer replicas are left than its min-replicas-to-write",
            cure: "add replicas, or run `CONFIG SET min-replicas-to-write \(left)` there, \(Caution.fewerCopies)")
    }

    /// - Parameter explained: the failures that the loss of a single server causes already.
    private func checkMachines(beyond explained: [Survival.Failure]) {
        let layout = MachineLayout(pool)
        guard !layout.isOneMachine else {
            return list.add(
                .oneMachine, .notice, "all members run on one machine, so only the loss of a process is survived",
                cure: "for production, spread the servers\(pool.cluster == nil ? " and sentinels" : "") over three machines")
        }
        if let doubt = layout.doubt {
            list.add(
                .notChecked, .unchecked, "the loss of a machine is not checked: \(doubt)",
                cure: "see that no machine or zone has a master with all its replicas, or so many \(voters) that the rest cannot elect a master")
        }
        if survival.groups.contains(where: { survival.unlistedReplicaCount(of: $0) > 0 }) {
            list.add(
                .notChecked, .unchecked, "replicas that the sentinels do not list are not checked",
                cure: "set replica-announced yes at each replica, and give sentinel.user +sentinel|replicas")
        }
        guard layout.members.count > 1 else { return }
        for (machine, members) in layout.members.sorted(by: { $0.key < $1.key }) where members.count > 1 {
            for failure in survival.failures(losing: members) where !explained.contains(where: { Self.areAlike($0, failure) }) {
                let (consequence, cure) = words(for: failure)
                list.add(.machineLoss, .warning, at: machine, "if the machine \(machine) is lost, \(consequence)", cure: cure)
            }
        }
    }

    private var voters: String { pool.cluster == nil ? "sentinels" : "masters" }

    private static func areAlike(_ first: Survival.Failure, _ second: Survival.Failure) -> Bool {
        switch (first, second) {
        case (.noElection, .noElection), (.lateElection, .lateElection): true
        case (.tooFewReplicas(let one, _), .tooFewReplicas(let other, _)): one == other
        default: first == second
        }
    }

    private func words(for failure: Survival.Failure) -> (consequence: String, cure: String) {
        let addReplica = "add a replica on another machine"
        switch failure {
        case .noSuccessor(let master): return ("no replica is left to take over from \(master)", addReplica)
        case .tooFewReplicas(let server, _): return ("\(server) refuses writes: too few replicas are left for its min-replicas-to-write", addReplica)
        case .unconfirmed(let master): return ("no replica is left to confirm the writes of \(master) or its successor", addReplica)
        case .lateElection(let milliseconds): return (Self.lateness(milliseconds), timerCure)
        case .noMajority: return ("writes fail, because no majority of the sentinels is left", "give three sentinels a machine each")
        case .noElection(let votes, let known, let needed):
            return (
                "no failover comes: \(votes) of the \(known) \(voters) \(votes == 1 ? "is" : "are") left, and \(needed) must vote",
                electionCure(votes, known)
            )
        }
    }

    private static func lateness(_ milliseconds: Int) -> String {
        "a quorum of the sentinels notices the master's death only after \(FailoverForecast.seconds(milliseconds)) s, which is longer than commands wait"
    }

    private var timerCure: String { "give all sentinels the same down-after-milliseconds" }

    private func electionCure(_ votes: Int, _ known: Int) -> String {
        guard pool.cluster == nil else { return "spread the masters over three machines, with `CLUSTER FAILOVER` at replicas on other machines" }
        let majority = known / 2 + 1
        // A majority is safe as a quorum, provided that the sentinels all know each other.
        guard votes >= majority, known >= pool.reports.count else { return "give at least three sentinels a machine each, with a majority as quorum" }
        return "run `SENTINEL SET \(pool.settings.masterName) quorum \(majority)` at each sentinel"
    }
}
