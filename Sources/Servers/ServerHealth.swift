/// Concludes the state of one server from the replies to its observer. Pure: it receives the time.
///
///     any state ──a reply──▶ healthy, loading or refusing writes; stranger while its data are another's
///     healthy ──a reply is overdue, or BUSY──▶ slow ──replies are prompt again──▶ healthy
///     slow ──its machine stays silent, or its sentinels or cluster call it down──▶ unreachable
///     any state ──the connection ends, and so does the next one──▶ unreachable, or refusing if the server has ended it on purpose
package struct ServerHealth: ~Copyable, Sendable {
    /// What a server's replies say about running commands.
    package enum Condition: Sendable { case working, busy, loading, refusingWrites }

    /// What follows from a lost connection.
    package enum Action: Sendable { case retry, reportLoss }

    /// How long replies must be prompt before a slow server is healthy, so that the state does not flap.
    package static let recoveryMilliseconds = 1000

    private var observed = ServerState.unknown
    private var isStranger = false
    private var hasLostConnection = false
    private var unansweredSince: Int?
    private var slowUntil = Int.min
    /// Whether a reply is overdue, as opposed to given or refused.
    package private(set) var isOverdue = false

    package init() {}

    package var state: ServerState { isStranger && observed.isServing ? .stranger : observed }

    private var hasContact: Bool { observed != .unknown && !observed.isOutOfReach }

    package mutating func asked(now: Int) { unansweredSince = unansweredSince ?? now }

    package mutating func answered(_ condition: Condition, now: Int) {
        if isOverdue { slowUntil = now + Self.recoveryMilliseconds }
        isOverdue = false
        hasLostConnection = false
        unansweredSince = nil
        observed =
            switch condition {
            case .working: now < slowUntil ? .slow : .healthy
            case .busy: .slow
            case .loading: .loading
            case .refusingWrites: .refusingWrites
            }
    }

    package mutating func replyBecameOverdue() {
        isOverdue = true
        if observed.isServing { observed = .slow }
    }

    /// Records that the connection was closed or refused. Once proves nothing: sentinels disconnect the clients of a server that they reconfigure.
    package mutating func connectionClosed(isRefusal: Bool = false) -> Action {
        isOverdue = false
        if hasLostConnection || !hasContact { observed = isRefusal ? .refusing : .unreachable }
        hasLostConnection = true
        return hasContact ? .retry : .reportLoss
    }

    /// Records that the connection was given up because nothing came back.
    ///
    /// - Parameter gapMilliseconds: the longest silence that counts as a gap in the network.
    package mutating func connectionTimedOut(gapMilliseconds: Int, now: Int) -> Action {
        replyBecameOverdue()
        if now - (unansweredSince ?? now) >= gapMilliseconds || !hasContact { observed = .unreachable }
        return hasContact ? .retry : .reportLoss
    }

    /// Records that the sentinels or the cluster take the server for dead. A server that answers here is not.
    package mutating func calledDown() { if isOverdue { observed = .unreachable } }

    package mutating func identified(asStranger: Bool) { isStranger = asStranger }
}
