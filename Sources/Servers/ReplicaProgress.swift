import Bytes

/// Tells how much of a master's data each of its replicas has, in time instead of bytes.
///
/// The master is asked for its offset again and again. When a replica reaches an offset, it has everything that was answered before the
/// master was asked for it. So no command has to be added to the clients' own.
///
///     master   asked at 100 ──▶ offset 5000    asked at 200 ──▶ offset 7000
///     replica                                  at 6100: has all that was written before 100
public struct ReplicaProgress: Sendable {
    private struct Mark {
        /// In monotonic milliseconds.
        var askedAt: Int
        var offset: UInt64
    }

    private struct Replica {
        var report: ReplicationReport
        var coveredUntil = 0
        /// The last ``coveredUntil`` that was known. It outlasts a failover, which makes the replica's data no older.
        var currentAt = 0
    }

    /// More marks are thinned out, so that even a replica that is far behind can be placed.
    private static let marksMax = 256
    private static let lineageMax = 32

    private var historyID = ""
    /// The histories that the masters have had or continued, oldest first.
    private var lineage: [String] = []
    /// Oldest first, with increasing offsets.
    private var marks: [Mark] = []
    private var replicas: [Endpoint: Replica] = [:]

    package init() {}

    /// When the master was last asked for an offset that it has told, in monotonic milliseconds.
    private var newest: Int { marks.last?.askedAt ?? 0 }

    /// Notes the master's answer to a question that was sent at `askedAt`.
    package mutating func masterAnswered(_ report: ReplicationReport, askedAt: Int) {
        if report.historyID != historyID {
            // The offsets of another history say nothing about this one.
            (historyID, marks) = (report.historyID, [])
            lineage = (lineage + [report.formerHistoryID, report.historyID].compactMap(\.self)).suffix(Self.lineageMax)
            for endpoint in replicas.keys { replicas[endpoint]?.coveredUntil = 0 }
        }
        // Without these two, nothing can show that a replica has a write.
        guard let offset = report.offset, !historyID.isEmpty else { return marks.removeAll() }
        if let last = marks.last, last.offset >= offset {
            // Nothing was written since.
            if last.offset == offset { marks[marks.count - 1].askedAt = max(last.askedAt, askedAt) }
        } else {
            marks.append(Mark(askedAt: askedAt, offset: offset))
        }
        guard marks.count > Self.marksMax else { return }
        marks = marks.indices.filter { $0 == 0 || $0 % 2 == (marks.count - 1) % 2 }.map { marks[$0] }
    }

    /// Returns whether `report` is of a replica with the data of an unrelated master. That is unknown until a master has answered.
    package func isStranger(_ report: ReplicationReport) -> Bool {
        guard !report.isMaster, report.hasFollowed, !lineage.isEmpty else { return false }
        return !lineage.contains { $0 == report.historyID || $0 == report.formerHistoryID }
    }

    package mutating func replicaAnswered(_ endpoint: Endpoint, _ report: ReplicationReport) {
        var replica = replicas[endpoint] ?? Replica(report: report)
        replica.report = report
        replica.coveredUntil = 0
        if report.historyID != historyID {
            // Whichever server it follows, it does not get this master's writes.
            if !lineage.isEmpty { replica.report.isConnected = false }
        } else if let offset = report.offset, let mark = marks.last(where: { $0.offset <= offset }) {
            // A replica that starts again from an old copy of the data has less than before.
            replica.coveredUntil = mark.askedAt
            replica.currentAt = mark.askedAt
        }
        replicas[endpoint] = replica
    }

    /// Notes that the connection to a replica was lost. It may have started again, with less data than before.
    package mutating func interrupted(_ endpoint: Endpoint) {
        replicas[endpoint]?.coveredUntil = 0
        replicas[endpoint]?.currentAt = 0
    }

    /// Forgets a replica that does not answer.
    package mutating func lost(_ endpoint: Endpoint) { replicas[endpoint] = nil }

    package struct State: Sendable, Equatable {
        package let endpoint: Endpoint
        package let isConnected: Bool
        /// It has everything that was written before this time, in monotonic milliseconds; 0 if that is not known.
        package let coveredUntil: Int
    }

    /// How far behind its master a replica may be.
    package enum Limit: Sendable {
        case none
        case bytes(Int)
        /// With `sparesUnmeasured`, a replica counts as within the limit if it or its master tells no offset.
        case milliseconds(Int, sparesUnmeasured: Bool = false)
    }

    /// Returns the servers that can answer reads: replicas that answer and are not too far behind.
    package func usable(within limit: Limit = .none, hasMaster: Bool = true) -> [State] {
        let followers = replicas.filter { !$0.value.report.isMaster && !isStranger($0.value.report) }
            // Before its first copy of the master's data, a replica has none of it.
            .filter { $0.value.report.hasFollowed || $0.value.report.historyID == historyID }
        let near = followers.filter { isWithin(limit, $0.value) }
        // Without a master, nothing new is written that a replica could lack.
        let usable = near.isEmpty && !hasMaster ? followers.filter { !$0.value.report.isConnected } : near
        return usable.map { State(endpoint: $0.key, isConnected: $0.value.report.isConnected, coveredUntil: $0.value.coveredUntil) }
            .sorted { "\($0.endpoint)" < "\($1.endpoint)" }
    }

    private func isWithin(_ limit: Limit, _ replica: Replica) -> Bool {
        switch limit {
        case .none: return true
        case .bytes(let most): return !replica.report.isConnected || isWithin(most, replica.report)
        case .milliseconds(let most, let sparesUnmeasured):
            guard !lineage.isEmpty else { return true }
            guard !marks.isEmpty, replica.report.offset != nil else { return sparesUnmeasured }
            return replica.currentAt > 0 && newest - replica.currentAt <= most
        }
    }

    private func isWithin(_ bytes: Int, _ report: ReplicationReport) -> Bool {
        guard let newest = marks.last?.offset, let offset = report.offset else { return false }
        return report.historyID == historyID && (newest <= offset || newest - offset <= UInt64(bytes))
    }
}
