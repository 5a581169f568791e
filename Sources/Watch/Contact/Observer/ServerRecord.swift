import EventLoop
import Routing
import Servers

/// What one Redis server has last said, by whichever address it was asked. Another process at the same address has another record.
final class ServerRecord {
    private static let topics: [ServerReport.Topics] = [.role, .replication, .information, .slowLog, .clusterNodes]

    /// The run id, or else the id in a cluster; nil if the server tells neither.
    let id: String?
    private(set) var machine = Machine()
    /// The last answer to CLUSTER NODES; nil if that was refused.
    private(set) var cluster: ClusterReport?
    /// The ids of the nodes that have failed or are suspected in ``cluster``.
    private(set) var suspects: Set<String> = []
    private(set) var unassignedSlots: [ClosedRange<Int>] = []
    private var reports: [ServerReport.Topics: ServerReport] = [:]

    init(id: String?) { self.id = id }

    var role: ServerRole? { reports[.role]?.role }

    /// Returns the last report on `topic`, if the server was asked after `time`, in monotonic milliseconds.
    func report(on topic: ServerReport.Topics, askedAfter time: Int = .min) -> ServerReport? {
        reports[topic].flatMap { $0.askedAt > time ? $0 : nil }
    }

    func note(_ report: ServerReport, from address: SocketAddress) {
        machine.wasReached(at: address.ip)
        for topic in Self.topics where report.topics.contains(topic) {
            // A script keeps a server from answering, and also from changing its role.
            guard report.condition != .busy || reports[topic] == nil else { continue }
            reports[topic] = report
            guard topic == .clusterNodes else { continue }
            cluster = report.cluster
            unassignedSlots = cluster?.unassignedSlots ?? []
            suspects = Set((cluster?.nodes ?? []).filter { $0.isSuspected || $0.hasFailed }.map(\.id))
        }
    }
}
