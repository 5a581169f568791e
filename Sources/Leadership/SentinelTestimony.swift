import Bytes
import RESP
import Sentinel
import Servers

/// What one sentinel says when it is asked whether Mastergate could lead a failover.
package struct SentinelTestimony: Sendable {
    /// A sentinel that is about to call the master down would begin its own failover beside Mastergate's.
    private static let downMarginMilliseconds = 250

    package let id: SentinelID
    package let address: Endpoint
    /// With one spelling for each server.
    private(set) var report: SentinelReport
    /// The epoch of its last vote on this master.
    let voteEpoch: UInt64
    let isInTilt: Bool
    /// Why it would not do its part; nil if it would.
    private(set) var obstacle: LeadObstacle?
    /// Whether it knows replicas that it does not list, as with `replica-announced no`.
    let hidesReplicas: Bool
    package let hasReconfigurationScript: Bool
    private let runID: String
    private let masterName: String
    /// The master as this sentinel spells it.
    private let master: Endpoint

    /// Returns the commands whose replies make a testimony. They change nothing.
    package static func questions(to runID: String, on masterName: String, at master: Endpoint) -> [[String]] {
        ["MASTER", "GET-MASTER-ADDR-BY-NAME", "REPLICAS", "SENTINELS"].map { ["SENTINEL", $0, masterName] }
            + [["INFO"], SentinelProtocol.vote(in: 0, of: runID, on: master), SentinelProtocol.emptyHello]
    }

    /// Nil if the sentinel names no master.
    ///
    /// - Parameter spelling: returns the one spelling of a server.
    package init?(_ replies: [ReplyValue], by id: SentinelID, runID: String, at address: Endpoint, spelling: (Endpoint) -> Endpoint) {
        guard replies.count == 7, let fields = replies[0].fields, let masterName = fields["name"] else { return nil }
        report = SentinelReport(master: replies[0], address: replies[1], replicas: replies[2], sentinels: replies[3])
        guard let master = report.monitored else { return nil }
        self.id = id
        self.address = address
        self.runID = runID
        self.masterName = masterName
        self.master = master
        let information = ServerInformation(replies[4])
        voteEpoch = SentinelProtocol.voteEpoch(in: replies[5]) ?? 0
        isInTilt = information.isInTilt ?? true
        hidesReplicas = fields["num-slaves"].flatMap(Int.init) ?? 0 > replies[2].elements?.count ?? 0
        hasReconfigurationScript = fields["client-reconfig-script"] != nil
        report.claim = report.claim.map { MasterClaim(spelling($0.endpoint), epoch: $0.epoch) }
        report.monitored = spelling(master)
        for index in report.replicas.indices { report.replicas[index].endpoint = spelling(report.replicas[index].endpoint) }
        if let error = replies.compactMap(\.errorText).first {
            obstacle = LeadObstacle(.commandRefused, "the sentinel \(address) refuses a command: \(ErrorText.withoutArguments(error))")
        } else if !SentinelProtocol.isTested(information) {
            obstacle = LeadObstacle(.unknownKind, "the sentinel \(address) is of a kind or version whose protocol has not been tested")
        }
    }

    /// Whether it has begun to replace the master, or is about to.
    var isBusy: Bool {
        let unanswered = report.unansweredMilliseconds[master] ?? 0
        let isNearlyDown = unanswered > max(report.downAfterMilliseconds ?? .max, 2 * Self.downMarginMilliseconds) - Self.downMarginMilliseconds
        return isNearlyDown || report.callsMasterDown || report.isFailingOver
    }

    /// Returns the commands that take its vote in `epoch`. The first one shows whether somebody else has been quicker.
    package func voteRequest(in epoch: UInt64) -> [[String]] { [0, epoch].map { SentinelProtocol.vote(in: $0, of: runID, on: master) } }

    /// Returns the command that makes it take `claim`; nil if it knows no peer.
    package func announcement(of claim: MasterClaim) -> [String]? {
        let peer = report.peers.first { !report.lostPeers.contains($0.id) } ?? report.peers.first
        return peer.map { SentinelProtocol.hello(from: $0, masterName: masterName, claim) }
    }
}
