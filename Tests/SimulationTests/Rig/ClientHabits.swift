import TestSupport

/// How a ``ModelClient`` uses its connection.
struct ClientHabits {
    /// What the client asks for at its start, and keeps.
    enum State: CaseIterable {
        case name, option, subscription

        var commands: [[String]] {
            switch self {
            case .name: [["CLIENT", "SETNAME", "worker"]]
            case .option: [["CLIENT", "NO-EVICT", "ON"]]
            case .subscription: [["HELLO", "3"], ["SUBSCRIBE", "news"]]
            }
        }

        /// Returns whether a server's connection may run the commands of a client with this state.
        func isKept(on connection: ModelConnection) -> Bool {
            switch self {
            // The proxy keeps a name by itself.
            case .name: true
            case .option: connection.isExemptFromEviction
            case .subscription: connection.speaksRESP3 && connection.channels == ["news"]
            }
        }
    }

    var state: State?
    /// Whether it awaits each reply, so that a fault can strike between any two steps of a transaction.
    var goesStepByStep = false
    /// After how long without a reply it closes its connection; nil for never.
    var timeoutMilliseconds: Int?
}

extension ClientHabits {
    init(drawnBy random: inout SeededGenerator, timesOut: Bool) {
        state = random.chance(75) ? State.allCases.randomElement(using: &random) : nil
        goesStepByStep = random.chance(60)
        timeoutMilliseconds = timesOut ? random.number(50...400) : nil
    }
}
