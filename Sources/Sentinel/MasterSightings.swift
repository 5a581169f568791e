import Bytes

/// When each sentinel has last reached the master. A failover needs a majority that has not for some time.
package struct MasterSightings: Sendable {
    private var all: [SentinelID: (master: Endpoint?, reachedAt: Int?, seesTrouble: Bool, askedAt: Int)] = [:]

    package init() {}

    /// - Parameter askedAt: in monotonic milliseconds.
    package mutating func reported(_ report: SentinelReport, by sentinel: SentinelID, askedAt: Int) {
        let seesTrouble = report.flags.contains { $0 == "s_down" || $0 == "o_down" || $0 == "failover_in_progress" }
        all[sentinel] = (report.claim?.endpoint, report.reachedAgoMilliseconds.map { askedAt - $0 }, seesTrouble, askedAt)
    }

    package mutating func keep(_ sentinels: Set<SentinelID>) { all = all.filter { sentinels.contains($0.key) } }

    /// Returns whether `majority` sentinels have reached `master` after `since`, and none that has answered since then sees trouble.
    package func back(_ master: Endpoint, since: Int, majority: Int) -> Bool {
        let recent = all.values.filter { $0.askedAt > since }
        return recent.allSatisfy { $0.master == master && !$0.seesTrouble } && recent.count { $0.reachedAt ?? .min > since } >= majority
    }
}
