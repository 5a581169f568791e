import TestSupport

/// How a ``ModelClient`` uses its connection.
struct ClientHabits {
    /// What the client asks for at its start, and keeps.
    enum State {
        case name, option, subscription, webSubscription

        var commands: [[String]] {
            switch self {
            case .name: [["CLIENT", "SETNAME", "worker"]]
            case .option: [["CLIENT", "NO-EVICT", "ON"]]
            case .webSubscription: [["SUBSCRIBE", "news"]]
            case .subscription: [["HELLO", "3"], ["SUBSCRIBE", "news"]]
            }
        }

        /// Returns whether a server's connection may run the commands of a client with this state.
        func isKept(on connection: ModelConnection) -> Bool {
            switch self {
            // The proxy keeps a name by itself, and a WebSocket's subscriptions on another connection.
            case .name, .webSubscription: true
            case .option: connection.isExemptFromEviction
            case .subscription: connection.speaksRESP3 && connection.channels == ["news"]
            }
        }
    }

    enum Way { case resp, http, webSocket, http2 }

    enum Pace {
        /// It sends at random times, and stops at a few unanswered commands.
        case calm
        /// It reads and writes its keys at a fixed rate, whatever comes back.
        case busy
        /// It connects for each request.
        case visitor
    }

    var way = Way.resp
    var pace = Pace.calm
    /// As whom it logs in; nil if it does not.
    var user: String?
    var state: State?
    /// Whether it awaits each reply, so that a fault can strike between any two steps of a transaction.
    var goesStepByStep = false
    /// After how long without a reply it closes its connection; nil for never.
    var timeoutMilliseconds: Int?
    /// Whether its library times out by default, and keeps the connection.
    var givesUp = false

    var setup: [[String]] {
        let login = user.map { [["AUTH", $0, "secret"]] } ?? []
        return login + (givesUp ? [["CLIENT", "SETINFO", "LIB-NAME", "redis-rs"]] : []) + (state?.commands ?? [])
    }
    /// The streams of HTTP/2 are independent requests.
    var isOrdered: Bool { way != .http2 }
}

extension ClientHabits {
    init(_ way: Way, drawnBy random: inout SeededGenerator, timesOut: Bool) {
        self.way = way
        switch way {
        case .resp: state = random.chance(75) ? [.name, .option, .subscription].randomElement(using: &random) : nil
        case .webSocket: state = random.chance(40) ? .webSubscription : nil
        case .http, .http2: break
        }
        goesStepByStep = random.chance(60)
        timeoutMilliseconds = timesOut ? random.number(50...900) : nil
    }
}
