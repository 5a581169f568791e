/// What has been read from the SLOWLOG of a pool's servers. It outlives them: the cause of a failover is looked for afterwards. Pure.
package struct SlowLogArchive: Sendable {
    /// Identifies an entry. A server that restarts counts from 0 again.
    package struct EntryID: Sendable, Hashable {
        private let server: String
        private let number: Int
        private let second: Int

        package init(server: String, number: Int, second: Int) {
            self.server = server
            self.number = number
            self.second = second
        }
    }

    static let latestMax = 256
    static let slowestMax = 10
    private static let gapsMax = 16

    private var entries: [EntryID: Incident] = [:]
    /// The times for which a master's log was lost before it was read, in milliseconds since 1970.
    private(set) var gaps: [ClosedRange<Int>] = []
    private var surveyedAt = 0

    package init() {}

    /// Latest first.
    var incidents: [Incident] { entries.values.sorted { ($0.atMilliseconds, $0.microseconds) > ($1.atMilliseconds, $1.microseconds) } }

    package mutating func add(_ log: [(EntryID, Incident)]) {
        entries.merge(log.filter { $1.microseconds >= Incident.slowMilliseconds * 1000 }) { known, _ in known }
        let older = entries.sorted { $0.value.atMilliseconds > $1.value.atMilliseconds }.dropFirst(Self.latestMax)
        for entry in older.sorted(by: { $0.value.microseconds > $1.value.microseconds }).dropFirst(Self.slowestMax) { entries[entry.key] = nil }
    }

    /// Notes that the servers have been asked.
    ///
    /// - Parameters:
    ///   - readAt: up to when the logs of all present masters have been read.
    ///   - lostAt: when a master last died or started.
    package mutating func surveyed(readAt: Int, lostAt: Int?) {
        if let lostAt, lostAt > surveyedAt { gaps = gaps.suffix(Self.gapsMax - 1) + [surveyedAt...lostAt] }
        surveyedAt = max(surveyedAt, readAt, lostAt ?? 0)
    }
}
