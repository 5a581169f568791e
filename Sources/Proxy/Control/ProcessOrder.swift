/// What a process tells its predecessor to do. The two may be of different releases, so a word must keep its meaning.
///
///     order    NUMBER VERB POOL
///     answer   NUMBER IN-FLIGHT PROBLEM
enum ProcessOrder: String {
    /// Does nothing, and so shows whether all former processes take orders.
    case check
    /// Tells of its clients in place of a problem, with a count of 1.
    case describe
    case pause, resume
    case faultsOn, faultsOff
    /// Reads the files again, although no setting has changed.
    case reread
    /// Takes the changed settings, or else closes its connections.
    case reload
    /// Holds a pool for a planned failover, or ends that hold.
    case hold, release
    /// Closes its connections and ends.
    case leave

    struct Answer {
        /// The commands that a pause has waited for in vain.
        var inFlight = 0
        /// Why the order does not hold for all clients; nil if it does.
        var problem: String?
    }

    /// An order or an answer, as it is sent.
    struct Message {
        let number: Int
        let word: String
        let rest: String?

        var text: String { "\(number) \(word) \(rest ?? "")" }
    }

    /// How long the answer may take. A reload may wait for replies, and then for connections to end.
    var limitMilliseconds: Int {
        switch self {
        case .pause, .reload: 25_000
        case .describe: 500
        default: 5000
        }
    }
}

extension ProcessOrder.Message {
    init?(_ text: String) {
        let parts = text.split(separator: " ", maxSplits: 2)
        guard parts.count >= 2, let number = Int(parts[0]) else { return nil }
        self.init(number: number, word: String(parts[1]), rest: parts.count > 2 ? String(parts[2]) : nil)
    }
}
