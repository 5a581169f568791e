import Bytes

/// How far the replicas are with the last writes of a master that an operator moves. A sentinel does not look at that before it promotes one.
struct CatchUp {
    /// The longest wait. Replicas that cannot be asked tell the master their offset once a second.
    static let limitMilliseconds: Int = 2000
    /// The part of it that commands in flight may take.
    static let inFlightLimitMilliseconds: Int = 500

    let beganAt: Int
    /// Whether this instance has the sentinels' votes, and promotes a replica itself afterwards.
    let isForLead: Bool
    /// The master's offset after its pause. If the master could not be paused, its other clients write on, so the offset is taken once.
    var goal: UInt64?
    private let listed: [Endpoint]
    /// Sentinels do not list a replica with `replica-announced no`, but they promote it.
    private let unlisted: [Endpoint]
    private var ownOffsets: [Endpoint: UInt64] = [:]

    init(in group: GroupState, isForLead: Bool) {
        self.isForLead = isForLead
        beganAt = group.now
        listed = group.candidates
        unlisted = Set(group.acknowledgedOffsets.keys).subtracting(group.replicas.all.map(\.endpoint)).filter { $0.port != 0 }
    }

    mutating func replicaAnswered(_ replica: Endpoint, _ reply: RoleReply) {
        ownOffsets[replica] = reply.information.replication.flatMap { !$0.isMaster && $0.hasFollowed ? $0.offset : nil }
    }

    /// Returns the replicas that have not shown that they have the master's last writes.
    func laggingReplicas(in group: GroupState) -> [Endpoint] {
        (listed + unlisted).filter { replica in
            let offsets: [UInt64] = [group.acknowledgedOffsets[replica], ownOffsets[replica]].compactMap(\.self)
            return !offsets.contains { $0 >= goal ?? .max }
        }
    }

    /// Returns those of them that can be asked.
    func replicasToAsk(in group: GroupState) -> [Endpoint] { laggingReplicas(in: group).filter(listed.contains) }
}
