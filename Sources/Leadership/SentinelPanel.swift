import Bytes
import Sentinel

/// The testimonies of the sentinels on one master, taken together.
package struct SentinelPanel: Sendable {
    private let master: MasterClaim
    private let majority: Int
    package var testimonies: [SentinelTestimony] = []

    /// - Parameter majority: of the sentinels that the watch knows.
    package init(on master: MasterClaim, majority: Int) {
        self.master = master
        self.majority = majority
    }

    /// Those that another one knows. A stray sentinel has no say.
    package var members: [SentinelTestimony] {
        testimonies.filter { one in testimonies.contains { $0.report.peers.contains { $0.id == one.id } } }
    }

    /// Those that name the master. A sentinel that has missed the last failover does not.
    private var informed: [SentinelTestimony] { members.filter { $0.report.monitored == master.endpoint } }

    /// In the order in which all instances ask for their votes.
    package var voters: [SentinelTestimony] { informed.filter { !$0.isInTilt }.sorted { $0.id < $1.id } }

    /// The votes that a sentinel would need.
    var votesNeeded: Int { informed.reduce(max(2, majority)) { max($0, $1.report.knownCount / 2 + 1, $1.report.quorum) } }

    var hasMajority: Bool { voters.count >= votesNeeded }
    var configEpoch: UInt64 { members.compactMap(\.report.claim?.epoch).filter { $0 <= VoteLedger.epochMax }.reduce(master.epoch, max) }
    var voteEpoch: UInt64 { informed.map(\.voteEpoch).filter { $0 <= VoteLedger.epochMax }.max() ?? 0 }
    var parallelSyncs: Int { informed.map(\.report.parallelSyncs).min() ?? 1 }

    /// Returns whether most sentinels cannot reach `replica`, and so would pass it over.
    func misses(_ replica: Endpoint) -> Bool { informed.count { $0.report.misses(replica) } >= majority }

    func wouldDepose(_ replica: Endpoint) -> Bool { informed.map(\.report).wouldDepose(replica, majority: majority) }

    /// What stands in the way whatever becomes of the master.
    package var standingObstacle: LeadObstacle? {
        if let obstacle = testimonies.compactMap(\.obstacle).first { return obstacle }
        guard hasMajority else { return LeadObstacle(.noMajority, "\(voters.count) of the \(votesNeeded) sentinels that are needed can vote") }
        guard informed.contains(where: \.hidesReplicas) else { return nil }
        return LeadObstacle(.replicaSilent, "the sentinels know a replica that they do not list (replica-announced no)")
    }

    func obstacle(to cause: FailoverCause) -> LeadObstacle? {
        let claims = members.compactMap(\.report.claim)
        if claims.contains(where: { $0.endpoint != master.endpoint && $0.epoch > master.epoch }) { return .otherLeader }
        if let standingObstacle { return standingObstacle }
        if let busy = members.first(where: { $0.isBusy && $0.report.claim?.endpoint == master.endpoint }) {
            return LeadObstacle(.decidersBusy, "the sentinel \(busy.address) is at work on a failover, or about to be")
        }
        guard cause == .processEnded, let connected = informed.first(where: { !$0.report.missesMaster }) else { return nil }
        return LeadObstacle(.masterReached, "the sentinel \(connected.address) is connected to the master")
    }
}
