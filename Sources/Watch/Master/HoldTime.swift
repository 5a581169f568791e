import Settings

/// How long commands wait for the next master of one pool: as long as a failover may take there, unless the operator has chosen a time.
struct HoldTime {
    private var isWarned = false

    /// Returns the time in milliseconds that applies in place of the default one; nil if the configured time applies. A chosen time that is
    /// too short is logged once.
    ///
    /// - Parameters:
    ///   - needed: how long a failover may take, in milliseconds; nil if that is not known.
    ///   - facts: what is logged of the servers.
    mutating func adapted(to needed: Int?, _ context: WatchContext, _ facts: [String: Int]) -> Int? {
        let failover = context.settings.failover
        guard let needed, needed > failover.holdMilliseconds, failover.holdMilliseconds > 0 else { return nil }
        if failover.isHoldDefault { return needed }
        if !isWarned, !Settings.Failover.isMeantToBeShort(holdMilliseconds: failover.holdMilliseconds) {
            let all = facts.merging(["hold_ms": failover.holdMilliseconds, "needed_ms": needed]) { fact, _ in fact }
            context.log.warning("failover.hold is shorter than a failover of these servers may take", metadata: all.mapValues { "\($0)" })
        }
        isWarned = true
        return nil
    }
}
