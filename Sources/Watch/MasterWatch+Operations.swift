import Bytes
import Leadership
import Sentinel

/// The operator's commands.
extension MasterWatch {
    /// Moves the master to a replica, and passes the outcome to `done`.
    func failOver(isForced: Bool, _ done: @escaping (PlannedFailover.Outcome) -> Void) {
        guard !topology.isPaused else { return done(.failed("Mastergate is paused: resume first")) }
        guard planned?.isOver ?? true else { return done(.failed("a failover is already in progress")) }
        guard let master = presumedMaster else { return done(.failed("there is no master in use at the moment; see `mastergate status`")) }
        // The replicas of a dead master have all that they will ever get.
        let isSilent = context.observers[master.endpoint].map { !$0.state.isServing && $0.state != .loading } ?? true
        if let refusal = isSilent ? refusal(toReplaceSilent: master.endpoint, isForced: isForced) : refusal(toMove: master.endpoint) {
            return done(.failed(refusal))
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
        if isSilent, isForced { return replaceSilent(master.endpoint, planned, change) }
        let catchUp: SentinelLeader.WriteStop = { [weak self, weak planned, weak change] next in
            guard let self, let planned, let change else { return }
            awaitReplicas(for: planned, change, isForced: isForced, next)
        }
        change.request(for: .planned, prepare: catchUp) { [weak planned] in planned?.answered(refusal: $0) }
    }

    private func replaceSilent(_ master: Endpoint, _ planned: PlannedFailover, _ change: MasterChange) {
        change.heirs = prospects.forcedPromotion(after: master)?.heirs
        change.request(for: .planned) { [weak self, weak planned, weak change] refusal in
            planned?.answered(refusal: refusal) { [weak self, weak planned, weak change] in
                if let planned, let change { self?.replaceSilent(master, planned, change) }
            }
        }
    }

    private func refusal(toMove master: Endpoint) -> String? {
        guard topology.master != nil, context.routes.isOpen else { return "there is no master in use at the moment; see `mastergate status`" }
        // For a second, the leader of a failover names the new master and still lists it as a replica.
        guard !hasFormerReplicas, !replicas.contains(where: { $0.endpoint == master }) else {
            return "the sentinels have not yet reported the replicas of the new master; try again in a few seconds"
        }
        // A sentinel would promote a former master with its old data, unless that is known to be down.
        guard let late = replicas.first(where: { !follows($0) && !$0.isDown }) else { return nil }
        return "\(late.endpoint) does not follow the master yet, and could be promoted without the latest writes; try again in a few seconds"
    }

    /// While its replicas still follow it, a silent master is moved as any other.
    private func refusal(toReplaceSilent master: Endpoint, isForced: Bool) -> String? {
        let promotion = prospects.forcedPromotion(after: master)
        guard isForced ? promotion?.staleFavourite != nil : refusal(toMove: master) != nil else { return nil }
        let advice = promotion?.advice ?? "`mastergate failover --force` promotes a replica, if the sentinels reach one"
        return "\(master) does not answer; if it is dead, \(advice); do not start the old master first"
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
