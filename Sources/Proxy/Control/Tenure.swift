/// The place of a process among those that upgrades have started.
///
///     taking over ──▶ in charge ◀──▶ handing over ──▶ retired
enum Tenure {
    case takingOver, inCharge, handingOver, retired

    /// Whether two processes accept connections, and neither takes orders from the other.
    var isShared: Bool { self == .takingOver || self == .handingOver }

    /// Why an operator's command to this process would not hold for all clients; nil if it would.
    var obstacle: String? {
        switch self {
        case .inCharge: nil
        case .takingOver, .handingOver: "an upgrade is already in progress"
        case .retired: "another process has taken over: connect again"
        }
    }
}
