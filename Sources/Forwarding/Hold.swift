/// Why nothing is sent to a master although it is known. Its links stay open, and clients' commands wait.
public enum Hold: String, Hashable, Sendable {
    /// The master must be confirmed again, because a loop stalled or the server behaved unlike a master.
    case unconfirmed
    /// A replica is being promoted in its place.
    case promotion
    /// A sentinel's hello names another master, and the sentinels are being asked.
    case succession
    /// An operator has asked for a failover.
    case handover
    /// The master may have started again without its data.
    case restart
    /// An operator has paused the service.
    case pause
    /// A reload is about to cut the links, and waits for the replies that they are owed.
    case reload
    /// The pool may have moved, and its target is being asked.
    case move

    /// Whether another master is about to take over. Any other hold can last where no failover comes.
    public var isChange: Bool { self == .promotion || self == .handover || self == .succession }

    /// Returns why a known master has no route. It speaks of a change only if nothing else explains that.
    public static func reason(forNoRouteAfter hold: Hold?, isMasterSilent: Bool) -> String {
        if isMasterSilent { return "the master does not answer" }
        return hold.flatMap { $0.isChange ? nil : $0.reason } ?? "the master is being changed"
    }

    /// The reason as shown to clients.
    public var reason: String {
        switch self {
        case .unconfirmed: "the master is being confirmed"
        case .promotion, .handover: "a replica is being promoted"
        case .succession: "another master is being confirmed"
        case .restart: "the master is gone, or is back without its data"
        case .pause: "the service is paused"
        case .move: "the pool of moves_to is being asked whether it has taken over"
        case .reload: "the configuration is being changed"
        }
    }
}
