import Bytes

/// When each sentinel has last reached the master. A failover needs a majority that has not for some time.
package struct MasterSightings: Sendable {
    private struct Sighting {
        let report: SentinelReport
        let askedAt: Int
        var master: Endpoint? { report.claim?.endpoint }
        var reachedAt: Int? { report.reachedAgoMilliseconds.map { askedAt - $0 } }
    }

    private static let missedMilliseconds = 2200

    private var all: [SentinelID: Sighting] = [:]

    package init() {}

    /// - Parameter askedAt: in monotonic milliseconds.
    package mutating func reported(_ report: SentinelReport, by sentinel: SentinelID, askedAt: Int) {
        all[sentinel] = Sighting(report: report, askedAt: askedAt)
    }

    /// Returns whether `majority` sentinels take `master` for dead.
    package func callDown(_ master: Endpoint, majority: Int) -> Bool {
        all.values.count { $0.master == master && $0.report.callsMasterDown } >= majority
    }

    /// Returns whether `majority` sentinels have not heard from `master` for two of their pings, although it has answered others since `since`.
    package func miss(_ master: Endpoint, answeringSince since: Int, majority: Int) -> Bool {
        let missing = all.values.count { $0.master == master && $0.askedAt - max($0.reachedAt ?? $0.askedAt, since) >= Self.missedMilliseconds }
        return missing >= majority
    }

    /// Returns why none of the sentinels that have answered after `since` could lead a failover; nil if one could.
    package func failoverObstacle(since: Int) -> FailoverObstacle? {
        let obstacles = all.values.filter { $0.askedAt > since && $0.master != nil }.map(\.report.failoverObstacle)
        if obstacles.contains(.disarmed) { return .disarmed }
        return obstacles.contains(nil) ? nil : obstacles.compactMap(\.self).min()
    }

    package mutating func keep(_ sentinels: Set<SentinelID>) { all = all.filter { sentinels.contains($0.key) } }

    /// Returns whether `majority` sentinels have answered after `since`, and none of them sees `master` in trouble.
    package func trust(_ master: Endpoint, since: Int, majority: Int) -> Bool {
        let recent = all.values.filter { $0.askedAt > since }
        return recent.count >= majority && recent.allSatisfy { $0.master == master && !$0.report.seesTrouble }
    }

    /// Returns whether, beyond that, `majority` sentinels have reached `master` after `since`.
    package func back(_ master: Endpoint, since: Int, majority: Int) -> Bool {
        trust(master, since: since, majority: majority) && all.values.count { $0.reachedAt ?? .min > since } >= majority
    }
}
