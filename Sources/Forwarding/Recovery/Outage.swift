/// Since when one loop has been without a master. The hold counts from then, for all commands together.
///
///     served ──the route closes or is held, or a link cannot be opened──▶ outage
///        ▲                                                                  │
///        └──────────── the route is open, and the master answers ───────────┘
///
/// A slow master has no outage, because its links are still being opened. All times are monotonic milliseconds.
public struct Outage {
    private var closedSince: Int?
    private var unreachableSince: Int?
    private var answeredAt: Int
    /// Whether the watch has lost the master, and no link has been tried since.
    private var isDoubted = false
    public private(set) var isReportedGone = false

    /// Begins with a closed route.
    public init(now: Int) {
        closedSince = now
        answeredAt = now
    }

    /// Whether the last attempt to open a link has failed.
    public var isUnreachable: Bool { unreachableSince != nil }
    /// Whether a link must be opened, even without clients, to tell whether the master is there.
    public var needsTrial: Bool { isDoubted || isUnreachable }

    public func hasLasted(_ milliseconds: Int, now: Int) -> Bool {
        min(closedSince ?? .max, unreachableSince ?? .max) <= now - milliseconds
    }

    public mutating func routeClosed(now: Int) { closedSince = closedSince ?? now }

    public mutating func routeOpened(isToAnotherMaster: Bool, now: Int) {
        closedSince = nil
        if isToAnotherMaster { masterAnswered(now: now) }
    }

    public mutating func linkFailed(openedAt: Int) { unreachableSince = unreachableSince ?? max(openedAt, answeredAt) }

    public mutating func masterAnswered(now: Int) {
        unreachableSince = nil
        isDoubted = false
        answeredAt = now
    }

    /// Takes the watch's word. Only a change counts: the watch may reach a master that refuses every link for clients.
    public mutating func watchReported(isGone: Bool, now: Int) {
        guard exchange(&isReportedGone, with: isGone) != isGone else { return }
        if isGone { isDoubted = true } else { masterAnswered(now: now) }
    }

    /// Lets an outage count from now, because a master is expected anew.
    public mutating func restart(now: Int) {
        closedSince = closedSince.map { _ in now }
        unreachableSince = unreachableSince.map { _ in now }
    }
}
