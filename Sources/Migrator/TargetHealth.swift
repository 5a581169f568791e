import Migration
import Servers

/// Notices whatever may have cost the target a part of the copy.
struct TargetHealth {
    private static let wipingCommands = ["flushall", "flushdb", "swapdb"]

    private let target: Target
    private let baselines: [(master: ServerLink, fields: ServerInformation)]

    init(_ target: Target) throws {
        self.target = target
        baselines = try target.keyOwners.map { ($0, try Self.fields(of: $0)) }
    }

    func check() throws {
        try target.sentinels?.requireNoFailover()
        if let layout = target.layout {
            for master in target.masters where try !ClusterLayout(asking: master).hasSameOwners(as: layout) {
                throw Obstacle("\(master.title) reports a failover or moved slots; run again when the cluster is at rest")
            }
        }
        for (master, baseline) in baselines {
            let fields = try Self.fields(of: master)
            guard fields.isMaster, fields.onlineReplicaCount >= baseline.onlineReplicaCount else {
                throw Obstacle("\(master.title) has lost its role or a replica, as in a failover; run again when that is over")
            }
            guard fields["evicted_keys:"] == baseline["evicted_keys:"] else {
                throw Obstacle("\(master.title) has evicted keys; raise its maxmemory, and run again")
            }
            guard fields.statistics(of: Self.wipingCommands) == baseline.statistics(of: Self.wipingCommands) else {
                throw Obstacle("\(master.title) has run FLUSHALL, FLUSHDB or SWAPDB; keep other clients away from it, and run again")
            }
        }
    }

    /// Returns a master whose replicas have not confirmed all of the copy in time; nil if there is none.
    func awaitReplicas(milliseconds: Int) throws -> ServerLink? {
        let replicated = baselines.filter { $0.fields.onlineReplicaCount > 0 }
        for (master, baseline) in replicated {
            master.queue(["WAIT", "\(baseline.onlineReplicaCount)", "\(max(1, milliseconds))"])
            try master.flush()
        }
        let lagging = try replicated.filter { master, baseline in
            let reply = try master.receive()
            if let text = reply.errorText { throw Obstacle("\(master.title) refuses WAIT: \(text)") }
            return reply.wholeNumber ?? 0 < baseline.onlineReplicaCount
        }
        return lagging.first?.master
    }

    private static func fields(of master: ServerLink) throws -> ServerInformation { try master.information("replication", "stats", "commandstats") }
}

extension ServerInformation {
    fileprivate var onlineReplicaCount: Int { attachedReplicas.count(where: \.isOnline) }
}
