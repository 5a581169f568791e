/// Whether one loop may send to a master, and where that is.
///
///     closed ──opened──▶ open ──held──▶ held
///        ▲                │ ◀──opened───┤
///        └─────closed─────┴─────closed──┘
///
/// While the gate is held, links stay open and send nothing. A gate that is held for too long (``isHeldTooLong(now:limit:)``)
/// must be closed, together with its links.
public struct RouteGate<Route> {
    private enum State {
        case closed
        case open(Route)
        case held(Hold, since: Int)
    }

    /// Stored, because every new choice of a link reads it.
    public private(set) var isOpen = false
    private var state = State.closed { didSet { isOpen = if case .open = state { true } else { false } } }
    /// The generation that was open last, and when it replaced another.
    public private(set) var generation: UInt64?
    private var replacedAt: Int?
    /// The last reason to send nothing since the gate was open. It outlasts a closing.
    public private(set) var lastHold: Hold?

    public init() {}

    /// Where to send; nil unless the gate is open.
    public var route: Route? { if case .open(let route) = state { route } else { nil } }
    /// Why nothing is sent although links are open; nil unless the gate is held.
    public var hold: Hold? { if case .held(let reason, _) = state { reason } else { nil } }

    /// Opens the gate, because the master of `generation` was confirmed. Links may be opened to `route`.
    public mutating func opened(_ route: Route, generation: UInt64, now: Int) {
        if let former = self.generation, former != generation { replacedAt = now }
        self.generation = generation
        lastHold = nil
        state = .open(route)
    }

    /// Closes the gate, because there is no master to send to. Links are cut.
    public mutating func closed() { state = .closed }

    /// Stops sending for now. Returns whether the gate was open until now.
    public mutating func held(_ reason: Hold, now: Int) -> Bool {
        lastHold = reason
        switch state {
        case .closed: return false
        case .open:
            state = .held(reason, since: now)
            return true
        case .held(_, let since):
            state = .held(reason, since: since)
            return false
        }
    }

    /// Returns whether the gate has been held for longer than `limit` milliseconds.
    public func isHeldTooLong(now: Int, limit: Int) -> Bool { if case .held(_, let since) = state { now - since > limit } else { false } }

    /// Returns whether the master replaced another less than `milliseconds` ago, so that its replicas may not have connected yet.
    public func hasNewMaster(now: Int, within milliseconds: Int) -> Bool { replacedAt.map { now - $0 < milliseconds } ?? false }
}
