/// How long clients wait when a master dies, by the timers of the sentinels or the cluster.
package struct FailoverForecast {
    /// An election in one round, and the promotion.
    private static let electionMilliseconds = 2000
    /// Lets Mastergate's own error arrive before the client gives up.
    private static let marginMilliseconds = 1000

    /// Nil if nothing fails over by itself, or if the timer is not told.
    package let failoverMilliseconds: Int?
    package let holdMilliseconds: Int
    package var clientTimeoutMilliseconds: Int { holdMilliseconds + Self.marginMilliseconds }

    package init(_ pool: PoolEvidence) {
        let timer = (pool.cluster.map(\.nodeTimeoutMilliseconds) ?? pool.topology.downAfterMilliseconds).map { min(max(0, $0), 1 << 40) }
        // A cluster's masters take up to half the timeout more to share their suspicion.
        failoverMilliseconds = timer.map { $0 + (pool.cluster == nil ? 0 : $0 / 2) + Self.electionMilliseconds }
        holdMilliseconds = pool.holdMilliseconds
    }

    /// Rounds up.
    static func seconds(_ milliseconds: Int) -> Int { (milliseconds + 999) / 1000 }
}
