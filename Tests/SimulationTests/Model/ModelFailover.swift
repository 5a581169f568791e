import Bytes

/// The steps of the sentinel that leads a failover, one for each of its ticks.
///
///     selecting ──▶ promoting ──▶ awaitingPromotion ──▶ reconfiguring ──▶ +switch-master
final class ModelFailover {
    private enum Stage {
        case selecting
        case promoting(Endpoint)
        case awaitingPromotion(Endpoint)
        case reconfiguring(Endpoint, since: Int)
    }

    /// The leader learns from the replicas' INFO, once a second, that they follow the new master.
    private static let reconfigurationMilliseconds = 1000

    private unowned let leader: ModelSentinel
    private let epoch: Int
    private let beganAt: Int
    /// Overrules the choice by offsets, as `replica-priority` does.
    var preferred: Endpoint?
    private var stage = Stage.selecting
    private var reconfigured: Set<Endpoint> = []

    init(_ leader: ModelSentinel, epoch: Int) {
        self.leader = leader
        self.epoch = epoch
        beganAt = leader.network.timeline.now
        leader.announce("+elected-leader", about: leader.master)
        leader.announce("+failover-state-select-slave", about: leader.master)
    }

    var promoted: Endpoint? { if case .reconfiguring(let replica, _) = stage { replica } else { nil } }

    /// Returns whether `replica` has been told to follow the promoted one, and has no link yet.
    func awaits(_ replica: Endpoint) -> Bool { reconfigured.contains(replica) && leader.server(at: replica)?.source == nil }

    static func bestReplica(of leader: ModelSentinel) -> Endpoint? {
        let fit = leader.replicas.filter { !leader.isDown($0) }.compactMap(leader.server).filter { server in
            !server.isLoading && server.linkDownMilliseconds <= 10 * leader.downAfterMilliseconds + leader.silence(of: leader.master)
        }
        return fit.max { ($1.priority, $0.offsetAsReplica) < ($0.priority, $1.offsetAsReplica) }?.endpoint
    }

    func step() {
        let now = leader.network.timeline.now
        if promoted == nil, now - beganAt > leader.failoverTimeoutMilliseconds { return abort("-failover-abort-slave-timeout") }
        switch stage {
        case .selecting:
            guard let replica = preferred ?? Self.bestReplica(of: leader) else { return abort("-failover-abort-no-good-slave") }
            leader.announce("+selected-slave", about: replica)
            leader.announce("+failover-state-send-slaveof-noone", about: replica)
            stage = .promoting(replica)
        case .promoting(let replica):
            guard let server = leader.server(at: replica) else { return }
            server.follow(nil)
            leader.announce("+failover-state-wait-promotion", about: replica)
            stage = .awaitingPromotion(replica)
        case .awaitingPromotion(let replica):
            guard leader.server(at: replica)?.isMaster == true else { return }
            leader.configEpoch = epoch
            stage = .reconfiguring(replica, since: now)
            leader.announce("-role-change", about: replica, " new reported role is master")
            leader.announce("+promoted-slave", about: replica)
            leader.announce("+failover-state-reconf-slaves", about: leader.master)
            attachReplicas(to: replica)
            leader.sendHello()
        case .reconfiguring(let replica, let since):
            attachReplicas(to: replica)
            let areAllSynced = leader.replicas.allSatisfy { $0 == replica || leader.isDown($0) || leader.server(at: $0)?.source != nil }
            guard now - since >= (areAllSynced ? Self.reconfigurationMilliseconds : leader.failoverTimeoutMilliseconds) else { return }
            for other in leader.replicas where other != replica && leader.server(at: other)?.master == replica {
                leader.announce("+slave-reconf-inprog", about: other)
                leader.announce("+slave-reconf-done", about: other)
            }
            leader.announce("+failover-end", about: leader.master)
            leader.switchMaster(to: replica)
        }
    }

    /// Takes whoever is connected by now.
    private func attachReplicas(to successor: Endpoint) {
        for other in leader.replicas where other != successor {
            guard let server = leader.server(at: other), !server.isLoading, reconfigured.insert(other).inserted else { continue }
            server.follow(successor)
            leader.announce("+slave-reconf-sent", about: other)
        }
    }

    private func abort(_ event: String) {
        leader.announce(event, about: leader.master)
        leader.failover = nil
    }
}
