/// Since when one loop has been without a master. The hold counts from then, for all commands together.
///
///     served ──the route closes or is held, a link cannot be opened, or the watch loses the master──▶ outage
///        ▲                                                                                              │
///        └────────────────────────── the route is open, and the master answers ─────────────────────────┘
///
/// A slow master has no outage, because its links are still being opened. All times are monotonic milliseconds.
public struct Outage {
    private var closedSince: Int?
    private var unreachableSince: Int?
    private var answeredAt: Int
    public private(set) var isReportedGone = false

    /// Begins with a closed route.
    public init(now: Int) {
        closedSince = now
        answeredAt = now
    }

    /// Whether links must be tried, even without clients, to tell when the master is there.
    public var isUnreachable: Bool { unreachableSince != nil }

    public func hasLasted(_ milliseconds: Int, now: Int) -> Bool {
        min(closedSince ?? .max, unreachableSince ?? .max) <= now - milliseconds
    }

    public mutating func routeClosed(now: Int) { closedSince = closedSince ?? now }

    /// No link is tried while the route is closed, so the watch's word is newer than any failure.
    public mutating func routeOpened(isToAnotherMaster: Bool, now: Int) {
        let wasClosed = closedSince.take() != nil
        if isToAnotherMaster || wasClosed && !isReportedGone { masterAnswered(now: now) }
    }

    public mutating func linkFailed(openedAt: Int) { unreachableSince = unreachableSince ?? max(openedAt, answeredAt) }

    public mutating func masterAnswered(now: Int) {
        unreachableSince = nil
        answeredAt = now
    }

    /// Takes the watch's word. Only a change counts, because links for clients may fare otherwise than those of the watch.
    public mutating func watchReported(isGone: Bool, now: Int) {
        guard exchange(&isReportedGone, with: isGone) != isGone else { return }
        if isGone { unreachableSince = unreachableSince ?? now } else { masterAnswered(now: now) }
    }

    /// Lets an outage count from now, because a master is expected anew.
    public mutating func restart(now: Int) {
        closedSince = closedSince.map { _ in now }
        unreachableSince = unreachableSince.map { _ in now }
    }
}
