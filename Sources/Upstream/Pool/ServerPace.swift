import Forwarding

/// How promptly the server of a pool answers on this loop's links, and so how long clients wait for it. Of a pool that stands for several
/// servers, the slowest one counts.
final class ServerPace {
    /// How much longer than usual a server may take before another one is asked what any server can answer.
    private static let lateMilliseconds = 200
    /// How long the clients that have waited for a slow server may take to get their links once it answers.
    private static let recoveryMilliseconds = 2000

    private unowned let pool: UpstreamPool
    /// When the server was last seen owing an answer without which clients cannot send, in monotonic milliseconds.
    private var owedAt: Int?
    /// Whether clients that have no link wait for a server that is there, not for a failover.
    private(set) var isAwaited = false
    /// Since when the server cannot be asked at all.
    private var absentSince: Int?
    /// Whether such an answer is overdue, or the server has been absent for as long.
    private(set) var isLate = false
    /// The time that a reply may take without being slow: two round trips, which allows for jitter. Confirmation doubles that.
    private(set) var usualReplyMicroseconds = 0

    init(_ pool: UpstreamPool) { self.pool = pool }

    var usualReplyMilliseconds: Int { usualReplyMicroseconds / 1000 }
    /// How long a request may wait for a shard or a replica before it counts as held.
    var graceMilliseconds: Int { ClientWait.graceMilliseconds + usualReplyMilliseconds }

    /// How long a command waits at least for a link. A slow handshake is a slow reply, unless the operator has chosen `failover.hold`.
    var slowServerMilliseconds: Int {
        isAwaited && pool.context.settings.failover.isHoldDefault ? pool.settings.replyTimeoutMilliseconds ?? .max : 0
    }

    func sweep(now: Int) {
        defer { isAwaited = !pool.topology.isPaused && owedAt.map { now - $0 <= Self.recoveryMilliseconds } == true }
        if let servers = pool.serverGroup?.servers {
            owedAt = servers.compactMap(\.pace.owedAt).max()
            usualReplyMicroseconds = servers.map(\.pace.usualReplyMicroseconds).max() ?? 0
            return
        }
        usualReplyMicroseconds = pool.roundTrip.microseconds * (pool.settings.confirmsWrites ? 4 : 2)
        let askedAt = min(pool.links.oldestHandshakeAt ?? .max, pool.access.probe.askedAt ?? .max, pool.greetings.askedAt ?? .max)
        if askedAt < .max, pool.isServing { owedAt = now }
        absentSince = pool.isAnswering ? nil : absentSince ?? now
        isLate = isOverdue(askedAt: min(askedAt, absentSince ?? .max))
    }

    /// Returns whether another server should be asked what this one was asked at `askedAt`, in monotonic milliseconds.
    func isOverdue(askedAt: Int) -> Bool { askedAt < pool.loop.nowMilliseconds - Self.lateMilliseconds - usualReplyMilliseconds }
}
