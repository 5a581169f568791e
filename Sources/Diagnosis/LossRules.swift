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
        // The loss of a replica that does not follow changes nothing, and the sentinels can list hundreds.
        for server in masters + survival.groups.flatMap(\.replicas).filter(\.follows).map(\.address) {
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
        case .lateElection(let milliseconds): list.add(.shortHold, .warning, Self.lateness(milliseconds), fix: [Self.timerStep])
        case .tooFewReplicas(let server, let left): noteTooFewReplicas(at: server, left: left)
        case .unconfirmed(let master) where master == lost:
            list.add(
                .fewReplicas, .warning, at: master, "if \(master) dies, no replica is left to confirm writes, so they will be refused",
                lacking: [.replicas(of: master)], fix: Fix(["Add a second replica."], fallback: [.acceptWithoutReplica]))
        // The loss of the master shows the first too, and the others take the loss of a sentinel.
        case .unconfirmed, .noMajority, .cutOff: break
        }
    }

    private func noteNoElection(votes: Int, known: Int, needed: Int) {
        guard needed > known else {
            guard pool.topology.hasQuorum else { return }
            return list.add(
                .noQuorum, .warning, FailoverObstacle.tooFewVotes(answering: votes, known: known, needed: needed).description,
                lacking: [.sentinels],
                fix: pool.idleSentinels.isEmpty
                    ? ["Start the missing sentinels.", .checkPeerLogin] : ["Let every sentinel monitor \(pool.settings.masterName)."])
        }
        // More sentinels may run than know each other. With a lower quorum, each part would promote a replica by itself.
        list.add(
            .noQuorum, .warning, "the quorum is \(needed), but the sentinels number only \(known)",
            lacking: [.sentinels],
            fix: ["Start more sentinels.", .checkPeerLogin, "Check that no two sentinels have the same `sentinel myid`, as copies of one file do."])
    }

    /// A cluster that has lost masters already is reported by its slots.
    private func noteFewMasters(_ count: Int) {
        guard count < 3, pool.outage == nil, pool.cluster?.unownedSlots.isEmpty == true else { return }
        list.add(
            .fewVoters, .warning, "with fewer than three masters, the cluster has no majority to replace one",
            fix: ["Spread the slots over at least three masters."])
    }

    private func noteNoSuccessor(of master: String) {
        if master == survival.silentMaster, pool.forcedPromotion != nil {
            return list.add(
                .noReplica, .warning, at: master, "the replicas have been without \(master) for too long for the sentinels to promote one",
                lacking: [.master], fix: Fix(DeadMasterAdvice(pool: pool, list: list).promotion(if: "\(master) is dead")))
        }
        guard let group = survival.groups.first(where: { $0.master.address == master }) else {
            return list.add(
                .noReplica, .warning, at: master, "the sentinels reach no replica of \(master) that may be promoted",
                lacking: [.contactWith(master)],
                fix: [
                    "Check that a replica with the data has a replica-priority above 0.",
                    "Check that this replica accepts the user and the password that the sentinels have as auth-user and auth-pass.",
                    "Restore the network from the sentinels to that replica.",
                    "Do not start an empty replica now, because the sentinels could promote it.",
                ])
        }
        if group.replicas.contains(where: \.follows) {
            let setting = pool.cluster == nil ? "replica-priority 100" : "cluster-replica-no-failover no"
            list.add(
                .noReplica, .warning, at: master, "no replica of \(master) may be promoted",
                fix: [.run("CONFIG SET \(setting)", after: "At a replica of \(master), run"), .keepSetting])
        } else if pool.settings.source == .sentinels, group.replicas.isEmpty, let followers = group.master.vitals?.replicas, !followers.isEmpty {
            list.add(
                .noReplica, .warning, at: master, "\(master) has the replicas \(followers.joined(separator: ", ")), but the sentinels know none",
                lacking: [.sight],
                fix: [
                    "If the replicas are new, wait 10 s, in which the sentinels find them.",
                    "If the replicas announce names, set resolve-hostnames yes at each sentinel, and check that it can resolve them.",
                    "Otherwise check the sentinels' auth-user and auth-pass.",
                ])
        } else {
            list.add(
                .noReplica, .warning, at: master, "\(master) has no replica left to take over", lacking: [.replicas(of: master)],
                fix: ["Start a replica for each master that has none.", "If a replica runs, read in its log why it does not follow."])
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
            lacking: [.replicas(of: server)], fix: Fix(["Add a replica."], fallback: Fix.Step.lowerReplicasMin(to: left)))
    }

    /// - Parameter explained: the failures that the loss of a single server causes already.
    private func checkMachines(beyond explained: [Survival.Failure]) {
        let layout = MachineLayout(pool)
        guard !layout.isOneMachine else {
            return list.add(
                .oneMachine, .notice, "all members run on one machine, so only the loss of a process is survived",
                fix: ["For production, spread the servers\(pool.cluster == nil ? " and sentinels" : "") over three machines."])
        }
        if let doubt = layout.doubt {
            list.add(
                .notChecked, .unchecked, "the loss of a machine is not checked: \(doubt)",
                fix: [
                    "Check that no machine or zone has a master together with all its replicas.",
                    "Check that no machine or zone has so many \(voters) that the rest cannot elect a master.",
                ])
        }
        if survival.groups.contains(where: { survival.unlistedReplicaCount(of: $0) > 0 }) {
            list.add(
                .notChecked, .unchecked, "replicas that the sentinels do not list are not checked",
                fix: ["Set replica-announced yes at each replica.", "Give sentinel.user the right +sentinel|replicas."])
        }
        guard layout.members.count > 1 else { return }
        for (machine, members) in layout.members.sorted(by: { $0.key < $1.key }) where members.count > 1 {
            for failure in survival.failures(losing: members) where !explained.contains(where: { Self.areAlike($0, failure) }) {
                let (consequence, lacks, step) = words(for: failure)
                list.add(.machineLoss, .warning, at: machine, "if the machine \(machine) is lost, \(consequence)", lacking: lacks, fix: [step])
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

    private func words(for failure: Survival.Failure) -> (consequence: String, lacks: [FindingList.Lack], step: Fix.Step) {
        let addReplica: Fix.Step = "Add a replica on another machine."
        switch failure {
        case .noSuccessor(let master): return ("no replica is left to take over from \(master)", [.replicas(of: master)], addReplica)
        case .tooFewReplicas(let server, _):
            return ("\(server) refuses writes: too few replicas are left for its min-replicas-to-write", [.replicas(of: server)], addReplica)
        case .unconfirmed(let master):
            return ("no replica is left to confirm the writes of \(master) or its successor", [.replicas(of: master)], addReplica)
        case .lateElection(let milliseconds): return (Self.lateness(milliseconds), [], Self.timerStep)
        case .noMajority: return ("writes fail, because no majority of the sentinels is left", [.sentinels], "Give three sentinels a machine each.")
        case .cutOff:
            return (
                "writes fail until you set `sentinel.on_quorum_loss: serve`, because the master then seems cut off from a replica and most sentinels",
                [.sentinels], "Give three sentinels a machine each."
            )
        case .noElection(let votes, let known, let needed):
            return (
                "no failover comes: \(votes) of the \(known) \(voters) \(votes == 1 ? "is" : "are") left, and \(needed) must vote", [.sentinels],
                electionStep(votes, known)
            )
        }
    }

    private static func lateness(_ milliseconds: Int) -> String {
        "a quorum of the sentinels notices the master's death only after \(FailoverForecast.seconds(milliseconds)) s, which is longer than commands wait"
    }

    private static let timerStep: Fix.Step = "Give all sentinels the same down-after-milliseconds."

    private func electionStep(_ votes: Int, _ known: Int) -> Fix.Step {
        guard pool.cluster == nil else {
            return .run("CLUSTER FAILOVER", after: "Spread the masters over three machines. At replicas on other machines, run")
        }
        let majority = known / 2 + 1
        // A majority is safe as a quorum, provided that the sentinels all know each other.
        guard votes >= majority, known >= pool.reports.count else {
            return "Give at least three sentinels a machine each, with a majority as quorum."
        }
        return .run("SENTINEL SET \(pool.settings.masterName) quorum \(majority)", after: "At each sentinel, run")
    }
}
