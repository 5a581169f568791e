import Bytes
import Forwarding
import Sentinel

/// Records when and why commands wait.
extension MasterWatch {
    /// Lets the loops connect to a replica that is being promoted. It may never be the master, so they send it nothing.
    func prepareLinks(to replica: Endpoint) {
        context.resolve(replica, isUrgent: false) { [weak self] result in
            guard let self, case .success(let addresses) = result, let address = addresses.first else { return }
            context.routes.prepare(for: address, serverName: replica.host)
        }
    }

    /// Lets commands wait as long as these sentinels need for a failover, unless the operator has chosen how long.
    func adaptHold() {
        let facts = noticing.milliseconds.map { ["down_after_ms": $0] } ?? [:]
        topology.holdMilliseconds = holdTime.adapted(to: noticing.needed, context, facts)
        context.replication.holdMilliseconds = topology.holdMilliseconds
    }

    func expectFailover(_ isExpected: Bool) {
        guard isExpected, let limit = groupState.handoverMilliseconds else { return apply(policy.handoverEnded(.aborted)) }
        holdCommands(forMilliseconds: limit)
    }

    func holdCommands(forMilliseconds limit: Int) { apply(policy.handoverBegan(limitMilliseconds: limit, now: context.loop.nowMilliseconds)) }

    func noteHold(_ reason: HoldPolicy.Reason) {
        switch reason {
        case .promotion: failovers.note("commands wait: a replica is being promoted")
        case .succession: failovers.note("commands wait until the sentinels confirm the change")
        case .handover where changes.expectsQuickFailover: failovers.note("commands wait: the master may be replaced at once")
        case .handover: failovers.note("commands wait: the replicas get the last writes")
        // A doubt is reported together with its cause.
        case .unconfirmed: break
        }
    }

    func noteRelease(_ reason: HoldPolicy.Reason, _ end: HoldPolicy.End) {
        switch (reason, end) {
        case (.promotion, .aborted): failovers.note("commands go on: the promotion was aborted")
        case (.handover, .aborted): failovers.note("commands go on: this instance does not move the master")
        case (.promotion, .timedOut), (.handover, .timedOut): failovers.note("commands go on: no replica was promoted within failover.early_hold")
        case (.unconfirmed, .answered):
            failovers.note("the master is confirmed")
            context.log.info("master confirmed", metadata: ["master": "\(name)", "address": "\(topology.master.map { "\($0)" } ?? "none")"])
        default: break
        }
    }
}

extension HoldPolicy.Reason {
    /// The same reason, as the worker loops know it.
    var hold: Hold {
        switch self {
        case .unconfirmed: .unconfirmed
        case .promotion: .promotion
        case .succession: .succession
        case .handover: .handover
        }
    }
}
