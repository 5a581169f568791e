import Leadership
import Sentinel

/// The operator's commands.
extension MasterWatch {
    /// Moves the master to a replica, and passes the outcome to `done`.
    func failOver(isForced: Bool, _ done: @escaping (PlannedFailover.Outcome) -> Void) {
        guard !topology.isPaused else { return done(.failed("Mastergate is paused: resume first")) }
        guard planned?.isOver ?? true else { return done(.failed("a failover is already in progress")) }
        guard let master = topology.master, context.routes.isOpen else { return done(.failed("there is no master in use at the moment")) }
        // For a second, the leader of a failover names the new master and still lists it as a replica.
        guard !hasFormerReplicas, !replicas.contains(where: { $0.endpoint == master.endpoint }) else {
            return done(.failed("the sentinels have not yet reported the replicas of the new master; try again in a few seconds"))
        }
        // A sentinel would promote a former master with its old data, unless that is known to be down.
        if let late = replicas.first(where: { !$0.isLinkUp && !$0.flags.contains("s_down") }) {
            return done(
                .failed(
                    "\(late.endpoint) does not follow the master yet, and could be promoted without the latest writes; try again in a few seconds")
            )
        }
        failovers.noteTrouble("an operator asks for a failover", master: master.endpoint.description)
        let change = changeMaster(master.endpoint)
        let planned = PlannedFailover(context.loop, from: master) { [weak self] outcome in
            // After a switch the hold ends with the adoption, when the route leads to the new master.
            if case .failed = outcome {
                change.end(successor: nil)
                self?.expectFailover(false)
            }
            done(outcome)
        }
        self.planned = planned
        let catchUp: SentinelLeader.WriteStop = { [weak self, weak planned, weak change] next in
            guard let self, let planned, let change else { return }
            awaitReplicas(for: planned, change, isForced: isForced, next)
        }
        change.request(for: .planned, prepare: catchUp) { [weak planned] in planned?.answered(refusal: $0) }
    }

    private func awaitReplicas(for planned: PlannedFailover, _ change: MasterChange, isForced: Bool, _ next: @escaping (UInt64?) -> Void) {
        guard handoverMilliseconds != nil else { return next(nil) }
        expectFailover(true)
        planned.catchUp?.cancel()
        planned.catchUp = CatchUp(self, for: change) { [unowned self, unowned planned] outcome in
            switch outcome {
            case .complete(let offset): next(offset)
            case .late(let replica): planned.found(late: replica)
            case .unknown where isForced:
                context.log.warning(
                    "the master reports no replication offset, so the replicas may lack its last writes", metadata: ["master": "\(name)"])
                next(nil)
            case .unknown: planned.foundNoOffset()
            }
        }
    }

    /// How long commands wait for a planned failover; nil if they do not.
    var handoverMilliseconds: Int? {
        let limit = max(context.settings.failover.earlyHoldMilliseconds, leader == nil ? 0 : FailoverLead.limitMilliseconds)
        return limit > 0 ? CatchUp.limitMilliseconds + limit : nil
    }

    func expectFailover(_ isExpected: Bool) {
        guard isExpected, let handoverMilliseconds else { return apply(policy.handoverEnded(.aborted)) }
        holdCommands(forMilliseconds: handoverMilliseconds)
    }

    func holdCommands(forMilliseconds limit: Int) { apply(policy.handoverBegan(limitMilliseconds: limit, now: context.loop.nowMilliseconds)) }

    /// Pauses or resumes all commands for an operator.
    func pause(_ isPaused: Bool) {
        topology.isPaused = isPaused
        context.publishPause(topology)
    }
}
