import Bytes

/// Which replica should take over from a dead master, by one sentinel's report.
package struct ForcedPromotion: Sendable {
    /// The replicas that may be promoted and have most of the master's writes, in the order in which the sentinel would choose.
    package let heirs: [Endpoint]
    /// A replica that has less, and that the sentinel would choose for its `replica-priority`.
    package let staleFavourite: Endpoint?

    /// Returns nil if no replica may be promoted.
    package init?(_ report: SentinelReport) {
        let usable = report.replicas.filter { $0.isPromotable && $0.isIdentified }
        let allowed = usable.sorted { report.rank(of: $0) < report.rank(of: $1) }
        guard let most = allowed.map({ $0.offset ?? 0 }).max() else { return nil }
        heirs = allowed.filter { $0.offset ?? 0 == most }.map(\.endpoint)
        staleFavourite = allowed.first { !report.isTooOld($0) }.flatMap { $0.offset ?? 0 < most ? $0.endpoint : nil }
    }

    /// What an operator has to do, to follow "if the master is dead,".
    package var advice: String {
        let command = "`mastergate failover --force` promotes the best replica, \(heirs[0])"
        guard let staleFavourite else { return command }
        return "run `CONFIG SET replica-priority 0` at \(staleFavourite), which the sentinels prefer although it lacks writes; 10 s later, \(command)"
    }
}
